// Implements the route `indexes`, which describes one page of the search indexes of a shard, and
// the route `failures`, which finds the documents that an index lacks.
#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "base/json_object.h"
#include "base/try.h"
#include "file_views/json_page.h"
#include "inspector/key_scanner.h"
#include "inspector/views.h"
#include "search/catalog.h"
#include "search/index_state.h"
#include "search/source.h"
#include "search/write/description.h"
#include "search/write/indexer.h"
#include "service/keyspace.h"
#include "service/search/index_updates.h"
#include "service/search/stores.h"
#include "types/snapshot_records.h"

namespace beachdb::inspector {
namespace {

// Returns the options that affect the field's queries, in the words of FT.CREATE.
std::vector<std::string> OptionsOfField(const search::Field& field) {
  std::vector<std::string> options;
  if (field.type == search::FieldType::kVector) {
    options = {field.algorithm, std::string(NameOf(field.vector.type)),
               fmt::format("DIM {}", field.vector.dimensions),
               std::string(NameOf(field.vector.metric))};
  }
  if (field.separator) options.push_back(fmt::format("SEPARATOR {}", *field.separator));
  if (field.weight != 1) options.push_back(fmt::format("WEIGHT {}", field.weight));
  for (const auto& [is_set, word] : {std::pair(field.is_case_sensitive, "CASESENSITIVE"),
                                     {!field.has_stems, "NOSTEM"},
                                     {field.indexes_empty, "INDEXEMPTY"},
                                     {field.indexes_missing, "INDEXMISSING"},
                                     {field.is_sortable, "SORTABLE"},
                                     {field.is_unnormalized, "UNF"},
                                     {!field.is_indexed, "NOINDEX"}}) {
    if (is_set) options.emplace_back(word);
  }
  return options;
}

std::string IndexFieldsJson(const search::Schema& schema) {
  std::vector<std::string> fields;
  fields.reserve(schema.fields.size());
  for (const search::Field& field : schema.fields) {
    fields.push_back(JsonObject()
                         .Add("name", field.name)
                         .Add("identifier", field.identifier)
                         .Add("type", NameOf(field.type))
                         .Raw("options", TextArray(OptionsOfField(field)))
                         .Text());
  }
  return JsonArray(fields);
}

// As for FT.INFO, the user must be allowed to read every key that the index could cover.
Status CheckMayReadIndex(const service::User& user, const search::Schema& schema) {
  for (const std::string& prefix : schema.prefixes)
    RETURN_IF_ERROR(user.Check(service::Right::kRead, service::KeyRange::OfPrefix(prefix)));
  return OkStatus();
}

class IndexReport {
 public:
  explicit IndexReport(const Call& call) : call_(call) {}

  Reply Build();

 private:
  // Adds the indexes of a database, from the name `first` on, until the page ends.
  Status AddDatabase(int database, std::string_view first, JsonPage& page);
  Result<std::string> IndexJson(const search::Index& index,
                                const std::vector<search::Alias>& aliases);
  Result<std::string> BackfillJson(const search::Index& index);
  // Estimates the number of keys under the prefixes of the index, from the key `first` on.
  Result<std::uint64_t> EstimateKeys(const search::Index& index, const std::string& first) const;

