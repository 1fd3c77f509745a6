// Tracks which WAL files hold which seqnos, and keeps flushed WAL files for the change feed. A
// retained file keeps its name. The manifest calls it obsolete, so recovery never replays it, and a
// release without the change feed simply deletes it.
//
// Invariants:
//   1. An extent covers only committed batches. The records of a failed append lie outside it.
//   2. A log is sealed before the manifest makes it obsolete: the log is synced, and then the file
//      CHANGE_FEED lists its extent. Recovery determines the extents of all other logs again.
//   3. Every opening of the database begins a new history with a random ID. A position carries the
//      ID of the history that wrote its seqno, and is handed out only when both are durable. If a
//      copy of the database assigns that seqno again, the copy uses another ID.
//   4. A failure to retain a log never fails a write, a flush or a recovery. It is logged, and
//      leaves a gap that readers report.
//
//   Step                             Function        Caller
//   CHANGE_FEED is read              Load            Open
//   replayed logs are sealed         SealRecovered   recovery, before its manifest edit
//   a new history begins             Resume          Open, after recovery
//   the last extent grows            NoteCommit      the commit leader
//   a log is sealed                  Seal            a flush, before its manifest edit
//   an obsolete log stays            Keep            a flush or recovery, after its manifest edit
//   consumed logs are recycled       Release         Db::ReleaseChanges
//
// Lock order: files_mu_ is taken before mu_. mu_ is never held during I/O.
// Thread safety: thread-safe. Load, SealRecovered and Resume run before any other function.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "base/logger.h"
#include "base/mutex.h"
#include "beachdb/change_feed.h"
#include "beachdb/result.h"
#include "format/file_header.h"
#include "io/clock.h"
#include "io/file_system.h"
#include "wal/feed_state.h"
#include "wal/log_format.h"

namespace beachdb {

class LogFiles;
class LogWriter;

class RetainedLogs {
 public:
  // All references must outlive this object. `database` must be set before Load is called.
  RetainedLogs(FileSystem& fs, Clock& clock, const Logger& logger, const std::string& directory,
               const DatabaseId& database)
      : fs_(fs), clock_(clock), logger_(logger), directory_(directory), database_(database) {}

  // Returns true if the change feed is on. This is all that a commit costs while it is off.
  bool enabled() const { return enabled_.load(std::memory_order_relaxed); }

  // ---- The engine calls the following functions (retained_logs.cc). ----

  // Reads CHANGE_FEED, and changes no file. `log_number` is that of the manifest. A damaged file
  // leaves the feed off with a warning, and only an I/O error is returned.
  Status Load(std::uint64_t log_number);
  void SealRecovered(std::span<const LogExtent> replayed);
  // Begins the history `id` after the seqno `last`. All seqnos up to `durable` are in tables.
  void Resume(Seqno last, Seqno durable, std::uint64_t id);

  // Records that all seqnos up to `visible` are committed, and durable if `synced` is true. The
  // last `operations` of them were just appended to `log`, which is nullptr if there is no WAL.
  void NoteCommit(const LogWriter* log, std::uint32_t operations, Seqno visible,
                  bool synced) noexcept;

  // Seals `log`, which gets no more appends, and deletes the logs that exceed the limit. On a full
  // disk, it deletes at least as many bytes as it adds, because the engine relies on every flush to
  // free a WAL file.
  enum class Disk : std::uint8_t { kHasSpace, kFull };
  void Seal(LogWriter& log, Disk disk);

  // Returns true if the obsolete log `number` is retained. In that case, it closes `writer` unless
  // that is nullptr, and frees the file's unused space. Otherwise the caller disposes of the file.
  // REQUIRES: the manifest edit that made the log obsolete is durable.
  bool Keep(std::uint64_t number, LogWriter* writer = nullptr);

  // Deletes the oldest retained logs until `bytes` are freed or none is left.
  void Free(std::uint64_t bytes);

  // Implements Db::ReleaseChanges. It passes the obsolete logs that it gives up to `files`.
  Status Release(const ChangePosition& position, LogFiles& files);

  // Implements Db::SetChangeRetention. To turn the feed on, it calls `sync_wal`, and begins the
  // history `id` after the synced writes.
  Status SetLimit(std::uint64_t bytes, std::uint64_t id, const std::function<Status()>& sync_wal);

  // ---- Readers call the following functions (retained_logs_read.cc). ----

