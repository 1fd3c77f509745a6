// Where walks go on that take several requests. Thread safety: all of it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <list>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <unordered_map>
#include <utility>

#include "base/mutex.h"
#include "service/budget.h"
#include "service/keyspace.h"

namespace beachdb::service {

// Those of SCAN. Clients take a cursor for a number, below 2^53 in JavaScript, and bring it back on
// any connection: so it names a key in this table. When that is full, the oldest cursors go.
// Used ones go first, but keep half of the table, because a client repeats a call whose reply it
// lost.
class ScanCursors {
 public:
  // Numbers begin at a random one, so that a cursor from before a restart is unknown.
  ScanCursors(std::uint64_t seed, Budget& budget) : last_(seed >> 12), charge_(budget) {}

  std::uint64_t Remember(std::string key, std::size_t bytes_max) EXCLUDES(mu_);
  std::optional<std::string> Recall(std::uint64_t cursor) EXCLUDES(mu_);

 private:
  struct Entry {
    std::uint64_t cursor;
    std::string key;
    bool used = false;
  };
  using Entries = std::list<Entry>;

  Mutex mu_;
  std::uint64_t last_ GUARDED_BY(mu_);
  Entries unused_ GUARDED_BY(mu_);  // the oldest first
  Entries used_ GUARDED_BY(mu_);
  std::unordered_map<std::uint64_t, Entries::iterator> by_cursor_ GUARDED_BY(mu_);
  Charge charge_ GUARDED_BY(mu_);
};

// Those of BEACH.OPEN, of one connection: each holds its state of the database, but no iterator,
// which would hold the value that it stands on, however large.
class OpenScans {
 public:
  struct Scan {
    std::shared_ptr<Db> db;
    Snapshot state;
    int database = 0;
    KeyRange rest;
    ScanOrder order = ScanOrder::kForward;
    Charge charge;
    std::uint64_t used = 0;  // nanoseconds, monotonic
    bool exhausted = false;
  };

  // Its number. An error: the connection has too many.
  Result<std::int64_t> Add(std::unique_ptr<Scan> scan) EXCLUDES(mu_);
  // For as long as a page is read. nullptr: there is none.
  std::unique_ptr<Scan> TakeOut(std::int64_t number) EXCLUDES(mu_);
  // Returns whether the scan was open. A scan that is taken out is closed instead of put back.
  bool Close(std::int64_t number) EXCLUDES(mu_);
  void PutBack(std::int64_t number, std::unique_ptr<Scan> scan) EXCLUDES(mu_);
  // How many they were.
  std::size_t CloseUnusedSince(std::uint64_t nanos) EXCLUDES(mu_);

 private:
  Mutex mu_;
  std::int64_t last_ GUARDED_BY(mu_) = 0;
  std::map<std::int64_t, std::unique_ptr<Scan>> scans_ GUARDED_BY(mu_);  // null: taken out
};

}  // namespace beachdb::service
