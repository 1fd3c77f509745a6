// Checks the references of all levels against the value tables, for VerifyDepth::kTree.
#pragma once

#include "beachdb/db.h"
#include "tree/read_state.h"

namespace beachdb {

// Reads the value of every reference, and recounts the live values of every value table. Adds a
// problem to `report` for each table with references that lead nowhere, and for each wrong count.
// A table that cannot be read is skipped, because the check of that file reports it.
void CheckReferences(const ReadState& state, VerifyReport& report);

}  // namespace beachdb
