// Commits writes. Each writer joins a commit group (write_queue.h). One thread, the leader, takes
// the commit lock and runs these steps for the whole group (CommitGroup):
//
//   Collect            Installs ingested tables first, and then rejects the batches whose
//                      preconditions do not hold and the transactions that conflict. Turns each
//                      Add and Append into a put, and postpones writers if those puts grow large.
//   MakeRoom           Stalls the group if flushes or compactions are lagging, seals a full
//                      memtable, and gives the new one a WAL file (write_path_room.cc). On a full
//                      disk, only deletions continue (RefuseAllButDeletions).
//   UpdateEmptyRanges  Updates the key ranges that scans skip as known to be empty, so that they
//                      exclude the keys that the group writes.
//   AppendToLog        Assigns seqnos, and appends the group to the WAL in one write.
//   ApplyToMemTable    Inserts the entries, which are not visible yet.
//   SyncLogs           Syncs the WAL if any writer asked for it.
//   Publish            Makes the group visible and returns the results to the writers.
//
// Invariants:
//   1. Seqnos follow the order of the groups, and of the batches within a group. The WAL, the
//      memtable and all readers see this order.
//   2. A group becomes visible only when it is as durable as each of its writers requested, and
//      all earlier groups are visible.
//   3. After a sync fails or a step runs out of memory, no further write becomes visible or is
//      acknowledged (HealthTracker::Poison).
//   4. A failed append may leave records in the WAL file, and the next group reuses their seqnos.
//      Recovery must never replay both, so that file (broken_log_) is made obsolete before any
//      later write, ingestion or flush succeeds. To do so, its memtable is sealed and flushed,
//      even if it is empty.
//   5. A memtable is sealed only when all of its entries are visible.
//   6. A memtable gets its WAL file with its first write. A database that is only read creates no
//      WAL file, so it can be opened, read, flushed and closed on a full disk.
//   7. Writes other than deletions are accepted only while enough disk space is preallocated (the
//      reserve, see space_reserve.h) to flush all memtables on a full disk. A WAL file is also
//      created or extended only after the reserve has grown to its size, up to its usual capacity.
//   8. A batch may carry an applied index, which is its position in the application's own log. If
//      such a batch fails, the later batches of its group or call that carry an index fail too.
//      Conflicts and invalid arguments do not count as failures for this rule.
//
// Thread safety: any thread may call the public functions. The commit lock protects all fields that
// are not constant or atomic.
#pragma once

#include <atomic>
#include <cstdint>
#include <forward_list>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "background/background.h"
#include "background/health_tracker.h"
#include "base/shared_atomic.h"
#include "beachdb/result.h"
#include "kv/commit_observer.h"
#include "recovery/recovery.h"
#include "tree/engine_context.h"
#include "tree/lsm_tree.h"
#include "wal/log_files.h"
#include "write/deletion_space.h"
#include "write/guard_check.h"
#include "write/read_check.h"
#include "write/write_queue.h"

namespace beachdb {

class WritePath {
 public:
  // Initializes `tree` with the memtables that recovery left unflushed, and with a new active
  // memtable. `logs` is nullptr if the database has no WAL because the application keeps its own
  // log.
  WritePath(EngineContext& context, Executor& executor, LsmTree& tree, Background& background,
            LogFiles* logs, Recovered recovered);

  // REQUIRES: no other thread writes.
  void SetObserver(CommitObserver* observer) { observer_ = observer; }

  // Performs the writer's request (see WriterKind), and returns its result.
  // REQUIRES: the writer's batch is valid.
  Status Write(Writer& writer);
  // Commits the batches in the given order, and stores each result in its writer. They share one
  // group, unless the Adds and Appends of that group produce more than 16 MiB of values.
  // REQUIRES: `writers` is not empty.
  void WriteMany(std::span<Writer> writers);

  // Must be called before writing a batch that older releases cannot read, such as a batch with a
  // TTL in milliseconds. The next commit then sets the flags `features` (format/file_header.h) in
  // the manifest and the WAL, unless they are already set.
  void ExpectFeatures(std::uint32_t features) {
    if ((features & ~features_.load(std::memory_order_acquire)) == 0) return;
    pending_.fetch_or(features << kPendingFeaturesShift, std::memory_order_relaxed);
  }

