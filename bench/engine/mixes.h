// Runs three operation mixes on BeachDB, and reports the caller's throughput and latency together
// with the engine's own statistics, which help to explain them.
//
//   A  write-heavy   90% synced puts, 10% gets
//   B  read-heavy    95% gets, 5% synced puts; keys follow a Zipf distribution (0.99)
//   C  miss-heavy    90% gets of absent keys, 10% gets of existing keys
//
// Each mix runs on one thread, with and without Bloom filters. The database is filled in random
// order, finishes its background work, and is reopened for every mix. The memory budget is a tenth
// of the data size plus two write buffers.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <vector>

#include "beachdb/result.h"
#include "beachdb/stats.h"
#include "bench/engine/workloads/workloads.h"

namespace beachdb::bench {

struct MixOutcome {
  std::string mix;   // for example "A"
  std::string what;  // for example "write-heavy"
  int filter_bits = 0;
  double seconds = 0;
  std::uint64_t puts = 0;
  std::uint64_t gets = 0;
  Latency put;  // every call is timed
  Latency get;
  Stats stats;  // counted from the open for this mix
};

// Runs the mixes and returns their outcomes in the order A, B, C, each with filters first. Every
// result is checked, and a wrong one is an error. All files in `directory` that it creates are
// removed.
Result<std::vector<MixOutcome>> RunMixes(const Settings& settings, const std::string& directory);

// Returns the outcomes as a Markdown table.
std::string MixReport(const Settings& settings, std::span<const MixOutcome> outcomes);

}  // namespace beachdb::bench
