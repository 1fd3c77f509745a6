// Implements Db::OpenInMemory. Only the database's own directory is in memory. The paths that the
// application passes are still resolved through EngineContext::outside.
#include <memory>
#include <utility>

#include "base/failpoint.h"
#include "base/try.h"
#include "beachdb/db.h"
#include "engine/engine.h"
#include "io/heap_file_system.h"

namespace beachdb {

Result<std::unique_ptr<Engine>> Engine::OpenInMemory(Options options) {
  RETURN_IF_ERROR(CheckOptions(options));
  options.direct_reads = options.direct_writes = false;  // There is no page cache to bypass.
  std::unique_ptr<Engine> engine(new Engine(":memory:", MakeHeapFileSystem(), options));
  engine->in_memory_ = true;
  RETURN_IF_ERROR(engine->Start().WithContext("opening a database in memory: "));
  return engine;
}

Result<Db> Db::OpenInMemory(const Options& options) {
  RETURN_IF_ERROR(ArmFailpointsFromEnvironment());
  ASSIGN_OR_RETURN(std::unique_ptr<Engine> engine, Engine::OpenInMemory(options));
  return Db(std::move(engine));
}

}  // namespace beachdb
