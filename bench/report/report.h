// Formats the results of a benchmark run as Markdown.
#pragma once

#include <string>
#include <vector>

#include "bench/engine/run_info.h"
#include "bench/engine/runner.h"
#include "bench/report/targets.h"

namespace beachdb::bench {

// Returns the report for `outcomes`. It starts with the number of targets met. Tables of throughput
// (with the ratios of the first engine to the others), latency and cost follow, and then any
// failures.
std::string MarkdownReport(const RunInfo& run, const std::vector<Outcome>& outcomes,
                           const std::vector<Target>& targets);

}  // namespace beachdb::bench
