// Implements the group "huge", which reads a database whose indexes and filters exceed the memory
// budget. Loading takes minutes, so all workloads and rounds of an engine share one database.
#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <filesystem>
#include <fstream>
#include <limits>
#include <string>
#include <system_error>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "base/try.h"
#include "bench/engine/process.h"
#include "bench/engine/workloads/tasks.h"
#include "bench/engine/workloads/workload_functions.h"

namespace beachdb::bench {
namespace {

Status LoadAllKeys(const Site& site) {
  constexpr std::size_t kLoadCacheBytes = 1u << 30;  // the memory limit applies only to the reads
  StoreConfig config = site.config;
  config.cache_bytes = std::max(config.cache_bytes, kLoadCacheBytes);
  config.only_reads = config.direct_reads = false;
  ASSIGN_OR_RETURN(const auto store, site.engine.open(site.directory, config));
  ValueMaker values(site.settings.value_bytes, site.seed);
  Key key;
  RETURN_IF_ERROR(store->LoadSorted(site.keys.count(), [&](std::uint64_t index) {
    key = site.keys.At(index);
    return Record{key.view(), values.Make(key.view(), index)};
  }));
  Settle(*store, site.settings.quiet_ms);
  return store->Close();
}

Error PathError(const char* action, const std::string& path, const std::error_code& error) {
  return {Code::kIoError, fmt::format("{} {}: {}", action, path, error.message())};
}

}  // namespace

Status LoadOnce(const Site& site) {
  std::error_code error;
  if (std::filesystem::exists(site.directory, error)) return {};
  // Load under another name, so that a later run cannot take an interrupted load for a complete
  // one.
  const std::string partial = site.directory + ".partial";
  std::filesystem::remove_all(partial, error);
  if (!error) std::filesystem::create_directories(partial, error);
  if (error) return PathError("creating", partial, error);
  // A child process does the load, so that it does not count towards the peak memory.
  RETURN_IF_ERROR(TryInChild([&] {
    return LoadAllKeys({site.engine, partial, site.config, site.settings, site.keys, site.seed});
  }));
  std::filesystem::rename(partial, site.directory, error);
  return error ? PathError("renaming", partial, error) : OkStatus();
}

Status LoadOnceAndFillPageCache(const Site& site) {
  RETURN_IF_ERROR(LoadOnce(site));
  std::error_code error;
  for (const auto& entry : std::filesystem::recursive_directory_iterator(site.directory, error)) {
    if (!entry.is_regular_file()) continue;
    std::ifstream file(entry.path(), std::ios::binary);
    file.ignore(std::numeric_limits<std::streamsize>::max());
    if (!file.eof()) return Error(Code::kIoError, entry.path().string() + ": cannot be read");
  }
  return error ? PathError("listing", site.directory, error) : OkStatus();
}

Rows OpenAndRead(const Bench& bench) {
  ASSIGN_OR_RETURN(auto open, Reopen(bench));
  // These gets fill the engine's cache. Their seed differs from those of all measured gets.
  ASSIGN_OR_RETURN(auto first,
                   ReadRandom({bench.store, bench.settings, bench.keys, bench.seed + 500, 1}));
  Rows rows = WithPrelude(ReadRandom(bench), "open", std::move(open));
  return WithPrelude(std::move(rows), "first gets", std::move(first));
}

}  // namespace beachdb::bench
