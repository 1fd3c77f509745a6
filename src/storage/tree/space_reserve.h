// Reserves disk space for use when the disk is full. The reserve is a file whose blocks are
// allocated but never written.
//
// On a full disk, only deletions can free space, but they need some space first: for the WAL, for
// the flush of their memtable, and for rewriting a table without the deleted data. Writes other
// than deletions are therefore accepted only while the reserve is in place ("held"). When a flush
// or a deletion finds the disk full, it deletes the reserve file and uses that space (GiveUp). The
// write path restores the reserve when there is enough space again (Regain).
//
// The size of the file is the largest of three amounts: the space needed to flush all memtables,
// the size of the active WAL file (write/write_path.h), and a minimum that grows with the size of
// the database (MinimumReserve in background/reserve_manager.cc). A database with very little data
// has no reserve.
//
// Thread safety: thread-safe.
// Lifetime: the file remains when the database is closed.
// Errors: file system errors are returned. After kNoSpace, the reserve is unchanged.
#pragma once

#include <atomic>
#include <cstdint>
#include <map>
#include <string>
#include <utility>

#include "base/mutex.h"
#include "base/shared_atomic.h"
#include "beachdb/result.h"
#include "io/file_system.h"

namespace beachdb {

class SpaceReserve {
 public:
  SpaceReserve(FileSystem& fs, std::string path) : fs_(fs), path_(std::move(path)) {}

  // Adopts the reserve file that an earlier process left, if there is one.
  void Open() EXCLUDES(mu_);

  bool held() const { return held_.load(std::memory_order_acquire); }
  // Grows the reserve file to at least `bytes`, and to at least its minimum size. Returns kNoSpace
  // without trying if GiveUp() has freed the reserve and Regain() has not restored it yet. The
  // freed space is meant for the flush or deletion that ran out of disk space.
  Status Hold(std::uint64_t bytes) EXCLUDES(mu_);
  // Reserves at least `bytes` of disk space again after GiveUp() has freed the reserve. On success,
  // held() is true again. Returns kNoSpace if the disk does not have enough free space.
  // REQUIRES: no flush still needs the space.
  Status Regain(std::uint64_t bytes) EXCLUDES(mu_);
  // Records that flushing memtable number `memtable` may need `bytes` of disk space. Later calls to
  // Hold and Regain make the reserve large enough for that flush. Memtables are numbered from 0 in
  // the order in which they become immutable (LsmTree::sealed).
  void NoteTable(std::uint64_t memtable, std::uint64_t bytes) EXCLUDES(mu_);
  // Records that flushing memtable number `memtable` may need `bytes` of disk space, and grows the
  // reserve to match. If the reserve cannot grow, this returns the error and keeps the previous
  // estimate for that memtable.
  Status HoldTable(std::uint64_t memtable, std::uint64_t bytes) EXCLUDES(mu_);
  // Stops reserving space for the first `flushed` memtables, which have been flushed. The file
  // shrinks to the size that is still required, but not below `keep` bytes.
  void ReleaseTables(std::uint64_t flushed, std::uint64_t keep) EXCLUDES(mu_);
  // Tries to grow the reserve file to its minimum size, before other files take the space. After
  // GiveUp(), held() stays false until the write path calls Regain(), because only the write path
  // knows how much space its WAL file needs. Does nothing before Open(), so that merely opening a
  // database never takes space.
  void Refill() EXCLUDES(mu_);
  void SetMinimum(std::uint64_t bytes) { minimum_.store(bytes, std::memory_order_relaxed); }
  std::uint64_t minimum() const { return minimum_.load(std::memory_order_relaxed); }
  // Shrinks the file to the size that is required, but not below `keep` bytes. Returns true if that
  // freed any space.
  bool ReleaseSurplus(std::uint64_t keep) EXCLUDES(mu_);
  // Returns true if a file of `bytes` can be allocated, which this function tries with the reserve
  // file. The free space that a file system reports would ignore quotas and the blocks that only
  // root may use. REQUIRES: GiveUp() has just been called.
  bool CanAllocate(std::uint64_t bytes) EXCLUDES(mu_);

  // Deletes the reserve file to free its disk space, and makes held() false. Returns true if a file
  // was deleted.
  bool GiveUp() EXCLUDES(mu_);
  // Returns the error of a write that needs space while the reserve is not held.
  Error GivenUp() const;
  // Shrinks the file to its minimum size. Close calls this, because no memtables remain to be
  // flushed.
  void Trim() EXCLUDES(mu_);

 private:
  bool IsForeignFile() const;
  // Grows the file to at least `bytes`. Grow also observes the minimum size.
  Status Grow(std::uint64_t bytes) REQUIRES(mu_);
  Status Allocate(std::uint64_t bytes) REQUIRES(mu_);
  void Shrink(std::uint64_t bytes) REQUIRES(mu_);
  void Remove() REQUIRES(mu_);
  std::uint64_t TableBytes() const REQUIRES(mu_);

  FileSystem& fs_;
  const std::string path_;
  SharedAtomic<bool> held_{true};
  std::atomic<std::uint64_t> minimum_{0};
  Mutex mu_;
  bool opened_ GUARDED_BY(mu_) = false;
  std::uint64_t size_ GUARDED_BY(mu_) = 0;  // the file size; 0 if there is no file
  // Maps the number of each unflushed memtable to the disk space that its flush may need, in bytes.
  std::map<std::uint64_t, std::uint64_t> tables_ GUARDED_BY(mu_);
};

}  // namespace beachdb
