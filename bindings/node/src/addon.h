// The state of the addon, and the functions that it exports. lib/addon.d.ts gives their signatures.
//
// Invariants:
//   1. JavaScript names databases and their handles by number, and never holds a pointer. A
//      number that is no longer valid therefore causes an error instead of a crash.
//   2. Only the JavaScript thread changes Addon and Store. A job uses Store::db and the objects
//      that it has captured.
//   3. A database is closed only after its last job has finished (see job.h), and after its
//      snapshots, transactions, iterators and change feeds have been destroyed.
//   4. The JavaScript thread does not wait for the disk, except in getSync and when it exits.
//   5. One call at a time uses a transaction or its iterators. lib/attempt.js ensures that.
#pragma once

#include <cstdint>
#include <memory>
#include <unordered_map>
#include <utility>

#include "beachdb/db.h"
#include "js.h"

namespace beachdb::addon {

class Cursor;
class Job;
class Writer;

// Holds objects under numbers, which start at 1. A number is not reused while it is in use.
template <typename T>
class Handles {
 public:
  // Find throws `missing` for a number that is not in use.
  explicit Handles(Failure missing) : missing_(std::move(missing)) {}

  napi_value Add(const Js& js, std::shared_ptr<T> object) {
    do ++last_;
    while (last_ == 0 || objects_.contains(last_));
    objects_.emplace(last_, std::move(object));
    return js.Number(last_);
  }

  const std::shared_ptr<T>& Find(std::uint32_t number) const {
    const auto found = objects_.find(number);
    if (found == objects_.end()) throw Failure(missing_);
    return found->second;
  }

  void Remove(std::uint32_t number) { objects_.erase(number); }
  void Clear() { objects_.clear(); }

 private:
  Failure missing_;
  std::unordered_map<std::uint32_t, std::shared_ptr<T>> objects_;
  std::uint32_t last_ = 0;
};

// An open database. The destructor closes it, which happens when a thread exits without close().
struct Store {
  explicit Store(Db opened) : db(std::move(opened)) { db.RefuseMarkedValues(); }

  // Returns the snapshot with the given number, or nullptr for the number 0.
  std::shared_ptr<Snapshot> FindSnapshot(const Js& js, napi_value number) const {
    const std::uint32_t id = js.ToUint32(number);
    return id == 0 ? nullptr : snapshots.Find(id);
  }

  Db db;  // declared first, so that it is destroyed last
  Handles<Snapshot> snapshots{{"LEVEL_SNAPSHOT_NOT_OPEN", "Snapshot is not open"}};
  Handles<Transaction> transactions{{"BEACHDB_TRANSACTION_ENDED", "Transaction has ended"}};
  Handles<Retries> retries{{"BEACHDB_TRANSACTION_ENDED", "Transaction has ended"}};
  Handles<Cursor> cursors{{"LEVEL_ITERATOR_NOT_OPEN", "Iterator is not open"}};
  Handles<ChangeFeed> feeds{{"LEVEL_ITERATOR_NOT_OPEN", "Change feed is not open"}};
  std::shared_ptr<Writer> writer;  // created by the first write
  int jobs = 0;                    // the number of jobs that are queued or running
  Job* closing = nullptr;          // the job that starts when `jobs` reaches 0
};

// The main thread and each worker thread have their own Addon.
struct Addon {
  static Addon& Of(const Js& js);

  Handles<Store> stores{{"LEVEL_DATABASE_NOT_OPEN", "Database is not open"}};
  napi_ref array_of = nullptr;  // the function Array.of
};

// Returns the database that the first argument names.
inline const std::shared_ptr<Store>& FindStore(const Js& js, const Arguments& args) {
  return Addon::Of(js).stores.Find(js.ToUint32(args[0]));
}

// lifecycle.cc
napi_value Open(const Js& js, const Arguments& args);
napi_value Close(const Js& js, const Arguments& args);
napi_value Refresh(const Js& js, const Arguments& args);
napi_value OpenSnapshot(const Js& js, const Arguments& args);
napi_value CloseSnapshot(const Js& js, const Arguments& args);

// lookups.cc
napi_value Get(const Js& js, const Arguments& args);
napi_value GetSync(const Js& js, const Arguments& args);
napi_value GetMany(const Js& js, const Arguments& args);

// cursor.cc
napi_value OpenCursor(const Js& js, const Arguments& args);
napi_value ReadCursor(const Js& js, const Arguments& args);
napi_value SeekCursor(const Js& js, const Arguments& args);
napi_value CloseCursor(const Js& js, const Arguments& args);

// writer.cc and clear.cc
napi_value Write(const Js& js, const Arguments& args);
napi_value Clear(const Js& js, const Arguments& args);
napi_value ClearInTransaction(const Js& js, const Arguments& args);

// transactions.cc
napi_value OpenTransaction(const Js& js, const Arguments& args);
napi_value GetInTransaction(const Js& js, const Arguments& args);
napi_value WriteInTransaction(const Js& js, const Arguments& args);
napi_value CloseTransaction(const Js& js, const Arguments& args);
napi_value OpenRetries(const Js& js, const Arguments& args);
napi_value PauseBeforeCommit(const Js& js, const Arguments& args);
napi_value PauseAfterConflict(const Js& js, const Arguments& args);
napi_value CloseRetries(const Js& js, const Arguments& args);

// changes.cc
napi_value SetChangeRetention(const Js& js, const Arguments& args);
napi_value GetChangePosition(const Js& js, const Arguments& args);
napi_value GetOldestChangePosition(const Js& js, const Arguments& args);
napi_value OpenFeed(const Js& js, const Arguments& args);
napi_value ReadFeed(const Js& js, const Arguments& args);
napi_value CloseFeed(const Js& js, const Arguments& args);

// maintenance.cc
napi_value EstimateRange(const Js& js, const Arguments& args);
napi_value GetChangeStats(const Js& js, const Arguments& args);
napi_value GetStats(const Js& js, const Arguments& args);
napi_value GetValueStats(const Js& js, const Arguments& args);
napi_value Explain(const Js& js, const Arguments& args);
napi_value ExplainScan(const Js& js, const Arguments& args);
napi_value SyncWal(const Js& js, const Arguments& args);
napi_value Flush(const Js& js, const Arguments& args);
napi_value CompactRange(const Js& js, const Arguments& args);
napi_value Checkpoint(const Js& js, const Arguments& args);
napi_value Backup(const Js& js, const Arguments& args);
napi_value ListRepository(const Js& js, const Arguments& args);
napi_value VerifyRepository(const Js& js, const Arguments& args);
napi_value PruneRepository(const Js& js, const Arguments& args);
napi_value Restore(const Js& js, const Arguments& args);

}  // namespace beachdb::addon
