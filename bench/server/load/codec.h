// Encodes the requests and checks the replies of one connection of bench_load.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "beachdb/result.h"

namespace beachdb::bench {

enum class LoadCommand : std::uint8_t { kGet, kSet, kIncr, kPing };

enum class LoadProtocol : std::uint8_t {
  kResp,
  kRespWaitAof,    // RESP, with `WAITAOF 1 1 0` after each SET
  kRespWaitTwice,  // RESP, with `WAIT 1 0` and `WAITAOF 1 1 0` after each SET
  kEtcd,           // etcd's KV service over gRPC without TLS
};

enum class LoadReply : std::uint8_t { kIncomplete, kSuccess, kAbsent };

inline constexpr std::size_t kLoadKeyBytes = 16;
// A request to etcd must fit into one HTTP/2 frame of 16 KiB.
inline constexpr std::size_t kEtcdValueBytesMax = 16'000;

// The protocol state of one connection. It is not thread-safe.
class Codec {
 public:
  virtual ~Codec() = default;

  // Appends a request to `out`. Only GET and SET use `key`, which has kLoadKeyBytes, and only SET
  // uses `value`.
  virtual void AppendRequest(LoadCommand command, std::string_view key, std::string_view value,
                             std::string& out) = 0;
  // Removes the reply to the oldest open request, which is a `command`, from the start of `in`.
  // Returns kIncomplete if more bytes are needed, and an error if the request failed or a value has
  // the wrong size. May append protocol messages to `out`, to be sent with the next request.
  virtual Result<LoadReply> TakeReply(LoadCommand command, std::string_view& in,
                                      std::string& out) = 0;
};

// Returns a codec for one of the RESP protocols. All values have `value_bytes`.
std::unique_ptr<Codec> NewRespCodec(LoadProtocol protocol, std::size_t value_bytes);
// Returns a codec for etcd. It supports one open request at a time, and no INCR.
std::unique_ptr<Codec> NewEtcdCodec(std::size_t value_bytes);

}  // namespace beachdb::bench
