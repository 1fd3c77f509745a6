// The arithmetic of the cluster's time, which decides when keys expire. It uses no clock and no
// I/O. Every `now` is a reading of this node's monotonic clock, in nanoseconds.
// Thread safety: none.
//
// The rules keep one promise: a TTL never ends more than 1% early, whatever the message delays are,
// while at most a minority of the voters' system clocks is wrong.
//   1. The time advances with the leader's monotonic clock.
//   2. Every other node counts on from the latest time that it has received (Follow), and
//      continues from there if it becomes the leader.
//   3. System clocks correct the time by 0.5%, and only if a majority agrees (Steer). The rest of
//      the 1% covers the rounding to milliseconds.
//   4. A node that leads right after its start adds the downtime that a majority attests (Resume).
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

namespace beachdb::cluster {

// A time that the leader of `term` has read, and the moment at which this node has learned of it.
struct LeaderTime {
  std::uint64_t term = 0;
  std::uint64_t time_ms = 0;
  std::uint64_t received_at = 0;
};

// One node's estimate of the cluster's time.
struct TimeEstimate {
  // The latest time that the node has received from a leader, and the term of that leader.
  std::uint64_t term = 0;
  std::uint64_t base_ms = 0;
  std::uint64_t now_ms = 0;

  static void Fields(auto& self, auto& visit) { visit(self.term, self.base_ms, self.now_ms); }
};

// Bounds how far one system clock is ahead of the cluster's time. The delay of a report is known
// only from its round trip, so the difference is not exact.
struct ClockInterval {
  std::int64_t low_ms = 0;
  std::int64_t high_ms = 0;
};

// Returns the largest difference from the cluster's time that `majority` of the clocks certainly
// have in one direction. It is positive if the clocks are ahead, and 0 if no majority agrees.
std::int64_t AgreedDifferenceMs(std::vector<ClockInterval> clocks, std::size_t majority);

class ClusterClock {
 public:
  // `logged` is the last time in this node's log, received at the node's start.
  // `by_system_clock_ms` is the time at that moment according to the system clock, or 0 if it is
  // unknown.
  ClusterClock(LeaderTime logged, std::uint64_t by_system_clock_ms);

  // Returns the time that the monotonic clock alone proves.
  std::uint64_t NowMs(std::uint64_t now) const { return proven_.MsAt(now); }
  // Works like NowMs, but includes the node's downtime until the clock is in step.
  TimeEstimate Estimate(std::uint64_t now) const;
  // Returns the number that, added to the monotonic clock in microseconds, gives Estimate.
  std::uint64_t offset_micros() const { return EstimatedLine().offset_micros; }
  // Returns whether the clock has had the time of a current leader since the node's start.
  bool is_in_step() const { return !by_system_clock_; }

  void Follow(const LeaderTime& time);
  void MarkInStep() { by_system_clock_.reset(); }

  // The remaining methods are for a leader.
  // `voters` has the estimates of at least `majority` voters, which may include this node.
  void Resume(std::uint64_t now, const std::vector<TimeEstimate>& voters, std::size_t majority);
  // Notes the time of this leader's own entry, and steps forward if that is later than the clock.
  // Returns whether it has stepped.
  bool NoteOwnEntry(const LeaderTime& time);
  // Moves the clock towards the system clocks by at most 0.5% of the time since the previous call.
  void Steer(std::uint64_t now, std::int64_t difference_ms);

 private:
  // A time that advances with the monotonic clock. The offset wraps around like a signed number.
  struct Line {
    // Returns the line that is based on `base`, and has `time_ms` when that was received.
    static Line Through(const LeaderTime& base, std::uint64_t time_ms) {
      return {base.term, base.time_ms, time_ms * 1000 - base.received_at / 1000};
    }
    std::uint64_t MsAt(std::uint64_t now) const { return (now / 1000 + offset_micros) / 1000; }

    std::uint64_t term = 0;
    std::uint64_t base_ms = 0;
    std::uint64_t offset_micros = 0;
  };

  const Line& EstimatedLine() const;

  Line proven_;
  std::optional<Line> by_system_clock_;
  std::uint64_t steered_at_;
};

}  // namespace beachdb::cluster
