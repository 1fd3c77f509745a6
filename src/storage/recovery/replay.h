// Converts the batches that recovery reads from the WAL into level 0 tables, or into memtables if
// the disk is too full for tables.
//
// Reading the WAL is cheap, but sorting and writing its contents is not. Batches are therefore
// collected into segments of about the size of a memtable. A background task sorts each segment
// (kv/sorted_batches.h) and writes it to a table, while the caller continues to read. The division
// into tables depends only on the contents of the WAL, not on timing.
//
// Memory: each task holds one segment and its sort buffers. Both are charged to the memory budget.
// Thread safety: one thread calls all functions. The class synchronizes its own tasks.
// Errors: writing a table may fail, for example with kNoSpace. The destructor removes the tables
// that were written, unless TakeEdit was called.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string_view>
#include <vector>

#include "base/arena.h"
#include "base/mutex.h"
#include "base/page_pool.h"
#include "beachdb/result.h"
#include "compaction/table_writer.h"
#include "io/executor.h"
#include "manifest/version_edit.h"
#include "tree/engine_context.h"
#include "tree/lsm_tree.h"

namespace beachdb {

class Replay {
 public:
  enum class Target : std::uint8_t {
    kTables,     // level 0 tables, which the caller installs at the end
    kMemTables,  // memtables, for a disk that is too full for tables
  };

  // `logs` holds the numbers of the WAL files that are replayed, in ascending order. All arguments
  // must outlive this object.
  Replay(EngineContext& context, Executor& executor, LsmTree& tree,
         const std::vector<std::uint64_t>& logs, Target target);
  ~Replay();
  Replay(const Replay&) = delete;
  Replay& operator=(const Replay&) = delete;

  // Adds one batch. Returns the error of a background task, if one has failed.
  // REQUIRES: the batch is validated, and batches are added in commit order.
  Status Apply(Seqno seqno, std::uint64_t applied_index, std::string_view batch);
  // Writes out the batches that are still buffered, and waits for all background tasks. Call this
  // after the last batch has been added.
  Status Finish();

  // Returns the manifest edit that installs the tables. The caller now owns the table files.
  // REQUIRES: Finish returned OK.
  VersionEdit TakeEdit();
  std::vector<MemTableRun> TakeHeld() { return std::move(held_); }

 private:
  // The maximum number of tasks that write tables at the same time. One of the tasks is usually
  // waiting for the disk.
  static constexpr int kTasksMax = 3;

  // Stores copies of consecutive batches, in commit order.
  class Segment {
   public:
    struct Batch {
      const Batch* next;
      Seqno first_seqno;
      std::string_view bytes;
    };

    Segment(BlockCache& budget, PagePool& pages) : budget_(budget), memory_(&pages) {}
    ~Segment() { budget_.Charge(-static_cast<std::int64_t>(memory_.MemoryUsage())); }
    Segment(const Segment&) = delete;
    Segment& operator=(const Segment&) = delete;

    void Add(Seqno first_seqno, std::string_view batch);
    const Batch* first() const { return first_; }
    std::size_t size() const { return size_; }  // the total bytes of the batches

    Seqno last_seqno = 0;
    // The highest WriteOptions::applied_index of all batches replayed so far, including the batches
    // in this segment. An applied index is a position in the application's own log.
    std::uint64_t applied_index = 0;

   private:
    BlockCache& budget_;
    Arena memory_;
    const Batch* first_ = nullptr;
    const Batch** end_ = &first_;  // where Add stores the pointer to the next batch
    std::size_t size_ = 0;
  };

  Status FinishSegment();
  // Waits until at most `count` tasks are running. Returns the first error that a task has reported
  // since the previous call, or OK if there is none.
  Status AwaitTasks(int count);
  MemTableRef MakeMemTable(const Segment& segment) const;
  Status WriteTable(const Segment& segment);

  EngineContext& context_;
  Executor& executor_;
  const std::vector<std::uint64_t>& logs_;
  const Target target_;
  const std::uint64_t oldest_log_;
  const std::size_t segment_bytes_;
  const std::atomic<bool> never_{false};
  OutputContext output_;

  // A pool of memory pages for the buffers (segments) that collect WAL batches. The pages are
  // reused, because allocating fresh pages for each buffer would take longer than copying the
  // batches.
  PagePool segment_pages_;
  std::unique_ptr<Segment> segment_;  // the buffer that Apply currently adds batches to
  std::uint64_t applied_index_ = 0;
  unsigned tasks_begun_ = 0;
  std::vector<MemTableRun> held_;

  Mutex mu_;
  CondVar progress_;
  int tasks_running_ GUARDED_BY(mu_) = 0;
  Status outcome_ GUARDED_BY(mu_);  // the first error that a background task returned
  VersionEdit edit_ GUARDED_BY(mu_);
};

}  // namespace beachdb
