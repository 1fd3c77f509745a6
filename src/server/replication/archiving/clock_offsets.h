// Remembers how far this node's system clock was from the cluster's time, so that the archive can
// give each log entry the system time of its commit, however much later it reads that entry.
//
// Thread safety: none. Limits: it keeps the latest kChangesMax changes of the difference.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <deque>
#include <iterator>
#include <utility>

namespace beachdb::cluster {

class ClockOffsets {
 public:
  static constexpr std::size_t kChangesMax = 4096;
  static constexpr std::int64_t kErrorMsMax = 5;

  // Notes what both clocks show now.
  void Note(std::uint64_t cluster_ms, std::uint64_t system_ms) {
    const std::uint64_t previous_ms = std::exchange(latest_ms_, cluster_ms);
    const auto offset_ms = static_cast<std::int64_t>(system_ms - cluster_ms);
    if (!changes_.empty() && std::abs(offset_ms - changes_.back().offset_ms) <= kErrorMsMax) return;
    // If the cluster's time has stepped forward, the entries on both sides of the step may be a
    // little away from the readings, but none is near the middle.
    const std::uint64_t from_ms = std::min(cluster_ms, previous_ms / 2 + cluster_ms / 2);
    while (changes_.size() > 1 && changes_.back().from_ms >= from_ms) changes_.pop_back();
    if (changes_.size() == kChangesMax) changes_.pop_front();
    changes_.push_back({from_ms, offset_ms});
  }

  // Returns the system time of an entry. The oldest known difference applies to all earlier
  // entries. REQUIRES: Note has been called.
  std::uint64_t SystemMsOf(std::uint64_t cluster_ms) const {
    const auto next = std::upper_bound(
        changes_.begin() + 1, changes_.end(), cluster_ms,
        [](std::uint64_t time_ms, const Offset& change) { return time_ms < change.from_ms; });
    return cluster_ms + static_cast<std::uint64_t>(std::prev(next)->offset_ms);
  }

 private:
  struct Offset {
    std::uint64_t from_ms = 0;  // in the cluster's time; that of the first element does not count
    std::int64_t offset_ms = 0;
  };

  std::deque<Offset> changes_;
  std::uint64_t latest_ms_ = 0;
};

}  // namespace beachdb::cluster
