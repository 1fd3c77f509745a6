// An Environment provides a database's file system, clock, threads and random seed. Tests set
// Options::environment to a simulated one, in which the same seed always produces the same run.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>

#include "io/clock.h"
#include "io/executor.h"
#include "io/file_system.h"

namespace beachdb {

class Environment {
 public:
  virtual ~Environment() = default;
  virtual FileSystem& file_system() = 0;
  virtual Clock& clock() = 0;
  virtual Result<std::unique_ptr<Executor>> MakeExecutor(int compaction_threads) = 0;
  // Returns 64 random bits, for example for the identity of a new database. The real environment
  // gets them from the kernel.
  virtual std::uint64_t Seed() = 0;
};

// Returns the real environment, which lives until the process exits.
Environment& SystemEnvironment();

}  // namespace beachdb
