// Decides which batches a full disk still accepts, and keeps them small.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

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

}  // namespace beachdb
