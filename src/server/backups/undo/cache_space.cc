#include "undo/cache_space.h"

#include <algorithm>
#include <cstddef>
#include <functional>
#include <optional>
#include <string_view>
#include <utility>

#include <fmt/format.h>

#include "base/strings.h"
#include "base/try.h"
#include "beachdb/result.h"
#include "protocol/words.h"
#include "rdb_keys/index_definition.h"
#include "search/write/document_size.h"
#include "search/write/indexer.h"
#include "service/keyspace.h"
#include "service/settings.h"
#include "types/packed_size.h"
#include "types/scratch_records.h"
#include "types/transfer/contents.h"

namespace beachdb::undo {
namespace {

// Holds the records of one document and of its index. Nothing in it expires.
class OneDocumentStore final : public search::Store {
 public:
  static constexpr std::string_view kName = "document";

  types::Records& records() override { return records_; }
  Result<std::optional<types::Record>> Find(std::string_view /*key*/) override {
    ASSIGN_OR_RETURN(const bool exists, records_.Get(kName, found_));
    if (!exists) return std::optional<types::Record>();
    return std::optional(types::Record{kName, found_, 0, /*is_metadata=*/true});
  }
  Status ScanKeys(std::string_view /*from*/, std::string_view /*to*/,
                  const types::RecordVisitor& /*visit*/) override {
    return Error(Code::kNotSupported, "a single document has no keys to scan");
  }
  std::uint64_t now_ms() const override { return 0; }
  bool HasExpired(std::uint64_t /*expires_at_ms*/) override { return false; }

