// Reads the digest of a key on a running server.
#pragma once

#include <cstdint>
#include <string>

#include "types/transfer/contents.h"
#include "undo/live_server.h"

namespace beachdb::undo {

// The reply of BEACH.DIGEST. For a large key, the text of the digest only names the kind of value,
// and its time is the expiry time of the key.
struct LiveKey {
  static Result<LiveKey> Parse(const Answer& answer);

  bool is_large() const { return digest.text.starts_with("large-"); }

  types::Digest digest;
  std::uint64_t now_ms = 0;  // by the server's expiry clock
};

// Returns the digest of a key of any size. It reads a large value in pages, so the caller must
// watch the key if it relies on the result.
Result<LiveKey> ReadLiveKey(LiveServer& server, int database, const std::string& key);

}  // namespace beachdb::undo
