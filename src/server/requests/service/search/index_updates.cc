#include "service/search/index_updates.h"

#include <algorithm>
#include <memory>
#include <optional>
#include <span>
#include <unordered_map>
#include <utility>

#include <fmt/format.h>

#include "base/strings.h"
#include "base/try.h"
#include "search/write/indexer.h"
#include "service/call.h"
#include "service/errors.h"
#include "service/search/stores.h"
#include "service/sharded/ownership.h"
#include "types/snapshot_records.h"

namespace beachdb::service {
namespace {

// From this cluster version on, all members know IndexFormat::kLowerCase and Index::previous.
constexpr std::uint32_t kLowerCaseVersion = 4;

// A shard without indexes has no cache.
void SetIndexCache(Shard& shard, IndexCache cache) {
  shard.indexes =
      cache.indexes.empty() ? nullptr : std::make_shared<const IndexCache>(std::move(cache));
}

// Removes the indexes that match `is_gone` from the cache, and adds `added` unless it is null.
template <typename IsGone>
Status EditIndexCache(Call& call, const IsGone& is_gone,
                      std::shared_ptr<const search::Index> added = nullptr) {
  constexpr std::uint64_t kCopyingWork = 32;
  Shard& shard = call.shard();
  IndexCache cache = shard.indexes != nullptr ? *shard.indexes : IndexCache();
  RETURN_IF_ERROR(call.Spend(kCopyingWork * cache.indexes.size()));
  std::erase_if(cache.indexes, [&is_gone](const auto& index) { return is_gone(*index); });
  if (added != nullptr) cache.indexes.push_back(std::move(added));
  call.OnRollback([&shard, before = shard.indexes] { shard.indexes = before; });
  SetIndexCache(shard, std::move(cache));
  return OkStatus();
}

// Returns the keys of clients that a range delete covers. It never spans two databases.
KeyRange ClientRangeOf(const Change& deletion) {
  const int database = DatabaseOf(deletion.key);
  if (database == 0 && deletion.key.starts_with(kReservedPrefix)) return {"", std::string(1, '\0')};
  const bool is_bounded = IsClientKey(deletion.value) && DatabaseOf(deletion.value) == database;
  return {std::string(ClientKey(deletion.key)),
          std::string(is_bounded ? ClientKey(deletion.value) : "")};
}

bool AddsData(const Change& change) {
  using enum Change::Purpose;
  return change.what == Change::What::kPut &&
         (change.purpose == kNewData || change.purpose == kPush);
}

// Applies the changes, which concern the keys of clients, to one index.
Status UpdateIndex(Call& call, const search::Index& index, std::span<const Change> changes) {
  using enum search::Indexer::IfTooLarge;
  constexpr std::uint64_t kPrefixWork = 8;
  RETURN_IF_ERROR(call.Spend(changes.size() * index.schema.prefixes.size() * kPrefixWork));
  CallStore store(call, index.database);
  std::optional<search::Indexer> indexer;
  for (const Change& change : changes) {
    const bool is_range = change.what == Change::What::kDeleteRange;
    if (DatabaseOf(change.key) != index.database ||
        !(is_range || index.schema.Covers(ClientKey(change.key))))
      continue;
    if (!indexer) indexer.emplace(store, index);
    if (is_range) {
      const KeyRange range = ClientRangeOf(change);
      RETURN_IF_ERROR(indexer->ReindexRange(range.from, range.to));
    } else {
      // A document that is older than its index may be too large. It must stay removable.
      RETURN_IF_ERROR(indexer->Reindex(ClientKey(change.key), AddsData(change) ? kFail : kOmit));
    }
  }
  return OkStatus();
}

// The changes of the documents decide whether a full disk admits the command, so the records of
// their indexes get the same purpose.
Status UpdateAllIndexes(Call& call, std::span<const Change> changes) {
  if (std::ranges::none_of(changes, AddsData)) call.CountAsRemoval();
  for (const auto& index : call.shard().indexes->indexes) {
    if (index->previous != nullptr) RETURN_IF_ERROR(UpdateIndex(call, *index->previous, changes));
    RETURN_IF_ERROR(UpdateIndex(call, *index, changes));
  }
  return OkStatus();
}

}  // namespace

bool HoldsIndexesOf(const Shard& shard, int database) {
  return OwnsKeysOf(shard, database) && !(shard.layout && shard.layout->IsHashed(database));
}

search::IndexFormat UsableIndexFormat(const Service& service) {
  const bool is_upgraded =
      service.cluster == nullptr || service.cluster->status()->version >= kLowerCaseVersion;
  return is_upgraded ? search::IndexFormat::kLatest : search::IndexFormat::kFoldedCase;
}

Status CheckIndexesAllow(const Db& db, const cluster::Layout& layout) {
  types::SnapshotRecords records(db);
  ASSIGN_OR_RETURN(const auto indexes, search::ListIndexes(records, std::nullopt));
  for (const search::Index& index : indexes) {
    if (!layout.IsHashed(index.database)) continue;
    return InvalidArgument(
        fmt::format("database {} has the search index '{}', which needs a whole database: hash "
                    "only other databases, or drop the index",
                    index.database, EscapeBytes(index.name)));
  }
  return OkStatus();
}

Status LoadIndexes(Shard& shard) {
  const std::shared_ptr<Db> db = shard.db.Current();
  types::SnapshotRecords records(*db);
  ASSIGN_OR_RETURN(std::vector<search::Index> stored, search::ListIndexes(records, std::nullopt));
  IndexCache cache;
  for (search::Index& index : stored) {
    if (HoldsIndexesOf(shard, index.database))
      cache.indexes.push_back(std::make_shared<const search::Index>(std::move(index)));
  }
  SetIndexCache(shard, std::move(cache));
  return OkStatus();
}

bool MayChangeDefinitions(std::string_view batch) {
  return batch.find(search::kDefinitionPrefix) != std::string_view::npos ||
         batch.find(search::kPreviousPrefix) != std::string_view::npos;
}

Status CacheIndex(Call& call, const search::Index& index) {
  const auto is_replaced = [&index](const search::Index& cached) {
    return cached.database == index.database && cached.name == index.name;
  };
  return EditIndexCache(call, is_replaced, std::make_shared<const search::Index>(index));
}

Status UncacheIndex(Call& call, const search::Index& index) {
  return EditIndexCache(call,
                        [&index](const search::Index& cached) { return cached.id == index.id; });
}

Status UpdateIndexes(Call& call) {
  if (!call.in_turn() || call.shard().indexes == nullptr) return OkStatus();
  // Each search command of a script or transaction passes all the earlier changes again.
  RETURN_IF_ERROR(call.Spend((call.writes().changes().size() - call.first_change()) * kSkipWork));
  // The changes are copied, because reindexing adds more. Each key is taken once, in the order of
  // its first change, which is then also the order of the new documents. A change that adds data
  // stands for all others of its key.
  std::vector<Change> changes;
  std::unordered_map<std::string_view, std::size_t> positions;
  for (const Change& change : std::span(call.writes().changes()).subspan(call.first_change())) {
    if (change.what > Change::What::kDeleteRange || !IsClientKey(change.key)) continue;
    if (change.what != Change::What::kDeleteRange) {
      const auto [first, is_new] = positions.emplace(change.key, changes.size());
      if (!is_new && AddsData(change)) changes[first->second] = change;
      if (!is_new) continue;
    }
    RETURN_IF_ERROR(call.records().Hold(3 * sizeof change));
    changes.push_back(change);
  }
  return changes.empty() ? OkStatus() : UpdateAllIndexes(call, changes);
}

Status UpdateIndexesOf(Call& call, std::string_view key) {
  if (call.shard().indexes == nullptr) return OkStatus();
  const Change change{Change::What::kDelete, key};
  return UpdateAllIndexes(call, {&change, 1});
}

Status DropIndexesOf(Call& call, int database) {
  ASSIGN_OR_RETURN(const std::vector<search::Index> indexes,
                   search::ListIndexes(call.records(), database));
  if (indexes.empty()) return OkStatus();
  RETURN_IF_ERROR(search::DropIndexes(call.records(), database));
  return EditIndexCache(
      call, [database](const search::Index& cached) { return cached.database == database; });
}

}  // namespace beachdb::service
