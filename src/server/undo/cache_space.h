// Keeps a recovery from filling a bounded cache beyond maxmemory. Eviction would then delete the
// recovered keys again, together with keys that the accident has spared.
//
// Thread safety: none.
#pragma once

#include <cstdint>
#include <string>

#include "service/eviction/eviction_options.h"
#include "undo/decision.h"
#include "undo/live_server.h"

namespace beachdb::undo {

// A default object has no limit.
class CacheSpace {
 public:
  // Reads the server's options for eviction, and the size of its cache.
  static Result<CacheSpace> Ask(LiveServer& server);

  // Returns whether the cache has space for `value` in the place of `change.after`. If so, that
  // space is no longer free.
  Result<bool> Take(const KeyChange& change, const types::Contents& value);
  // Returns the cause and the remedy for a key that does not fit.
  std::string Refusal() const;

 private:
  // Returns an estimate of the bytes that the key counts towards maxmemory.
  Result<std::int64_t> CountedBytes(const KeyChange& change, const types::Contents& value) const;

  service::EvictionOptions options_;
  std::int64_t free_bytes_ = 0;
};

}  // namespace beachdb::undo
