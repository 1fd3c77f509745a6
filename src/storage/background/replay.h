// Takes the batches that recovery reads from the logs, in their order, to where they belong: tables
// of level 0, or memtables when a disk has no room for tables.
//
// To read the logs is cheap; to sort what they hold is not, and neither is writing it. So batches
// are gathered into segments of about a memtable's size, and each segment is a task of its own,
// beside the reader and one another task: sort it (kv/sorted_batches.h), write it into a table.
// Which table a batch gets into depends on the bytes of the logs alone.
//
// Memory: for each task its segment and what sorting it takes, all of it charged.
// Thread safety: one thread applies; the tasks are its own affair.
// Errors: of reading batches and writing tables; kNoSpace among them. Then, and unless TakeEdit was
// called, what was written is removed again.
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
    kTables,     // of level 0, installed at the end
    kMemTables,  // held, for a disk that has no room for tables
  };

  // `logs`: those that are read, ascending. All outlive it.
  Replay(EngineContext& context, Executor& executor, LsmTree& tree,
         const std::vector<std::uint64_t>& logs, Target target);
  ~Replay();
  Replay(const Replay&) = delete;
  Replay& operator=(const Replay&) = delete;

  // REQUIRES: in commit order; a validated batch.
  Status Apply(Seqno seqno, std::uint64_t applied_index, std::string_view batch);
  // After the last batch.
  Status Finish();

  // REQUIRES: Finish was ok. What to install. The tables are the caller's from here on.
  VersionEdit TakeEdit();
  std::vector<MemTableRun> TakeHeld() { return std::move(held_); }

 private:
  static constexpr int kTasksMax = 3;  // one of them waits for the device

  // Batches in their order.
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
    std::size_t size() const { return size_; }  // of the batches, in bytes

    Seqno last_seqno = 0;
    std::uint64_t applied_index = 0;  // the highest so far

   private:
    BlockCache& budget_;
    Arena memory_;
    const Batch* first_ = nullptr;
    const Batch** end_ = &first_;  // where the next one is linked
    std::size_t size_ = 0;
  };

  Status FinishSegment();
  // Waits until no more than `count` tasks run. How those that ended did, told once.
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

  PagePool segment_pages_;            // new ones for each would cost more than all the copying
  std::unique_ptr<Segment> segment_;  // that fills
  std::uint64_t applied_index_ = 0;
  unsigned tasks_begun_ = 0;
  std::vector<MemTableRun> held_;

  Mutex mu_;
  CondVar progress_;
  int tasks_running_ GUARDED_BY(mu_) = 0;
  Status outcome_ GUARDED_BY(mu_);  // the first error of a task
  VersionEdit edit_ GUARDED_BY(mu_);
};

}  // namespace beachdb
