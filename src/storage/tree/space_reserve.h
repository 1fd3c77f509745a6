// Room that is kept for the day when the disk is full: a file of allocated blocks, never written.
//
// On a full disk only deletions give room back, and they take some first: for a log, for the table
// of their memtable, for a table that is written again without what was deleted. So writes are
// taken only while the reserve is held; a flush or a deletion that finds the disk full may use it.
//
//   state      left by
//   held       GiveUp   a flush or a deletion finds no room
//   given up   Regain   there is room for it again: writes go on
//
// The size of the file is the largest of three amounts: the tables that all unflushed memtables
// will become, the active log (write_path.h), and a share of a large database (MinimumReserve in
// reserve_manager.cc). A database that has hardly been written to has no reserve.
//
// Thread safety: all of it. Lifetime: the file stays when the database is closed.
// Errors: those of the file system; kNoSpace leaves everything as it was.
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

  // Finds what an earlier process has left.
  void Open() EXCLUDES(mu_);

  bool held() const { return held_.load(std::memory_order_acquire); }
  // Makes it at least so many bytes long, and never shorter than SetMinimum says. kNoSpace while it
  // is given up: what looks free then is the room of the flush or the deletion that got it.
  Status Hold(std::uint64_t bytes) EXCLUDES(mu_);
  // The same for one that is given up. REQUIRES: no flush needs its room any more.
  Status Regain(std::uint64_t bytes) EXCLUDES(mu_);
  // Records that a memtable may become a table of `bytes`, which every later Hold and Regain
  // covers. Memtables are numbered from 0 in the order of LsmTree::sealed.
  void NoteTable(std::uint64_t memtable, std::uint64_t bytes) EXCLUDES(mu_);
  // Calls NoteTable and Hold as one step. After an error the earlier note remains.
  Status HoldTable(std::uint64_t memtable, std::uint64_t bytes) EXCLUDES(mu_);
  // Forgets the first `flushed` memtables, and shrinks the file if it is longer than `keep` bytes
  // and than it needs to be.
  void ReleaseTables(std::uint64_t flushed, std::uint64_t keep) EXCLUDES(mu_);
  // Takes back as much as SetMinimum says, if there is room, before somebody else does. That does
  // not make it held: only a writer knows how much its log needs.
  void Refill() EXCLUDES(mu_);
  void SetMinimum(std::uint64_t bytes) { minimum_.store(bytes, std::memory_order_relaxed); }

  // Gives the room back to the disk. False: there was none.
  bool GiveUp() EXCLUDES(mu_);
  // What is more than SetMinimum says. For Close: the rest was for memtables.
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
  std::uint64_t size_ GUARDED_BY(mu_) = 0;                         // of the file; 0: there is none
  std::map<std::uint64_t, std::uint64_t> tables_ GUARDED_BY(mu_);  // bytes by memtable
};

}  // namespace beachdb
