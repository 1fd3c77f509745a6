// Engine is the implementation behind Db. It owns all components of a database, opens and closes
// them in the right order, and serves reads.
//
// When Open returns, the WAL has been replayed and every component is running. The engine stays
// open until Close succeeds or it is destroyed. A read-only engine has no directory lock, WAL,
// write path or background work, so those members are nullptr.
//
// Invariants:
//   1. Components are created from the lowest layer up, and destroyed in the order given in
//      ~Engine. That order keeps each component alive while others need it for their cleanup.
//   2. The engine is not closed while an iterator, pinned value, bulk load, change feed or
//      snapshot exists. Close returns kBusy. If the Db is destroyed anyway, it prints an error and
//      leaks the engine, so that those objects are not left with dangling pointers.
//   3. A forked child process never calls or destroys the engine. Its threads do not exist in the
//      child, its mutexes may be locked, and its files belong to the parent (see
//      base/home_process.h). The public classes enforce this.
//
// Thread safety: all methods are thread-safe between Open and Close.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "background/background.h"
#include "base/mutex.h"
#include "beachdb/db.h"
#include "engine/follower.h"
#include "engine/integrity_check.h"
#include "engine/pinned_tables.h"
#include "engine/read_only_environment.h"
#include "engine/retry_queue.h"
#include "kv/commit_observer.h"
#include "tree/engine_context.h"
#include "tree/lsm_tree.h"
#include "tree/read_state.h"
#include "tree/table_cache.h"
#include "wal/log_files.h"
#include "write/write_path.h"

namespace beachdb {

class Engine;

// Tells a Snapshot where to read. All snapshots of a writable engine share one source without a
// state, because its compactions keep the versions that they see. Each snapshot of a read-only
// engine owns a source that keeps a whole ReadState (see invariant 4 in follower.h).
struct SnapshotSource {
  Engine* engine = nullptr;
  ReadState* state = nullptr;  // if not nullptr, kept alive by ReadState::ShareTreeRef
};

class Engine {
 public:
  static Result<std::unique_ptr<Engine>> Open(const std::string& directory, const Options& options);
  // Opens an engine without a write path, background work or WAL. See open_read_only.cc.
  static Result<std::unique_ptr<Engine>> OpenReadOnly(const std::string& directory,
                                                      const Options& options);
  static Result<std::unique_ptr<Engine>> OpenInMemory(Options options);  // see open_in_memory.cc
  ~Engine();

  // IsHere returns true in the process that opened the database, and false in a forked child.
  // IsOpen returns true if `engine` is not null and IsHere is true. The public classes call IsOpen
  // before every operation. If it returns false, they return the error from WhyClosed.
  bool IsHere() const { return context_.home.IsHere(); }
  static bool IsOpen(const Engine* engine) { return engine != nullptr && engine->IsHere(); }
  static Error WhyClosed(const Engine* engine);

  Status Refresh();  // see open_read_only.cc

  // Returns the pointer through which keyspaces find the Db that owns this engine. The Db updates
  // it when it is moved, and clears it when it is closed.
  const std::shared_ptr<Db*>& owner() const { return owner_; }

  // Commits an encoded batch of `count` operations.
  // REQUIRES: the batch has no TTL in milliseconds and no marked put.
  Status Write(std::string_view batch, std::uint32_t count, const WriteOptions& options);
  Status Write(const WriteBatch& batch, const WriteOptions& options);
  void WriteMany(std::span<BatchWrite> writes);
  // These two methods make `writer` commit a batch or an update, and leave it unchanged after an
  // error. They are defined in mixed_writes.cc.
  Status PrepareBatch(Writer& writer, const WriteBatch& batch, const WriteOptions& options);
  Status PrepareUpdate(Writer& writer, PendingUpdate& pending, const WriteOptions& options);
  // Commits prepared writers. Several writers share one group, and each gets its result with the
  // error codes of Db::WriteMany.
  Status Submit(Writer& writer) { return write_path_->Write(writer); }
  void Submit(std::span<Writer> writers);
  const std::shared_ptr<RetryQueue>& retries() const { return retries_; }
  Clock& clock() const { return context_.clock; }
  Status SyncWal();
  Status Flush();
  Status CompactRange(std::string_view from, std::string_view to);
  Status Checkpoint(const std::string& directory);
  Result<BulkLoad> NewBulkLoad();
  Status Ingest(std::span<const std::string> paths, IngestMode mode);
  Result<PinnedTables> PinTables();

  // The next five methods are defined in change_feed.cc.
  Status SetChangeRetention(std::uint64_t bytes);
  Status ReleaseChanges(const ChangePosition& position);
  // Makes the visible seqno `seqno` durable, and returns the position after it.
  Result<ChangePosition> ChangePositionAt(Seqno seqno);
  Result<ChangeFeed> NewChangeFeed(const ChangePosition& after);
  ChangeFeedStats GetChangeFeedStats() const;
  // This method is defined in range_estimate.cc.
  Result<RangeEstimate> EstimateRange(std::string_view begin, std::string_view end) const;

