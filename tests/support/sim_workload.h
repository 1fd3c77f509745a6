// Runs a random workload against the public API in a simulation. It records the journal of the disk
// and the time at which each call returned, so that the oracle (tests/support/cut_oracle.h) can
// later check a power cut at any point.
//
// The workload has several phases. Each phase opens the database with different options and closes
// it at the end. In between, a few writers write batches and sync, while a maintenance actor (the
// "keeper") flushes, compacts and holds snapshots. The seed determines the order in which they run,
// so a run is reproducible.
//
// The workload is not thread-safe.
#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include "beachdb/db.h"
#include "sim/sim_disk.h"
#include "sim/sim_world.h"
#include "tests/support/cut_oracle.h"
#include "tests/support/value_work.h"

namespace beachdb {

struct WorkloadShape {
  std::uint64_t seed = 1;
  SimWorld::Threads threads = SimWorld::Threads::kInline;
  std::size_t writers = 1;
  std::size_t phases = 2;
  std::size_t batches = 12;  // per writer and phase
  std::uint64_t sync_one_in = 2;
  // In kInline mode, background tasks run after one in this many calls, and whenever a call waits
  // for them. With a value in the hundreds, two full memtables are almost always waiting to be
  // flushed.
  std::uint64_t tasks_one_in = 3;
  std::uint64_t keeper_calls = 4;  // number of flush, compaction and snapshot calls per phase
  // After one in this many batches, the writer pauses until the database is idle. 0 disables
  // pauses.
  std::uint64_t pause_one_in = 0;
  BatchShape batch;
  // kCaller requires a single writer. Its batch numbers are used as applied indexes, and no batch
  // is synced.
  LogOwner log_owner = LogOwner::kDatabase;
};

// Holds everything that is needed to check a run afterwards.
struct Recording {
  DiskJournal journal;
  CutOracle oracle;
  std::uint64_t opened_at = 0;  // the time at which Open first returned
  // The journal events that happened during pauses, and the output levels of the level 0
  // compactions in those pauses.
  std::vector<std::uint64_t> in_pauses;
  std::set<int> idle_merges_into;
  ValueWork values;
  std::string failure;  // empty if every call succeeded
};

// Returns options with sizes so small that a short workload exercises every part of the engine.
// `variant` selects the block size, compression, memtable type and similar settings.
Options SimOptions(SimWorld& world, std::uint64_t variant, std::vector<std::string>* log,
                   LogOwner log_owner = LogOwner::kDatabase);

inline constexpr char kSimDirectory[] = "/data/db";

// Runs the workload on an empty simulated disk and returns its recording.
Recording RunWorkload(const WorkloadShape& shape);

}  // namespace beachdb
