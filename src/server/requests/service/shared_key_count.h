// Lets overlapping calls of DBSIZE share their scans. Only one scan runs at a time, and it answers
// every call that arrived before it began. A call therefore sees all earlier writes, and any number
// of overlapping calls costs two scans. The result also answers later calls, until the database
// changes or a counted key expires.
//
// Thread safety: thread-safe.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <utility>

#include "base/mutex.h"
#include "beachdb/db.h"

namespace beachdb::service {

class SharedKeyCount {
 public:
  // A scan is running while this object exists, so a failed or abandoned call blocks no other one.
  struct Scan {
    std::uint64_t number = 0;
    std::uint64_t began = 0;  // in monotonic nanoseconds
  };
  // The state that a scan has counted.
  struct Basis {
    std::weak_ptr<Db> db;
    std::uint64_t seqno = 0;
    std::uint64_t first_expiry_ms = UINT64_MAX;
  };
  // If neither `keys` nor `own_scan` is set, the call must wait for the running scan.
  struct Decision {
    std::optional<std::uint64_t> keys = {};
    std::shared_ptr<const Scan> own_scan = {};  // The call must take a snapshot, and count.
    std::uint64_t running_since = 0;
  };

  // Returns the latest result if it still holds for this state of the database.
  std::optional<std::uint64_t> Unchanged(const std::shared_ptr<Db>& db, std::uint64_t seqno,
                                         std::uint64_t now_ms) EXCLUDES(mu_) {
    MutexLock lock(mu_);
    const bool is_same_db = !basis_.db.owner_before(db) && !db.owner_before(basis_.db);
    const bool holds = is_same_db && seqno == basis_.seqno && now_ms < basis_.first_expiry_ms;
    return holds ? std::optional(keys_) : std::nullopt;
  }
  // Returns the number of the first scan that may answer a call that arrives now. It is never 0.
  std::uint64_t NextNumber() EXCLUDES(mu_) {
    MutexLock lock(mu_);
    return last_begun_ + 1;
  }
  // Decides how a call proceeds, given the result of NextNumber at its arrival.
  Decision Decide(std::uint64_t first_number, std::uint64_t now) EXCLUDES(mu_) {
    MutexLock lock(mu_);
    if (last_finished_ >= first_number) return {.keys = keys_};
    if (const auto running = running_.lock()) return {.running_since = running->began};
    auto scan = std::make_shared<const Scan>(Scan{++last_begun_, now});
    running_ = scan;
    return {.own_scan = std::move(scan)};
  }
  void Finish(const Scan& scan, std::uint64_t keys, Basis basis) EXCLUDES(mu_) {
    MutexLock lock(mu_);
    basis_ = std::move(basis);
    last_finished_ = scan.number;
    keys_ = keys;
    running_.reset();
  }

 private:
  Mutex mu_;
  std::weak_ptr<const Scan> running_ GUARDED_BY(mu_);
  std::uint64_t last_begun_ GUARDED_BY(mu_) = 0;
  std::uint64_t last_finished_ GUARDED_BY(mu_) = 0;
  std::uint64_t keys_ GUARDED_BY(mu_) = 0;  // the result of the scan `last_finished_`
  Basis basis_ GUARDED_BY(mu_);
};

}  // namespace beachdb::service
