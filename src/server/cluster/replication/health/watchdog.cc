#include "replication/health/watchdog.h"

#include <algorithm>
#include <cstdint>
#include <utility>

#include "base/try.h"

namespace beachdb::cluster {

// Measures for how long one thread's mark has not changed.
class Watchdog::Standstill {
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

struct Watchdog::Group {
  void Check(std::uint64_t elapsed) {
    SharedState& shared = context.shared;
    if (shared.stopping || shared.failed) return;
    if (shared.loop.is_asleep && shared.loop_inbox.IsOwnerIdle()) elapsed = 0;
    // The loop wakes the sequencer, which is therefore not to blame while the loop stands still.
    sequencer.Update(loop.Update(elapsed) ? elapsed : 0);
    shared.engine_hangs = sequencer.Exceeds(context.StallNanos());
    shared.log_hangs = loop.Exceeds(context.StallNanos());
    if (shared.log_hangs) status.PublishHangingLog();
  }

  const NodeContext& context;
  NodeStatus& status;
  Standstill loop;
  Standstill sequencer;
};

Watchdog::Watchdog() = default;

Watchdog::~Watchdog() {
  stopping_ = true;
  if (poller_ != nullptr) poller_->Wake();
  thread_.reset();
}

Status Watchdog::Start(net::Network& network, Clock& clock) {
  ASSIGN_OR_RETURN(poller_, network.NewPoller());
  ASSIGN_OR_RETURN(thread_, network.Start("beachd-watchdog", [this, &clock] { Run(clock); }));
  return OkStatus();
}

void Watchdog::Watch(const NodeContext& context, NodeStatus& status) {
  MutexLock lock(mu_);
  groups_.push_back({context, status, Standstill(context.shared.loop.progress),
                     Standstill(context.shared.sequencer.progress)});
}

void Watchdog::Forget(const NodeContext& context) {
  MutexLock lock(mu_);
  groups_.remove_if([&context](const Group& group) { return &group.context == &context; });
}

void Watchdog::Run(Clock& clock) {
  constexpr std::uint64_t kInterval = 100 * kMillisecond;
  for (std::uint64_t before = clock.MonotonicNanos(); !stopping_; poller_->AwaitWake(kInterval)) {
    const std::uint64_t now = clock.MonotonicNanos();
    const std::uint64_t elapsed = std::min(now - std::exchange(before, now), 2 * kInterval);
    MutexLock lock(mu_);
    for (Group& group : groups_) group.Check(elapsed);
  }
}

}  // namespace beachdb::cluster
