// Removes the logs of shards that have split. Such a log has no writer, so the writers of its
// descendants remove it. "Sharded clusters" in docs/internals/formats/archive.md states the rule.
#pragma once

#include <cstdint>

#include "archive/catalog.h"
#include "beachdb/result.h"
#include "net/network.h"

namespace beachdb::archive {

// Runs one round for the ancestors of a log, and keeps what a restore to any time after `now_ms` -
// `keep_ms` needs. An expired log loses its records in one round, and its other objects in a later
// one. Returns whether an ancestor remains. Any number of processes may do this at once.
Result<bool> PruneAncestors(const LogCatalog& catalog, net::Network& network, std::uint64_t now_ms,
                            std::uint64_t keep_ms);

}  // namespace beachdb::archive
