// Computes how much to slow down writes, so that they rarely have to stop completely. DelayFor is a
// pure function of the backlog of flushes and compactions.
//
// Memtables: memory for the last memtable that fits under the limit is released to writers
// gradually, in step with the running flush, which will free the same amount. A writer that uses
// this memory faster than the flush advances sleeps until the flush has caught up. This spreads the
// wait over many writes, and the flush has normally finished before memory reaches the hard limit
// at which writes stop.
//
// Level 0 tables and compaction debt (the bytes that compactions still have to move): these
// backlogs shrink slowly, so the delay grows smoothly from zero at a soft limit up to a hard limit.
// The delay is scaled by the measured compaction throughput.
//
// A compaction removes many level 0 tables at once when it ends, which would make writes alternate
// between fast and slow. The count of level 0 tables is therefore reduced gradually as the
// compaction advances. It is not reduced while those tables are slowing reads down, because reads
// get faster only when the compaction ends.
#pragma once

#include <cstdint>

namespace beachdb {

// Writes stop when WritePressure::memtables reaches this limit. It lets one memtable fill while
// another is flushed, with a small margin. A higher limit would need more memory, which only bursts
// of writes would use.
inline constexpr double kMemTablesMax = 2.4;

struct WritePressure {
  // The number of memtables that are waiting to be flushed, plus the fraction of the active
  // memtable that is filled.
  double memtables = 0;
  double flushed = 0;      // the fraction of the running flush that is done
  double flush_nanos = 0;  // the expected duration of a flush; 0 if none is running
  int level0_runs = 0;
  // An estimate of how many level 0 tables the running compaction has already processed. It is the
  // number of level 0 input tables multiplied by the completed fraction of the compaction.
  double level0_merged = 0;
  // True if the level 0 tables are slowing reads down noticeably (see read_debt.h).
  bool read_pressure = false;
  std::uint64_t debt_bytes = 0;                // bytes that compactions still have to move
  std::uint64_t compact_bytes_per_second = 0;  // measured throughput; 0 if not known yet
};

struct WriteDelay {
  // If true, the writer must wait for a background job to finish and then compute the delay again.
  bool stop = false;
  double nanos = 0;           // a fixed delay for this write, in nanoseconds
  double nanos_per_byte = 0;  // a delay per byte of user data
  // The cause of the delay: "memtables", "level 0 runs" or "compaction debt". It is empty if there
  // is no delay.
  const char* reason = "";
};

struct WriteLimits {
  int level0_slow = 32;
  int level0_stop = 80;
  // The numbers of level 0 tables at which writes are slowed and stopped while level 0 is hurting
  // read performance. These limits are lower than the normal ones. Every read must search each
  // level 0 table, and blocks from level 0 push other blocks out of the cache.
  int level0_slow_with_readers = 10;
  int level0_stop_with_readers = 40;
  std::uint64_t debt_slow = std::uint64_t{1} << 30;  // bytes
  std::uint64_t debt_stop = std::uint64_t{16} << 30;
};

// Returns true if these three fields of WritePressure already show that DelayFor gives no delay
// with the default limits. Most writes need only this check.
inline bool IsBelowSoftLimits(double memtables, int level0_runs, std::uint64_t debt_bytes) {
  constexpr WriteLimits kLimits;
  return memtables <= kMemTablesMax - 1 && level0_runs <= kLimits.level0_slow_with_readers &&
         debt_bytes <= kLimits.debt_slow;
}

WriteDelay DelayFor(const WritePressure& pressure, const WriteLimits& limits);

}  // namespace beachdb
