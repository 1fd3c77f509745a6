// Adds TLS 1.3 to a Stream whose two ends share a key, and need no certificates. tls.cc implements
// it.
#pragma once

#include <cstdint>
#include <memory>
#include <string>

#include "beachdb/result.h"
#include "net/network.h"

namespace beachdb::net {

enum class TlsSide : std::uint8_t { kClient, kServer };

// Wraps `plain` as one side of a TLS connection, whose handshake fails unless the other side has
// the same pre-shared key. The handshake also exchanges ephemeral keys, so recorded traffic stays
// secret if `key` is revealed later. REQUIRES: `key` has 32 bytes.
Result<std::unique_ptr<Stream>> StartTlsWithKey(std::unique_ptr<Stream> plain, TlsSide side,
                                                std::string key);

}  // namespace beachdb::net