  Result<bool> Get(std::string_view key, std::string* value, const ReadOptions& options);
  Result<std::optional<PinnedValue>> GetPinned(std::string_view key, const ReadOptions& options);
  Result<std::vector<std::optional<std::string>>> MultiGet(std::span<const std::string_view> keys,
                                                           const ReadOptions& options);
  void RefuseMarkedValues() { refuses_marked_.store(true, std::memory_order_relaxed); }
  enum class LargeValues : std::uint8_t { kRead, kSkip };
  std::uint64_t LookupBounded(std::span<KeyLookup> lookups, const LookupOptions& options,
                              std::uint64_t load_bytes_max, std::uint64_t now_ms,
                              LargeValues large_values = LargeValues::kRead);
  Iterator NewIterator(const IteratorOptions& options);
  Iterator NewMemoryOnlyIterator(const IteratorOptions& options);
  // The next three methods are defined in explain.cc.
  Result<GetExplanation> Explain(std::string_view key, const ReadOptions& options);
  Result<ScanExplanation> ExplainScan(const IteratorOptions& options, ScanOrder order,
                                      std::uint64_t limit);
  Result<std::vector<KeyVersion>> History(std::string_view key);
  // Returns the sequence number of the value that `key` has at `snapshot`, or 0 if the key does not
  // exist. WriteBatch::RequireUnchanged uses this function.
  Result<Seqno> VersionOf(std::string_view key, const Snapshot& snapshot);
  Snapshot TakeSnapshot();
  void ReleaseSnapshot(const Snapshot& snapshot);

  void SetClock(std::function<Moment()> read);

  Status SetMemoryBudget(std::size_t bytes) EXCLUDES(budget_mu_);

  std::uint64_t applied_index() const {
    return write_path_ == nullptr ? follower_->applied_index() : write_path_->applied_index();
  }
  std::uint64_t durable_index() const { return tree_->durable_index(); }
  Stats GetStats() const;
  ValueStats GetValueStats() const;
  std::vector<MemTableStats> MemTables() const;
  std::vector<JobStats> ListJobs() const;
  EventLog& events() { return context_.events; }
  Result<VerifyReport> Verify(const VerifyOptions& options);

  // Flushes the memtables and stops background work. If an iterator, snapshot, pinned value or bulk
  // load still exists, returns kBusy and leaves the database open.
  Status Close();
  bool in_use() const;

  // Reports all later commits to `observer`, which the engine then owns. It is the only observer.
  // REQUIRES: the engine is writable, and no other thread uses it.
  void Observe(std::unique_ptr<CommitObserver> observer) {
    observer_ = std::move(observer);
    write_path_->SetObserver(observer_.get());
  }
  CommitObserver* observer() const { return observer_.get(); }
  // The observer uses the next three functions.
  std::unique_ptr<DbIterator> OpenIterator(const IteratorOptions& options,
                                           bool memory_only = false);
  Seqno visible_seqno() const { return context_.snapshots.visible(); }
  BlockCache& memory_budget() { return context_.blocks; }

 private:
  friend class ActiveTransaction;

  Engine(const std::string& directory, std::shared_ptr<FileSystem> entered, const Options& options);
  Engine(const std::string& directory, const Options& options,
         std::unique_ptr<ReadOnlyEnvironment> read_only);
  Status Start();
  Status StartReadOnly();
  static Status CheckOptions(const Options& options);
  // Returns an error if the database was opened read-only.
  Status CheckWritable() const;
  // Returns an error unless the database writes a WAL.
  Status CheckHasWal() const;
  void Fill(Writer& writer, std::string_view batch, std::uint32_t count,
            const WriteOptions& options) const {
    writer.batch = batch;
    writer.count = count;
    // A database without a WAL has nothing to sync, so all of its writes are buffered.
    writer.durability = logs_ != nullptr ? options.durability : Durability::kBuffered;
    writer.applied_index = options.applied_index;
  }
  static Status CheckKey(std::string_view key);
  // Returns true if the reads that cannot report a mark must fail for a marked value.
  bool refuses_marked() const { return refuses_marked_.load(std::memory_order_relaxed); }
  // Returns the set of memtables and tables that a read must search, and stores the sequence number
  // to read at in `*snapshot`. The set is loaded before the sequence number (read_state.h explains
  // why).
  // REQUIRES: the caller holds an EpochGuard.
  ReadState* StateFor(const ReadOptions& options, Seqno* snapshot) const;
  // Implements StateFor in a read-only engine.
  ReadState* FollowedStateFor(const Snapshot* given, Seqno* snapshot) const;
  // Fills in the writer, and makes the next commit set the feature flags that `batch` needs.
  void Fill(Writer& writer, const WriteBatch& batch, const WriteOptions& options);

  const std::unique_ptr<ReadOnlyEnvironment> read_only_;  // nullptr if the database is writable
  EngineContext context_;
  const std::shared_ptr<RetryQueue> retries_ = std::make_shared<RetryQueue>();
  SnapshotSource snapshot_source_{this};
  const std::shared_ptr<Db*> owner_ = std::make_shared<Db*>();
  std::unique_ptr<FileLock> lock_;
  // A lock on the IDENTITY file. It keeps other processes from opening the database for writing
  // even if the LOCK file is deleted.
  std::unique_ptr<FileLock> second_lock_;
  std::unique_ptr<Executor> executor_;
  std::unique_ptr<TableCache> tables_;
  std::unique_ptr<LogFiles> logs_;  // the WAL files; nullptr if the application keeps its own log
  std::unique_ptr<LsmTree> tree_;
  std::unique_ptr<Follower> follower_;  // nullptr if the database is writable
  std::unique_ptr<Background> background_;
  std::unique_ptr<WritePath> write_path_;
  std::unique_ptr<CommitObserver> observer_;
  // This mutex serializes SetMemoryBudget, and is taken before all other locks.
  Mutex budget_mu_;
  bool in_memory_ = false;  // set once, during open
  std::atomic<bool> refuses_marked_ = false;
};

}  // namespace beachdb
