// Decides which batches a full disk still accepts, and keeps them small.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "tree/engine_context.h"
#include "tree/lsm_tree.h"
#include "write/write_queue.h"

namespace beachdb {

// Returns true if the writer's batch is accepted so far and adds data, in which case a full disk
// refuses it. Deletes, range deletes and preconditions add no data, and neither do the puts of a
// batch that counts as a deletion.
bool AddsData(const Writer& writer);

// Returns the size of the keys and values that the writer puts although it counts as a deletion.
std::uint64_t RewrittenBytes(const Writer& writer);

// Returns a copy of `batch` without the values that its preconditions expect, which may be far
// larger than the deletions. A precondition that always holds takes the place of each such value's
// precondition, so that all operations get the same seqnos as on a replica with free space.
// REQUIRES: the batch is valid, and its preconditions have been checked.
std::string WithoutExpectedValues(std::string_view batch);

// A range without an end is written with keys of the largest size, which take 128 KiB and may not
// fit into the reserve. Such keys are high keys, which means that they begin with 32 bytes 0xff.
//
// Returns true if the accepted batches of a group delete high keys, although they put none and
// `tree` holds none at `last_seqno`. Returns false if the tree cannot be read.
bool DeletesAbsentHighKeys(const Writer* writers, EngineContext& context, const LsmTree& tree,
                           Seqno last_seqno);

// Returns a copy of `batch` whose deletions have the first high key in place of all others. It has
// as many operations, and the same effect if DeletesAbsentHighKeys is true for its group.
std::string WithShortHighKeys(std::string_view batch);

}  // namespace beachdb
