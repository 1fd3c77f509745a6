#include "base/try.h"
#include "bench/engine/stores/store.h"

namespace beachdb::bench {

Status Store::LoadSorted(std::uint64_t count, const SortedRecords& record) {
  const std::unique_ptr<Session> session = NewSession();
  for (std::uint64_t i = 0; i < count; ++i) {
    const Record next = record(i);
    RETURN_IF_ERROR(session->Put(next.key, next.value));
  }
  return Sync();
}

std::vector<Engine> AllEngines() {
  std::vector<Engine> engines;
  for (const auto& engine :
       {BeachDbEngine(), RocksDbEngine(), LevelDbEngine(), LmdbEngine(), WiredTigerEngine()}) {
    if (engine) engines.push_back(*engine);
  }
  return engines;
}

std::vector<Engine> AllConfigurations() {
  std::vector<Engine> engines = AllEngines();
  for (const auto& engine : {RocksDbBlobEngine(), RocksDbPartitionedEngine()}) {
    if (engine) engines.push_back(*engine);
  }
  return engines;
}

}  // namespace beachdb::bench
