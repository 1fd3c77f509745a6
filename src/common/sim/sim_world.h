// A deterministic Environment for Options::environment. A seed determines its thread interleaving,
// its clock and its random numbers, and its files are usually on a SimDisk. With the same seed, a
// database performs exactly the same operations in every run.
//
//   SimDisk disk;
//   SimWorld world(disk, seed, SimWorld::Threads::kInterleaved);
//   world.Run([&] { auto db = Db::Open("/db", {.environment = &world}); ... });
//
// Only simulated threads may call its methods. It must outlive its databases, and the file system
// must outlive it.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <vector>

#include "base/random.h"
#include "io/environment.h"
#include "sim/sim_scheduler.h"

namespace beachdb {

class SimWorld final : public Environment {
 public:
  enum class Threads : std::uint8_t {
    // Background tasks run on the threads of a SimScheduler and are interleaved with the test's own
    // threads, which are started with Run and scheduler().
    kInterleaved,
    // Uses no threads, which is cheaper. One thread uses the database, and background tasks run on
    // that thread when it waits, when it calls RunTasks, and when the executor is destroyed.
    kInline,
  };

  SimWorld(FileSystem& fs, std::uint64_t seed, Threads threads);
  ~SimWorld() override;

  // Runs `body` as the first simulated thread, and returns when all threads have finished. With
  // kInline, it simply calls `body`.
  void Run(const std::function<void()>& body);
  // REQUIRES: the world uses Threads::kInterleaved.
  SimScheduler& scheduler() { return *scheduler_; }
  // With kInline, runs scheduled tasks until none is left. With kInterleaved, does nothing.
  void RunTasks();
  // Lets one second of simulated time pass, so that the databases do the work that idleness
  // triggers. With kInline, this is the only place where alarms fire.
  void Pause();

  FileSystem& file_system() override { return fs_; }
  Clock& clock() override { return *clock_; }
  Result<std::unique_ptr<Executor>> MakeExecutor(int compaction_threads) override;
  std::uint64_t Seed() override { return random_.Next(); }

 private:
  class SimClock;
  class InlineExecutor;
  friend class InlineExecutor;

  FileSystem& fs_;
  Random random_;
  std::optional<SimScheduler> scheduler_;
  std::unique_ptr<Clock> clock_;
  std::vector<InlineExecutor*> inline_executors_;  // the inline executors that currently exist
};

}  // namespace beachdb
