// The steps that daemon/sweeper.h sends. Each continues at a stored position, so it is safe at
// any time and on any leader.
#include <algorithm>
#include <string>
#include <utility>

#include <fmt/format.h>

#include "base/strings.h"
#include "base/try.h"
#include "commands/search/index_commands.h"
#include "service/search/index_updates.h"
#include "service/search/stores.h"

namespace beachdb::service::indexes {
namespace {

// Begins to rebuild an index of an earlier release in the latest format.
Status UpgradeIndex(Call& call, const search::Index& index) {
  if (!index.schema.IsOutdated() || UsableIndexFormat(call.service) != search::IndexFormat::kLatest)
    return OkStatus();
  ASSIGN_OR_RETURN(search::Schema schema, index.schema.InLatestFormat());
  ASSIGN_OR_RETURN(const search::Index rebuilt,
                   search::RebuildIndex(call.records(), index, std::move(schema)));
  const std::string message =
      fmt::format("rebuilding the search index '{}' of database {} in the format of this release",
                  EscapeBytes(index.name), index.database);
  call.AfterCommit([&logger = call.service.logger, message] { logger.Info(message); });
  return CacheIndex(call, rebuilt);
}

}  // namespace

search::Indexer::HasTime StepOf(const Call& call, std::uint64_t work) {
  return [&call, end = call.work() + work] { return call.work() < end; };
}

Status ContinueBuild(Call& call, const search::Index& index,
                     const search::Indexer::HasTime& has_time) {
  CallStore store(call, index.database);
  RETURN_IF_ERROR(search::Indexer(store, index).ContinueBackfill(has_time));
  if (index.previous == nullptr) return OkStatus();
  ASSIGN_OR_RETURN(const auto backfill, search::Backfill::Read(call.records(), index.keys));
  if (backfill) return OkStatus();
  RETURN_IF_ERROR(search::DropPreviousVersion(call.records(), index));
  return CacheIndex(call, {index.database, index.name, index.id, index.schema});
}

Status RunUpkeepStep(Call& call) {
  ASSIGN_OR_RETURN(const std::int64_t id, call.Integer(2));
  const std::shared_ptr<const IndexCache> cache = call.shard().indexes;
  if (cache == nullptr) return OkStatus();
  const auto found =
      std::ranges::find(cache->indexes, static_cast<std::uint64_t>(id), &search::Index::id);
  if (found == cache->indexes.end()) return OkStatus();
  const search::Index& index = **found;
  const search::Indexer::HasTime has_time = StepOf(call, kShortCommandWork / 2);
  if (call.Is(1, "backfill")) return ContinueBuild(call, index, has_time);
  if (call.Is(1, "upgrade")) return UpgradeIndex(call, index);

  call.CountAsRemoval();
  const auto remove = [&](std::string_view key) -> Status {
    const std::string stored = StoredKey(index.database, key);
    ASSIGN_OR_RETURN(const Found alive, call.InspectKey(stored));
    if (alive) return OkStatus();
    RETURN_IF_ERROR(call.Write({.what = Change::What::kDelete, .key = stored, .is_cleanup = true}));
    return UpdateIndexesOf(call, stored);
  };
  CallStore store(call, index.database);
  return search::Indexer(store, index.serving()).SweepExpired(remove, has_time);
}

}  // namespace beachdb::service::indexes
