// Commits writes. Each writer joins a commit group (write_queue.h). One thread, the leader, takes
// the commit lock and runs these steps for the whole group (CommitGroup):
//
//   Collect            Installs ingested tables first, and then rejects the batches whose
//                      preconditions do not hold.
//   MakeRoom           Stalls the group if flushes or compactions are lagging, seals a full
//                      memtable, and gives the new one a WAL file (write_path_room.cc). On a full
//                      disk, only deletions continue (RefuseAllButDeletions).
//   UpdateEmptyRanges  Removes the keys that the group puts from the ranges that scans skip.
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
//   4. After a failed append, recovery might find records of the failed group, with seqnos that
//      the next group reuses. The WAL file (broken_log_) is therefore made obsolete before any
//      later write, ingestion or flush succeeds. To do so, its memtable is sealed and flushed,
//      even if it is empty.
//   5. A memtable is sealed only when all of its entries are visible.
//   6. A memtable gets its WAL file with its first write. A database that is only read creates no
//      WAL file, so it can be opened, read, flushed and closed on a full disk.
//   7. While writes other than deletions are accepted, the reserve (space_reserve.h) covers the
//      tables of all unflushed memtables, so that they can be flushed on a full disk. It is also
//      as large as the active WAL file, up to the usual capacity of such a file.
//   8. If a batch with an applied index fails for any reason but a conflict or an invalid argument,
//      no later batch of its group with an index is applied.
//
// Thread safety: any thread may call the public functions. The commit lock protects all fields that
// are not constant or atomic.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "background/background.h"
#include "background/health_tracker.h"
#include "background/recovery.h"
#include "base/shared_atomic.h"
#include "beachdb/result.h"
#include "tree/engine_context.h"
#include "tree/lsm_tree.h"
#include "wal/log_files.h"
#include "write/guard_check.h"
#include "write/write_queue.h"

namespace beachdb {

class WritePath {
 public:
  // Starts the tree with the recovered memtables. `logs` is nullptr if the application owns the
  // log, so that the database has no WAL.
  WritePath(EngineContext& context, Executor& executor, LsmTree& tree, Background& background,
            LogFiles* logs, Recovered recovered);

  // Performs the writer's request (see WriterKind), and returns its result.
  // REQUIRES: the writer's batch is valid.
  Status Write(Writer& writer);
  // Commits the batches in one group, in the given order, and stores each result in its writer.
  // REQUIRES: `writers` is not empty.
  void WriteMany(std::span<Writer> writers);

  // Must be called before a batch with a TTL in milliseconds is written. The next commit group then
  // sets the feature bit in the manifest and the WAL, unless it is already set.
  void ExpectMillisecondTtl() {
    if (has_millisecond_ttl_.load(std::memory_order_acquire)) return;
    pending_.fetch_or(kPendingFeature, std::memory_order_relaxed);
  }

  // Seals the active memtable unless it is empty, and waits until all sealed memtables are flushed.
  Status Flush();
  // Seals the active memtable if its flush would let compactions free much space. In an idle
  // database, it also seals a memtable that is full or mostly tombstones, or that an idle
  // compaction would otherwise leave out. It never waits, and does nothing if the commit lock is
  // taken.
  void FlushWhenIdle();

  // Adds tables to the database as one atomic write, and assigns their base seqnos. Their entries
  // must have seqno 0. All earlier writes are flushed first, so that each table can be placed by
  // looking only at the levels. The tables are committed before the batches of their group.
  Status Ingest(std::vector<FileMetadata> tables);

  bool poisoned() const { return health_.poisoned(); }
  std::uint64_t applied_index() const { return applied_index_.load(std::memory_order_acquire); }

 private:
  struct Group {
    Writer* writers = nullptr;
    std::uint32_t writer_count = 0;
    // accepted batches, including those that only carry an applied index
    std::uint32_t batches = 0;
    std::uint32_t operations = 0;
    std::uint32_t guards = 0;  // the operations that are preconditions and write nothing
    std::size_t bytes = 0;     // the total size of the batches
    std::uint64_t applied_index = 0;
    bool sync = false;
    bool flush = false;
    Seqno last_seqno = 0;
  };

