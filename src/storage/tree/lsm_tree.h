// Holds the LSM tree of one database: the memtables, the levels of tables, and the manifest that
// records the tables. Every change to the tree goes through this class, and is published to readers
// as one new ReadState.
//
// A full memtable is sealed, which makes it immutable, and is then "waiting" until it is flushed.
//
// Invariants:
//   1. The active memtable has newer seqnos than every waiting memtable, and those have newer
//      seqnos than every table in level 0.
//   2. Memtables are flushed oldest first. The manifest's log_number is that of the oldest
//      unflushed memtable. For a memtable without a WAL file, this is the lowest number that its
//      file may get.
//   3. An edit is durable in the manifest before readers or recovery can see the tables that it
//      adds, and before the tables that it removes may be deleted.
//   4. Memtables and tables stay alive while a reader refers to them (ReadState, TableSlot).
//
//   Change                       Function       Caller
//   a memtable gets a WAL file   GiveLog        the commit leader, before the first write
//   active -> waiting            Switch         the commit leader
//   waiting -> level 0           InstallFlush   the flush thread
//   level n -> level n + 1       InstallEdit    a compaction
//
// Lock order: manifest_mu_ is taken before mu_. mu_ is never held during I/O.
// Thread safety: thread-safe, but only one thread at a time may call GiveLog and Switch.
#pragma once

#include <atomic>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "base/mutex.h"
#include "base/shared_atomic.h"
#include "beachdb/result.h"
#include "manifest/manifest.h"
#include "tree/read_state.h"
#include "wal/log_writer.h"

namespace beachdb {

// Returns true if a manifest edit that failed with `refused` may still have reached the disk, so
// that only recovery can tell. If this returns false, the edit had no effect (manifest/manifest.h).
inline bool MayBeInstalled(const Error& refused) {
  const Code code = refused.code();
  return code != Code::kNoSpace && code != Code::kInvalidArgument && code != Code::kCorruption;
}

// Holds a memtable together with its WAL file and other metadata.
struct MemTableRun {
  MemTableRef table;
  // This is the WAL file of the memtable. It is nullptr before the first write, for a recovered
  // memtable, and if the application owns the log.
  std::shared_ptr<LogWriter> log;
  std::uint64_t log_number = 0;     // No WAL file with a lower number holds data of this memtable.
  std::vector<std::uint64_t> logs;  // its own WAL file, or the files it was recovered from
  // The last seqno and the highest applied index are set when the memtable is sealed.
  Seqno last_seqno = 0;
  std::uint64_t applied_index = 0;
  std::uint64_t began_at = 0;  // the second at which it became active (ExpiryClock::AtMemTable)
};

class LsmTree {
 public:
  LsmTree(std::unique_ptr<Manifest> manifest, TableCache& tables);
  ~LsmTree();  // REQUIRES: no reader is using the tree.

  // Installs the first memtables and publishes the first read state. `recovered` holds the
  // memtables that recovery could not flush, oldest first. `active` has no WAL file yet. Before
  // this call, only the manifest may be used.
  void Start(std::vector<MemTableRun> recovered, MemTableRef active, std::uint64_t log_number);

  // Returns the newest read state.
  // REQUIRES: the caller holds an EpochGuard for as long as it uses the state without a reference.
  ReadState* Current() const { return state_.load(std::memory_order_acquire); }
  // Returns a counted reference to the newest read state.
  ReadStateRef TakeCurrent() const;

  // Returns the active memtable. The caller must hold the commit lock.
  const MemTableRun& active() const { return active_; }

  // Assigns a WAL file to the active memtable.
  // REQUIRES: the memtable is empty and has no WAL file.
  void GiveLog(std::shared_ptr<LogWriter> log);

  // Seals the active memtable with the given last seqno and applied index, and makes `fresh` the
  // active memtable, without a WAL file. `now` is the result of ExpiryClock::AtMemTable.
  void Switch(Seqno last_seqno, std::uint64_t applied_index, MemTableRef fresh, std::uint64_t now);

  // Returns the oldest memtable that is waiting to be flushed. Its `table` is nullptr if there is
  // none.
  MemTableRun OldestWaiting() const;
  std::size_t waiting() const { return waiting_count_.load(std::memory_order_acquire); }
  // These functions count the memtables that were sealed and flushed since Start. The n-th sealed
  // memtable is stored in tables once flushed() reaches n.
  std::uint64_t sealed() const { return sealed_.load(std::memory_order_acquire); }
  std::uint64_t flushed() const { return flushed_.load(std::memory_order_acquire); }
  // Returns the second at which the oldest unflushed memtable became active, or `now` if all writes
  // up to `visible` are flushed.
  std::uint64_t OldestBeganAt(Seqno visible, std::uint64_t now) const;
  // Returns the memory usage of all memtables, in bytes.
  std::uint64_t MemTableBytes() const;
  // Returns the numbers of the WAL files of all memtables, oldest first.
  std::vector<std::uint64_t> LogNumbers() const;

  // Replaces the oldest waiting memtable with the tables that its flush wrote. Returns an error if
  // the manifest edit fails.
  Status InstallFlush(std::vector<FileMetadata> tables);
  // Writes the edit of a compaction, an ingestion or a recovery to the manifest, and publishes the
  // new version.
  Status InstallEdit(VersionEdit edit);

  VersionRef version() const;
  ManifestState manifest_state() const;
  std::uint64_t NewFileNumber() { return manifest_->NewFileNumber(); }
  // Makes the recovered manifest durable (Manifest::GoOn). This must succeed before any file is
  // deleted or any write is acknowledged.
  Status SettleManifest(const Logger& logger);
  // Records an incompatible feature in the manifest (Manifest::AddFeature).
  Status AddFeature(std::uint32_t feature);
  // Returns the applied index up to which all batches are in tables that survive a power failure.
  std::uint64_t durable_index() const { return durable_index_.load(std::memory_order_acquire); }
  // Calls `look` with the number of the current manifest file, and returns its result. The file is
  // not changed or replaced during the call.
  template <typename Look>
  auto HoldManifest(Look look) {
    MutexLock lock(manifest_mu_);
    return look(manifest_->file_number());
  }

 private:
  // Publishes a new read state that is built from the current fields. Returns the previous state,
  // which the caller must pass to RetireState.
  [[nodiscard]] ReadState* PublishLocked() REQUIRES(mu_);
  // Releases the tree's reference to a replaced state. This may free memory and delete files, so
  // mu_ must not be held.
  static void RetireState(ReadState* state);
  void MarkObsolete(const Version& before, const Version& after);

  TableCache& tables_;
  Mutex manifest_mu_;  // serializes changes to the version
  const std::unique_ptr<Manifest> manifest_;

  mutable Mutex mu_;
  // Only the commit leader writes this field, under mu_, so the leader may read it without the
  // lock.
  MemTableRun active_;
  std::deque<MemTableRun> waiting_ GUARDED_BY(mu_);  // oldest first
  ManifestState durable_ GUARDED_BY(mu_);            // a copy of the manifest's state
  SharedAtomic<std::size_t> waiting_count_{0};
  SharedAtomic<std::uint64_t> sealed_{0};
  SharedAtomic<std::uint64_t> flushed_{0};
  std::atomic<std::uint64_t> durable_index_;
  SharedAtomic<ReadState*> state_{nullptr};
};

}  // namespace beachdb