  // Seals the active memtable unless it is empty, and waits until all sealed memtables are flushed.
  Status Flush();
  // Starts an early flush of the active memtable if that would let compactions free a lot of space.
  // If writes have paused, a flush is also started in three more cases:
  //  - The memtable is full.
  //  - The memtable holds mostly tombstones.
  //  - Level 0 is about to be compacted, and the compaction should include the memtable's data.
  // On a full disk, any deletions in the memtable are flushed.
  // This function never waits, and does nothing if another thread holds the commit lock.
  void FlushWhenIdle();
  // Has a background task record in the manifest how far the WAL is durable. It never waits.
  void RecordDurable() {
    background_.RecordDurable(durable_seqno_.load(std::memory_order_relaxed));
  }

  // Adds tables to the database as one atomic write. Their entries must have seqno 0, and this
  // function assigns one real seqno to each table. All earlier writes are flushed first, so that
  // the level for each table can be chosen without checking the memtables for overlapping keys. The
  // tables are committed before any batches in the same commit group.
  Status Ingest(std::vector<FileMetadata> tables);
  // Reserves the disk space for a deletion, before a bulk load writes tables that may fill the
  // disk.
  Status HoldReserveForLoad();
  // Reserves emergency disk space again if it was released. Returns kNoSpace if the disk is still
  // full, in which case no table may be written for a bulk load or an ingestion.
  Status RestoreReserve();
  ReserveManager& reserve() { return background_.reserve(); }

  ReadWatches& watches() { return watches_; }
  bool poisoned() const { return health_.poisoned(); }
  std::uint64_t applied_index() const { return applied_index_.load(std::memory_order_acquire); }

 private:
  struct Group {
    Writer* writers = nullptr;
    Writer* postponed = nullptr;  // the members that the leader has taken out of `writers`
    std::uint32_t writer_count = 0;
    // The number of accepted batches in the commit group. The count includes empty batches that
    // only advance the applied index (WriteOptions::applied_index).
    std::uint32_t batches = 0;
    std::uint32_t operations = 0;
    std::uint32_t guards = 0;  // how many of the operations are preconditions, which write nothing
    std::size_t bytes = 0;     // the total size of the batches
    std::uint64_t applied_index = 0;
    bool sync = false;
    bool flush = false;
    Seqno last_seqno = 0;
  };

