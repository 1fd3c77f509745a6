#include "replication/time/date_clock.h"

#include <algorithm>
#include <utility>

namespace beachdb::cluster {
namespace {

// Returns the time nearest to `time_ms` that no majority is certainly ahead of or behind.
std::int64_t NearestUndisputedMs(std::int64_t time_ms, std::vector<ClockInterval> clocks,
                                 std::size_t majority) {
  for (ClockInterval& clock : clocks) clock = {clock.low_ms - time_ms, clock.high_ms - time_ms};
  return time_ms + AgreedDifferenceMs(std::move(clocks), majority);
}

}  // namespace

std::int64_t ChooseDateMs(DateCandidates candidates, const std::vector<ClockInterval>& clocks,
                          std::size_t majority) {
  constexpr std::int64_t kAgreementMs = 1000;
  const std::int64_t own_ms = candidates.own_ms;
  const auto confirms = [own_ms](const ClockInterval& clock) {
    // A report whose delay is unknown would otherwise confirm every clock that is ahead.
    const std::int64_t high_ms = clock.high_ms == kUnboundedMs ? clock.low_ms : clock.high_ms;
    return clock.low_ms - kAgreementMs <= own_ms && own_ms <= high_ms + kAgreementMs;
  };
  // This node's own clock is the only one that it can read without a delay.
  if (std::cmp_greater_equal(std::ranges::count_if(clocks, confirms), majority) &&
      NearestUndisputedMs(own_ms, clocks, majority) == own_ms)
    return own_ms;
  return NearestUndisputedMs(candidates.previous_ms, clocks, majority);
}

}  // namespace beachdb::cluster
