// Manages the open table files of a database. A table is opened when it is first read. It stays
// open while the open tables fit in their share of the memory budget and of the file descriptors
// (tree/open_tables.h).
//
// While the indexes and filters of all live tables fit in that share of memory, tables are opened
// as resident. Otherwise they are opened as partitioned (sstable/part_rules.h). When that choice
// changes, the open tables are closed, so that their next reader opens them in the new form.
//
// A TableSlot represents one table file for as long as a ReadState, an iterator or a compaction
// refers to it. After the table is removed from the tree (MarkObsolete), releasing the last
// reference deletes the file.
//
// Thread safety: thread-safe. Point reads call TableSlot::Pinned under an EpochGuard, which costs
// one atomic load. Iterators and jobs take a counted reference with TableSlot::Open.
#pragma once

#include <atomic>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "base/logger.h"
#include "base/mutex.h"
#include "base/spread_pointer.h"
#include "beachdb/options.h"
#include "beachdb/result.h"
#include "cache/block_cache.h"
#include "io/executor.h"
#include "io/file_system.h"
#include "manifest/file_metadata.h"
#include "sstable/part_rules.h"
#include "sstable/table.h"

namespace beachdb {

class TableCache;

class TableSlot : public std::enable_shared_from_this<TableSlot> {
 public:
  TableSlot(TableCache& cache, FileRef file);
  ~TableSlot();
  TableSlot(const TableSlot&) = delete;
  TableSlot& operator=(const TableSlot&) = delete;

  const FileMetadata& file() const { return *file_; }
  const FileRef& file_ref() const { return file_; }

  // Returns the table, or nullptr if it is not open.
  // REQUIRES: the caller holds an EpochGuard for as long as it uses the pointer.
  Table* Pinned() {
    Table* table = pinned_.load(std::memory_order_acquire);
    // Mark the table as recently used. Skip the store if the flag is already set, so that readers
    // on different cores do not contend for the flag's CPU cache line.
    if (table != nullptr && !used_.load(std::memory_order_relaxed)) {
      used_.store(true, std::memory_order_relaxed);
    }
    return table;
  }

  // Returns the table, and opens its file if necessary. If the table is already open, this function
  // takes no lock.
  Result<std::shared_ptr<Table>> Open();
  // Returns the table if it is already open, and kBusy otherwise. This function never blocks.
  Result<std::shared_ptr<Table>> TakeIfOpen();

  // Opens the table and schedules its prefetch into the page cache (TableFetcher). Only the
  // first call has an effect.
  void Fetch();

  // Records how much of this table's data has been deleted by range deletes
  // (background/range_deleted_tables.h).
  struct RangeDeleteStats {
    std::atomic<std::uint64_t> deleted_bytes{0};  // estimated size of the deleted data
    // True if deleted_bytes is complete. A new TableSlot starts with false, because the range
    // deletes issued before its creation have not been counted yet.
    std::atomic<bool> known{false};
    // The table holds no data that is covered by range deletes with this or a lower seqno. The
    // compaction that wrote the table has already dropped that data.
    std::atomic<Seqno> purged_seqno{0};
  };
  RangeDeleteStats& range_delete_stats() { return range_delete_stats_; }

  // Marks the table as removed from the tree. Its file is deleted when the last reference is
  // released.
  void MarkObsolete();

 private:
  friend class TableCache;
  using SharedTable = SpreadPointer<Table>;
  // Closes the table and returns true if the table has not been used since the previous call.
  // Readers that are still using the table can finish, and this function does not wait for them.
  // Returns false if the table was used, is not open, or is being opened by another thread.
  bool CloseIfIdle();
  // Closes the table if it is open, and opening it again with `form` would change its form.
  void CloseUnless(IndexForm form);
  struct Closing {
    Executor* executor = nullptr;
    std::shared_ptr<SharedTable> table;
  };
  static void CloseLater(std::unique_ptr<Closing> closing);
  // Replaces this table's contribution to TableCache::resident_need_.
  void SetResidentNeed(std::size_t bytes);
  // Detaches the open table from this TableSlot and returns the table. The caller must not destroy
  // the table immediately, because readers that hold an EpochGuard may still be using it.
  std::shared_ptr<SharedTable> UnpinLocked() REQUIRES(mu_);

  TableCache& cache_;
  const FileRef file_;
  std::atomic<bool> obsolete_{false};
  std::atomic<bool> used_{false};
  std::atomic<bool> fetched_{false};
  std::atomic<std::size_t> resident_need_{0};
  RangeDeleteStats range_delete_stats_;
  // Copies of the pointers in table_, which readers under an EpochGuard load without a lock.
  // pinned_ points to the table, and shared_ to the object that hands out counted references to it.
  // Both are nullptr while the table is closed.
  std::atomic<Table*> pinned_{nullptr};
  std::atomic<const SharedTable*> shared_{nullptr};
  Mutex mu_;
  std::shared_ptr<SharedTable> table_ GUARDED_BY(mu_);
};

using TableRef = std::shared_ptr<TableSlot>;

// Asks the kernel to read whole tables into the page cache, on a background thread.
//
// A table that was written with direct I/O, or long ago, is not in the page cache. Without
// prefetching, readers would load it block by block even if the machine has free memory. Only the
// kernel knows how much memory is available, especially in a container. Before each prefetch, the
// fetcher therefore checks whether one of the tables that it fetched earlier is still cached,
// taking those tables in rotation. If the kernel has evicted over a quarter of that table, memory
// is short and the prefetch is skipped.
//
// Thread safety: thread-safe.
// Lifetime: the fetcher must outlive the executor. It holds a reference to a table only while it
// reads one 4 MiB piece, so it delays the closing of a table by at most one such read.
// Errors: all errors are ignored, because a later read will report them.
class TableFetcher {
 public:
  // The minimum size of a table to prefetch, in bytes. Prefetching a smaller table gains little,
  // because a few ordinary reads load all of it anyway.
  static constexpr std::uint64_t kBytesMin = 1u << 20;

