#include "base/try.h"
#include "bench/engine/stores/store.h"

namespace beachdb::bench {
namespace {

Error MissingFeature() { return {Code::kInvalidArgument, "the engine lacks this feature"}; }

}  // namespace

Status Session::Transfer(std::string_view, std::string_view, std::uint64_t) {
  return MissingFeature();
}
Status Session::Add(std::string_view, std::uint64_t) { return MissingFeature(); }
Result<std::uint64_t> Session::GetCounter(std::string_view) { return MissingFeature(); }
Status Session::Append(std::string_view, std::string_view) { return MissingFeature(); }

Result<std::unique_ptr<Store>> Store::OpenReader(const std::string&) { return MissingFeature(); }
Status Store::Refresh() { return MissingFeature(); }
Result<std::unique_ptr<KeyspaceSet>> Store::CreateKeyspaces(std::size_t) {
  return MissingFeature();
}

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
  for (const auto& engine : {BeachDbEngine(), RocksDbEngine(), LevelDbEngine(), LmdbEngine()}) {
    if (engine) engines.push_back(*engine);
  }
  return engines;
}

std::vector<Engine> AllConfigurations() {
  std::vector<Engine> engines = AllEngines();
  for (const auto& engine :
       {BeachDbReaderEngine(), RocksDbBlobEngine(), RocksDbPartitionedEngine()}) {
    if (engine) engines.push_back(*engine);
  }
  return engines;
}

}  // namespace beachdb::bench