  void FlushDeletedRanges();
  // Makes the writers members of one group, and waits until that group has finished.
  void JoinTogether(std::span<Writer> writers);
  // Commits one group of writes and releases the commit lock. Returns true if the commit added
  // events to the event log, in which case the caller must deliver them with EventLog::Tell.
  bool CommitGroup(WaitFor wait);
  Group Collect(WaitFor wait);
  // Takes the writers that follow `last` in its WriteMany call out of the group.
  static void PostponeAfter(Writer& last, Group& group);
  void InstallAllTables(const Group& group);
  Status InstallTables(std::vector<FileMetadata>& tables);
  // Checks the writer's applied index, preconditions and reads, and returns OK if its batch may be
  // committed. For an Add or an Append, it computes the batch. `guards` holds the checker for the
  // commit group, which this function creates for the first writer that depends on the data.
  Status Admit(Writer& writer, const Group& group, std::optional<GuardCheck>& guards);
  // Makes space for the group, appends it to the WAL, and inserts it into the memtable.
  Status Store(Group& group);
  // Makes the database read-only if the active WAL file was removed or replaced. Checks the file
  // system at most ten times per second.
  Status CheckLogName();
  // Checks whether `failure` was caused by the removal of the database directory, and if so makes
  // the database read-only. Returns the error to report to the caller.
  Status ExplainFailure(Status failure);
  Status StopAfterRemoval(const std::string& path);
  void UpdateEmptyRanges(const Group& group);
  // Copies the records in the WAL's memory-mapped staging area (wal/log_stage.h) to their final
  // position in the file. Call this function before syncing the WAL if the commit group has no
  // batches to append.
  void EmptyStage();
  // Handles a full disk by failing the group's batches that add data (deletions.h) with the error
  // `full`. Returns true if any batch is kept.
  bool RefuseAllButDeletions(Group& group, const Status& full);
  // Also fails the batches whose preconditions held only because of a batch that is now refused.
  // The reads of a transaction need no second check, because fewer writes cause no new conflict.
  void RecheckGuards(const Group& group, const Status& full);
  // Tells MakeRoom which writes the group contains. kDeletions means that the disk is full, the
  // group holds only deletions, and the reserved disk space has been freed for them. MakeRoom then
  // retries steps that failed for lack of space, and does not wait for compactions.
  enum class RoomFor : std::uint8_t { kAll, kDeletions };
  Status MakeRoom(const Group& group, RoomFor whom);
  // Runs the one-time setup steps that must finish before this group is committed, such as making
  // the recovered manifest durable. The bits of pending_ say which steps are still outstanding.
  Status RunPendingSteps(const Group& group, RoomFor whom, Background::RetryPolicy retry);
  Status AddFeatures(std::uint32_t features, RoomFor whom);
  // Both functions return a new WAL file with a capacity of at least `least` bytes. They differ in
  // how they treat the disk space that is reserved for emergencies. ReservedLog is for ordinary
  // writes, and first grows the reserve to the size of the new file. LogForDeletions is for
  // deletions on a full disk, and frees the reserve to make space for the file.
  Result<std::unique_ptr<LogWriter>> ReservedLog(std::uint64_t least);
  Result<std::unique_ptr<LogWriter>> LogForDeletions(std::uint64_t least);
  Status GiveLog(const Group& group, RoomFor whom);
  // Tries to get the sealed memtables flushed with the reserved space. A lack of space is no error.
  Status AwaitFlushesUsingReserve();
  // Grows the active WAL file so that the group's batches fit. Returns false if the caller must
  // first seal the active memtable (queue it for flushing) and switch to a new WAL file.
  Result<bool> GrowLog(const Group& group, RoomFor whom);
  // Returns true if the first small writes of this process may do without a disk reserve.
  bool CanWriteWithoutReserve() const;
  Status HoldReserve(std::uint64_t log_bytes);
  // Grows the reserve to the size that the database needs once `tables` have been added.
  Status HoldReserveForTables(const std::vector<FileMetadata>& tables);
  // Makes sure that the released reserve can take the group's deletions and their flush. For that,
  // the function may seal the active memtable and free space (deletion_space.h).
  Status CoverDeletions(const Group& group);
  // Reserves enough disk space to flush the active memtable once it has grown to `bytes`. Returns
  // false if the disk is too full for that, in which case the caller must seal the memtable first.
  Result<bool> CoverMemTable(std::uint64_t bytes);
  Status HoldForMemTable(std::uint64_t bytes);
  // Reserves emergency disk space again after that space was released because the disk was full.
  // Until this function succeeds, the only writes that are accepted are deletions.
  Status RegainReserve();
  Status RegainReserveFor(const Group& group);
  // Queues the active memtable for flushing if it holds tombstones and no other memtable is waiting
  // to be flushed. On a full disk, this lets compactions see the deletions and free space. Each
  // table takes at least a disk block, so the function does this at most once per second.
  Status FlushDeletions();
  // Returns true if the active memtable holds writes or has a WAL file. Only a flush makes that
  // file obsolete, which is needed after a failed append (invariant 4), and before the file is
  // removed.
  bool NeedsFlush() const;
  // Returns true if the tombstones in the active memtable have slowed scans enough to justify an
  // early flush (tree/read_debt.h).
  bool TombstonesNeedFlush() const;
  Status SettleManifest();
  Status AwaitRecovered(Background::RetryPolicy retry);
  Status ReplaceBrokenLog(Background::RetryPolicy retry);
  // Returns the reason why the active memtable cannot take the group.
  const char* FullReason(const Group& group) const;
  Status SwitchMemTable(const char* reason,
                        Background::RetryPolicy retry = Background::RetryPolicy::kLastAttempt);
  void Pace(std::size_t bytes, const WriteDelay& delay);
  void NoteStall(std::uint64_t nanos, const char* reason);
  Status AppendToLog(Group& group);
  void ApplyToMemTable(const Group& group);
  // Estimates how many bytes of table data are covered by the range deletes just added to the
  // active memtable. `first` is the index of the first new range delete. If the total is large
  // enough to justify an extra level 0 table, the function requests an immediate flush so that the
  // space can be freed.
  void NoteDeletedRanges(std::uint64_t first);
  Status SyncLogs();
  Status SyncLog(LogWriter* log);
  void Publish(const Group& group, Status outcome);

