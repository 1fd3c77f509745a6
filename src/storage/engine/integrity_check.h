// Implements Db::Verify, which reads every live file completely and checks the following.
//
//   Tables:    Every block has a valid checksum, entries are sorted, the filter has no false
//              negatives, and the counts are correct. The key range, sequence number range, size
//              and file checksum match the manifest.
//   Tree:      With VerifyDepth::kTree, the tables are consistent with each other (tree_check.h).
//   Manifest:  Every record is valid, CURRENT names this manifest, and IDENTITY holds the ID of
//              this database.
//   WAL:       Every record is valid, except for the incomplete tail that a live WAL may have.
//
// Thread safety: the check may run concurrently with reads, writes and background work. It checks
// the files of the state that was current when it began.
//
// Errors: corruption is listed in the report, with the file and the offset. An error result means
// that the check itself could not run.
#pragma once

#include "beachdb/db.h"
#include "beachdb/result.h"
#include "tree/engine_context.h"
#include "tree/lsm_tree.h"

namespace beachdb {

Result<VerifyReport> CheckIntegrity(EngineContext& context, LsmTree& tree,
                                    const VerifyOptions& options);
// Verifies the tables, but not the manifest or the WAL, and returns the report.
VerifyReport CheckTableContents(LsmTree& tree, const VerifyOptions& options);

}  // namespace beachdb
