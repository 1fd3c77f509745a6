#include "archive/backup_log.h"

#include <algorithm>
#include <optional>
#include <vector>

#include <fmt/format.h>

#include "archive/admission.h"
#include "archive/catalog.h"
#include "archive/encryption/stored_key_sets.h"
#include "archive/shard_logs.h"
#include "base/check.h"
#include "base/try.h"
#include "format/file_names.h"
#include "objects/object_names.h"

namespace beachdb::archive {

Result<bool> HoldsLogDescription(FileSystem& fs, const std::string& directory) {
  const std::string folder = JoinPath(directory, kLogsFolder);
  // If the directory cannot be read, the backup that follows reports why.
  if (const Result<bool> exists = fs.Exists(folder); !exists.ok() || !*exists) return false;
  ASSIGN_OR_RETURN(const std::vector<std::string> names, fs.List(folder));
  return std::ranges::any_of(
      names, [](const std::string& name) { return ParseLogText(name).has_value(); });
}

Result<std::string> FindForeignName(FileSystem& fs, const std::string& directory) {
  ASSIGN_OR_RETURN(const bool exists, fs.Exists(directory));
  if (!exists) return std::string();
  ASSIGN_OR_RETURN(const std::vector<std::string> names, fs.List(directory));
  // An interrupted first backup, or the removal of the last log, may have left these folders.
  const auto foreign = std::ranges::find_if(names, [](const std::string& name) {
    return name != objects::kTemporaryFolder && name + "/" != kLogsFolder &&
           !IsInKeySetFolder(name + "/") && name != "lost+found";
  });
  return foreign == names.end() ? std::string() : *foreign;
}

Result<LogId> RegisterBackups(objects::ObjectStore& store, const std::string& database,
                              cluster::ShardNumber shard, std::uint64_t time_ms) {
  const LogId log = LogOfShard(TimelineOfBackups(database), shard);
  RETURN_IF_ERROR(RegisterLog(
      store,
      {.id = log, .source = SourceKind::kBackups, .database = database, .created_ms = time_ms}));
  return log;
}

Result<std::uint64_t> RecordShardedBackup(objects::ObjectStore& store, LogId log,
                                          std::uint64_t time_ms, const ShardList& list) {
  CHECK(list.is_complete());
  for (const ShardBase& shard : list.shards) {
    const LogCatalog catalog(store, LogOfShard(log.timeline, shard.shard));
    ASSIGN_OR_RETURN(const std::optional<BaseRecord> base, catalog.ReadBase(shard.number));
    if (base && base->time_ms == time_ms) continue;
    return Error(Code::kInvalidArgument,
                 fmt::format("the leader of shard {} has stored its files, but this node does not "
                             "find them in {}: name a bucket, or a directory that all nodes share",
                             shard.shard, store.url()));
  }
  const LogCatalog catalog(store, log);
  ASSIGN_OR_RETURN(const BaseNumbers numbers, catalog.ListBases());
  const BaseRecord record{
      .log = log, .number = numbers.newest() + 1, .time_ms = time_ms, .files = {}, .sharded = list};
  ASSIGN_OR_RETURN(const objects::Creation creation,
                   store.Create(BaseName(log, record.number), EncodeBaseRecord(record)));
  if (creation == objects::Creation::kCreated) return record.number;
  // The record may be this writer's own, if a reply was lost.
  ASSIGN_OR_RETURN(const std::optional<BaseRecord> stored, catalog.ReadBase(record.number));
  if (stored == record) return record.number;
  return Error(Code::kBusy, "another process has added a backup of this database to " +
                                store.url() + " meanwhile: run the command again");
}

}  // namespace beachdb::archive
