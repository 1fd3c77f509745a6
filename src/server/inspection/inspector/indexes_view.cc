// Implements the route `indexes`, which describes one page of the search indexes of a shard.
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
#include "inspector/views.h"
#include "search/catalog.h"
#include "search/index_state.h"
#include "service/keyspace.h"
#include "service/search/index_updates.h"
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

class IndexReport {
 public:
  explicit IndexReport(const Call& call) : call_(call) {}

  Reply Build();

 private:
  // Adds the indexes of a database, from the name `first` on, until the page ends.
  Status AddDatabase(int database, std::string_view first, JsonPage& page);
  bool MayRead(const search::Schema& schema) const;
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
    if (index.name < first || !MayRead(index.schema)) continue;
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

// As for FT.INFO, the user must be allowed to read every key that the index could cover.
bool IndexReport::MayRead(const search::Schema& schema) const {
  return std::ranges::all_of(schema.prefixes, [&](const std::string& prefix) {
    return call_.user().Check(service::Right::kRead, service::KeyRange::OfPrefix(prefix)).ok();
  });
}

Result<std::string> IndexReport::IndexJson(const search::Index& index,
                                           const std::vector<search::Alias>& aliases) {
  ASSIGN_OR_RETURN(const search::Counters counters, search::Counters::Read(records_, index.keys));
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

}  // namespace

Reply IndexesView(const Call& call) {
  RETURN_IF_ERROR(call.RequireKeys());
  return IndexReport(call).Build();
}

}  // namespace beachdb::inspector
