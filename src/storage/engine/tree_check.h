// Checks that the tables of a version are consistent with each other, entry by entry:
//
//   - In every level except level 0, keys increase from one table to the next, so no key is in two
//     tables of the level.
//   - Each version of a key is newer than all versions of that key in deeper runs (invariant 3 in
//     manifest/version.h). A lookup can therefore stop at the first version that it finds.
//   - A range tombstone is newer than the versions that it covers in deeper runs, and older than
//     those in shallower runs, because lookups also stop at range tombstones. Within one run, any
//     order is allowed.
//   - No two versions of a key have the same sequence number.
//
// Corruption inside a single table is reported by Table::Verify. This check ignores the rest of a
// table after the first block that it cannot read.
//
// The check keeps one data block in memory for each level 0 table, and one for each deeper level.
#pragma once

#include <functional>

#include "beachdb/db.h"
#include "manifest/file_metadata.h"
#include "tree/read_state.h"

namespace beachdb {

// Checks that the tables in `state` are consistent with each other, and adds one problem to
// `report` for each pair of tables that contradict each other. Calls `passed` each time it has
// finished reading a table.
void CheckTree(const ReadState& state, const std::function<void(const FileMetadata&)>& passed,
               VerifyReport& report);

}  // namespace beachdb
