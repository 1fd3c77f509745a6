// Compares the throughput of a bulk load with the raw write throughput of the device.
//
// The two measurements alternate, because a device's speed varies from minute to minute. The raw
// write stores as many bytes as the load did in one file, sequentially, with O_DIRECT and 1 MiB
// writes, followed by fsync. This is what `dd oflag=direct conv=fsync` does.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <vector>

#include "beachdb/result.h"
#include "bench/engine/workloads/workloads.h"

namespace beachdb::bench {

struct LoadRound {
  double load_seconds = 0;    // from the first Add to the end of Commit
  double device_seconds = 0;  // time to write table_bytes bytes directly
  std::uint64_t table_bytes = 0;

  double Ratio() const { return load_seconds > 0 ? device_seconds / load_seconds : 0; }
};

// Runs `rounds` rounds and returns their timings. Each round reads all records back, and a wrong
// record is an error. All files in `directory` that it creates are removed.
Result<std::vector<LoadRound>> MeasureLoads(const Settings& settings, int rounds,
                                            const std::string& directory);

// Returns a Markdown table of the rounds, with the median ratio of load to device throughput.
std::string LoadReport(const Settings& settings, std::span<const LoadRound> rounds);

}  // namespace beachdb::bench
