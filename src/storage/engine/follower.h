// Builds the tree of a read-only engine from the files of a database, and keeps it up to date while
// another process writes to them. It implements Db::Refresh.
//
// There are two procedures. Load (open_read_only.cc) reads the whole manifest and replays all WAL
// files. CatchUp (follower.cc) reads only what was appended to them since. If CatchUp meets a new
// manifest or a gap in the WAL, it leaves the decision to Load, which uses the rules of recovery.
//
// Invariants:
//   1. The memtables hold consecutive seqnos, and together with the tables they hold every seqno up
//      to the visible one. A memtable may repeat writes that are also in tables.
//   2. Only the newest WAL file with records can hold writes that later turn out to have failed.
//      The writer reuses their seqnos only after that file is obsolete, and at that point all
//      memtables are dropped. The visible seqno may then decrease.
//   3. Every table of a ReadState is held open (read_only_environment.h) until its last reader has
//      finished, because the writer deletes tables without regard to this process.
//   4. Each ReadState has its own visible seqno, because the writer's compactions drop versions
//      that an older seqno would see. For the same reason, a snapshot keeps its whole ReadState.
//   5. Readers see nothing of a refresh until all of its reads and checks have succeeded.
//   6. Each ReadState has its own empty ranges (tree/empty_ranges.h), because a new state may hold
//      writes that Apply has never seen, or reuse seqnos. They are updated before its visible
//      seqno.
//
// Thread safety: thread-safe. Refreshes run one at a time, and readers never take mu_.
#pragma once

#include <atomic>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/mutex.h"
#include "base/try.h"
#include "beachdb/result.h"
#include "engine/read_only_environment.h"
#include "io/clock.h"
#include "io/executor.h"
#include "io/file_system.h"
#include "manifest/manifest_tail.h"
#include "tree/engine_context.h"
#include "tree/lsm_tree.h"
#include "wal/log_tail.h"

namespace beachdb {

// Tells whether a directory must be listed again, with one system call instead of a listing whose
// cost grows with the number of files.
//
// Creating, renaming or removing a file updates the change time of its directory. That time is
// coarse, so a second change within the same tick leaves it unchanged. A listing is therefore
// trusted only if it began more than a tick after the current change time was first seen.
//
// Thread safety: not thread-safe.
class DirectoryWatch {
 public:
  // All arguments must outlive this object.
  DirectoryWatch(FileSystem& fs, Clock& clock, const std::string& directory)
      : fs_(fs), clock_(clock), directory_(directory) {}

  // Returns false only if the directory has certainly not changed since the last NoteListed.
  Result<bool> MayHaveChanged() {
    ASSIGN_OR_RETURN(const std::optional<std::uint64_t> changed_at, fs_.ChangeTime(directory_));
    if (!changed_at.has_value()) return true;
    if (changed_at == changed_at_ && trusted_) return false;
    const std::uint64_t now = clock_.MonotonicNanos();
    if (changed_at != changed_at_) first_seen_at_ = now;
    changed_at_ = changed_at;
    const bool whole_seconds = *changed_at % 1'000'000'000 == 0;
    settled_ = now - first_seen_at_ > (whole_seconds ? kSlowTickNanos : kTickNanos);
    trusted_ = false;
    return true;
  }

  // Records that the caller has listed the directory after the last call to MayHaveChanged.
  void NoteListed() { trusted_ = settled_; }
  // Makes MayHaveChanged return true until the directory has been listed again.
  void Forget() { trusted_ = false; }

  // The kernel's file times advance at least every 10 ms. Some file systems store only whole
  // seconds, and FAT only even ones.
  static constexpr std::uint64_t kTickNanos = 20'000'000;
  static constexpr std::uint64_t kSlowTickNanos = 2'000'000'000 + kTickNanos;

