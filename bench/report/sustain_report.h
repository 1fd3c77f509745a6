// Evaluates a sustained-load run, and produces pass/fail checks and a table.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "bench/engine/run_info.h"
#include "bench/engine/sustain.h"

namespace beachdb::bench {

struct Check {
  std::string what;   // for example "no second below half of the median"
  std::string found;  // for example "the lowest 0.82 of it (second 17)"
  bool passed;
};

// These are the goals of a run. A missed goal is reported, but it does not fail the run.
inline constexpr double kLowestShareOfMedian = 0.5;  // worst second's throughput over the median
inline constexpr double kLongestStallMicros = 50'000;
inline constexpr double kMostReadSlowdown = 3;  // read p99 with a writer over p99 without
// peak memory of the last quarter over the second quarter
inline constexpr double kMostMemoryGrowth = 1.1;
// Like kMostMemoryGrowth, for the median latency of scans at the head of a queue.
inline constexpr double kMostScanGrowth = 1.5;

// Returns the checks for `outcome`. `peers` holds all outcomes of the run, for the comparison with
// RocksDB. The growth checks are omitted for runs shorter than eight seconds.
std::vector<Check> JudgeSustained(const SustainOutcome& outcome,
                                  const std::vector<SustainOutcome>& peers);

// Returns true if every engine finished, and all of its answers were right.
bool AllFinished(const std::vector<SustainOutcome>& outcomes);

// Returns true if the first engine passed all checks and no engine reported an error.
bool AllPassed(const std::vector<SustainOutcome>& outcomes);

std::string SustainReport(const RunInfo& run, const std::vector<SustainOutcome>& outcomes);

}  // namespace beachdb::bench
