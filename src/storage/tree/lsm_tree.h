// Holds the LSM tree of one database: the memtables, the levels of tables, and the manifest that
// records the tables. Every change to the tree goes through this class, and is published to readers
// as one new ReadState.
//
// A full memtable is sealed, which makes it immutable, and is then "waiting" until it is flushed.
//
// Invariants:
//   1. The active memtable has newer seqnos than every waiting memtable, and those have newer
//      seqnos than every table in level 0.
//   2. Memtables are flushed oldest first. The manifest's log_number is the WAL file number of the
//      oldest unflushed memtable. If that memtable has no WAL file yet, it is the lowest number
//      that the file may get.
//   3. An edit is durable in the manifest before readers or recovery can see the tables that it
//      adds, and before the tables that it removes may be deleted.
//   4. Memtables and tables stay alive while a reader refers to them (ReadState, TableSlot).
//   5. The manifest permits a WAL file (RequiredLogs::newest) before the file gets a record. A file
//      that the manifest requires stays until a flush has made it obsolete.
//
//   Change                       Function            Caller
//   a memtable gets a WAL file   GiveLog             the commit leader, before the first write
//   active -> waiting            Switch              the commit leader
//   waiting -> level 0           InstallFlush        the flush thread
//   level n -> level n + 1       InstallEdit         a compaction
//   value tables are replaced    InstallValueGc      a garbage collection
//
// Lock order: manifest_mu_ is taken before mu_. mu_ is never held during I/O.
// Thread safety: thread-safe, but only one thread at a time may call GiveLog and Switch.
#pragma once

#include <atomic>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/mutex.h"
#include "base/shared_atomic.h"
#include "beachdb/result.h"
#include "manifest/manifest.h"
#include "tree/expiry_clock.h"
#include "tree/read_state.h"
#include "wal/log_writer.h"

namespace beachdb {

// Returns true if a manifest edit that failed with the error `refused` may have reached the disk
// anyway. Only recovery can then determine whether the edit took effect. Returns false if the edit
// certainly had no effect (manifest/manifest.h).
inline bool MayBeInstalled(const Error& refused) {
  const Code code = refused.code();
  return code != Code::kNoSpace && code != Code::kInvalidArgument && code != Code::kCorruption;
}

// Holds a memtable together with its WAL file and other metadata.
struct MemTableRun {
  MemTableRef table;
  // The WAL file of the memtable, or nullptr before the memtable's first write. The pointer is
  // always nullptr for a recovered memtable, and if the application keeps its own log instead of
  // the WAL.
  std::shared_ptr<LogWriter> log;
  std::uint64_t log_number = 0;     // a lower bound on the numbers of this memtable's WAL files
  std::vector<std::uint64_t> logs;  // numbers of the WAL files that hold this memtable's data
  std::vector<LogId> replayed_logs = {};  // identifies those files if the memtable was recovered
  // The seqno of the memtable's last write, and the highest WriteOptions::applied_index of its
  // writes. Both are set when the memtable becomes immutable.
  Seqno last_seqno = 0;
  std::uint64_t applied_index = 0;
  // The time in seconds at which the memtable became active (ExpiryClock::AtMemTable).
  std::uint64_t began_at = 0;
  // Why the memtable became immutable. docs/internals/formats/events.md lists the reasons.
  const char* reason = "recovery";
};

class LsmTree {
 public:
  LsmTree(std::unique_ptr<Manifest> manifest, TableCache& tables);
  ~LsmTree();  // REQUIRES: no reader is using the tree.

  // Installs the first memtables and makes the tree readable. `recovered` holds the memtables that
  // recovery could not flush, oldest first. `active` receives new writes, and has no WAL file yet.
  // Until Start is called, only the functions that access the manifest may be used.
  void Start(std::vector<MemTableRun> recovered, MemTableRef active, std::uint64_t log_number);

