#include "replication/health/watchdog.h"

#include <algorithm>
#include <cstdint>
#include <utility>

#include "base/try.h"

namespace beachdb::cluster {
namespace {

// Measures for how long one thread's mark has not changed.
class Standstill {
 public:
  explicit Standstill(const ProgressMark& mark) : mark_(mark) {}

  // Notes that `elapsed` nanoseconds have passed, and returns whether the mark has changed.
  bool Update(std::uint64_t elapsed) {
    const std::uint64_t steps = mark_.steps;
    const bool has_changed = std::exchange(steps_, steps) != steps;
    nanos_ = has_changed ? 0 : nanos_ + elapsed;
    return has_changed;
  }
  bool Exceeds(std::uint64_t limit) const {
    return nanos_ > limit + mark_.allowed_nanos && mark_.steps == steps_;
  }

 private:
  const ProgressMark& mark_;
  std::uint64_t steps_ = 0;
  std::uint64_t nanos_ = 0;
};

}  // namespace

Watchdog::~Watchdog() {
  stopping_ = true;
  if (poller_ != nullptr) poller_->Wake();
  thread_.reset();
}

Status Watchdog::Start() {
  ASSIGN_OR_RETURN(poller_, context_.network.NewPoller());
  ASSIGN_OR_RETURN(thread_, context_.network.Start("beachd-watchdog", [this] { Run(); }));
  return OkStatus();
}

void Watchdog::Run() {
  constexpr std::uint64_t kInterval = 100 * kMillisecond;
  SharedState& shared = context_.shared;
  Standstill loop(shared.loop.progress);
  Standstill sequencer(shared.sequencer.progress);
  for (std::uint64_t before = context_.Now(); !stopping_; poller_->AwaitWake(kInterval)) {
    const std::uint64_t now = context_.Now();
    const std::uint64_t elapsed = std::min(now - std::exchange(before, now), 2 * kInterval);
    // The loop wakes the sequencer, which is therefore not to blame while the loop stands still.
    sequencer.Update(loop.Update(elapsed) ? elapsed : 0);
    shared.engine_hangs = sequencer.Exceeds(context_.StallNanos());
    if (loop.Exceeds(context_.StallNanos())) status_.PublishHangingLog();
  }
}

}  // namespace beachdb::cluster
