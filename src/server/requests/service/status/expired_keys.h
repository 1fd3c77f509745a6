// Counts the keys that a command or an expiry event has found expired. The engine drops an expired
// key only at some later compaction, so several commands may find it. A table of hashes remembers
// about the last 100,000 such keys, which then count once.
//
// Thread safety: thread-safe. Memory: 1 MiB from the first expired key on.
#pragma once

#include <atomic>
#include <cstdint>
#include <mutex>
#include <string_view>
#include <vector>

#include "service/status/relaxed_atomic.h"

namespace beachdb::service {

class ExpiredKeys {
 public:
  // Ignores the server's own records.
  void Note(std::string_view stored_key, std::uint64_t expired_at_ms);
  std::uint64_t count() const { return count_; }

 private:
  RelaxedAtomic count_;
  std::once_flag allocated_;
  std::vector<std::atomic<std::uint64_t>> seen_;
};

}  // namespace beachdb::service