  EngineContext& context_;
  const std::size_t memtable_bytes_;  // the size at which a memtable is full
  LsmTree& tree_;
  Background& background_;
  HealthTracker& health_;
  LogFiles* const logs_;
  const std::uint64_t recovered_runs_;  // the number of memtables that recovery left unflushed
  WriteQueue queue_;
  ReadWatches watches_;

  // The commit lock protects the following fields.
  Seqno last_seqno_;          // the last seqno assigned
  std::uint64_t last_index_;  // the highest applied index assigned
  // The values that last_seqno_ and last_index_ had when the active memtable was created.
  Seqno sealed_seqno_;
  std::uint64_t sealed_index_;
  // The WAL file to which an append has failed, or nullptr. Recovery must never replay this file
  // after a later write succeeds (invariant 4 at the top of this file).
  LogWriter* broken_log_ = nullptr;
  bool log_clean_ = true;  // true if the last write to the active WAL file has been synced
  bool settled_;           // true once the recovered manifest is durable
  // The accumulated delay, in nanoseconds, by which writes should have been slowed. The writer
  // sleeps only once this delay is long enough to be worth a sleep.
  double pace_debt_nanos_ = 0;
  bool events_noted_ = false;        // true if the current commit added events to the event log
  std::uint64_t deleted_bytes_ = 0;  // table bytes hidden by the active memtable's range deletes
  // The memtable size, in bytes, for which flush space is reserved on disk. If the active memtable
  // grows beyond this size, more disk space must be reserved.
  std::uint64_t covered_bytes_ = 0;
  // The memtable size, in bytes, up to which deletions may use the released reserve.
  std::uint64_t deletions_covered_bytes_ = 0;
  bool covers_rewrites_ = false;          // true if that size also holds for Scope::kRewrites
  std::uint64_t flush_deletions_at_ = 0;  // in monotonic nanoseconds; see FlushDeletions
  DeletionSpace deletion_space_;
  // The batches that RefuseAllButDeletions has last committed in place of longer ones.
  std::forward_list<std::string> shortened_;
  // When CheckLogName next checks that the WAL file still exists, in monotonic nanoseconds.
  std::uint64_t check_name_at_ = 0;
  std::vector<LogEntry> entries_;  // the batches that AppendToLog has accepted last
  CommitObserver* observer_ = nullptr;
  // The WAL files of sealed memtables whose last records have not been synced yet.
  std::vector<std::shared_ptr<LogWriter>> unsynced_;

  // These constants are the bits of pending_. Each bit marks a one-time setup step that must run
  // before a later commit. The bits share one word, so that a write can check all of them with a
  // single load.
  static constexpr std::uint32_t kPendingOpening = 1;  // SettleManifest and AwaitRecovered
  // The higher bits hold the feature flags for AddFeatures, shifted left by this amount.
  static constexpr unsigned kPendingFeaturesShift = 1;
  std::atomic<std::uint32_t> pending_{kPendingOpening};
  // The feature flags that both the manifest and the active WAL file have.
  std::atomic<std::uint32_t> features_{0};

  SharedAtomic<int> ingests_{0};  // the number of Ingest calls in progress
  // True if the active memtable should be flushed early because its tombstones are slowing scans
  // down. Readers set the flag, and sealing the memtable clears it.
  SharedAtomic<bool> tombstone_flush_due_{false};
  // True if the active memtable should be flushed early because its range deletes cover a lot of
  // data. The thread that commits the range deletes sets the flag, and the thread that starts the
  // flush clears it.
  SharedAtomic<bool> range_flush_due_{false};
  // All writes up to this seqno are in synced WAL files or in tables.
  SharedAtomic<Seqno> durable_seqno_;
  SharedAtomic<std::uint64_t> applied_index_;  // the highest applied index that is visible
};

}  // namespace beachdb
