#include "sim/sim_world.h"

#include <algorithm>
#include <array>
#include <deque>
#include <string>
#include <utility>
#include <vector>

#include "base/check.h"
#include "io/word_sleepers.h"

namespace beachdb {
namespace {

// The wall-clock time at which every simulation starts, in microseconds since 1970. It is in
// November 2023.
constexpr std::uint64_t kWallStartMicros = 1'700'000'000'000'000;

struct SimAlarm {
  std::uint64_t at = 0;
  std::function<void()> ring;  // the timer's callback; empty if no timer is set
};

// An Executor that runs background tasks on simulated threads. Each task queue (lane) has its own
// threads. A thread is started only when there is a task for it, because many threads are never
// needed. For example, most simulated databases do not live long enough to run a compaction.
class InterleavedExecutor final : public Executor {
 public:
  InterleavedExecutor(SimScheduler& scheduler, int compaction_threads) : scheduler_(scheduler) {
    lanes_[static_cast<std::size_t>(Lane::kLog)] = {"log", 1, {}, {}};
    lanes_[static_cast<std::size_t>(Lane::kFlush)] = {"flush", 1, {}, {}};
    lanes_[static_cast<std::size_t>(Lane::kRemove)] = {"remove", 1, {}, {}};
    lanes_[static_cast<std::size_t>(Lane::kCompact)] = {
        "compact", static_cast<std::size_t>(compaction_threads), {}, {}};
    lanes_[static_cast<std::size_t>(Lane::kLoad)] = {"load", kLoadThreads, {}, {}};
    lanes_[static_cast<std::size_t>(Lane::kFetch)] = {"fetch", 1, {}, {}};
  }
  ~InterleavedExecutor() override {
    no_alarms_ = true;
    if (alarm_thread_) scheduler_.Join(*alarm_thread_);
    scheduler_.WaitUntil("the tasks of an executor", [this] { return unfinished_ == 0; });
    stopping_ = true;
    for (LaneState& lane : lanes_) lane.wakes = true;
    for (const LaneState& lane : lanes_) {
      for (const SimScheduler::ThreadId thread : lane.threads) scheduler_.Join(thread);
    }
  }
  InterleavedExecutor(const InterleavedExecutor&) = delete;
  InterleavedExecutor& operator=(const InterleavedExecutor&) = delete;

  // Queues the task without ever switching to another simulated thread. The engine may call this
  // method in the middle of any operation, and does not expect a switch there.
  void Schedule(Lane which, std::function<void()> task) override {
    LaneState& lane = lanes_[static_cast<std::size_t>(which)];
    ++unfinished_;
    lane.tasks.push_back(std::move(task));
    lane.wakes = true;
    if (lane.threads.size() < lane.threads_max && lane.threads.size() < unfinished_) {
      lane.threads.push_back(scheduler_.Spawn(lane.name, [this, &lane] { Work(lane); }));
    }
  }

  void SetAlarm(std::uint64_t nanos, const std::function<void()>& ring) override {
    alarm_ = {scheduler_.Now() + nanos, ring};
    if (!alarm_thread_ && !no_alarms_)
      alarm_thread_ = scheduler_.Spawn("alarm", [this] { Ring(); });
  }

  void Wait(Mutex& mu, CondVar& cv) override REQUIRES(mu) { scheduler_.Wait(mu, cv); }
  // Waits through the same futex wrapper (WordSleepers) as the real executor, so that the
  // simulation tests the wrapper too.
  void WaitWhile(std::atomic<std::uint32_t>& word, std::uint32_t value, WaitFor) override {
    sleepers_.SleepWhile(word, value);
  }
  void WakeAll(std::atomic<std::uint32_t>& word) override {
    sleepers_.WakeAll(word);
    SimScheduler::Yield();
  }
  bool Yield() override {
    SimScheduler::Yield();
    return true;
  }

 private:
  struct LaneState {
    const char* name = "";
    std::size_t threads_max = 0;
    std::deque<std::function<void()>> tasks;
    std::vector<SimScheduler::ThreadId> threads;
    bool wakes = false;  // true if the lane has a task or the executor is stopping
  };

  void Work(LaneState& lane) {
    for (;;) {
      scheduler_.WaitForFlag("a task", lane.wakes);
      if (lane.tasks.empty()) return;
      std::function<void()> task = std::move(lane.tasks.front());
      lane.tasks.pop_front();
      lane.wakes = stopping_ || !lane.tasks.empty();
      task();
      // Destroy the task's closure, including all captured objects, before counting the task as
      // finished.
      task = nullptr;
      --unfinished_;
    }
  }

  void Ring() {
    for (;;) {
      scheduler_.WaitUntil("an alarm", [this] { return no_alarms_ || alarm_.ring; });
      const std::uint64_t at = alarm_.at;
      scheduler_.SleepUntil(at, [this, at] { return no_alarms_ || alarm_.at != at; });
      if (no_alarms_) return;
      if (alarm_.at == at) Schedule(Lane::kLog, std::exchange(alarm_.ring, nullptr));
    }
  }

