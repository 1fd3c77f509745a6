// Reserves disk space for use when the disk is full. The reserve is a file whose blocks are
// allocated but never written.
//
// On a full disk, only deletions can free space, but they need some space first: for the WAL, for
// the flush of their memtable, and for rewriting a table without the deleted data. Other writes are
// therefore accepted only while the reserve is held. A flush or a deletion that finds the disk full
// gives the reserve up (GiveUp). The write path restores it when there is enough space again
// (Regain).
//
// The size of the file is the largest of three amounts: the tables that all unflushed memtables
// will become, the active WAL file (write/write_path.h), and a share of a large database
// (MinimumReserve in background/reserve_manager.cc). A database with very little data has no
// reserve.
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
  // Grows the reserve to at least `bytes`, and to at least its minimum size. Returns kNoSpace while
  // the reserve is given up, because the free space then belongs to the flush or deletion that
  // needed it.
  Status Hold(std::uint64_t bytes) EXCLUDES(mu_);
  // Grows a reserve that was given up to at least `bytes`, and marks it as held. Returns kNoSpace
  // if it does not fit.
  // REQUIRES: no flush still needs the space.
  Status Regain(std::uint64_t bytes) EXCLUDES(mu_);
  // Records that a memtable may become a table of `bytes`, which every later Hold and Regain
  // covers. Memtables are numbered from 0 in the order of LsmTree::sealed.
  void NoteTable(std::uint64_t memtable, std::uint64_t bytes) EXCLUDES(mu_);
  // Calls NoteTable and Hold as one step. After an error, the size that was recorded earlier
  // remains.
  Status HoldTable(std::uint64_t memtable, std::uint64_t bytes) EXCLUDES(mu_);
  // Forgets the first `flushed` memtables. Shrinks the file if it is larger than both `keep` bytes
  // and its required size.
  void ReleaseTables(std::uint64_t flushed, std::uint64_t keep) EXCLUDES(mu_);
  // Tries to grow the file to its minimum size before other files take the space. This does not
  // mark the reserve as held, because only the write path knows how much space its WAL file needs.
  void Refill() EXCLUDES(mu_);
  void SetMinimum(std::uint64_t bytes) { minimum_.store(bytes, std::memory_order_relaxed); }

  // Marks the reserve as given up and removes its file. Returns true if a file was removed.
  bool GiveUp() EXCLUDES(mu_);
  // Shrinks the file to its minimum size. Close calls this, because no memtables remain to be
  // flushed.
  void Trim() EXCLUDES(mu_);

 private:
  bool IsForeignFile() const;
  Status Grow(std::uint64_t bytes) REQUIRES(mu_);
  void Shrink(std::uint64_t bytes) REQUIRES(mu_);
  void Remove() REQUIRES(mu_);
  std::uint64_t TableBytes() const REQUIRES(mu_);
  Error GivenUp() const;

  FileSystem& fs_;
  const std::string path_;
  SharedAtomic<bool> held_{true};
  std::atomic<std::uint64_t> minimum_{0};
  Mutex mu_;
  std::uint64_t size_ GUARDED_BY(mu_) = 0;  // the file size; 0 if there is no file
  // the expected table size of each memtable
  std::map<std::uint64_t, std::uint64_t> tables_ GUARDED_BY(mu_);
};

}  // namespace beachdb
