#include "sim/sim_scheduler.h"

#include <algorithm>
#include <cstddef>
#include <cstdio>
#include <cstdlib>
#include <iterator>
#include <utility>

#include "base/check.h"
#include "sim/fiber.h"

namespace beachdb {
namespace {

thread_local SimScheduler* current = nullptr;

constexpr std::uint64_t kSwitchOneIn[] = {1, 2, 3, 8, 32};
// Each simulation run picks one value N from this list. The scheduler then switches threads at
// about one in N mutex locks and atomic accesses. These operations are much more frequent than I/O
// calls, so the values are larger than those for I/O in kSwitchOneIn. The last value practically
// disables such switches.
constexpr std::uint64_t kPointSwitchOneIn[] = {4, 16, 64, 256, 1u << 30};
constexpr std::uint64_t kSpuriousOneIn = 64;
constexpr std::uint64_t kTurns[] = {1, 1, 8, 64};
// On average, the scheduler assigns new random weights to the threads once in this many scheduling
// decisions. A thread with a higher weight is chosen to run more often.
constexpr std::uint64_t kNewTurnsOneIn = 512;

}  // namespace

SimScheduler::SimScheduler(std::uint64_t seed)
    : seed_(seed),
      random_(seed),
      switch_one_in_(kSwitchOneIn[random_.Uniform(5)]),
      point_switch_one_in_(kPointSwitchOneIn[random_.Uniform(5)]),
      some_are_slow_(random_.OneIn(2)) {}

SimScheduler::~SimScheduler() = default;

void SimScheduler::Enter() {
  current = this;
  blocking_hook = this;
  meeting_hook = this;
}

std::uint64_t SimScheduler::DrawTurns() {
  return some_are_slow_ ? kTurns[random_.Uniform(std::size(kTurns))] : 1;
}

SimScheduler::Thread& SimScheduler::AddThread(std::string name) {
  Thread& thread = *threads_.emplace_back(std::make_unique<Thread>());
  thread.id = threads_.size() - 1;
  thread.name = std::move(name);
  thread.turns = DrawTurns();
  thread.position = alive_.size();
  alive_.push_back({.wakeup = {.flag = &kSet}, .thread = &thread});
  return thread;
}

void SimScheduler::Retire(Thread& thread) {
  thread.done = true;
  alive_.erase(alive_.begin() + static_cast<std::ptrdiff_t>(thread.position));
  for (std::size_t i = thread.position; i < alive_.size(); ++i) alive_[i].thread->position = i;
}

void SimScheduler::Run(const std::function<void()>& body) {
  CHECK(threads_.empty() && current == nullptr);
  AddThread("main").fiber = std::make_unique<Fiber>();
  Enter();
  body();
  for (ThreadId thread = 1; thread < threads_.size(); ++thread) Join(thread);
  ready_.clear();
  threads_.clear();
  alive_.clear();
  current = nullptr;
  blocking_hook = nullptr;
  meeting_hook = nullptr;
}

SimScheduler::ThreadId SimScheduler::Spawn(std::string name, std::function<void()> body) {
  CHECK(current == this);
  Thread& self = AddThread(std::move(name));
  self.fiber = std::make_unique<Fiber>([this, &self, run = std::move(body)]() mutable -> Fiber& {
    Enter();
    run();
    // Destroy the thread's closure, including all captured objects, before marking the thread as
    // done.
    run = nullptr;
    Retire(self);
    current = nullptr;
    blocking_hook = nullptr;
    meeting_hook = nullptr;
    running_ = PickNext();
    return *threads_[running_]->fiber;
  });
  return self.id;
}

void SimScheduler::Join(ThreadId thread) {
  WaitForFlag("the end of a thread", threads_[thread]->done);
  // In a large simulation, the stacks of finished threads would use up the process's mappings.
  if (tick_nanos_ != 0) threads_[thread]->fiber.reset();
}

void SimScheduler::WaitUntil(const char* what, const Condition& reached) {
  if (reached()) return;
  Block(what, {.condition = &reached});
}

void SimScheduler::WaitForFlag(const char* what, const bool& flag) {
  if (!flag) Block(what, {.flag = &flag});
}

void SimScheduler::Wait(Mutex& mu, CondVar& cv) {
  const bool spurious = random_.OneIn(kSpuriousOneIn);
  // Unlocking never switches threads. No other thread can therefore notify `cv` between the unlock
  // and the start of the wait.
  mu.Unlock();
  spurious ? PassBaton() : BlockOn("a condition variable", other_waiters_, &cv);
  mu.Lock();
}

void SimScheduler::SleepUntil(std::uint64_t nanos, const Condition& sooner) {
  Block("its time", {.time = nanos, .condition = sooner ? &sooner : nullptr});
}

void SimScheduler::SleepUntilVariable(const std::uint64_t& nanos) {
  Block("its time", {.variable_time = &nanos});
}

void SimScheduler::RunInRounds(std::uint64_t tick_nanos) { tick_nanos_ = tick_nanos; }

void SimScheduler::Yield() {
  if (current == nullptr || current->StoodStill() || current->tick_nanos_ != 0) return;
  if (current->random_.OneIn(current->switch_one_in_)) current->PassBaton();
}

void SimScheduler::Point() {
  if (!StoodStill() && tick_nanos_ == 0 && random_.OneIn(point_switch_one_in_)) PassBaton();
}

// Lets other threads run while the caller is in a spin loop. First resumes any thread that a test
// has paused with StandStillAt, because the caller may be waiting for that thread.
void SimScheduler::GiveWay() {
  EndStandstills();
  PassBaton();
}

void SimScheduler::StandStillAt(std::string thread, std::uint64_t chance) {
  stops_ = std::move(thread);
  stops_in_ = chance;
}

bool SimScheduler::StoodStill() {
  if (stops_in_ == 0) return false;
  Thread& self = *threads_[running_];
  if (self.name != stops_ || --stops_in_ > 0) return false;
  ++standstills_;
  self.still = true;
  PassBaton();
  return true;
}

bool SimScheduler::EndStandstills() {
  bool any = false;
  if (standstills_ == 0) return false;
  for (const auto& thread : threads_) any = std::exchange(thread->still, false) || any;
  return any;
}

void SimScheduler::Lock(std::mutex& mu) {
  Point();
  while (!mu.try_lock()) BlockOn("a mutex", mutex_waiters_, &mu);
}

void SimScheduler::Unlocked(std::mutex& mu) { Wake(mutex_waiters_, &mu); }
void SimScheduler::Notified(const CondVar& cv) { Wake(other_waiters_, &cv); }

// Simulates a futex wait. As with a real futex, no other thread can run between the comparison of
// `word` and the start of the sleep.
void SimScheduler::Sleep(const std::atomic<std::uint32_t>& word, std::uint32_t value) {
  if (word.load() != value) return;
  BlockOn("a word to change and a wake-up", other_waiters_, &word);
}

void SimScheduler::Woken(const std::atomic<std::uint32_t>& word) { Wake(other_waiters_, &word); }

void SimScheduler::Wake(Waiters& waiters, const void* object) {
  if (waiters.empty()) return;
  const auto [first, last] = waiters.equal_range(object);
  for (auto waiter = first; waiter != last; ++waiter) waiter->second->notified = true;
  waiters.erase(first, last);
}

void SimScheduler::BlockOn(const char* what, Waiters& waiters, const void* object) {
  Thread& self = *threads_[running_];
  self.notified = false;
  waiters.emplace(object, &self);
  Block(what, {.flag = &self.notified});
}

void SimScheduler::Block(const char* what, Wakeup wakeup) {
  Thread& self = *threads_[running_];
  self.waits_for = what;
  alive_[self.position].wakeup = wakeup;
  PassBaton();
  self.waits_for = "";
  alive_[self.position].wakeup = {.flag = &kSet};
}

inline bool SimScheduler::IsRunnable(const AliveThread& alive, std::uint64_t now) {
  const auto& [flag, time, variable_time, condition] = alive.wakeup;
  if (*flag || now >= std::min(time, *variable_time)) return !alive.thread->still;
  return condition != nullptr && !alive.thread->still && (*condition)();
}

std::uint64_t SimScheduler::FindRunnable() {
  ready_.clear();
  const std::uint64_t now = tick_nanos_ == 0 ? now_ : now_ - now_ % tick_nanos_;
  std::uint64_t turns = 0;
  for (const AliveThread& alive : alive_) {
    if (!IsRunnable(alive, now)) continue;
    ready_.push_back(alive.thread);
    turns += alive.thread->turns;
  }
  return turns;
}

std::size_t SimScheduler::PickNext() {
  if (tick_nanos_ != 0) return PickNextInRound();
  if (some_are_slow_ && random_.OneIn(kNewTurnsOneIn)) {
    for (const auto& thread : threads_) thread->turns = DrawTurns();
  }
  for (;;) {
    if (const std::uint64_t turns = FindRunnable(); turns != 0) {
      std::uint64_t turn = random_.Uniform(turns);
      for (const Thread* thread : ready_) {
        if (turn < thread->turns) return thread->id;
        turn -= thread->turns;
      }
    }
    MakeThreadsRunnable();
  }
}

std::size_t SimScheduler::PickNextInRound() {
  for (;;) {
    while (ready_.empty() && FindRunnable() == 0) MakeThreadsRunnable();
    std::swap(ready_[random_.Uniform(ready_.size())], ready_.back());
    const Thread& thread = *ready_.back();
    ready_.pop_back();
    // An earlier thread of the round may have made its condition false again.
    if (!thread.done && IsRunnable(alive_[thread.position], now_)) return thread.id;
  }
}

void SimScheduler::MakeThreadsRunnable() {
  if (EndStandstills()) return;
  std::uint64_t earliest = kNever;
  for (const AliveThread& alive : alive_) {
    earliest = std::min(earliest, std::min(alive.wakeup.time, *alive.wakeup.variable_time));
  }
  if (earliest == kNever) AbortWithThreads();
  now_ = tick_nanos_ == 0 ? earliest : (earliest + tick_nanos_ - 1) / tick_nanos_ * tick_nanos_;
}

void SimScheduler::PassBaton() {
  Thread& self = *threads_[running_];
  const std::size_t next = PickNext();
  if (next == running_) return;
  ++switches_;
  running_ = next;
  self.fiber->SwitchTo(*threads_[next]->fiber);
}

void SimScheduler::AbortWithThreads() const {
  std::fprintf(stderr, "simulated threads wait for each other (seed %llu):\n",
               static_cast<unsigned long long>(seed_));
  for (const auto& thread : threads_) {
    std::fprintf(stderr, "  %s: %s\n", thread->name.c_str(),
                 thread->done ? "has ended" : thread->waits_for);
  }
  std::abort();
}

}  // namespace beachdb