  SimScheduler& scheduler_;
  SimAlarm alarm_;
  std::optional<SimScheduler::ThreadId> alarm_thread_;
  bool no_alarms_ = false;
  WordSleepers sleepers_;
  std::array<LaneState, kLanes> lanes_;
  std::size_t unfinished_ = 0;
  bool stopping_ = false;
};

}  // namespace

class SimWorld::SimClock final : public Clock {
 public:
  explicit SimClock(SimScheduler* scheduler) : scheduler_(scheduler) {}
  std::uint64_t MonotonicNanos() override {
    return scheduler_ != nullptr ? scheduler_->Now() : now_ += kNanosPerLook;
  }
  std::uint64_t WallMicros() override { return kWallStartMicros + MonotonicNanos() / 1000; }
  void SleepNanos(std::uint64_t nanos) override {
    if (scheduler_ != nullptr) {
      scheduler_->SleepUntil(MonotonicNanos() + nanos);
    } else {
      now_ += nanos;
    }
  }

 private:
  static constexpr std::uint64_t kNanosPerLook = 100;
  SimScheduler* const scheduler_;
  std::uint64_t now_ = 0;
};

// An Executor without threads. Whenever the caller would block, the executor runs queued tasks on
// the caller's stack instead. If a task blocks too, further tasks run nested inside that task. Each
// task queue (lane) may have only as many tasks in progress as it has threads in the real executor.
class SimWorld::InlineExecutor final : public Executor {
 public:
  InlineExecutor(SimWorld& world, int compaction_threads) : world_(world) {
    lanes_[static_cast<std::size_t>(Lane::kCompact)].idle = compaction_threads;
    lanes_[static_cast<std::size_t>(Lane::kLoad)].idle = kLoadThreads;
    world_.inline_executors_.push_back(this);
  }
  ~InlineExecutor() override {
    RunAll();
    std::erase(world_.inline_executors_, this);
  }
  InlineExecutor(const InlineExecutor&) = delete;
  InlineExecutor& operator=(const InlineExecutor&) = delete;

  void Schedule(Lane lane, std::function<void()> task) override {
    lanes_[static_cast<std::size_t>(lane)].tasks.push_back(std::move(task));
  }
  void SetAlarm(std::uint64_t nanos, const std::function<void()>& ring) override {
    alarm_ = {world_.clock().MonotonicNanos() + nanos, ring};
  }
  // Advances the simulated clock to the time set by SetAlarm, schedules the timer's callback and
  // returns true. Returns false if no timer is due by `deadline`.
  bool AwaitAlarm(std::uint64_t deadline) {
    if (!alarm_.ring || alarm_.at > deadline) return false;
    world_.clock().SleepNanos(alarm_.at - std::min(alarm_.at, world_.clock().MonotonicNanos()));
    Schedule(Lane::kLog, std::exchange(alarm_.ring, nullptr));
    return true;
  }
  void Wait(Mutex& mu, CondVar&) override REQUIRES(mu) {
    MutexUnlock unlock(mu);
    MustRunOne();
  }
  void WaitWhile(std::atomic<std::uint32_t>& word, std::uint32_t value, WaitFor) override {
    while (word.load() == value) MustRunOne();
  }
  void WakeAll(std::atomic<std::uint32_t>&) override {}
  bool Yield() override { return true; }

  void RunAll() {
    while (RunOne()) {
    }
  }

 private:
  struct LaneState {
    int idle = 1;
    std::deque<std::function<void()>> tasks;
  };

  bool RunOne() {
    std::vector<LaneState*> ready;
    for (LaneState& lane : lanes_) {
      if (lane.idle > 0 && !lane.tasks.empty()) ready.push_back(&lane);
    }
    if (ready.empty()) return false;
    LaneState& lane = *ready[world_.random_.Uniform(ready.size())];
    const std::function<void()> task = std::move(lane.tasks.front());
    lane.tasks.pop_front();
    --lane.idle;
    task();
    ++lane.idle;
    return true;
  }
  void MustRunOne() { CHECK(RunOne() && "a wait that nothing can end"); }

  SimWorld& world_;
  SimAlarm alarm_;
  std::array<LaneState, kLanes> lanes_;
};

SimWorld::SimWorld(FileSystem& fs, std::uint64_t seed, Threads threads) : fs_(fs), random_(seed) {
  if (threads == Threads::kInterleaved) scheduler_.emplace(random_.Next());
  clock_ = std::make_unique<SimClock>(scheduler_.has_value() ? &*scheduler_ : nullptr);
}

SimWorld::~SimWorld() { CHECK(inline_executors_.empty()); }

void SimWorld::Run(const std::function<void()>& body) {
  if (!scheduler_.has_value()) return body();
  scheduler_->Run(body);
}

void SimWorld::RunTasks() {
  for (InlineExecutor* executor : std::vector(inline_executors_)) executor->RunAll();
}

void SimWorld::Pause() {
  constexpr std::uint64_t kPauseNanos = 1'000'000'000;
  if (scheduler_.has_value()) return clock_->SleepNanos(kPauseNanos);
  for (InlineExecutor* executor : std::vector(inline_executors_)) {
    const std::uint64_t deadline = clock_->MonotonicNanos() + kPauseNanos;
    do {
      executor->RunAll();
    } while (executor->AwaitAlarm(deadline));
  }
}

Result<std::unique_ptr<Executor>> SimWorld::MakeExecutor(int compaction_threads) {
  if (scheduler_.has_value()) {
    return std::unique_ptr<Executor>(
        std::make_unique<InterleavedExecutor>(*scheduler_, compaction_threads));
  }
  return std::unique_ptr<Executor>(std::make_unique<InlineExecutor>(*this, compaction_threads));
}

}  // namespace beachdb
