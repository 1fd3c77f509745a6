// Holds the state of a flush from the time it starts writing tables until they are installed.
//
// Thread safety: not thread-safe. An OverlappingFlush belongs to its task until that task has
// ended.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <utility>

#include "background/new_origins.h"
#include "background/running_jobs.h"
#include "compaction/job_progress.h"
#include "compaction/table_writer.h"
#include "io/side_task.h"
#include "tree/lsm_tree.h"

namespace beachdb {

struct FlushAttempt {
  FlushAttempt(NewOrigins& origins, MemTableRun memtable, JobProgress& tracker)
      : run(std::move(memtable)), claim(origins), progress(tracker) {}
  FlushAttempt(const FlushAttempt&) = delete;
  FlushAttempt& operator=(const FlushAttempt&) = delete;
  ~FlushAttempt() { progress.End(); }

  const MemTableRun run;
  const NewOrigins::Claim claim;
  JobProgress& progress;
  std::uint64_t started_nanos = 0;
  std::uint64_t job = 0;  // 0 if the memtable is empty
  std::optional<RunningJobs::Entry> listed;
  std::optional<JobResult> written;  // set once all tables are written and synced
};

// A flush that writes its tables on another thread while the previous flush is still running.
struct OverlappingFlush {
  std::uint64_t memtable = 0;             // see LsmTree::Waiting
  std::unique_ptr<FlushAttempt> attempt;  // nullptr if the task has not written anything
  std::optional<SideTask> task;           // declared last, so that it is stopped first
};

}  // namespace beachdb
