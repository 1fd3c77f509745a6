// The steps that daemon/sweeper.h sends. Each continues at a stored position, so it is safe at
// any time and on any leader.
#include <algorithm>
#include <string>

#include "base/try.h"
#include "commands/search/index_commands.h"
#include "service/search/index_updates.h"
#include "service/search/stores.h"

namespace beachdb::service::indexes {

search::Indexer::HasTime StepOf(const Call& call, std::uint64_t work) {
  return [&call, end = call.work() + work] { return call.work() < end; };
}

Status RunUpkeepStep(Call& call) {
  ASSIGN_OR_RETURN(const std::int64_t id, call.Integer(2));
  const std::shared_ptr<const IndexCache> cache = call.shard().indexes;
  if (cache == nullptr) return OkStatus();
  const auto found =
      std::ranges::find(cache->indexes, static_cast<std::uint64_t>(id), &search::Index::id);
  if (found == cache->indexes.end()) return OkStatus();
  const search::Index& index = **found;
  CallStore store(call, index.database);
  search::Indexer indexer(store, index);
  const search::Indexer::HasTime has_time = StepOf(call, kShortCommandWork / 2);
  if (call.Is(1, "backfill")) return indexer.ContinueBackfill(has_time);

  call.CountAsRemoval();
  const auto remove = [&](std::string_view key) -> Status {
    const std::string stored = StoredKey(index.database, key);
    ASSIGN_OR_RETURN(const Found alive, call.InspectKey(stored));
    if (alive) return OkStatus();
    RETURN_IF_ERROR(call.Write({.what = Change::What::kDelete, .key = stored, .is_cleanup = true}));
    return UpdateIndexesOf(call, stored);
  };
  return indexer.SweepExpired(remove, has_time);
}

}  // namespace beachdb::service::indexes
