// Keeps the block cache and the page cache useful while flushes and compactions replace tables. It
// decides which new tables go into which cache, and loads tables into the page cache when writes
// pause (decision 11 in docs/internals/decisions).
//
// Thread safety: thread-safe, but only the flush thread may call PrepareFlush.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <vector>

#include "background/job_context.h"
#include "base/mutex.h"
#include "compaction/compaction_picker.h"
#include "compaction/table_writer.h"

namespace beachdb {

class CacheWarmer {
 public:
  explicit CacheWarmer(JobContext& jobs) : jobs_(jobs) {}

  // Each of these functions returns the context in which a new job writes its tables.
  OutputContext PrepareFlush(std::uint64_t memtable_bytes);
  OutputContext PrepareMerge(const CompactionPlan& plan) const;
  OutputContext PrepareValueGc() const;

  // Opens the tables that `job` has written, and inserts the data blocks that the job kept in
  // memory into the block cache. Call this before the tables are installed, so that even their
  // first reader finds the blocks. Returns references that keep the tables open until then.
  std::vector<TableRef> WarmUp(JobResult& job) const;

  // Schedules a task that loads the tables of the upper levels, and then the newest value tables,
  // into the page cache. Do not call this while a compaction runs, because that replaces tables and
  // needs the disk bandwidth.
  void ScheduleFetch() EXCLUDES(mu_);
  // Waits until that task has ended. REQUIRES: JobContext::stop is true.
  void AwaitStopped() EXCLUDES(mu_);

 private:
  OutputContext OutputWith(BlockCache* cache) const;
  std::uint64_t BlockLookups() const;
  // Returns true if the database is being read or is idle, and the page cache has room.
  bool HasReaders() const;
  // Returns true if the output tables of a job are likely to be read soon. `bytes` and `level` are
  // the size and the destination of that output. If the result is true, the job writes through the
  // page cache instead of using direct I/O, so that later reads find the data in memory.
  bool IsReadSoon(int level, std::uint64_t bytes) const;
  // Works like IsReadSoon for new value tables.
  bool AreValuesReadSoon() const;
  void FetchTask() EXCLUDES(mu_);

  JobContext& jobs_;

  // The values of the database's get counter and block cache lookup counter at the start of the
  // latest flush. Only the flush thread uses these two fields.
  std::uint64_t gets_at_flush_ = 0;
  std::uint64_t lookups_at_flush_ = 0;
  // The value of the block cache lookup counter at the start of the second most recent flush.
  std::atomic<std::uint64_t> lookups_before_flush_{0};

  Mutex mu_;
  CondVar ended_;
  bool fetching_ GUARDED_BY(mu_) = false;
  std::vector<FileRef> to_fetch_ GUARDED_BY(mu_);  // the tables that FetchTask takes next
  // The version whose tables were last selected for fetching.
  std::weak_ptr<const Version> fetched_ GUARDED_BY(mu_);
};

}  // namespace beachdb
