// The way of a write: queue, room, log, memtable, sync, visible, acknowledged.
//
//   Write             any thread     joins a commit group; one of its threads leads it
//   CommitGroup       the leader     the steps below, for the whole group; it has the turn
//     Collect                        who takes part: not whose preconditions do not hold. Tables
//                                    that are ingested go in first (InstallTables)
//     MakeRoom                       waits or slows down when memory or the disk is behind; seals a
//       (write_path_room.cc)         full memtable and gives the next one a log of its own. On a
//                                    full disk only deletions go on (RefuseAllButDeletions)
//     UpdateEmptyRanges              no range that scans jump over may hold a put of the group
//     AppendToLog                    seqnos are assigned, one log write for the group
//     ApplyToMemTable                entries are there, but above the visible seqno
//     SyncLogs                       only if a member asked
//     Publish                        the group becomes visible, and is acknowledged
//
// Invariants:
//   1. The order of groups, and of batches in a group, is the order of seqnos, in the log, in the
//      memtable and in what readers come to see.
//   2. A group becomes visible only when it is as durable as its most demanding member asked, and
//      everything before it is visible.
//   3. After a failed sync, or a step that memory ran out in, nothing becomes visible or
//      acknowledged any more (HealthTracker::Poison).
//   4. After a failed append the log's end is unknown: records of the failed group may come back,
//      under seqnos that go to the next one. So before anything else is written, ingested or called
//      flushed, the log is made obsolete: its memtable is sealed, even an empty one, and flushed
//      (broken_log_).
//   5. A memtable is sealed only when all of it is visible.
//   6. A memtable gets its log with its first write: a database that is only read makes none, and
//      one whose disk is full can be opened, read, flushed and closed.
//   7. While writes other than deletions are accepted, the reserve (space_reserve.h) covers the
//      tables of all unflushed memtables, so that they can be flushed on a full disk. It is also as
//      long as the active log, up to the usual capacity of a log.
//   8. If a batch with an applied index fails for any reason but a conflict or an invalid argument,
//      no later batch of its group with an index is applied.
//
// Thread safety: Write and the waits from any thread. Fields without a lock belong to whoever has
// the turn, or as they say.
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
  // `logs` is nullptr when the caller owns the log. Starts the tree with what was recovered.
  WritePath(EngineContext& context, Executor& executor, LsmTree& tree, Background& background,
            LogFiles* logs, Recovered recovered);

  // Commits the writer's batch (or syncs, if it is empty). REQUIRES: the batch is valid.
  Status Write(Writer& writer);
  // Commits batches in one group, in this order; the results stand in them. REQUIRES: at least one.
  void WriteMany(std::span<Writer> writers);

  // Must be called before a batch with a TTL in milliseconds is written. The next commit group then
  // sets the feature bit in the manifest and the logs, unless they have it.
  void ExpectMillisecondTtl() {
    if (has_millisecond_ttl_.load(std::memory_order_acquire)) return;
    pending_.fetch_or(kPendingFeature, std::memory_order_relaxed);
  }

  // Seals the active memtable unless it is empty, and waits until no memtable waits.
  Status Flush();
  // Seals the active memtable if that frees much space in tables. In an idle database it also seals
  // one that is full, is mostly tombstones, or would be left above the idle compaction. It waits
  // for nothing, and does nothing while a write commits.
  void FlushWhenIdle();

  // Makes tables part of the database, as one write. Their seqnos are counted from 0: the base is
  // set here. Whatever was written before is in tables by then, so that they can be placed by what
  // the levels hold; they come first of all in their group.
  Status Ingest(std::vector<FileMetadata> tables);

  bool poisoned() const { return health_.poisoned(); }
  std::uint64_t applied_index() const { return applied_index_.load(std::memory_order_acquire); }

 private:
  struct Group {
    Writer* writers = nullptr;
    std::uint32_t writer_count = 0;
    std::uint32_t batches = 0;  // accepted; one without operations may carry an applied index
    std::uint32_t operations = 0;
    std::uint32_t guards = 0;  // among the operations: they write nothing
    std::size_t bytes = 0;     // of the batches
    std::uint64_t applied_index = 0;
    bool sync = false;
    bool flush = false;
    Seqno last_seqno = 0;
  };

  void FlushDeletedRanges();
  // True: it noted events, which are to be told now that the turn has passed on.
  bool CommitGroup(WaitFor wait);
  Group Collect(WaitFor wait);
  void InstallAllTables(const Group& group);
  Status InstallTables(std::vector<FileMetadata>& tables);
  // Ok: the writer takes part. `guards`: made when the first batch with preconditions comes.
  Status Admit(const Writer& writer, const Group& group, std::optional<GuardCheck>& guards);
  // What the turn is for: room, log, memtable.
  Status Store(Group& group);
  // Makes the database read-only if the active log has lost its name. Looks at the file system at
  // most ten times a second.
  Status CheckLogName();
  // Makes the database read-only if `failure` is explained by the removal of its directory.
  Status ExplainFailure(Status failure);
  Status StopAfterRemoval(const std::string& path);
  void UpdateEmptyRanges(const Group& group);
  // Puts the staged records in their place in the log, before a sync that comes without a batch.
  void EmptyStage();
  // Fails every batch with `full`, except batches that only delete or only carry an applied index.
  // Returns false if no batch is left.
  bool RefuseAllButDeletions(Group& group, const Status& full) const;
  // kDeletions: the reserve has been given up for them, so what failed for want of space is tried
  // again; and they need not wait for compactions.
  enum class RoomFor : std::uint8_t { kAll, kDeletions };
  Status MakeRoom(const Group& group, RoomFor whom);
  // Does the steps of pending_ that the group depends on.
  Status RunPendingSteps(const Group& group, RoomFor whom, Background::RetryPolicy retry);
  Status AddMillisecondTtlFeature();
  // The next log, with room for so many bytes: behind a reserve of its size, or out of the reserve.
  Result<std::unique_ptr<LogWriter>> ReservedLog(std::uint64_t least);
  Result<std::unique_ptr<LogWriter>> LogForDeletions(std::uint64_t least);
  Status GiveLog(const Group& group, RoomFor whom);
  // Makes the active log long enough for the group. False: its memtable must be sealed first.
  Result<bool> GrowLog(const Group& group, RoomFor whom);
  Status HoldReserve(std::uint64_t log_bytes);
  // Makes the reserve cover an active memtable of `bytes`. Returns false if the disk is too full
  // for that, and the memtable must be sealed first.
  Result<bool> CoverMemTable(std::uint64_t bytes);
  Status HoldForMemTable(std::uint64_t bytes);
  // Without the reserve nothing is written but deletions.
  Status RegainReserve();
  // While there is no reserve: what was deleted goes into a table, where compactions see it.
  Status FlushDeletions();
  // Whether the active memtable holds anything, or its log something that must not come back.
  bool NeedsFlush() const;
  // Whether scans have paid enough for what was deleted since the memtable began.
  bool TombstonesNeedFlush() const;
  Status SettleManifest();
  Status AwaitRecovered(Background::RetryPolicy retry);
  Status ReplaceBrokenLog(Background::RetryPolicy retry);
  Status SwitchMemTable(Background::RetryPolicy retry = Background::RetryPolicy::kLastAttempt);
  void Pace(std::size_t bytes, const WriteDelay& delay);
  void NoteStall(std::uint64_t nanos, const char* reason);
  Status AppendToLog(Group& group);
  void ApplyToMemTable(const Group& group);
  // Counts what the newest deletions of ranges take away from tables, from the n-th of the memtable
  // on: once that is worth a run of level 0, they go to a table at once.
  void NoteDeletedRanges(std::uint64_t first);
  Status SyncLogs();
  Status SyncLog(LogWriter* log);
  void Publish(const Group& group, Status outcome);

  EngineContext& context_;
  const std::size_t memtable_bytes_;  // at which one is full
  LsmTree& tree_;
  Background& background_;
  HealthTracker& health_;
  LogFiles* const logs_;
  const std::uint64_t recovered_runs_;  // memtables that recovery left to be flushed
  WriteQueue queue_;

  // Of the thread that has the turn.
  Seqno last_seqno_;          // the last one assigned
  std::uint64_t last_index_;  // the highest applied index assigned
  Seqno sealed_seqno_;        // the same two when the active memtable began
  std::uint64_t sealed_index_;
  LogWriter* broken_log_ = nullptr;  // invariant 4: its append failed
  bool log_clean_ = true;            // the last group of the active log was synced
  bool settled_;                     // the manifest that was read is durable
  double pace_debt_nanos_ = 0;       // delay owed but too short to sleep
  bool events_noted_ = false;        // since the group began
  std::uint64_t deleted_bytes_ = 0;  // of tables, by ranges in the active memtable
  std::uint64_t covered_bytes_ = 0;  // the reserve covers an active memtable up to this size
  std::uint64_t check_name_at_ = 0;  // monotonic nanoseconds; see CheckLogName
  std::vector<LogEntry> entries_;    // scratch of AppendToLog
  // Logs of sealed memtables whose last bytes no sync has covered yet.
  std::vector<std::shared_ptr<LogWriter>> unsynced_;

  // Steps that are needed once. They share a word, so that a write tests all of them at once.
  static constexpr std::uint32_t kPendingOpening = 1;  // SettleManifest and AwaitRecovered
  static constexpr std::uint32_t kPendingFeature = 2;  // AddMillisecondTtlFeature
  std::atomic<std::uint32_t> pending_{kPendingOpening};
  std::atomic<bool> has_millisecond_ttl_{false};  // the manifest and the active log have the bit

  SharedAtomic<int> ingests_{0};  // that have not returned: a group may have one of them
  SharedAtomic<bool> tombstone_flush_due_{false};  // set by readers, until the memtable is sealed
  SharedAtomic<bool> range_flush_due_{false};      // set by the leader, taken back by who flushes
  SharedAtomic<Seqno> durable_seqno_;              // in synced logs or tables
  SharedAtomic<std::uint64_t> applied_index_;      // of visible batches
};

}  // namespace beachdb
