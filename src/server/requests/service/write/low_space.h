// Keeps a backlog of jobs from filling the disk. Celery and RQ must write in order to take a job,
// so new jobs are refused while other writes still fit: from twice the low-space mark, at which a
// cluster refuses all new data. A standalone server computes the same mark.
#pragma once

#include <cstdint>
#include <memory>

#include "beachdb/result.h"
#include "io/file_system.h"

namespace beachdb::service {

struct Settings;
struct Shard;

// Returns the free disk space that one Raft group needs for its next flushes and log files.
std::uint64_t ReserveBytesFor(std::uint64_t write_buffer, std::uint64_t raft_log_size);
// Returns the low-space mark of a node without shards, in bytes.
std::uint64_t LowSpaceMark(const Settings& settings);

// Returns whether the shard refuses new jobs when its disk is nearly full.
bool GuardsJobQueues(const Shard& shard);
Error NoSpaceForJobs();

// Measures the free disk space of a standalone server. Thread safety: none.
class FreeSpaceMeter {
 public:
  explicit FreeSpaceMeter(const Shard& shard);

  // Returns whether less than twice the low-space mark is free. Unless job-queues selects keys,
  // the database must also be larger than the free space. It measures ten times per second,
  // and more often under large writes. If that fails, it logs the error and returns false.
  bool IsNearlyFull();
  void NoteWritten(std::uint64_t bytes) { unmeasured_bytes_ += bytes; }

 private:
  const Shard& shard_;
  const Result<std::shared_ptr<FileSystem>> view_;  // It follows the directory through a rename.
  std::uint64_t measure_at_ = 0;                    // in monotonic nanoseconds
  std::uint64_t unmeasured_bytes_ = 0;
  bool is_nearly_full_ = false;
  bool has_failed_ = false;
};

}  // namespace beachdb::service
