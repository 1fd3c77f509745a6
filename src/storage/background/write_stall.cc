#include "background/write_stall.h"

#include <algorithm>
#include <iterator>

namespace beachdb {
namespace {

// The compaction throughput that is assumed until a compaction has been timed, in bytes per second.
// It corresponds to a slow disk.
constexpr double kDrainGuess = 64.0 * 1024 * 1024;

// The fraction of a flush's time that is spent writing entries. The rest is spent on syncs.
constexpr double kEntriesShare = 0.9;

// Returns 0 up to `slow` and 1 from `stop` on, and rises linearly in between.
double Strain(double value, double slow, double stop) {
  return std::clamp((value - slow) / (stop - slow), 0.0, 1.0);
}

}  // namespace

WriteDelay DelayFor(const WritePressure& pressure, const WriteLimits& limits) {
  struct Source {
    double strain;
    const char* reason;
  };
  // Estimate how many level 0 tables are left, by subtracting the share that the running compaction
  // has already processed. Subtract at most half of the tables, so that writes still slow down if
  // the compaction keeps failing just before it finishes.
  const double level0_left =
      pressure.level0_runs - std::min(pressure.level0_merged, pressure.level0_runs / 2.0);
  const Source sources[] = {
      {pressure.read_pressure ? Strain(pressure.level0_runs, limits.level0_slow_with_readers,
                                       limits.level0_stop_with_readers)
                              : Strain(level0_left, limits.level0_slow, limits.level0_stop),
       "level 0 runs"},
      {Strain(static_cast<double>(pressure.debt_bytes), static_cast<double>(limits.debt_slow),
              static_cast<double>(limits.debt_stop)),
       "compaction debt"},
  };
  const Source worst =
      *std::max_element(std::begin(sources), std::end(sources),
                        [](const Source& a, const Source& b) { return a.strain < b.strain; });
  WriteDelay delay;
  if (worst.strain > 0) {
    delay.reason = worst.reason;
    delay.stop = worst.strain >= 1;
    // Delay writes in proportion to `strain`, which measures the compaction backlog from 0 (at the
    // soft limit) to 1 (at the hard limit). A strain of 0.25 limits the write rate to the
    // compaction throughput. A strain of 0.5 limits the write rate to half of that throughput.
    const double drain = pressure.compact_bytes_per_second > 0
                             ? static_cast<double>(pressure.compact_bytes_per_second)
                             : kDrainGuess;
    delay.nanos_per_byte = 1e9 / drain * worst.strain * 4;
  }
  // Delay the writer if memtable memory is filling faster than the running flush advances. `filled`
  // is 0 while a whole memtable still fits under the memory limit, and rises to 1 when the limit is
  // reached.
  const double filled = Strain(pressure.memtables, kMemTablesMax - 1, kMemTablesMax);
  const double ahead = filled - kEntriesShare * pressure.flushed;
  if (ahead > 0) delay.nanos = ahead * pressure.flush_nanos;
  if (filled >= 1 || (delay.nanos > 0 && !delay.stop)) delay.reason = "memtables";
  if (filled >= 1) delay.stop = true;
  return delay;
}

}  // namespace beachdb
