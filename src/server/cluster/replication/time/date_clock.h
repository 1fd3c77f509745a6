// The arithmetic of the clock that dates a group's writes. It shows what the system clocks of a
// majority of the voters show. Unlike the cluster's time (cluster_clock.h), it follows their jumps
// at once. While no majority contradicts it, it advances with the monotonic clock, so one wrong
// system clock does not move it even if only two of three voters are live.
#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

#include "replication/time/cluster_clock.h"

namespace beachdb::cluster {

// No system clock is this far from the cluster's time. It stands for an unknown bound.
inline constexpr std::int64_t kUnboundedMs = std::int64_t{1} << 60;

struct DateCandidates {
  std::int64_t own_ms = 0;       // this node's system clock
  std::int64_t previous_ms = 0;  // the previous date, advanced by the monotonic clock
};

// Returns the date. Like all arguments, it is a difference from the cluster's time.
// REQUIRES: `clocks` has at least `majority` voters.
std::int64_t ChooseDateMs(DateCandidates candidates, const std::vector<ClockInterval>& clocks,
                          std::size_t majority);

}  // namespace beachdb::cluster