  explicit TableFetcher(Executor& executor) : executor_(executor) {}

  void Schedule(std::weak_ptr<Table> table);
  // Returns false if the latest check found that the kernel had evicted a prefetched table.
  bool has_free_memory() const { return has_free_memory_.load(); }

 private:
  void Fetch(const std::weak_ptr<Table>& wanted);
  bool FetchedTablesStayCached();

  Executor& executor_;
  std::atomic<bool> has_free_memory_{true};
  // The tables that were prefetched earlier. The table at the front is the next one to be checked
  // for whether it is still in the page cache. No lock is needed, because only the prefetch thread
  // (Lane::kFetch) uses this queue.
  std::deque<std::weak_ptr<Table>> fetched_;
};

class TableCache {
 public:
  // Creates the cache. The arguments have these roles:
  //   - `fs` limits the number of open files (FileSystem::OpenFilesMax). Beyond that limit, idle
  //     tables of any database are closed.
  //   - `memory_max` limits the bytes of the indexes and filters of open tables. If even the
  //     partitioned tables exceed that limit, idle tables are closed.
  //   - `remove` deletes the file of an obsolete table. Any thread may call it. It must not block.
  //   - `log` receives one warning if the file system does not support the I/O mode `io`.
  //   - `executor` closes tables on Lane::kRemove. It must outlive all slots, and must have run all
  //     of its tasks before the cache is destroyed.
  //   - `options` gives the block size and the filter size that unopened tables probably have.
  TableCache(FileSystem& fs, std::string directory, const DatabaseId& database, BlockCache& blocks,
             std::size_t memory_max, std::function<void(const FileMetadata&)> remove, IoMode io,
             const Logger& log, Executor& executor, const Options& options = {});
  ~TableCache();

  // Returns the cache entry (TableSlot) for `file`, and creates the entry if necessary. All callers
  // share the same entry for as long as it exists.
  TableRef SlotOf(const FileRef& file);

  // Replaces the constructor's `memory_max`, and closes the tables that no longer fit or that must
  // change their form.
  void SetMemoryMax(std::size_t bytes);

  std::size_t memory_usage() const { return memory_.load(std::memory_order_relaxed); }
  std::size_t open_tables() const { return open_.load(std::memory_order_relaxed); }
  // Closes up to `count` tables that have not been used recently. Returns how many it closed.
  std::size_t CloseIdle(std::size_t count);
  TableCounters& counters() { return counters_; }

  bool IsWorthFetching(const FileMetadata& file) const {
    return io_ != IoMode::kDirect && file.size >= TableFetcher::kBytesMin;
  }
  // Returns false if reads bypass the page cache, or if the page cache has proved too small to keep
  // prefetched tables.
  bool PageCacheHelps() const { return io_ != IoMode::kDirect && fetcher_.has_free_memory(); }

 private:
  friend class TableSlot;
  Result<std::shared_ptr<Table>> OpenTable(const FileMetadata& file);
  // Estimates Table::ResidentMemory for a table that has not been opened.
  std::size_t GuessResidentMemory(const FileMetadata& file) const;
  // Updates form_, and closes the open tables if it changes. The caller must not hold the mutex of
  // a TableSlot.
  void ChooseForm();
  // Closes idle tables if the open tables exceed memory_max_.
  void CloseExcess();
  // Returns all slots in circular order, starting after the table that was closed last.
  std::vector<TableRef> AllSlots();
  void NoteFallback(const File& file);
  void Forget(const TableSlot& slot);
  // Closes idle tables while `more(closed)` returns true, where `closed` is the number closed so
  // far. Returns that number.
  template <typename More>
  std::size_t CloseIdleWhile(More more);

  FileSystem& fs_;
  const std::string directory_;
  const DatabaseId database_;
  BlockCache& blocks_;
  std::atomic<std::size_t> memory_max_;
  const std::function<void(const FileMetadata&)> remove_;
  const IoMode io_;
  const Logger& log_;
  Executor& executor_;
  const std::size_t block_size_;
  const std::size_t filter_bits_per_key_;
  TableFetcher fetcher_{executor_};
  std::atomic<bool> fell_back_{false};
  TableCounters counters_;
  std::atomic<std::size_t> memory_{0};
  std::atomic<std::size_t> open_{0};
  // The memory that all live tables would need if they were open and resident. It is signed because
  // concurrent updates may be applied out of order.
  std::atomic<std::int64_t> resident_need_{0};
  std::atomic<IndexForm> form_{IndexForm::kResident};  // the form in which tables are opened

  Mutex mu_;
  std::map<std::uint64_t, std::weak_ptr<TableSlot>> slots_ GUARDED_BY(mu_);
  std::uint64_t clock_hand_ GUARDED_BY(mu_) = 0;  // the file number of the table closed last
};

}  // namespace beachdb
