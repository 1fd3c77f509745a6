// Computes how much to slow down writes, so that they rarely have to stop completely. DelayFor is a
// pure function of the backlog of flushes and compactions.
//
// Memtables: the last memtable's worth of memory is granted gradually as the running flush
// advances, because that flush will free the same amount. A writer that is ahead of the flush waits
// as long as the flush needs to catch up. This spreads the wait over many writes, and the flush has
// normally finished before memory reaches the hard limit at which writes stop.
//
// Level 0 and compaction debt: these backlogs shrink slowly, so the delay grows smoothly from zero
// at a soft limit up to a hard limit. It is scaled by the measured compaction throughput. A
// compaction removes many runs from level 0 at once when it ends, which would make writes alternate
// between fast and slow. Runs are therefore discounted gradually as the compaction advances. Under
// read pressure they count in full, because they slow reads until the compaction ends.
#pragma once

#include <cstdint>

namespace beachdb {

struct WritePressure {
  // This is the number of memtables waiting to be flushed, plus the fraction of the active memtable
  // that is filled.
  double memtables = 0;
  // Writes stop at this value of `memtables`. It lets one memtable fill while another is flushed,
  // with a small margin. A higher limit would take memory that only bursts use.
  double memtables_max = 2.4;
  double flushed = 0;      // the fraction of the running flush that is done
  double flush_nanos = 0;  // the expected duration of a flush; 0 if none is running
  int level0_runs = 0;
  double level0_merged = 0;                    // runs that the running compaction has processed
  bool read_pressure = false;                  // true if level 0 slows reads (read_debt.h)
  std::uint64_t debt_bytes = 0;                // bytes that compactions still have to move
  std::uint64_t compact_bytes_per_second = 0;  // measured throughput; 0 if not known yet
};

struct WriteDelay {
  bool stop = false;          // If true, wait for a background job and then call again.
  double nanos = 0;           // a fixed delay for this write
  double nanos_per_byte = 0;  // a delay per byte of user data
  // This is "memtables", "level 0 runs" or "compaction debt", or empty if there is no delay.
  const char* reason = "";
};

struct WriteLimits {
  int level0_slow = 32;
  int level0_stop = 80;
  // Lower limits apply under read pressure. Each run slows every read, and its blocks displace
  // other blocks from the cache.
  int level0_slow_with_readers = 10;
  int level0_stop_with_readers = 40;
  std::uint64_t debt_slow = std::uint64_t{1} << 30;  // bytes
  std::uint64_t debt_stop = std::uint64_t{16} << 30;
};

WriteDelay DelayFor(const WritePressure& pressure, const WriteLimits& limits);

}  // namespace beachdb
