// Fills a sharded cluster with a snapshot of Redis. No write covers all shards, so it
// uses the ordinary commands of `beach load`. Other clients can write in the meantime, and the TTLs
// run from the start.
#pragma once

#include <cstdint>

#include "beachdb/result.h"
#include "tools/beach/remote.h"
#include "tools/import/rdb_input.h"
#include "tools/migrate/follow_report.h"

namespace beachdb::tools {

// Returns the number of skipped items. REQUIRES: the connection uses database 0.
Result<std::uint64_t> CopyIntoShards(Remote& cluster, const RdbInput::Read& read,
                                     IfUnsupported if_unsupported, FollowReport& report);

}  // namespace beachdb::tools
