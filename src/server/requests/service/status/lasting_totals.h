// Adds up the counters of sources that come and go, such as the replicas of a node. The totals keep
// what a destroyed source has counted, because Prometheus takes any decrease for a restart.
//
// Thread safety: thread-safe.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <vector>

#include "base/mutex.h"

namespace beachdb::service {

class LastingTotals {
 public:
  using Counters = std::vector<std::uint64_t>;

  // Records the current counters of a source, and returns the totals of all sources so far.
  // REQUIRES: all calls pass the same number of counters.
  Counters Note(const std::shared_ptr<const void>& source, const Counters& counters) EXCLUDES(mu_) {
    MutexLock lock(mu_);
    std::erase_if(latest_, [](const auto& entry) { return entry.first.expired(); });
    Counters& latest = latest_[source];
    latest.resize(counters.size());
    totals_.resize(counters.size());
    for (std::size_t i = 0; i < counters.size(); ++i) {
      // Another thread may have recorded a more recent value.
      totals_[i] += counters[i] - std::min(counters[i], latest[i]);
      latest[i] = std::max(latest[i], counters[i]);
    }
    return totals_;
  }

 private:
  Mutex mu_;
  std::map<std::weak_ptr<const void>, Counters, std::owner_less<>> latest_ GUARDED_BY(mu_);
  Counters totals_ GUARDED_BY(mu_);
};

}  // namespace beachdb::service