 private:
  FileSystem& fs_;
  Clock& clock_;
  const std::string& directory_;
  std::optional<std::uint64_t> changed_at_;
  std::uint64_t first_seen_at_ = 0;  // the monotonic time at which changed_at_ was first seen
  bool settled_ = false;             // true if any further change must alter changed_at_
  bool trusted_ = false;
};

class Follower {
 public:
  // All arguments must outlive this object.
  Follower(EngineContext& context, ReadOnlyFileSystem& files, Executor& executor,
           TableCache& tables, LsmTree& tree)
      : context_(context),
        files_(files),
        executor_(executor),
        tables_(tables),
        tree_(tree),
        directory_(context.fs, context.clock, context.directory) {}

  // Start and Advance each make one attempt to publish the current state of the database. An
  // attempt can fail because the writer has removed a file, and should then be repeated.
  // REQUIRES: Start is called first, and the tree holds a manifest that has just been read.
  Status Start() EXCLUDES(mu_);
  Status Advance() EXCLUDES(mu_);

  std::uint64_t applied_index() const { return applied_index_.load(std::memory_order_acquire); }
  // Returns the number of files other than tables that the last Load has read and checked.
  std::uint64_t files_checked() const { return files_checked_.load(std::memory_order_relaxed); }

 private:
  // Describes the last WAL record that has been applied.
  struct Position {
    std::uint64_t log = 0;  // the number of the WAL file; all older files are complete
    std::uint64_t offset = kLogDataStart;  // the offset after the record
    Seqno seqno = 0;
    std::uint64_t applied_index = 0;
  };

  // The WAL records that a refresh has found, by the number of their file.
  using Collected = std::map<std::uint64_t, std::vector<LogRecord>>;

  // The next three methods are defined in open_read_only.cc. `first` is the state of a manifest
  // that was read after the attempt began.
  Status Load(const ManifestState& first) REQUIRES(mu_);
  Status Reload() REQUIRES(mu_);
  // Opens the tables of `version` that are not held yet.
  Status HoldTables(const Version& version) REQUIRES(mu_);

  // These three methods return false if Load is needed.
  Result<bool> CatchUp() REQUIRES(mu_);
  Result<bool> PollManifest(bool directory_changed) REQUIRES(mu_);
  Result<bool> ApplyCollected() REQUIRES(mu_);
  // Makes logs_ agree with the directory.
  Status ListLogTails() REQUIRES(mu_);
  // Returns the position from which the WAL continues the tables of `state`.
  Position PositionAfter(const ManifestState& state) const REQUIRES(mu_);
  void Apply(std::uint64_t log, const LogRecord& record) REQUIRES(mu_);
  // Updates the empty ranges of the current ReadState, to whose newest memtable `applied` was
  // added.
  void UpdateEmptyRanges(const Collected& applied) REQUIRES(mu_);
  // Makes `state`, memtables_ and position_ visible to readers, as a new ReadState.
  void Install(const ManifestState& state) REQUIRES(mu_);
  void PublishPosition() REQUIRES(mu_);
  // Closes the tables that failed attempts have opened, unless `version` has them.
  void ReleaseUninstalled(const Version& version) REQUIRES(mu_);

  EngineContext& context_;
  ReadOnlyFileSystem& files_;
  Executor& executor_;
  TableCache& tables_;
  LsmTree& tree_;
  std::atomic<std::uint64_t> applied_index_{0};
  std::atomic<std::uint64_t> files_checked_{0};

  Mutex mu_;
  // True if the next attempt must call Load. The flag is also set while the fields below change, in
  // case an allocation fails.
  bool must_load_ GUARDED_BY(mu_) = true;
  DirectoryWatch directory_ GUARDED_BY(mu_);
  std::unique_ptr<ManifestTail> manifest_ GUARDED_BY(mu_);
  // The WAL files from position_.log on, by number. Those after the first had no records so far.
  std::map<std::uint64_t, LogTail> logs_ GUARDED_BY(mu_);
  Position position_ GUARDED_BY(mu_);
  // The memtables, oldest first. Apply begins a new one for each WAL file, as the writer does, and
  // records that file in MemTableRun::log_number. The memtables of Load have the number 0.
  std::vector<MemTableRun> memtables_ GUARDED_BY(mu_);
  std::vector<std::uint64_t> uninstalled_ GUARDED_BY(mu_);  // held tables that no ReadState has had
};

}  // namespace beachdb