  // Returns the current set of memtables and tables, without taking a reference to it.
  // REQUIRES: the caller holds an EpochGuard for as long as it uses the pointer, unless it takes a
  // reference with ReadState::Take.
  ReadState* Current() const { return state_.load(std::memory_order_acquire); }
  // Returns the current set of memtables and tables, which stays valid while the reference exists.
  ReadStateRef TakeCurrent() const;

  // Returns the active memtable. The caller must hold the commit lock.
  const MemTableRun& active() const { return active_; }

  // Makes every later edit store the record of `clock`, which must outlive the tree.
  void RecordClock(const ExpiryClock& clock) { clock_ = &clock; }

  // Assigns a WAL file to the active memtable. Unless RecordLogs has already permitted the file,
  // the function first writes a manifest edit, and returns its error without assigning the file.
  // REQUIRES: the memtable is empty and has no WAL file.
  Status GiveLog(const std::shared_ptr<LogWriter>& log);
  // Records in the manifest that the WAL files of the memtables must exist, that they hold all
  // writes up to `durable_seqno`, and that the file `prepared` may be used next. Either number may
  // be 0. The function writes no edit if the manifest already says so.
  Status RecordLogs(std::uint64_t prepared, Seqno durable_seqno);
  // Returns true if RecordLogs(0, durable_seqno) would write an edit. It does no I/O.
  bool HasUnrecordedLogs(Seqno durable_seqno) const;

  // Makes the active memtable immutable and queues it for flushing. `last_seqno` and
  // `applied_index` describe the latest write in that memtable. `fresh` becomes the active
  // memtable, and has no WAL file yet. `now` is the start time of `fresh`, from
  // ExpiryClock::AtMemTable. `reason` is recorded in the event of the flush.
  void Switch(Seqno last_seqno, std::uint64_t applied_index, MemTableRef fresh, std::uint64_t now,
              const char* reason);

  // Returns the oldest memtable that is waiting to be flushed. If no memtable is waiting, the
  // `table` field of the result is nullptr.
  MemTableRun OldestWaiting() const;
  std::size_t waiting() const { return waiting_count_.load(std::memory_order_acquire); }
  // sealed() returns the number of memtables that have become immutable since Start, and flushed()
  // returns the number that have been flushed. Memtables are flushed in order, so the n-th
  // immutable memtable is stored in tables once flushed() reaches n.
  std::uint64_t sealed() const { return sealed_.load(std::memory_order_acquire); }
  std::uint64_t flushed() const { return flushed_.load(std::memory_order_acquire); }
  // Records that a batch of the application's log, which follows the applied index `after`, has
  // read the data at the time `second`. Such a batch may write nothing, but the application replays
  // it until a later index is durable.
  void NoteReplayableCheck(std::uint64_t after, std::uint64_t second);
  // Returns the earliest time, in seconds, of a batch that may be replayed. Returns `now` if all
  // such checks, and all writes up to the seqno `visible`, are flushed.
  std::uint64_t OldestReplayTime(Seqno visible, std::uint64_t now) const;
  // Returns the memory usage of all memtables, in bytes.
  std::uint64_t MemTableBytes() const;
  // Returns the numbers of the WAL files of all memtables, oldest first.
  std::vector<std::uint64_t> LogNumbers() const;

  // Replaces the oldest waiting memtable with the tables that its flush wrote. Returns an error if
  // the manifest edit fails.
  Status InstallFlush(std::vector<FileMetadata> tables, std::vector<ValueTable> values);
  // Writes the edit of a compaction, an ingestion or a recovery to the manifest, and publishes the
  // new version.
  Status InstallEdit(VersionEdit edit);
  // Replaces the value tables `inputs` with the output of their garbage collection, which is one
  // table or none. Values that died while it ran are counted as dead in the output.
  Status InstallValueGc(const std::vector<FileRef>& inputs, std::vector<ValueTable> output);

