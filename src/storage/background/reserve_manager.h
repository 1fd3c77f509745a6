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

#include <atomic>
#include <cstdint>
#include <functional>
#include <utility>

#include "base/mutex.h"
#include "beachdb/options.h"
#include "beachdb/result.h"
#include "io/executor.h"
#include "manifest/version.h"
#include "tree/engine_context.h"
#include "wal/log_files.h"

namespace beachdb {

// Returns the minimum size of the reserve for tables of `total_bytes`, of which the largest has
// `largest_bytes`. The result is a sixteenth of the total, but no more than deletions can need. It
// is 0 for a database of less than 2 MiB.
std::uint64_t MinimumReserve(std::uint64_t total_bytes, std::uint64_t largest_bytes,
                             const Options& options);

// Keeps threads from taking disk space while another thread frees or uses the disk reserve.
//
// SpaceGate works like a reader-writer lock. Any number of threads may hold it in shared mode
// (Inside) while they create or extend files. A thread that needs the reserved space closes the
// gate (Closed), which waits for those threads and keeps new ones out. Threads that close the gate
// do not exclude each other. ReserveManager describes its two gates.
//
// Thread safety: thread-safe.
class SpaceGate {
 public:
  explicit SpaceGate(Executor& executor) : executor_(executor) {}

  // A scoped shared lock on the SpaceGate, which a thread holds while it creates or extends files.
  // The constructor waits while the gate is closed.
  class Inside {
   public:
    explicit Inside(SpaceGate& gate) : gate_(gate) {
      MutexLock lock(gate_.mu_);
      while (gate_.closed_ > 0) gate_.executor_.Wait(gate_.mu_, gate_.changed_);
      ++gate_.inside_;
    }
    Inside(const Inside&) = delete;
    Inside& operator=(const Inside&) = delete;
    ~Inside() {
      MutexLock lock(gate_.mu_);
      if (--gate_.inside_ == 0 && gate_.closed_ > 0) gate_.changed_.NotifyAll();
    }

   private:
    SpaceGate& gate_;
  };

  // Closes the gate for the lifetime of the object. The constructor waits until all shared locks
  // (Inside) are released. A thread that has closed the gate must not wait for a background job,
  // because that would deadlock.
  class Closed {
   public:
    explicit Closed(SpaceGate& gate) : gate_(gate) {
      MutexLock lock(gate_.mu_);
      ++gate_.closed_;
      while (gate_.inside_ > 0) gate_.executor_.Wait(gate_.mu_, gate_.changed_);
    }
    Closed(const Closed&) = delete;
    Closed& operator=(const Closed&) = delete;
    ~Closed() {
      MutexLock lock(gate_.mu_);
      --gate_.closed_;
      gate_.changed_.NotifyAll();
    }

   private:
    SpaceGate& gate_;
  };

 private:
  Executor& executor_;
  Mutex mu_;
  CondVar changed_;
  int inside_ GUARDED_BY(mu_) = 0;
  int closed_ GUARDED_BY(mu_) = 0;
};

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

  // Works like RetryUsingReserve for a step that may not use the reserve. It frees only the space
  // that is kept to make later writes faster: the spare WAL files, and the part of the reserve
  // that neither the present memtables nor deletions need.
  template <typename Step>
  Status RetryUsingSurplus(Step step) {
    Status status = step();
    if (!status.ok() && status.error().code() == Code::kNoSpace && FreeSurplus()) status = step();
    return status;
  }

  // Frees the disk space that was reserved for emergencies, and removes the spare WAL files. If the
  // space was still reserved, failed jobs retry at once.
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
  // Frees the reserve as WithReservedSpace does, and returns true if `bytes` are then free.
  bool HasSpaceFor(std::uint64_t bytes);

  // Sets the minimum size of the file that reserves disk space, based on the total size of the
  // tables in `version`, and tries to grow the file to that size.
  void Resize(const Version& version);
  // Returns the size of the largest table or value table at the latest Resize.
  std::uint64_t largest_table() const { return largest_table_.load(std::memory_order_relaxed); }
  // Tries to reserve emergency disk space again after a successful flush, which has just freed some
  // space. Does nothing if the space is still reserved.
  void RefillAfterFlush();

 private:
  // Removes the file that reserves emergency disk space, and the spare WAL files. Returns true if
  // space was still reserved before the call, or if a reserve file was removed.
  bool FreeSpares();
  // Returns true if any space was freed.
  bool FreeSurplus();

  EngineContext& context_;
  LogFiles* const logs_;
  const std::function<void()> retry_jobs_;
  std::atomic<std::uint64_t> largest_table_{0};
  SpaceGate job_gate_;
  SpaceGate log_gate_;
};

}  // namespace beachdb