  const Call& call_;
  types::SnapshotRecords records_{call_.db()};
  ScanBudget budget_{call_.subject().clock};
  std::optional<NameInDatabase> next_;
};

Reply IndexReport::Build() {
  ASSIGN_OR_RETURN(const NameInDatabase first, call_.NameCursor());
  ASSIGN_OR_RETURN(const std::uint64_t limit, call_.Limit(100, 100));
  JsonPage page(limit);
  const service::Shard* const shard = call_.subject().shard;
  for (int database = first.first; database < service::kDatabases && !next_; ++database) {
    if (shard != nullptr && !service::HoldsIndexesOf(*shard, database)) continue;
    RETURN_IF_ERROR(AddDatabase(database, database == first.first ? first.second : "", page));
  }
  return JsonReply(JsonObject().Raw("next", NameCursorJson(next_)).Raw("indexes", page.Array()));
}

Status IndexReport::AddDatabase(int database, std::string_view first, JsonPage& page) {
  ASSIGN_OR_RETURN(const std::vector<search::Index> indexes,
                   search::ListIndexes(records_, database));
  if (indexes.empty()) return OkStatus();
  ASSIGN_OR_RETURN(const std::vector<search::Alias> aliases,
                   search::ListAliases(records_, database));
  for (const search::Index& index : indexes) {
    if (index.name < first || !CheckMayReadIndex(call_.user(), index.schema).ok()) continue;
    if (page.full() || !budget_.HasMore()) {
      next_.emplace(database, index.name);
      break;
    }
    budget_.CountItem();
    ASSIGN_OR_RETURN(const std::string json, IndexJson(index, aliases));
    page.Add(json);
  }
  return OkStatus();
}

Result<std::string> IndexReport::IndexJson(const search::Index& index,
                                           const std::vector<search::Alias>& aliases) {
  ASSIGN_OR_RETURN(const search::Counters counters,
                   search::Counters::Read(records_, index.serving().keys));
  ASSIGN_OR_RETURN(const search::Failures failures, search::Failures::Read(records_, index.keys));
  ASSIGN_OR_RETURN(const std::string backfill, BackfillJson(index));
  ASSIGN_OR_RETURN(
      const RangeEstimate size,
      call_.db().EstimateRange(index.keys.prefix(), search::EndOfPrefix(index.keys.prefix())));
  std::vector<std::string> own_aliases;
  for (const search::Alias& alias : aliases) {
    if (alias.index == index.name) own_aliases.push_back(alias.name);
  }
  const JsonObject last_failure =
      JsonObject().Add("key", failures.last_key).Add("reason", failures.last_reason);
  return JsonObject()
      .Add("db", index.database)
      .Add("name", index.name)
      .Add("id", index.id)
      .Raw("aliases", TextArray(std::move(own_aliases)))
      .Add("on", index.schema.is_on_json ? "json" : "hash")
      .Raw("prefixes", TextArray(index.schema.prefixes))
      .Raw("fields", IndexFieldsJson(index.schema))
      .Add("documents", counters.documents)
      .Add("postings", counters.postings)
      .Add("bytes", size.bytes)
      .Add("failures", failures.count)
      .Raw("last_failure", failures.count > 0 ? last_failure.Text() : "null")
      .Raw("backfill", backfill)
      .Text();
}

Result<std::string> IndexReport::BackfillJson(const search::Index& index) {
  ASSIGN_OR_RETURN(const std::optional<search::Backfill> backfill,
                   search::Backfill::Read(records_, index.keys));
  if (!backfill) return std::string("null");
  ASSIGN_OR_RETURN(const std::uint64_t keys_left, EstimateKeys(index, backfill->next_key));
  const std::uint64_t keys = backfill->keys_seen + std::max<std::uint64_t>(keys_left, 1);
  return JsonObject()
      .Add("keys_seen", backfill->keys_seen)
      .Add("fraction", static_cast<double>(backfill->keys_seen) / static_cast<double>(keys))
      .Text();
}

Result<std::uint64_t> IndexReport::EstimateKeys(const search::Index& index,
                                                const std::string& first) const {
  std::uint64_t keys = 0;
  for (const std::string& prefix : index.schema.DisjointPrefixes()) {
    service::KeyRange rest = service::KeyRange::OfPrefix(prefix);
    rest.NarrowTo({first, ""});
    if (!rest.to.empty() && rest.from >= rest.to) continue;
    for (const service::KeyRange& part : service::StoredRanges(index.database, rest)) {
      ASSIGN_OR_RETURN(const RangeEstimate estimate, call_.db().EstimateRange(part.from, part.to));
      keys += estimate.keys;
    }
  }
  return keys;
}

// An index stores only its latest failure, which may have been repaired since. This class finds the
// present ones: the documents that have no entry list, and that the indexer would refuse.
class FailureSearch {
 public:
  FailureSearch(const Call& call, types::SnapshotRecords& records, const search::Index& index)
      : call_(call), records_(records), index_(index) {}

  Reply Run();

 private:
  Status AddIfFailed(std::string_view key, JsonPage& page);

