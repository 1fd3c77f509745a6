// Implements Db::Checkpoint, which creates a second database that shares table files with the
// first.
//
// Each step is durable before a later step relies on it:
//   1. Create the directory (MakeDirectory).
//   2. Hard-link IDENTITY and every table of one version. The tables are pinned during this step.
//   3. Write a MANIFEST for that version. Its directory sync also makes the links durable.
//   4. Write CURRENT, which makes the directory a database.
// A crash before the last step leaves a directory that Open does not accept as a database.
//
// The checkpoint and the original have the same database ID, and each will give the same file
// numbers to different new files. Never copy a table from one into the other, because it could be
// mistaken for that database's own table.
#pragma once

#include <string>

#include "beachdb/result.h"
#include "tree/engine_context.h"
#include "tree/lsm_tree.h"

namespace beachdb {

// Creates a checkpoint that contains only the data already stored in table files. To include data
// from memtables, the caller must flush first. `outside` is the file system in which the path
// `directory` is resolved. Returns kInvalidArgument if the directory is not empty. If an error
// occurs before the MANIFEST is written, everything that was created is removed.
Status MakeCheckpoint(EngineContext& context, LsmTree& tree, FileSystem& outside,
                      const std::string& directory);

}  // namespace beachdb
