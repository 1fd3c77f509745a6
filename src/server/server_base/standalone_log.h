// The barriers and the time of a standalone server, whose only log is the engine's WAL. Every
// barrier has passed at once, because no other node writes.
//
// The time that this log reports for TTLs follows the system clock, with three exceptions:
//  - While the sequencer runs a batch of commands, the time does not advance. Otherwise a
//    compaction could remove a key that those commands still consider unexpired.
//  - While a batch waits for its sync, the time lags by up to kLagMsMax. Otherwise a reader could
//    see a key expire although that batch extends its TTL.
//  - If the system clock is set back, the time keeps advancing, 1% slower than the monotonic
//    clock, until the system clock has caught up. An expired key therefore stays expired.
//
// Thread safety: thread-safe, but only the sequencer calls BeginTurn, EndCommands and EndTurn.
#pragma once

#include <algorithm>
#include <atomic>
#include <cstdint>

#include "io/clock.h"
#include "server_base/log_view.h"

namespace beachdb {

class StandaloneLog : public LogView {
 public:
  explicit StandaloneLog(Clock& clock) : clock_(clock) {}

  // Returns the time, in milliseconds since 1970, that all commands of a turn use. The sequencer
  // calls it again if it repeats the commands. Tests override it to control that time.
  virtual std::uint64_t BeginTurn() {
    Advance(SteadyMs());
    lag_ms_.store(kLagMsMax);
    return latest_ms_.fetch_or(kFrozen) & ~kFrozen;
  }
  // Notes that the commands have run, and that their batch is about to be written. Tests override
  // it to hold back that write.
  virtual void EndCommands() { latest_ms_.fetch_and(~kFrozen); }
  void EndTurn() {
    lag_ms_.store(0);
    latest_ms_.fetch_and(~kFrozen);
  }

  std::uint64_t RequestBarrier() override { return 0; }
  bool HasPassed(std::uint64_t /*barrier*/) const override { return true; }

  std::uint64_t NowMs() override {
    const std::uint64_t now = SteadyMs();
    return Advance(now - std::min(now, lag_ms_.load()));
  }
  std::int64_t ClockLeadMs() override {
    const std::uint64_t steady = SteadyMs();
    const std::uint64_t wall = clock_.WallMicros() / 1000;
    return steady >= wall + 1000 ? static_cast<std::int64_t>(steady - wall) : 0;
  }

 private:
  static constexpr std::uint64_t kLagMsMax = 100;
  // This bit is set in latest_ms_ while the sequencer runs a batch of commands. It keeps the
  // reported time from advancing.
  static constexpr std::uint64_t kFrozen = std::uint64_t{1} << 63;

  // Returns the system time in milliseconds. If the system clock was set back, it instead returns a
  // time that keeps advancing from the value before the jump.
  //
  // offset_ms_ tracks the largest difference seen between the system clock and the monotonic clock.
  // The system clock is read first, so that a delay between the two readings cannot inflate that
  // difference.
  std::uint64_t SteadyMs() {
    const auto wall = static_cast<std::int64_t>(clock_.WallMicros() / 1000);
    const auto slow = static_cast<std::int64_t>(clock_.MonotonicNanos() / 1'010'000);
    constexpr std::int64_t kRounding = 2;
    std::int64_t offset = offset_ms_.load();
    if (offset < wall - slow - kRounding)
      offset_ms_.compare_exchange_strong(offset, wall - slow - kRounding);
    return static_cast<std::uint64_t>(std::max(wall, slow + offset));
  }

  // Advances the reported time to `now` and returns the reported time. The time stays unchanged if
  // it is already later than `now`, or if the kFrozen bit is set.
  std::uint64_t Advance(std::uint64_t now) {
    std::uint64_t latest = latest_ms_.load();
    while (latest < now) {
      if (latest_ms_.compare_exchange_weak(latest, now)) return now;
    }
    return latest & ~kFrozen;
  }

  Clock& clock_;
  std::atomic<std::uint64_t> lag_ms_{0};
  std::atomic<std::uint64_t> latest_ms_{0};
  std::atomic<std::int64_t> offset_ms_{INT64_MIN / 2};
};

}  // namespace beachdb