  const Call& call_;
  types::SnapshotRecords& records_;
  const search::Index& index_;
  service::SnapshotStore store_{records_, index_.database};
  search::Source source_{store_, index_.schema, search::Source::ExpiredFields::kShow};
  search::Describer describer_{records_, index_.schema, source_.memory()};
};

Reply FailureSearch::Run() {
  ASSIGN_OR_RETURN(const std::string cursor, call_.Bytes("cursor"));
  ASSIGN_OR_RETURN(const std::uint64_t limit, call_.Limit(100, 1000));
  ASSIGN_OR_RETURN(ScanBudget budget, call_.Budget());
  ASSIGN_OR_RETURN(const search::Failures failures, search::Failures::Read(records_, index_.keys));
  const std::vector<std::string> prefixes = index_.schema.DisjointPrefixes();
  JsonPage page(limit);
  // The latest failure comes first, because the scan of a large index may take long to reach it.
  // Its stored key may be cut short.
  const std::string& latest = failures.last_key;
  const bool has_latest = !latest.empty() && std::ranges::any_of(prefixes, [&](const auto& prefix) {
    return latest.starts_with(prefix);
  });
  if (has_latest && cursor.empty()) RETURN_IF_ERROR(AddIfFailed(latest, page));
  const types::Type type = index_.schema.is_on_json ? types::Type::kJson : types::Type::kHash;
  std::optional<std::string> next;
  for (auto prefix = prefixes.begin(); prefix != prefixes.end() && !next; ++prefix) {
    service::KeyRange range = service::KeyRange::OfPrefix(*prefix);
    range.NarrowTo({cursor, ""});
    KeyScanner keys(call_, index_.database, range);
    // The empty key cannot be a cursor, so even a full page examines it.
    for (; keys.FindOwnKey(budget) && (!page.full() || keys.key().empty()); keys.Next()) {
      budget.CountItem();
      const std::optional<types::Metadata> metadata = keys.metadata();
      if (metadata && metadata->type == type && !(has_latest && keys.key() == latest))
        RETURN_IF_ERROR(AddIfFailed(keys.key(), page));
    }
    RETURN_IF_ERROR(keys.status());
    next = keys.Cursor();
  }
  return JsonReply(budget.Progress(next).Raw("items", page.Array()));
}

Status FailureSearch::AddIfFailed(std::string_view key, JsonPage& page) {
  const bool fits = search::FitsEntryList(index_.keys, key);
  if (fits) {
    const std::string entry_list = index_.keys.EntryList(key);
    KeyLookup lookup{entry_list};
    call_.db().LookupKeys({&lookup, 1}, {.snapshot = &records_.snapshot(), .fill_cache = false});
    RETURN_IF_ERROR(lookup.status);
    if (lookup.value) return OkStatus();
  }
  ASSIGN_OR_RETURN(const bool is_document, source_.Open(key));
  if (!is_document) return OkStatus();
  std::string reason = "the key is too long for an index: shorten it";
  if (fits) {
    const search::EntryList none{};
    const Result<search::Description> description = describer_.Describe(key, source_, none);
    if (description.ok()) return OkStatus();  // The backfill has yet to reach the document.
    if (description.error().code() != Code::kInvalidArgument) return description.error();
    reason = description.error().message();
  }
  page.Add(JsonObject().Add("key", key).Add("reason", reason).Text());
  return OkStatus();
}

}  // namespace

Reply FailuresView(const Call& call) {
  RETURN_IF_ERROR(call.RequireKeys());
  ASSIGN_OR_RETURN(const int database, call.DatabaseNumber());
  ASSIGN_OR_RETURN(const std::string name, call.Bytes("index"));
  types::SnapshotRecords records(call.db());
  ASSIGN_OR_RETURN(const std::optional<search::Index> index,
                   search::FindIndex(records, database, name));
  const service::Shard* const shard = call.subject().shard;
  if (!index || (shard != nullptr && !service::HoldsIndexesOf(*shard, database)))
    return server::HttpError(404, "no such index");
  RETURN_IF_ERROR(CheckMayReadIndex(call.user(), index->schema));
  return FailureSearch(call, records, *index).Run();
}

Reply IndexesView(const Call& call) {
  RETURN_IF_ERROR(call.RequireKeys());
  return IndexReport(call).Build();
}

}  // namespace beachdb::inspector
