// Verifies the invariants of cell_tree.h. Its memory does not grow with the number of vectors.
#pragma once

#include "search/cells/cell_tree.h"

namespace beachdb::search {

// Returns kCorruption for the first problem.
Status CheckCells(types::Records& records, const IndexKeys& keys, const CellTree& tree);

}  // namespace beachdb::search
