// An Environment whose file system can inject faults, and which is otherwise the real environment.
// Tests pass it as Options::environment.
//
//   FaultEnvironment world;
//   auto db = Db::Open(directory, {.environment = &world});
//   world.faults().Inject({.ops = {FileOp::kSync}, .name = ".wal", .times = 1});
//
// This class is thread-safe. It must outlive the databases that use it.
#pragma once

#include "io/environment.h"
#include "io/environment_over.h"
#include "sim/fault_file_system.h"

namespace beachdb {

class FaultEnvironment final : public EnvironmentOver<FaultFileSystem> {
 public:
  explicit FaultEnvironment(Environment& base = SystemEnvironment()) : EnvironmentOver(base) {}

  FaultFileSystem& faults() { return files(); }
};

}  // namespace beachdb
