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
  // `logs` is nullptr if the application owns the log. Release calls `retry_jobs` after it has
  // freed the space.
  ReserveManager(EngineContext& context, Executor& executor, LogFiles* logs,
                 std::function<void()> retry_jobs)
      : context_(context), logs_(logs), retry_jobs_(std::move(retry_jobs)), gate_(executor) {}

  // Returns a guard that a job must hold while it creates files. Waits while WithReservedSpace
  // runs.
  [[nodiscard]] SpaceGate::Inside EnterJob() { return SpaceGate::Inside(gate_); }

  // Runs `step`, which returns a Status. If it fails with kNoSpace, frees the reserve and runs it
  // once more, unless the reserve was already freed. Returns the status of the last run.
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

  // Sets the minimum size of the reserve from the total size of the tables in `version`. If the
  // reserve was released, tries to allocate that minimum again.
  void Resize(const Version& version);
  // If the reserve was released, moves the space that a successful flush has freed into it.
  void RefillAfterFlush();

 private:
  // Removes the reserve file and the spare WAL files. Returns false if the reserve was already
  // released and no reserve file was removed.
  bool FreeSpares();

  EngineContext& context_;
  LogFiles* const logs_;
  const std::function<void()> retry_jobs_;
  SpaceGate gate_;
};

}  // namespace beachdb
