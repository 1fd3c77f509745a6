// Computes the part of Stats that depends only on a version: the contents of each level and each
// table. Both the engine and the offline inspection tools use it.
//
// Thread safety: the function has no shared state.
#pragma once

#include "beachdb/stats.h"
#include "compaction/level_shape.h"
#include "manifest/version.h"

namespace beachdb {

// Fills in stats.tables and stats.levels, except for the counters of compaction work.
void AddTree(const Version& version, const LevelShape& shape, Stats& stats);
// Describes the value tables of `version`. The counters of work are zero.
ValueStats ValueStatsOf(const Version& version);

}  // namespace beachdb
