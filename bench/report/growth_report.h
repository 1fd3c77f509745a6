// Reports how the cost of each operation changes with the size of the database. The input is
// several runs of the same workloads with different numbers of keys.
#pragma once

#include <string>
#include <vector>

#include "beachdb/result.h"
#include "bench/report/results.h"

namespace beachdb::bench {

// Sorts the runs by their number of keys. Returns kInvalidArgument if there are fewer than two
// runs, or two of the same size.
Status SortBySize(std::vector<Results>& runs);

// Returns a Markdown report of the time per operation at each size, for every row and engine,
// followed by memory and disk use. This function and WriteGrowth require that SortBySize(runs) has
// succeeded.
std::string GrowthReport(const std::vector<Results>& runs);

// Writes growth.md into `directory`, which is created if necessary.
Status WriteGrowth(const std::string& directory, const std::vector<Results>& runs);

}  // namespace beachdb::bench
