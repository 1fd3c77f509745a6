#include "replication/shards/engine_pools.h"

#include <array>
#include <deque>
#include <utility>

#include "base/try.h"
#include "service/time_units.h"

namespace beachdb::cluster {
namespace {

// The executor of one database. It has a runner for each thread that the database would have.
class PooledExecutor final : public Executor {
 public:
  PooledExecutor(Executor& waits, Clock& clock) : waits_(waits), clock_(clock) {}
  PooledExecutor(const PooledExecutor&) = delete;
  PooledExecutor& operator=(const PooledExecutor&) = delete;

  ~PooledExecutor() override {
    MutexLock lock(mu_);
    stopping_ = true;
    while (unfinished_ > 0) waits_.Wait(mu_, finished_);
  }

  // REQUIRES: no other function has been called.
  void AddRunners(Lane lane, net::TaskPool& pool, int count) {
    for (int i = 0; i < count; ++i) runners_.emplace_back(*this, lane, pool);
  }

  void Schedule(Lane lane, std::function<void()> task) override EXCLUDES(mu_) {
    MutexLock lock(mu_);
    Enqueue(lane, std::move(task));
    WakeRunner(lane);
  }

  void SetAlarm(std::uint64_t nanos, const std::function<void()>& ring) override EXCLUDES(mu_) {
    MutexLock lock(mu_);
    alarm_ = ring;
    const std::uint64_t before = std::exchange(alarm_at_, clock_.MonotonicNanos() + nanos);
    if (alarm_at_ < before) WakeRunner(Lane::kLog);
  }

  void Wait(Mutex& mu, CondVar& cv) override REQUIRES(mu) { waits_.Wait(mu, cv); }
  void WaitWhile(std::atomic<std::uint32_t>& word, std::uint32_t value, WaitFor what) override {
    waits_.WaitWhile(word, value, what);
  }
  void WakeAll(std::atomic<std::uint32_t>& word) override { waits_.WakeAll(word); }
  bool Yield() override { return waits_.Yield(); }

 private:
  using Tasks = std::deque<std::function<void()>>;

  struct Runner {
    Runner(PooledExecutor& executor, Lane own_lane, net::TaskPool& pool)
        : lane(own_lane), task(pool, [this, &executor] { return executor.Step(*this); }) {}

    const Lane lane;
    bool is_idle = true;  // is guarded by the executor's mutex
    net::PoolTask task;
  };

  Tasks& TasksOf(Lane lane) REQUIRES(mu_) { return tasks_[static_cast<std::size_t>(lane)]; }

  void Enqueue(Lane lane, std::function<void()> task) REQUIRES(mu_) {
    TasksOf(lane).push_back(std::move(task));
    ++unfinished_;
  }

  void WakeRunner(Lane lane) REQUIRES(mu_) {
    for (Runner& runner : runners_) {
      if (runner.lane == lane && std::exchange(runner.is_idle, false)) return runner.task.Wake();
    }
  }

  // Runs a single task, so that the databases take turns.
  std::uint64_t Step(Runner& runner) EXCLUDES(mu_) {
    MutexLock lock(mu_);
    runner.is_idle = false;
    const bool keeps_alarm = runner.lane == Lane::kLog && !stopping_;
    if (keeps_alarm && clock_.MonotonicNanos() >= alarm_at_) {
      alarm_at_ = net::PoolTask::kNever;
      Enqueue(Lane::kLog, std::exchange(alarm_, nullptr));
    }
    Tasks& tasks = TasksOf(runner.lane);
    if (!tasks.empty()) RunFirst(tasks);
    if (!tasks.empty()) return net::PoolTask::kAtOnce;
    runner.is_idle = true;
    return keeps_alarm ? alarm_at_ : net::PoolTask::kNever;
  }

  void RunFirst(Tasks& tasks) REQUIRES(mu_) {
    std::function<void()> task = std::move(tasks.front());
    tasks.pop_front();
    {
      const MutexUnlock unlock(mu_);
      std::exchange(task, nullptr)();  // A task has finished only when its captures are destroyed.
    }
    if (--unfinished_ == 0 && stopping_) finished_.NotifyAll();
  }

  Executor& waits_;
  Clock& clock_;

  Mutex mu_;  // is locked before the mutex of a pool
  CondVar finished_;
  std::array<Tasks, kLanes> tasks_ GUARDED_BY(mu_);
  std::size_t unfinished_ GUARDED_BY(mu_) = 0;  // counts the queued and the running tasks
  bool stopping_ GUARDED_BY(mu_) = false;
  std::function<void()> alarm_ GUARDED_BY(mu_);
  std::uint64_t alarm_at_ GUARDED_BY(mu_) = net::PoolTask::kNever;
  std::deque<Runner> runners_;  // They come last, so that they stop first.
};

net::TaskPoolOptions OptionsOfLane(Lane lane, const char* name, std::size_t threads,
                                   const EnginePools::PrepareThread& prepare) {
  net::TaskPoolOptions options{.name = name, .threads = threads};
  // Work on tables is long by nature. Writers miss a flush sooner than the other kinds.
  if (lane != Lane::kLog)
    options.long_step_nanos = lane == Lane::kFlush ? service::kSecond / 4 : service::kSecond;
  if (prepare) options.prepare_thread = std::bind_front(prepare, lane);
  return options;
}

}  // namespace

EnginePools::EnginePools(Environment& base, net::Network& network, const Logger& logger,
                         std::size_t threads, const PrepareThread& prepare)
    : base_(base),
      log_(network, logger, OptionsOfLane(Lane::kLog, "shard-log", 1, prepare)),
      flush_(network, logger, OptionsOfLane(Lane::kFlush, "shard-flush", threads, prepare)),
      remove_(network, logger, OptionsOfLane(Lane::kRemove, "shard-remove", 2, prepare)),
      compact_(network, logger, OptionsOfLane(Lane::kCompact, "shard-compact", threads, prepare)),
      fetch_(network, logger, OptionsOfLane(Lane::kFetch, "shard-fetch", 2, prepare)) {}

Result<std::unique_ptr<Executor>> EnginePools::MakeExecutor(int compaction_threads) {
  MutexLock lock(mu_);
  if (waits_ == nullptr) {
    for (net::TaskPool* pool : {&log_, &flush_, &remove_, &compact_, &fetch_})
      RETURN_IF_ERROR(pool->Start());
    ASSIGN_OR_RETURN(waits_, base_.MakeExecutor(1));
  }
  auto executor = std::make_unique<PooledExecutor>(*waits_, clock());
  static_assert(kLanes == 6, "each lane needs a runner");
  executor->AddRunners(Lane::kLog, log_, 1);
  executor->AddRunners(Lane::kFlush, flush_, 1);
  executor->AddRunners(Lane::kRemove, remove_, 1);
  executor->AddRunners(Lane::kCompact, compact_, compaction_threads);
  executor->AddRunners(Lane::kLoad, flush_, kLoadThreads);
  executor->AddRunners(Lane::kFetch, fetch_, 1);
  return std::unique_ptr<Executor>(std::move(executor));
}

}  // namespace beachdb::cluster
