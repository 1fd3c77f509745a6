// An environment whose databases share the threads of each lane (see io/executor.h). Each database
// keeps the order of its tasks, and runs no more of them at once than with threads of its own. A
// task may wait for any other, because a pool replaces the threads that stay blocked.
//
// Thread safety: thread-safe. Lifetime: the object outlives its databases.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>

#include "base/logger.h"
#include "base/mutex.h"
#include "io/environment.h"
#include "net/task_pool.h"

namespace beachdb::cluster {

class EnginePools final : public Environment {
 public:
  // Runs first on each thread of a lane. It may be empty.
  using PrepareThread = std::function<void(Lane)>;

  // Flushes and compactions get `threads` threads each.
  EnginePools(Environment& base, net::Network& network, const Logger& logger, std::size_t threads,
              const PrepareThread& prepare);

  FileSystem& file_system() override { return base_.file_system(); }
  Clock& clock() override { return base_.clock(); }
  // The first call starts the threads.
  Result<std::unique_ptr<Executor>> MakeExecutor(int compaction_threads) override EXCLUDES(mu_);
  std::uint64_t Seed() override { return base_.Seed(); }

 private:
  Environment& base_;
  net::TaskPool log_;
  net::TaskPool flush_;  // also builds the tables of bulk loads
  net::TaskPool remove_;
  net::TaskPool compact_;
  net::TaskPool fetch_;

  Mutex mu_;
  std::unique_ptr<Executor> waits_ GUARDED_BY(mu_);  // implements the waits, and runs no task
};

}  // namespace beachdb::cluster
