// A deterministic Environment for Options::environment. A seed determines its thread interleaving,
// its clock and its random numbers, and its files are usually on a SimDisk. With the same seed, a
// database performs exactly the same operations in every run.
//
//   SimDisk disk;
//   SimWorld world(disk, seed, SimWorld::Threads::kInterleaved);
//   world.Run([&] { auto db = Db::Open("/db", {.environment = &world}); ... });
//
// Only simulated threads may call the methods of a SimWorld. The SimWorld must outlive its
// databases, and the file system must outlive the SimWorld.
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
    // Background tasks run on the simulated threads of a SimScheduler, interleaved with the test's
    // own threads. The test starts its threads with Run and scheduler().
    kInterleaved,
    // There are no background threads, which makes the simulation faster. The one thread that uses
    // the database also runs the background tasks. The tasks run whenever that thread would block,
    // when it calls RunTasks, and when the executor is destroyed.
    kInline,
  };

  SimWorld(FileSystem& fs, std::uint64_t seed, Threads threads);
  ~SimWorld() override;

  // Runs `body` as the first simulated thread, and returns when all threads have finished. In the
  // single-threaded mode (Threads::kInline), this method simply calls `body`.
  void Run(const std::function<void()>& body);
  // Returns the thread scheduler. REQUIRES: this SimWorld was created with Threads::kInterleaved.
  SimScheduler& scheduler() { return *scheduler_; }
  // Runs the queued background tasks until none is left, if the mode is Threads::kInline. With
  // Threads::kInterleaved, the tasks have their own threads and this method does nothing.
  void RunTasks();
  // Advances the simulated time by one second, so that the databases run their idle-time background
  // work. In the single-threaded mode (Threads::kInline), timers set with Executor::SetAlarm fire
  // only during this call.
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
  // The executors that MakeExecutor has created in Threads::kInline mode and that still exist.
  std::vector<InlineExecutor*> inline_executors_;
};

}  // namespace beachdb
