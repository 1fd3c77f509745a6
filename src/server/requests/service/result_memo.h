// Remembers the results of an expensive function of a value, under a 128-bit hash of that value. An
// entry never becomes wrong, so writes need not know of it.
//
// Thread safety: thread-safe.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string_view>

#include "base/hash.h"
#include "base/mutex.h"

namespace beachdb::service {

class ResultMemo {
 public:
  using Digest = XXH128_hash_t;

  // The seed must be secret, so that no client can choose values that collide.
  explicit ResultMemo(std::uint64_t seed) : seed_(seed) {}

  Digest DigestOf(std::string_view value) const {
    return XXH3_128bits_withSeed(value.data(), value.size(), seed_);
  }
  std::optional<std::int64_t> Find(Digest digest) EXCLUDES(mu_) {
    MutexLock lock(mu_);
    const Entry& entry = entries_[digest.low64 % entries_.size()];
    return XXH128_isEqual(entry.digest, digest) != 0 ? entry.result : std::nullopt;
  }
  void Remember(Digest digest, std::int64_t result) EXCLUDES(mu_) {
    MutexLock lock(mu_);
    entries_[digest.low64 % entries_.size()] = {digest, result};
  }

 private:
  struct Entry {
    Digest digest = {};
    std::optional<std::int64_t> result;
  };

  const std::uint64_t seed_;
  Mutex mu_;
  std::array<Entry, 1024> entries_ GUARDED_BY(mu_);
};

}  // namespace beachdb::service
