// From what a crash left to a state that can go on.
//
// Steps, each harmless to repeat after a crash within it:
//   1. OpenManifest   CURRENT, IDENTITY and the manifest; or a new database, CURRENT last
//   2. CheckTables    every live table is there, with the size that the manifest says; and no other
//                     table tells of an edit that the manifest has lost
//   3. ReplayLogs     the logs, in order, into level-0 tables; one edit installs those and ends
//                     the logs, so that nothing is ever appended behind a torn tail (replay.h). On
//                     a full disk into memtables, which the background flushes as soon as there is
//                     room
//   4. RemoveOrphans  files of ours that nothing names
//
// A recovery that is refused as corrupt has removed nothing: all that could help is still there.
//
// Deterministic: the same bytes give the same tables, up to their numbers and times.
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

// For a directory without CURRENT. kCorruption: there was a database, and the most important file
// of it is gone; or a restore did not end.
Status CheckCurrentNotLost(FileSystem& fs, const std::string& directory);

// Fills in context.database. kInvalidArgument: there is no database and none may be created, or
// there is one and there must not be.
Result<std::unique_ptr<Manifest>> OpenManifest(EngineContext& context);

Status CheckTables(EngineContext& context, const Manifest& manifest);

// The state that writes go on from.
struct Recovered {
  Seqno last_seqno = 0;
  std::uint64_t applied_index = 0;
  std::uint64_t log_number = 0;  // above every log there is: the lowest that a new one may get
  // What a full disk had no room for, oldest first; normally nothing.
  std::vector<MemTableRun> unflushed;
};
Result<Recovered> ReplayLogs(EngineContext& context, Executor& executor, LsmTree& tree);

// The same for who may change nothing: all of `logs`, ascending, into memtables.
Result<Recovered> ReplayLogsIntoMemory(EngineContext& context, Executor& executor, LsmTree& tree,
                                       const std::vector<std::uint64_t>& logs);

// Removes those of `logs` that the manifest does not need any more.
void RemoveReplayedLogs(EngineContext& context, const std::vector<std::uint64_t>& logs,
                        std::uint64_t manifest_log_number);

// What could not be removed now is removed at the next open: so all of it where a full disk keeps
// the manifest that calls them orphans from being made durable. An error: it cannot be, for another
// reason.
Status RemoveOrphans(EngineContext& context, LsmTree& tree);

}  // namespace beachdb
