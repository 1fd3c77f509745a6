// Decides how large the disk reserve is, and when jobs and deletions may use its space.
//
// The reserve is a preallocated file (tree/space_reserve.h). When the disk is full, this class
// frees that file and the spare WAL files, so that a flush, a deletion or a compaction that drops
// dead data can still run. Other writes fail with kNoSpace until the write path has restored the
// reserve.
//
// Two gates keep the freed space for its purpose:
//   - On a full disk, a flush or compaction takes all free space before it fails and removes its
//     output. A deletion therefore closes the gate of the jobs while it creates its WAL file.
//   - A WAL file for ordinary writes keeps its space, even across a crash. The reserve is therefore
//     freed only while the gate of the WAL files is closed, and no such file grows afterwards.
//
// Thread safety: thread-safe, but only one thread at a time may call WithReservedSpace. No function
// may be called with JobContext::mu held.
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
  // `retry_jobs` is a callback that makes failed background jobs run again. Release() calls
  // `retry_jobs` after freeing the reserved disk space.
  ReserveManager(EngineContext& context, Executor& executor, LogFiles* logs,
                 std::function<void()> retry_jobs)
      : context_(context),
        logs_(logs),
        retry_jobs_(std::move(retry_jobs)),
        job_gate_(executor),
        log_gate_(executor) {}

  // Returns a scoped shared lock that a background job must hold while it creates files. If another
  // thread is running WithReservedSpace, this function blocks until WithReservedSpace returns.
  [[nodiscard]] SpaceGate::Inside EnterJob() { return SpaceGate::Inside(job_gate_); }
  // Returns a scoped shared lock that keeps the reserve from being freed. A thread takes it, checks
  // that the reserve is held, and only then creates or extends a WAL file for ordinary writes.
  [[nodiscard]] SpaceGate::Inside EnterLogGrowth() { return SpaceGate::Inside(log_gate_); }

  // Runs `step`, which returns a Status. If the step fails with kNoSpace and reserved disk space is
  // still available, frees that space and runs the step once more. Returns the status of the last
  // run.
  template <typename Step>
  Status RetryUsingReserve(Step step) {
    Status status = step();
    if (!status.ok() && status.error().code() == Code::kNoSpace && FreeSpares()) status = step();
    return status;
  }

  // Frees the disk space that was reserved for emergencies, removes the spare WAL files, and makes
  // failed jobs retry at once.
  void Release();
  // Runs `step` with exclusive use of the reserved disk space, and returns the step's result. The
  // function first waits until no background job is creating files, and then frees the reserved
  // space with Release(). Jobs cannot create files again until `step` has returned.
  template <typename Step>
  auto WithReservedSpace(Step step) {
    const SpaceGate::Closed closed(job_gate_);
    Release();
    return step();
  }

  // Sets the minimum size of the file that reserves disk space, based on the total size of the
  // tables in `version`. If that file was removed earlier because the disk was full, this function
  // tries to create it again at the minimum size.
  void Resize(const Version& version);
  // Tries to reserve emergency disk space again after a successful flush, which has just freed some
  // space. Does nothing if the space is still reserved.
  void RefillAfterFlush();

 private:
  // Removes the file that reserves emergency disk space, and the spare WAL files. Returns true if
  // space was still reserved before the call, or if a reserve file was removed.
  bool FreeSpares();

  EngineContext& context_;
  LogFiles* const logs_;
  const std::function<void()> retry_jobs_;
  SpaceGate job_gate_;
  SpaceGate log_gate_;
};

}  // namespace beachdb