 private:
  types::ScratchRecords records_;
  std::string found_;
};

// Predicts the space that a document will take in an index, by indexing it in memory.
//
// Returns what search::EstimateIndexedSize will return once the client's key has this value, which
// is 0 if the index does not take it.
Result<std::uint64_t> PredictIndexedSize(const search::Index& index, std::string_view key,
                                         const types::Contents& value) {
  const search::Schema& schema = index.schema;
  if (value.type != (schema.is_on_json ? types::Type::kJson : types::Type::kHash) ||
      !schema.Covers(key))
    return std::uint64_t{0};
  // A hash can be huge, so only its first field and the indexed ones are kept, without their TTLs.
  std::string rows;
  RETURN_IF_ERROR(value.visit([&](types::Row row) {
    if (rows.empty() || std::ranges::count(schema.fields, row[0], &search::Field::identifier) > 0)
      types::AppendRow(rows, row.first(std::min<std::size_t>(row.size(), 2)));
    return true;
  }));
  if (rows.empty()) return std::uint64_t{0};
  OneDocumentStore store;
  RETURN_IF_ERROR(types::AddChunk({store.records(), OneDocumentStore::kName, value.type},
                                  {.type = value.type, .rows = rows}));
  RETURN_IF_ERROR(search::Indexer(store, index).Reindex(key));
  return search::EstimateIndexedSize(store.records(), index.keys, key);
}

Result<std::int64_t> AskForCacheSize(LiveServer& server) {
  constexpr std::string_view kField = "\nevictable_bytes:";
  ASSIGN_OR_RETURN(const Answer info, server.Ask(0, {{"INFO", "memory"}}));
  const std::string text = info.bytes.value_or("");
  const std::size_t at = text.find(kField);
  if (at == std::string::npos) return UnexpectedReply();
  const std::string_view rest = std::string_view(text).substr(at + kField.size());
  const std::optional<std::int64_t> size = protocol::ParseInteger(rest.substr(0, rest.find('\r')));
  if (!size) return UnexpectedReply();
  return *size;
}

Result<search::Index> IndexFromWords(int database, const std::string& name,
                                     const std::vector<std::string>& words) {
  const std::vector<std::string_view> arguments(words.begin(), words.end());
  ASSIGN_OR_RETURN(search::Schema schema, search::Schema::Parse(arguments));
  return search::Index{database, name, 1, std::move(schema)};
}

}  // namespace

Result<CacheSpace> CacheSpace::Ask(LiveServer& server) {
  ASSIGN_OR_RETURN(const Answer options,
                   server.Ask(0, {{"CONFIG", "GET", "maxmemory", "maxmemory-policy",
                                   "maxmemory-databases", "job-queues"}}));
  service::Settings settings;
  for (std::size_t i = 0; i + 1 < options.items.size(); i += 2) {
    ASSIGN_OR_RETURN(const service::Setting* const setting,
                     service::FindSetting(options.items[i].bytes.value_or("")));
    RETURN_IF_ERROR(setting->Set(settings, options.items[i + 1].bytes.value_or("")));
  }
  CacheSpace space;
  space.server_ = &server;
  space.options_ = service::EvictionOptions::Of(settings);
  if (!space.options_.is_on()) return space;
  ASSIGN_OR_RETURN(const std::int64_t used_bytes, AskForCacheSize(server));
  // The server estimates its size from a sample, so it may evict a few percent below the limit.
  const auto limit = static_cast<std::int64_t>(space.options_.max_bytes);
  space.free_bytes_ = limit - limit / 20 - used_bytes;
  return space;
}

Result<const std::vector<search::Index>*> CacheSpace::IndexesOf(int database) {
  if (const auto known = indexes_.find(database); known != indexes_.end()) return &known->second;
  ASSIGN_OR_RETURN(auto* const connection, server_->ConnectionTo(database));
  ASSIGN_OR_RETURN(
      const auto definitions,
      rdb_keys::AskForIndexDefinitions(
          [&](const Client::Words& words) { return connection->Call(words); }, database));
  std::vector<search::Index> indexes;
  for (const auto& definition : definitions.value_or(rdb_keys::IndexDefinitions())) {
    ASSIGN_OR_RETURN(search::Index index,
                     IndexFromWords(database, definition.name, definition.arguments));
    indexes.push_back(std::move(index));
  }
  return &(indexes_[database] = std::move(indexes));
}

Result<std::int64_t> CacheSpace::CountedBytes(const KeyChange& change,
                                              const types::Contents& value) {
  const bool is_string = value.type == types::Type::kString;
  std::optional<std::string> start;  // is long enough to tell a string from an integer
  std::uint64_t bytes = 0;
  RETURN_IF_ERROR(value.visit([&](types::Row row) {
    if (!start) start = is_string ? row[0].substr(0, types::kIntegerTextBytesMax + 1) : "";
    for (const std::string_view text : row)
      bytes += is_string ? text.size() : types::PackedStringSize(value.type, text);
    return true;
  }));
  const std::string key = service::StoredKey(change.database, change.key);
  if (!start || options_.TreatmentOf({key, *start, value.expires_at_ms, !is_string}) !=
                    service::KeyTreatment::kEvictable)
    return std::int64_t{0};
  if (value.type == types::Type::kHash || value.type == types::Type::kJson) {
    ASSIGN_OR_RETURN(const auto* const indexes, IndexesOf(change.database));
    for (const search::Index& index : *indexes) {
      ASSIGN_OR_RETURN(const std::uint64_t in_index, PredictIndexedSize(index, change.key, value));
      bytes += in_index;
    }
  }
  return static_cast<std::int64_t>(service::CachedSize(key, bytes));
}

Result<std::int64_t> CacheSpace::MeasureIndex(const search::Index& index) {
  ASSIGN_OR_RETURN(auto* const connection, server_->ConnectionTo(index.database));
  std::uint64_t bytes = 0;
  for (const std::string& prefix : index.schema.DisjointPrefixes()) {
    rdb_keys::RemoteScan scan(*connection, {.prefix = prefix});
    for (; scan.Valid(); scan.Next()) {
      const rdb_keys::RemoteScan::Item& item = scan.item();
      const std::string key = service::StoredKey(index.database, item.key);
      const types::Record record{key, item.value, item.expires_at_ms, item.is_metadata};
      if (!item.is_metadata || options_.TreatmentOf(record) != service::KeyTreatment::kEvictable)
        continue;
      ASSIGN_OR_RETURN(const types::Contents contents, types::ContentsOf(scan, record));
      const Result<std::uint64_t> in_index = PredictIndexedSize(index, item.key, contents);
      // A conflict means that the document has expired meanwhile.
      if (!in_index.ok() && in_index.error().code() != Code::kConflict) return in_index.error();
      if (in_index.ok()) bytes += *in_index;
    }
    RETURN_IF_ERROR(scan.status());
  }
  return static_cast<std::int64_t>(bytes);
}

bool CacheSpace::TakeBytes(std::int64_t bytes) {
  if (bytes > 0 && bytes > free_bytes_) return false;
  free_bytes_ -= bytes;
  return true;
}

Result<bool> CacheSpace::Take(const KeyChange& change, const types::Contents& value) {
  if (!options_.is_on()) return true;
  ASSIGN_OR_RETURN(const std::int64_t added, CountedBytes(change, value));
  ASSIGN_OR_RETURN(const std::int64_t removed, CountedBytes(change, change.after));
  return TakeBytes(added - removed);
}

Result<bool> CacheSpace::TakeIndex(const Definition& definition) {
  if (!options_.is_on()) return true;
  ASSIGN_OR_RETURN(const search::Index wanted,
                   IndexFromWords(definition.database, definition.name, definition.words));
  ASSIGN_OR_RETURN(std::int64_t added, MeasureIndex(wanted));
  ASSIGN_OR_RETURN(const auto* const indexes, IndexesOf(definition.database));
  for (const search::Index& index : *indexes) {
    if (index.name != wanted.name) continue;
    ASSIGN_OR_RETURN(const std::int64_t removed, MeasureIndex(index));
    added -= removed;
  }
  return TakeBytes(added);
}

std::string CacheSpace::Refusal() const {
  return fmt::format(
      "it would make the server evict keys: raise maxmemory, which is {}, or add --allow-eviction",
      FormatBytes(options_.max_bytes));
}

}  // namespace beachdb::undo