  // Describes what follows a position. If `log` is empty, nothing has been committed after it.
  struct Ahead {
    std::optional<LogExtent> log;  // the extent that holds the next batch
    bool durable = false;          // true if the next batch is durable
  };
  // Returns kNotRetained if the position is unknown or is followed by a gap.
  Result<Ahead> Locate(const ChangePosition& position) const;
  // Returns kNotRetained if the position is unknown.
  Status Check(const ChangePosition& position) const;
  bool IsDurable(Seqno seqno) const;
  // Returns the position after `seqno`, or kNotRetained if it has been given up.
  // REQUIRES: the seqno is durable.
  Result<ChangePosition> PositionAt(Seqno seqno);

  // These functions block until `cancelled` is set, or until the monotonic clock reaches
  // `deadline_nanos`. AwaitCommit also returns when `position` is no longer the latest one.
  void AwaitCommit(const ChangePosition& position, const std::atomic<bool>& cancelled,
                   std::uint64_t deadline_nanos);
  void Pause(const std::atomic<bool>& cancelled, std::uint64_t deadline_nanos);
  // Wakes all waiting readers. Call it after setting a `cancelled` flag.
  void WakeReaders();

  // Returns all statistics except ChangeFeedStats::feeds. `visible` is the last committed seqno.
  ChangeFeedStats Stats(Seqno visible) const;
  // Returns the extents of the sealed logs.
  std::vector<LogExtent> SealedLogs() const;
  // Returns the contents of CHANGE_FEED, which are empty if the database has no such file.
  Result<FeedState> ReadState() const;

 private:
  // Returns the size of a retained file after Keep has freed its unused space.
  static std::uint64_t SizeOf(const LogExtent& log) { return RoundUpToLogPage(log.end); }
  // Returns true if the feed is on and has a first position.
  bool started() const REQUIRES(mu_) { return !state_.histories.empty(); }
  std::uint64_t SealedBytes() const REQUIRES(mu_);
  bool HasLog(std::uint64_t number) const REQUIRES(mu_);
  std::size_t HistoryOf(Seqno seqno) const REQUIRES(mu_);
  Status CheckLocked(const ChangePosition& position) const REQUIRES(mu_);
  void WaitUntil(CondVar& signal, std::uint64_t deadline_nanos) REQUIRES(mu_);

  // Gives up all positions below `seqno`, and returns the obsolete logs that must be deleted.
  std::vector<std::uint64_t> GiveUpBelow(Seqno seqno) REQUIRES(mu_);
  // Gives up the oldest logs until the sealed ones have at most `bytes` bytes, and deletes them.
  void ShrinkTo(std::uint64_t bytes) REQUIRES(files_mu_);
  void Remove(const std::vector<std::uint64_t>& logs) REQUIRES(files_mu_);
  // Syncs the oldest log that is not sealed, through `writer` unless that is nullptr, and seals it.
  void SealNext(std::uint64_t number, LogWriter* writer) REQUIRES(files_mu_);
  void Trim(const LogExtent& log) REQUIRES(files_mu_);
  Status TurnOff() REQUIRES(files_mu_);
  Status Save() REQUIRES(files_mu_);
  void SaveOrWarn() REQUIRES(files_mu_);
  // Replaces CHANGE_FEED durably, or removes it if `contents` is empty.
  Status ReplaceStateFile(const std::string& contents) REQUIRES(files_mu_);

  FileSystem& fs_;
  Clock& clock_;
  const Logger& logger_;
  const std::string& directory_;
  const DatabaseId& database_;
  std::atomic<bool> enabled_{false};

  Mutex files_mu_;  // serializes all changes to files, and the removal of extents
  mutable Mutex mu_;
  CondVar committed_;  // notified by every commit, and by WakeReaders
  CondVar woken_;      // notified only by WakeReaders
  FeedState state_ GUARDED_BY(mu_);
  std::size_t sealed_ GUARDED_BY(mu_) = 0;            // how many of state_.logs are sealed
  std::uint64_t obsolete_below_ GUARDED_BY(mu_) = 0;  // logs with lower numbers may be deleted
  Seqno visible_ GUARDED_BY(mu_) = 0;
  // All seqnos up to this one are durable. It is empty until the first sync after the feed is
  // turned on.
  std::optional<Seqno> durable_ GUARDED_BY(mu_);
  bool history_saved_ GUARDED_BY(mu_) = false;  // true if CHANGE_FEED lists the newest history
};

}  // namespace beachdb
