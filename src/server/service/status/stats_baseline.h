// The values that the counters had at the latest CONFIG RESETSTAT. INFO subtracts these values from
// the current ones. The counters themselves never decrease, so Prometheus does not see a reset.
// Thread safety: thread-safe.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <string>
#include <utility>

#include "base/mutex.h"

namespace beachdb::service {

class StatsBaseline {
 public:
  using Counters = std::map<std::string, std::uint64_t>;

  void Reset(Counters counters) EXCLUDES(mu_) {
    MutexLock lock(mu_);
    counters_ = std::move(counters);
    memory_peak_ = 0;
  }
  // Returns how much the named counter, which is now at `value`, has grown since the latest reset.
  // Returns `value` if there was no reset.
  std::uint64_t Since(const std::string& name, std::uint64_t value) const EXCLUDES(mu_) {
    MutexLock lock(mu_);
    const auto found = counters_.find(name);
    return found == counters_.end() ? value : value - std::min(value, found->second);
  }
  // Records a measurement of used_memory, and returns the largest measurement since the latest
  // reset.
  std::uint64_t NoteMemory(std::uint64_t bytes) EXCLUDES(mu_) {
    MutexLock lock(mu_);
    return memory_peak_ = std::max(memory_peak_, bytes);
  }

 private:
  mutable Mutex mu_;
  Counters counters_ GUARDED_BY(mu_);
  std::uint64_t memory_peak_ GUARDED_BY(mu_) = 0;
};

}  // namespace beachdb::service
