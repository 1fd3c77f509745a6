// Recovers a database when it is opened, from the files that a crash or a close left.
//
// Recovery has four steps. Each can safely be repeated after a crash during that step.
//   1. OpenManifest reads CURRENT, IDENTITY and the manifest. For a new database it creates them,
//      and writes CURRENT last.
//   2. CheckTables verifies that every live table exists and has the size that the manifest
//      records. It also looks for a newer manifest, and for unlisted tables that show a lost edit.
//   3. ReplayLogs checks the WAL files against the manifest (checked_logs.h), and converts them, in
//      order, into level 0 tables (replay.h). One manifest edit installs the tables and makes the
//      files obsolete, so nothing is ever appended after a torn record. If the disk is full, the
//      data is loaded into memtables instead, which are flushed as soon as there is space.
//   4. RemoveOrphans deletes files of this database that the manifest does not refer to.
//
// A recovery that fails with kCorruption has removed nothing, so all data is still there to be
// salvaged.
//
// Recovery is deterministic. The same files produce the same tables, apart from file numbers and
// timestamps.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "beachdb/result.h"
#include "io/executor.h"
#include "manifest/manifest.h"
#include "tree/engine_context.h"
#include "tree/lsm_tree.h"

namespace beachdb {

// Checks a directory that has no CURRENT file. Returns kCorruption if it holds tables or WAL files,
// which means that CURRENT was lost, or if it holds an unfinished restore.
Status CheckCurrentNotLost(FileSystem& fs, const std::string& directory);

// Opens the manifest, or creates a database if the directory has no CURRENT file, and sets
// context.database. Returns kInvalidArgument if an unrelated file is named IDENTITY.
Result<std::unique_ptr<Manifest>> OpenManifest(EngineContext& context);

// Returns kCorruption if a live table is missing or has the wrong size, or if the manifest has lost
// an edit or is older than another one in the directory.
Status CheckTables(EngineContext& context, const Manifest& manifest);

// Holds the state from which writes continue after recovery.
struct Recovered {
  Seqno last_seqno = 0;
  std::uint64_t applied_index = 0;
  std::uint64_t log_number = 0;  // new WAL files get this number or a higher one
  // Memtables with recovered data that could not be written to tables because the disk was full,
  // oldest first. Normally the list is empty.
  std::vector<MemTableRun> unflushed;
};
// Replays the WAL into level 0 tables, or into memtables if the disk is full.
Result<Recovered> ReplayLogs(EngineContext& context, Executor& executor, LsmTree& tree);

// Removes each WAL file in `logs` that the manifest no longer needs.
void RemoveReplayedLogs(EngineContext& context, const std::vector<std::uint64_t>& logs,
                        std::uint64_t manifest_log_number);

// Makes the manifest durable, and then removes the database files that the manifest does not refer
// to. A file that cannot be removed is left for the next open. If the manifest cannot be made
// durable, no file is removed. In that case the function returns OK if the cause is a full disk,
// and otherwise returns the error.
Status RemoveOrphans(EngineContext& context, LsmTree& tree);

}  // namespace beachdb
