// Decides how large the disk reserve is, and when jobs and deletions may use its space.
//
// The reserve is a preallocated file (tree/space_reserve.h). When the disk is full, this class
// frees that file and the spare WAL files, so that a flush, a deletion or a compaction that drops
// dead data can still run. Other writes fail with kNoSpace until the write path has restored the
// reserve.
//
// Thread safety: thread-safe, but only one thread at a time may call WithReservedSpace. No function
// may be called with the mutex of Background held.
#pragma once

#include <functional>
#include <utility>

#include "background/space_gate.h"
#include "beachdb/result.h"
#include "io/executor.h"
#include "manifest/version.h"
#include "tree/engine_context.h"
#include "wal/log_files.h"

namespace beachdb {

class ReserveManager {
 public:
  // `logs` is nullptr if the database has no WAL because the application keeps its own log.
  // `retry_jobs` must make failed background jobs retry. Release calls it after freeing the
  // reserved space.
  ReserveManager(EngineContext& context, Executor& executor, LogFiles* logs,
                 std::function<void()> retry_jobs)
      : context_(context), logs_(logs), retry_jobs_(std::move(retry_jobs)), gate_(executor) {}

  // Returns a guard that a background job must hold while it creates files. If another thread is in
  // WithReservedSpace, this function waits until that call returns.
  [[nodiscard]] SpaceGate::Inside EnterJob() { return SpaceGate::Inside(gate_); }

  // Runs `step`, which returns a Status. If the step fails with kNoSpace and reserved disk space is
  // still available, frees that space and runs the step once more. Returns the status of the last
  // run.
  template <typename Step>
  Status RetryUsingReserve(Step step) {
    Status status = step();
    if (!status.ok() && status.error().code() == Code::kNoSpace && FreeSpares()) status = step();
    return status;
  }

  // Frees the reserve and the spare WAL files, and makes failed jobs retry at once.
  void Release();
  // Waits until no job is creating files, calls Release, and returns the result of `step`. Jobs
  // cannot take the freed space until `step` has returned.
  template <typename Step>
  auto WithReservedSpace(Step step) {
    const SpaceGate::Closed closed(gate_);
    Release();
    return step();
  }

  // Sets the minimum size of the reserve file from the total size of the tables in `version`. If
  // the file was removed earlier to free space, tries to allocate that minimum again.
  void Resize(const Version& version);
  // If the reserve file was removed to free space, tries to allocate it again from the space that a
  // successful flush has just freed.
  void RefillAfterFlush();

 private:
  // Removes the reserve file and the spare WAL files. Returns true if the reserve was intact before
  // the call, or if a reserve file was removed.
  bool FreeSpares();

  EngineContext& context_;
  LogFiles* const logs_;
  const std::function<void()> retry_jobs_;
  SpaceGate gate_;
};

}  // namespace beachdb
