// Finds the positions that belong to a time.
//
// Limits: the search in one log bisects its segments, with two small requests for each step, and
// then downloads one segment. The logs of a timeline are searched in parallel.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

#include "archive/restore/moment.h"
#include "archive/restore/shard_tree.h"
#include "beachdb/result.h"
#include "net/network.h"
#include "objects/object_store.h"

namespace beachdb::archive {

// Completes a position with the state of the other slots at an occurrence of a time, counted from
// 0. Returns nullopt if the result cannot be restored, and kCorruption if it depends on a damaged
// or missing segment.
Result<std::optional<ArchivePosition>> CompletePosition(
    objects::ObjectStore& store, net::Network& network, const ShardTree& tree,
    ArchivePosition position, std::uint64_t time_ms, std::size_t occurrence);

// Returns the different positions that fit the time and can be restored, oldest first.
Result<std::vector<ArchivePosition>> PositionsAtTime(objects::ObjectStore& store,
                                                     net::Network& network, const ShardTree& tree,
                                                     std::uint64_t time_ms);

}  // namespace beachdb::archive
