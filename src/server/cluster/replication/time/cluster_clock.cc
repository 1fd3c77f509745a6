#include "replication/time/cluster_clock.h"

#include <algorithm>
#include <functional>

#include "service/time_units.h"

namespace beachdb::cluster {

std::int64_t AgreedDifferenceMs(std::vector<ClockInterval> clocks, std::size_t majority) {
  if (clocks.size() < majority) return 0;
  std::ranges::sort(clocks, std::greater(), &ClockInterval::low_ms);
  if (clocks[majority - 1].low_ms > 0) return clocks[majority - 1].low_ms;
  std::ranges::sort(clocks, std::less(), &ClockInterval::high_ms);
  return std::min<std::int64_t>(clocks[majority - 1].high_ms, 0);
}

ClusterClock::ClusterClock(LeaderTime logged, std::uint64_t by_system_clock_ms)
    : proven_(Line::Through(logged, logged.time_ms)),
      by_system_clock_(Line::Through(logged, by_system_clock_ms)),
      steered_at_(logged.received_at) {}

const ClusterClock::Line& ClusterClock::EstimatedLine() const {
  const bool is_later =
      by_system_clock_ &&
      static_cast<std::int64_t>(by_system_clock_->offset_micros - proven_.offset_micros) > 0;
  return is_later ? *by_system_clock_ : proven_;
}

TimeEstimate ClusterClock::Estimate(std::uint64_t now) const {
  return {EstimatedLine().term, EstimatedLine().base_ms, EstimatedLine().MsAt(now)};
}

// The latest time counts, even if an earlier one gave a higher estimate. The leader may have slowed
// its clock down since then.
void ClusterClock::Follow(const LeaderTime& time) {
  if (time.term == proven_.term && time.time_ms < proven_.base_ms) return;
  proven_ = Line::Through(time, time.time_ms);
}

void ClusterClock::Resume(std::uint64_t now, const std::vector<TimeEstimate>& voters,
                          std::size_t majority) {
  std::vector<std::uint64_t> times_ms;
  for (const TimeEstimate& voter : voters) {
    // While the voter missed entries, the cluster's time may have run up to 1% slower than its
    // estimate.
    const std::uint64_t missed_ms = proven_.base_ms - std::min(proven_.base_ms, voter.base_ms);
    // A change of leader that it has missed may have cost any amount of time.
    const bool is_outdated = voter.term < proven_.term;
    times_ms.push_back(is_outdated ? 0 : voter.now_ms - std::min(voter.now_ms, missed_ms / 99));
  }
  std::ranges::sort(times_ms, std::greater());
  if (times_ms[majority - 1] > NowMs(now))
    proven_ = Line::Through({proven_.term, proven_.base_ms, now}, times_ms[majority - 1]);
  MarkInStep();
}

bool ClusterClock::NoteOwnEntry(const LeaderTime& time) {
  const bool steps = time.time_ms > NowMs(time.received_at);
  if (steps) proven_ = Line::Through(time, time.time_ms);
  proven_.term = time.term;
  proven_.base_ms = time.time_ms;
  return steps;
}

void ClusterClock::Steer(std::uint64_t now, std::int64_t difference_ms) {
  // A late call does not make up for lost time, so one correction never exceeds a millisecond.
  const std::uint64_t elapsed = std::min(now - steered_at_, 100 * service::kMillisecond);
  steered_at_ = now;
  const std::uint64_t micros = elapsed / 1000 / 200;
  if (difference_ms > 0) proven_.offset_micros += micros;
  if (difference_ms < 0) proven_.offset_micros -= micros;
}

}  // namespace beachdb::cluster
