#include "tools/beach/database_use.h"

#include <nlohmann/json.hpp>

#include "base/try.h"
#include "file_views/event_file.h"
#include "format/file_names.h"

namespace beachdb::tools {
namespace {

KeyVersion VersionOf(const nlohmann::json& json) {
  KeyVersion version{.seqno = EventNumber(json, "seqno"),
                     .value_bytes = EventNumber(json, "value_bytes"),
                     .expires_at = EventNumber(json, "expires_at")};
  for (const VersionKind kind : {VersionKind::kDelete, VersionKind::kPutExpiring,
                                 VersionKind::kDeleteRange, VersionKind::kPutMarked}) {
    if (EventWord(json, "kind") == VersionKindName(kind)) version.kind = kind;
  }
  if (const auto file = ParseFileName(EventWord(json, "file"))) {
    version.level = static_cast<int>(EventNumber(json, "level"));
    version.table = file->number;
  }
  return version;
}

void AddTableSizes(nlohmann::json& stats, DatabaseUse::TableSizes& sizes) {
  for (const nlohmann::json& table : stats["tables"])
    sizes = {sizes.files + 1, sizes.bytes + EventNumber(table, "bytes")};
  nlohmann::json& values = stats["values"];
  sizes.files += values["tables"].size();
  sizes.bytes += EventNumber(values, "bytes");
}

}  // namespace

Result<std::optional<std::string>> DatabaseUse::Get(std::string_view key) {
  if (remote_ != nullptr) return remote_->client().Get(key);
  ASSIGN_OR_RETURN(std::optional<std::string> value, local().Get(key));
  if (!value || types::TypeOfMetadata(*value) != types::Type::kString) return value;
  const Records at = WalkKey(key);
  RETURN_IF_ERROR(at.status());
  return at.Valid() ? std::optional<std::string>(at.value()) : std::nullopt;
}

Status DatabaseUse::Write(const WriteBatch& batch) {
  return remote_ != nullptr ? remote_->client().Write(batch) : local().Write(batch);
}

Records DatabaseUse::Walk(const IteratorOptions& options, ScanOrder order) {
  const bool asks_for_reserved =
      options.prefix.starts_with(kServerPrefix) || options.lower.starts_with(kServerPrefix);
  return Walk(options, order, asks_for_reserved ? ServerRecords::kAll : ServerRecords::kNone);
}

Records DatabaseUse::Walk(const IteratorOptions& options, ScanOrder order, ServerRecords included) {
  if (remote_ == nullptr) return {local(), options, order, included};
  return Records(std::make_unique<rdb_keys::RemoteScan>(
      *remote_, ClientScanOptions{options.lower, options.upper, options.prefix,
                                  order == ScanOrder::kReverse}));
}

Records DatabaseUse::WalkKey(std::string_view key) {
  const std::string after = std::string(key) + '\0';
  IteratorOptions options;
  options.lower = key;
  options.upper = after;
  return Walk(options);
}

Result<std::optional<types::Metadata>> DatabaseUse::MetadataOf(std::string_view key) {
  if (remote_ == nullptr) {
    types::SnapshotRecords records(local());
    const Result<std::optional<types::Collection>> stored = records.Open(key);
    if (!stored.ok()) return AboutCollection(key, stored.error());
    return *stored ? std::optional((*stored)->metadata) : std::nullopt;
  }
  const Records at = WalkKey(key);
  RETURN_IF_ERROR(at.status());
  if (!at.Valid() || !at.is_collection()) return std::optional<types::Metadata>();
  ASSIGN_OR_RETURN(const types::Collection collection, at.OpenCollection());
  return std::optional(collection.metadata);
}

Result<std::vector<KeyVersion>> DatabaseUse::History(std::string_view key) {
  if (remote_ == nullptr) return local().History(key);
  ASSIGN_OR_RETURN(const Answer answer, remote_->Ask({"BEACH.HISTORY", key}));
  std::vector<KeyVersion> versions;
  for (const Answer& item : answer.items) {
    ASSIGN_OR_RETURN(const nlohmann::json json, ParseReport(item.bytes.value_or("")));
    versions.push_back(VersionOf(json));
  }
  return versions;
}

Status DatabaseUse::Flush() {
  return remote_ != nullptr ? remote_->client().Call({"BEACH.FLUSH"}).status : local().Flush();
}

Status DatabaseUse::CompactRange(std::string_view from, std::string_view to) {
  if (remote_ != nullptr) {
    RETURN_IF_ERROR(remote_->AskEngine({"BEACH.COMPACT", from, to}));
    return OkStatus();
  }
  return local().CompactRange(from, to);
}

Status DatabaseUse::Checkpoint(const std::string& directory) {
  return remote_ != nullptr ? remote_->client().Call({"BEACH.CHECKPOINT", directory}).status
                            : local().Checkpoint(directory);
}

Result<VerifyReport> DatabaseUse::Verify(const VerifyOptions& options) {
  if (remote_ == nullptr) return local().Verify(options);
  Client::Words words = {"BEACH.VERIFY"};
  if (options.depth == VerifyDepth::kTree) words.emplace_back("DEEP");
  ASSIGN_OR_RETURN(const Answer map, remote_->AskEngine(words));
  if (map.items.size() < 10) return Error(Code::kIoError, "the server's report is cut short");
  const auto number = [&](std::size_t i) {
    return static_cast<std::uint64_t>(map.items[2 * i + 1].integer.value_or(0));
  };
  VerifyReport report{number(0), number(1), number(2), number(3)};
  for (const Answer& problem : map.items[9].items)
    report.problems.push_back(problem.bytes.value_or(""));
  return report;
}

Result<DatabaseUse::TableSizes> DatabaseUse::Tables() {
  TableSizes sizes;
  if (remote_ == nullptr) {
    for (const TableStats& table : local().GetStats().tables)
      sizes = {sizes.files + 1, sizes.bytes + table.bytes};
    const ValueStats values = local().GetValueStats();
    return TableSizes{sizes.files + values.tables.size(), sizes.bytes + values.bytes};
  }
  ASSIGN_OR_RETURN(const Answer text, remote_->AskEngine({"BEACH.STATS", "JSON"}));
  ASSIGN_OR_RETURN(nlohmann::json report, ParseReport(text.bytes.value_or("")));
  AddTableSizes(report, sizes);
  for (nlohmann::json& shard : report["shards"]) {
    if (shard.is_object() && shard["stats"].is_object()) AddTableSizes(shard["stats"], sizes);
  }
  return sizes;
}

}  // namespace beachdb::tools
