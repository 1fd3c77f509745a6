// Compares two states of a key as clients see them, with memory that does not grow with the key.
#pragma once

#include "beachdb/result.h"
#include "history/differences.h"

namespace beachdb::history {

// Ignores the layouts, and the fields of a hash that have expired by the time of `after`.
Result<bool> IsSameState(const KeyState& before, const KeyState& after);

}  // namespace beachdb::history