  void FlushDeletedRanges();
  // Commits one group and releases the commit lock. Returns true if it recorded events, which the
  // caller must then deliver.
  bool CommitGroup(WaitFor wait);
  Group Collect(WaitFor wait);
  void InstallAllTables(const Group& group);
  Status InstallTables(std::vector<FileMetadata>& tables);
  // Checks the writer's applied index and preconditions, and returns OK if its batch may be
  // committed. `guards` is created for the first batch of the group that has preconditions.
  Status Admit(const Writer& writer, const Group& group, std::optional<GuardCheck>& guards);
  // Makes space for the group, appends it to the WAL, and inserts it into the memtable.
  Status Store(Group& group);
  // Makes the database read-only if the active WAL file was removed or replaced. Checks the file
  // system at most ten times per second.
  Status CheckLogName();
  // Makes the database read-only if `failure` was caused by the removal of its directory. Returns
  // the error to report.
  Status ExplainFailure(Status failure);
  Status StopAfterRemoval(const std::string& path);
  void UpdateEmptyRanges(const Group& group);
  // Writes the staged WAL records to their final position in the file. A sync that has no batch to
  // append needs this first.
  void EmptyStage();
  // Fails every batch with the error `full`, except batches that only delete or only carry an
  // applied index. Returns false if no batch is left.
  bool RefuseAllButDeletions(Group& group, const Status& full) const;
  // Says which writes need space. With kDeletions, the reserve has been released for them, so steps
  // that failed for lack of space are retried. Deletions also do not wait for compactions.
  enum class RoomFor : std::uint8_t { kAll, kDeletions };
  Status MakeRoom(const Group& group, RoomFor whom);
  // Runs the steps in pending_ that the group depends on.
  Status RunPendingSteps(const Group& group, RoomFor whom, Background::RetryPolicy retry);
  Status AddMillisecondTtlFeature();
  // These functions return a new WAL file with a capacity of at least `least` bytes. ReservedLog
  // first grows the reserve to the size of the file. LogForDeletions uses the space of the reserve
  // instead.
  Result<std::unique_ptr<LogWriter>> ReservedLog(std::uint64_t least);
  Result<std::unique_ptr<LogWriter>> LogForDeletions(std::uint64_t least);
  Status GiveLog(const Group& group, RoomFor whom);
  // Grows the active WAL file so that the group fits. Returns false if the memtable must be sealed
  // first.
  Result<bool> GrowLog(const Group& group, RoomFor whom);
  Status HoldReserve(std::uint64_t log_bytes);
  // Makes the reserve cover an active memtable of `bytes`. Returns false if the disk is too full
  // for that, and the memtable must be sealed first.
  Result<bool> CoverMemTable(std::uint64_t bytes);
  Status HoldForMemTable(std::uint64_t bytes);
  // Restores a reserve that was given up. Until this succeeds, only deletions are accepted.
  Status RegainReserve();
  // Seals the active memtable if it holds tombstones and no other memtable is waiting. On a full
  // disk, this lets compactions see the deletions and free space.
  Status FlushDeletions();
  // Returns true if the active memtable holds writes, or if its WAL file must be made obsolete
  // (invariant 4).
  bool NeedsFlush() const;
  // Returns true if the tombstones in the active memtable have slowed scans enough to justify an
  // early flush (tree/read_debt.h).
  bool TombstonesNeedFlush() const;
  Status SettleManifest();
  Status AwaitRecovered(Background::RetryPolicy retry);
  Status ReplaceBrokenLog(Background::RetryPolicy retry);
  Status SwitchMemTable(Background::RetryPolicy retry = Background::RetryPolicy::kLastAttempt);
  void Pace(std::size_t bytes, const WriteDelay& delay);
  void NoteStall(std::uint64_t nanos, const char* reason);
  Status AppendToLog(Group& group);
  void ApplyToMemTable(const Group& group);
  // Estimates how many table bytes the memtable's range deletes hide, starting with the one at
  // index `first`. Requests an immediate flush once the total justifies a new run in level 0.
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

  // The commit lock protects the following fields.
  Seqno last_seqno_;          // the last seqno assigned
  std::uint64_t last_index_;  // the highest applied index assigned
  // These are the values of last_seqno_ and last_index_ when the active memtable was created.
  Seqno sealed_seqno_;
  std::uint64_t sealed_index_;
  LogWriter* broken_log_ = nullptr;  // a WAL file whose append failed (invariant 4)
  bool log_clean_ = true;            // true if the last group in the active WAL file was synced
  bool settled_;                     // true once the recovered manifest is durable
  double pace_debt_nanos_ = 0;       // accumulated delay that is too short to sleep for
  bool events_noted_ = false;        // true if the current group has recorded events
  std::uint64_t deleted_bytes_ = 0;  // table bytes hidden by the active memtable's range deletes
  std::uint64_t covered_bytes_ = 0;  // the reserve covers an active memtable up to this size
  std::uint64_t check_name_at_ = 0;  // monotonic nanoseconds; see CheckLogName
  std::vector<LogEntry> entries_;    // a reused buffer for AppendToLog
  // These WAL files of sealed memtables end with data that is not synced yet.
  std::vector<std::shared_ptr<LogWriter>> unsynced_;

  // These bits mark steps that must run once. They share a word, so that a write checks all of them
  // with one load.
  static constexpr std::uint32_t kPendingOpening = 1;  // SettleManifest and AwaitRecovered
  static constexpr std::uint32_t kPendingFeature = 2;  // AddMillisecondTtlFeature
  std::atomic<std::uint32_t> pending_{kPendingOpening};
  // This is true once the manifest and the active WAL file have the feature bit.
  std::atomic<bool> has_millisecond_ttl_{false};

  SharedAtomic<int> ingests_{0};  // the number of Ingest calls in progress
  // Readers set this flag when tombstones slow their scans. Sealing the memtable clears it.
  SharedAtomic<bool> tombstone_flush_due_{false};
  // The leader sets this flag after large range deletes. The writer that then starts the flush
  // clears it.
  SharedAtomic<bool> range_flush_due_{false};
  // All writes up to this seqno are in synced WAL files or in tables.
  SharedAtomic<Seqno> durable_seqno_;
  SharedAtomic<std::uint64_t> applied_index_;  // the highest applied index that is visible
};

}  // namespace beachdb
