#include "sim/sim_scheduler.h"

#include <linux/futex.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <algorithm>
#include <cstdio>
#include <cstdlib>
#include <iterator>
#include <utility>

#include "base/check.h"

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

// Blocks until the scheduler lets the thread `self` run. The scheduler signals that by setting
// `self.baton`. The acquire here pairs with the release in GiveBaton, so `self` sees all writes of
// the thread that ran previously.
void SimScheduler::AwaitBaton(Thread& self) {
  while (self.baton.exchange(0, std::memory_order_acquire) == 0) {
    ::syscall(SYS_futex, &self.baton, FUTEX_WAIT_PRIVATE, 0, nullptr, nullptr, 0);
  }
}

void SimScheduler::GiveBaton(std::size_t next) {
  running_ = next;
  std::atomic<std::uint32_t>& baton = threads_[next]->baton;
  baton.store(1, std::memory_order_release);
  ::syscall(SYS_futex, &baton, FUTEX_WAKE_PRIVATE, 1, nullptr, nullptr, 0);
}

std::uint64_t SimScheduler::DrawTurns() {
  return some_are_slow_ ? kTurns[random_.Uniform(std::size(kTurns))] : 1;
}

void SimScheduler::Run(const std::function<void()>& body) {
  CHECK(threads_.empty() && current == nullptr);
  threads_.push_back(std::make_unique<Thread>());
  threads_[0]->name = "main";
  threads_[0]->turns = DrawTurns();
  Enter();
  body();
  for (ThreadId thread = 1; thread < threads_.size(); ++thread) Join(thread);
  for (const auto& thread : threads_) {
    if (thread->thread.joinable()) thread->thread.join();
  }
  threads_.clear();
  current = nullptr;
  blocking_hook = nullptr;
  meeting_hook = nullptr;
}

SimScheduler::ThreadId SimScheduler::Spawn(std::string name, std::function<void()> body) {
  CHECK(current == this);
  const ThreadId id = threads_.size();
  threads_.push_back(std::make_unique<Thread>());
  Thread& self = *threads_.back();
  self.name = std::move(name);
  self.turns = DrawTurns();
  self.thread = std::thread([this, &self, run = std::move(body)]() mutable {
    AwaitBaton(self);
    Enter();
    run();
    // Destroy the thread's closure, including all captured objects, before marking the thread as
    // done.
    run = nullptr;
    self.done = true;
    current = nullptr;
    blocking_hook = nullptr;
    meeting_hook = nullptr;
    GiveBaton(PickNext());
  });
  return id;
}

void SimScheduler::Join(ThreadId thread) {
  Thread& other = *threads_[thread];
  WaitUntil("the end of a thread", [&other] { return other.done; });
}

void SimScheduler::WaitUntil(const char* what, Condition reached) {
  if (reached()) return;
  Block(what, nullptr, std::move(reached));
}

void SimScheduler::Wait(Mutex& mu, CondVar& cv) {
  const bool spurious = random_.OneIn(kSpuriousOneIn);
  // Unlocking never switches threads. No other thread can therefore notify `cv` between the unlock
  // and the start of the wait.
  mu.Unlock();
  Thread& self = *threads_[running_];
  Block("a condition variable", spurious ? nullptr : &cv,
        [&self] { return self.object == nullptr; });
  mu.Lock();
}

void SimScheduler::SleepUntil(std::uint64_t nanos, const Condition& sooner) {
  Thread& self = *threads_[running_];
  self.wakes_at = nanos;
  Block("its time", nullptr, [&] { return now_ >= nanos || (sooner && sooner()); });
  self.wakes_at = 0;
}

void SimScheduler::Yield() {
  if (current == nullptr || current->StoodStill()) return;
  if (current->random_.OneIn(current->switch_one_in_)) current->PassBaton();
}

void SimScheduler::Point() {
  if (!StoodStill() && random_.OneIn(point_switch_one_in_)) PassBaton();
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
  for (const auto& thread : threads_) any = std::exchange(thread->still, false) || any;
  return any;
}

void SimScheduler::Lock(std::mutex& mu) {
  Point();
  while (!mu.try_lock()) {
    Thread& self = *threads_[running_];
    Block("a mutex", &mu, [&self] { return self.object == nullptr; });
  }
}

void SimScheduler::Unlocked(std::mutex& mu) { Wake(&mu); }
void SimScheduler::Notified(const CondVar& cv) { Wake(&cv); }

// Simulates a futex wait. As with a real futex, no other thread can run between the comparison of
// `word` and the start of the sleep.
void SimScheduler::Sleep(const std::atomic<std::uint32_t>& word, std::uint32_t value) {
  if (word.load() != value) return;
  Thread& self = *threads_[running_];
  Block("a word to change and a wake-up", &word, [&self] { return self.object == nullptr; });
}

void SimScheduler::Woken(const std::atomic<std::uint32_t>& word) { Wake(&word); }

void SimScheduler::Wake(const void* object) {
  for (const auto& thread : threads_) {
    if (thread->object == object) thread->object = nullptr;
  }
}

void SimScheduler::Block(const char* what, const void* object, Condition reached) {
  Thread& self = *threads_[running_];
  self.waits_for = what;
  self.object = object;
  self.reached = std::move(reached);
  PassBaton();
  self.waits_for = "";
  self.object = nullptr;
  self.reached = nullptr;
}

bool SimScheduler::CanGoOn(const Thread& thread) const {
  return !thread.done && !thread.still && (thread.reached == nullptr || thread.reached());
}

std::size_t SimScheduler::PickNext() {
  if (some_are_slow_ && random_.OneIn(kNewTurnsOneIn)) {
    for (const auto& thread : threads_) thread->turns = DrawTurns();
  }
  for (;;) {
    ready_.clear();
    std::uint64_t turns = 0;
    for (std::size_t i = 0; i < threads_.size(); ++i) {
      if (!CanGoOn(*threads_[i])) continue;
      ready_.push_back(i);
      turns += threads_[i]->turns;
    }
    if (!ready_.empty()) {
      std::uint64_t turn = random_.Uniform(turns);
      for (const std::size_t i : ready_) {
        if (turn < threads_[i]->turns) return i;
        turn -= threads_[i]->turns;
      }
    }
    if (EndStandstills()) continue;
    std::uint64_t earliest = UINT64_MAX;
    for (const auto& thread : threads_) {
      if (thread->wakes_at != 0) earliest = std::min(earliest, thread->wakes_at);
    }
    if (earliest == UINT64_MAX) ReportDeadlock();
    now_ = earliest;
  }
}

void SimScheduler::PassBaton() {
  // Get the calling thread's entry in threads_ before switching to another thread. The other thread
  // may spawn new threads, which can reallocate threads_.
  Thread& self = *threads_[running_];
  const std::size_t next = PickNext();
  if (next == running_) return;
  ++switches_;
  GiveBaton(next);
  AwaitBaton(self);
}

void SimScheduler::ReportDeadlock() const {
  std::fprintf(stderr, "simulated threads wait for each other (seed %llu):\n",
               static_cast<unsigned long long>(seed_));
  for (const auto& thread : threads_) {
    std::fprintf(stderr, "  %s: %s\n", thread->name.c_str(),
                 thread->done ? "has ended" : thread->waits_for);
  }
  std::abort();
}

}  // namespace beachdb
