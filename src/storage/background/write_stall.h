// How much to slow writers down, so that they seldom have to be stopped.
//
// Pure: what waits for the disk goes in, a delay comes out.
//
// The last memtable's worth of room is given out as the flush advances, since its end will give as
// much back: who is ahead of it waits for as long as the flush will take to catch up. So the wait
// for room is spread over many writes, and at the hard mark, where memory would pass its budget and
// writes stop, the flush has ended. Level 0 and debt drain slowly: their delay grows smoothly with
// the pressure (none up to a soft mark, ever slower towards the hard one), in units of what
// compactions were measured to drain. Runs leave level 0 many at a time, when their merge ends; so
// that writers do not run and crawl in turns, they leave here as the merge advances. Readers pay
// for them to the end.
#pragma once

#include <cstdint>

namespace beachdb {

struct WritePressure {
  // Memtables that wait for their flush, the active one's fill included: 0.5 is half of one.
  double memtables = 0;
  // One is flushed while the next one fills, with a little to spare. More would be memory that only
  // a burst uses.
  double memtables_max = 2.4;
  double flushed = 0;      // the part of the memtable under its flush that is in a table by now
  double flush_nanos = 0;  // what the flush of a memtable takes; 0: none is running
  int level0_runs = 0;
  double level0_merged = 0;                    // of these, what the merge that runs has taken in
  bool read_pressure = false;                  // for merges (read_debt.h)
  std::uint64_t debt_bytes = 0;                // what compactions still have to move
  std::uint64_t compact_bytes_per_second = 0;  // as measured; 0: not yet known
};

struct WriteDelay {
  bool stop = false;          // wait for background work, then ask again
  double nanos = 0;           // once, now
  double nanos_per_byte = 0;  // beside it, of user data written
  const char* reason = "";    // "memtables", "level 0 runs", "compaction debt"; "" without one
};

struct WriteLimits {
  int level0_slow = 32;
  int level0_stop = 80;
  // Readers pay for each run, and for blocks of their own that no longer fit into the cache.
  int level0_slow_with_readers = 10;
  int level0_stop_with_readers = 40;
  std::uint64_t debt_slow = std::uint64_t{1} << 30;  // bytes
  std::uint64_t debt_stop = std::uint64_t{16} << 30;
};

WriteDelay DelayFor(const WritePressure& pressure, const WriteLimits& limits);

}  // namespace beachdb
