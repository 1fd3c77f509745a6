// The positions of scans that span several requests. Thread safety: both classes are thread-safe.
#pragma once

#include <cstddef>
#include <cstdint>
#include <list>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <unordered_map>

#include "base/mutex.h"
#include "service/keyspace.h"
#include "service/limits/budget.h"

namespace beachdb::service {

struct Service;
struct Settings;
class ShardSnapshots;

// Says whether a scan has had to start again, because one of its cursors was unknown.
enum class ScanAttempt : std::uint8_t { kFirst, kRestarted };

// Maps the cursors of SCAN to the keys at which their scans continue.
//
// A cursor cannot simply contain the key, because clients parse it as a number, of which Lua prints
// only 14 digits. Clients may also send it on any connection, so the table is shared by the whole
// server. An unknown cursor restarts its scan.
//
// The table has three queues, and a full table evicts the oldest cursor of the largest one:
//   - Cursors that were used. They stay for a while, because a client may repeat its call.
//   - Unused cursors of first attempts.
//   - Unused cursors of restarted scans. The load that has evicted a slow scan's cursor thus cannot
//     do so again, which would keep the scan from ever finishing.
class ScanCursors {
 public:
  // The numbers start at a random value, far above those of Redis. A cursor of another process is
  // therefore unknown, instead of standing for another key.
  ScanCursors(std::uint64_t seed, Budget& budget) : serial_(seed), charge_(budget) {}

  // The attempt is part of the number, so that all nodes know it.
  static ScanAttempt AttemptOf(std::uint64_t cursor) {
    return cursor % 2 == 0 ? ScanAttempt::kFirst : ScanAttempt::kRestarted;
  }

  // Stores `key` and returns a new cursor for it. First evicts old cursors until the table uses at
  // most `bytes_max` bytes.
  std::uint64_t Remember(std::string key, ScanAttempt attempt, std::size_t bytes_max) EXCLUDES(mu_);
  // Works like Remember, for a cursor that another node of the cluster has created.
  void Adopt(std::uint64_t cursor, std::string key, std::size_t bytes_max) EXCLUDES(mu_);
  // Returns the cursor's key and marks the cursor as used. Returns nullopt if the cursor is unknown
  // or was evicted.
  std::optional<std::string> Recall(std::uint64_t cursor) EXCLUDES(mu_);

 private:
  struct Queue;
  struct Entry {
    std::size_t bytes() const;

    std::uint64_t cursor;
    std::string key;
    Queue* queue;
  };
  using Entries = std::list<Entry>;
  struct Queue {
    Entries entries;  // oldest first
    std::size_t bytes = 0;
  };

  void Insert(std::uint64_t cursor, std::string key, std::size_t bytes_max) REQUIRES(mu_);

  Mutex mu_;
  std::uint64_t serial_ GUARDED_BY(mu_);
  Queue used_ GUARDED_BY(mu_);
  Queue unused_ GUARDED_BY(mu_);
  Queue restarted_ GUARDED_BY(mu_);
  std::unordered_map<std::uint64_t, Entries::iterator> by_cursor_ GUARDED_BY(mu_);
  Charge charge_ GUARDED_BY(mu_);
};

// Returns a new cursor for `key`, which all nodes of a cluster accept.
std::uint64_t NewCursor(Service& service, const std::string& key, ScanAttempt attempt);
Error NoSuchScan();

// The scans that one connection has opened with BEACH.OPEN. Each scan holds a snapshot, but no
// iterator, because an iterator would keep its current value in memory, however large that value
// is.
class OpenScans {
 public:
  struct Scan {
    std::size_t bytes() const;  // Returns the approximate memory of the scan.

    // In a sharded cluster, `shards` takes the place of these two fields.
    std::shared_ptr<Db> db;
    std::optional<Snapshot> state;
    int database = 0;
    KeyRange rest;
    ScanOrder order = ScanOrder::kForward;
    Charge charge;
    std::uint64_t used = 0;  // time of the last use, in monotonic nanoseconds
    bool exhausted = false;
    std::shared_ptr<ShardSnapshots> shards = {};
  };

  // Returns the size at which a page of a scan ends.
  static std::size_t PageBytesMax(const Settings& settings);

  // Registers the scan and returns its number. Returns an error if the connection has too many open
  // scans.
  Result<std::int64_t> Add(std::unique_ptr<Scan> scan) EXCLUDES(mu_);
  // Hands the scan to the caller, which reads a page and then calls PutBack. Returns nullptr if no
  // such scan is open or if it is already taken out.
  std::unique_ptr<Scan> TakeOut(std::int64_t number) EXCLUDES(mu_);
  // Closes the scan, and returns whether it was open. If the scan is currently taken out, PutBack
  // will discard it.
  bool Close(std::int64_t number) EXCLUDES(mu_);
  void PutBack(std::int64_t number, std::unique_ptr<Scan> scan) EXCLUDES(mu_);
  // Closes the scans that were last used before the monotonic time `nanos`, and returns their
  // number.
  std::size_t CloseUnusedSince(std::uint64_t nanos) EXCLUDES(mu_);
  void CloseUnlessOn(const Db* db) EXCLUDES(mu_);  // Closes the scans of any other database.

 private:
  Mutex mu_;
  std::int64_t last_ GUARDED_BY(mu_) = 0;
  // The open scans, by number. An entry is null between TakeOut and PutBack.
  std::map<std::int64_t, std::unique_ptr<Scan>> scans_ GUARDED_BY(mu_);
};

}  // namespace beachdb::service