  // Replaces the tables and the waiting memtables with those that a read-only engine has found on
  // disk, and makes them visible up to the seqno `visible`. `memtables` is ordered oldest first.
  void Follow(const ManifestState& state, const std::vector<MemTableRun>& memtables, Seqno visible);

  VersionRef version() const;
  ManifestState manifest_state() const;
  std::uint64_t NewFileNumber() { return manifest_->NewFileNumber(); }
  // Makes the recovered manifest durable (Manifest::GoOn). This must succeed before any file is
  // deleted or any write is acknowledged.
  Status SettleManifest(const Logger& logger);
  // Frees the space of the manifest's past edits (Manifest::Shrink).
  Status ShrinkManifest();
  // Sets a feature flag in the manifest, so that releases without that feature refuse to open the
  // database (Manifest::AddFeature).
  Status AddFeature(std::uint32_t feature);
  // Returns the highest WriteOptions::applied_index that is durable in tables. All batches up to
  // that index have been flushed, so they survive a power failure.
  std::uint64_t durable_index() const { return durable_index_.load(std::memory_order_acquire); }
  // Calls `look` with the number of the current manifest file, and returns the result of `look`.
  // The manifest file is not changed or replaced while `look` runs.
  template <typename Look>
  auto HoldManifest(Look look) {
    MutexLock lock(manifest_mu_);
    return look(manifest_->file_number());
  }

 private:
  // Builds a ReadState from the current memtables and version, and makes it visible to readers.
  // Returns the previous ReadState, which the caller must pass to RetireState.
  [[nodiscard]] ReadState* PublishLocked() REQUIRES(mu_);
  // Releases the tree's reference to a ReadState that has been replaced. The release is deferred
  // until no reader under an EpochGuard can still be using that state. The call may free memory and
  // delete files, so mu_ must not be held.
  static void RetireState(ReadState* state);
  Status InstallEditLocked(VersionEdit edit) REQUIRES(manifest_mu_);
  // Adds the clock's record to `edit` if that has changed, and applies the edit to the manifest.
  Status ApplyLocked(VersionEdit edit) REQUIRES(manifest_mu_);
  // Returns what the manifest should say about the WAL, or nullopt if it needs no edit. `next` is a
  // file that the active memtable is about to get, or nullptr.
  std::optional<RequiredLogs> LogsToRecord(const LogWriter* next, std::uint64_t prepared,
                                           Seqno durable_seqno) const EXCLUDES(mu_);
  Status WriteLogRecord(const LogWriter* next, std::uint64_t prepared, Seqno durable_seqno);
  void MarkObsolete(const Version& before, const Version& after);

  struct ReplayableCheck {
    std::uint64_t after;
    std::uint64_t second;
  };

  TableCache& tables_;
  const ExpiryClock* clock_ = nullptr;  // constant once the tree is shared
  Mutex manifest_mu_;                   // serializes changes to the version
  const std::unique_ptr<Manifest> manifest_;

  mutable Mutex mu_;
  // The memtable that receives new writes. Only the thread that holds the commit lock changes this
  // field, and it does so under mu_. That thread may therefore read the field without mu_.
  MemTableRun active_;
  std::deque<MemTableRun> waiting_ GUARDED_BY(mu_);      // oldest first
  ManifestState durable_ GUARDED_BY(mu_);                // a copy of the manifest's state
  Seqno followed_seqno_ GUARDED_BY(mu_) = 0;             // the last argument of Follow
  std::vector<ReplayableCheck> checks_ GUARDED_BY(mu_);  // Both fields ascend.
  SharedAtomic<std::size_t> waiting_count_{0};
  SharedAtomic<std::uint64_t> sealed_{0};
  SharedAtomic<std::uint64_t> flushed_{0};
  std::atomic<std::uint64_t> durable_index_;
  SharedAtomic<ReadState*> state_{nullptr};
};

}  // namespace beachdb
