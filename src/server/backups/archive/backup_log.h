// Adds backups to the logs whose source is kBackups. A backup of one database is a base in the log
// 0. A sharded cluster stores a base in the log of each shard, and then lists them in the log 0.
// "Backups of a sharded cluster" in docs/internals/formats/archive.md states the rules.
#pragma once

#include <cstdint>
#include <string>

#include "archive/base_record.h"
#include "beachdb/result.h"
#include "io/file_system.h"
#include "objects/object_store.h"
#include "server_base/slots.h"

namespace beachdb::archive {

// Returns whether the directory has the description of a log. Many other directories also have a
// subdirectory with that name.
Result<bool> HoldsLogDescription(FileSystem& fs, const std::string& directory);
// Returns the name of a file that keeps the directory from becoming an archive, such as one of a
// repository or a database, or an empty string. REQUIRES: it holds no description of a log.
Result<std::string> FindForeignName(FileSystem& fs, const std::string& directory);

// Works like RegisterLog for the backups of a database or of one of its shards, and returns the
// log.
Result<LogId> RegisterBackups(objects::ObjectStore& store, const std::string& database,
                              cluster::ShardNumber shard, std::uint64_t time_ms);

// Creates the record that makes the bases of the shards a backup, and returns its number. Returns
// kInvalidArgument if this store lacks one of them, and kBusy if another writer has added a backup
// at the same moment. REQUIRES: the list is complete, and `log` is the registered log 0.
Result<std::uint64_t> RecordShardedBackup(objects::ObjectStore& store, LogId log,
                                          std::uint64_t time_ms, const ShardList& list);

}  // namespace beachdb::archive
