// Reports the effect of individual options, for runs that include variants of the first engine,
// such as "beachdb:block_size=16384" in addition to "beachdb".
#pragma once

#include <string>
#include <vector>

#include "bench/engine/run_info.h"
#include "bench/report/figures.h"

namespace beachdb::bench {

// Returns a Markdown table with one line per variant. It shows the variant's throughput relative to
// the first engine for each row, and its relative disk and memory costs in `overwrite`. Returns an
// empty string if the run has no variants.
std::string OptionTable(const RunInfo& run, const std::vector<Line>& lines);

}  // namespace beachdb::bench
