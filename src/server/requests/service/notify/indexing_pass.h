// The pass that adds the older keys to the index of expiry times, after expiry events were turned
// on (see key_events.h). It reads the keys as they were at its start, through a transaction. That
// also keeps compactions from removing the keys that expire meanwhile, so those still get their
// events.
//
// Thread safety: thread-safe, except where a field says otherwise.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <string>
#include <utility>

#include "base/mutex.h"
#include "beachdb/db.h"

namespace beachdb::service {

class IndexingPass {
 public:
  // Only the sweeper's thread uses a Scan.
  struct Scan {
    const std::shared_ptr<Db> db;
    Transaction start = db->BeginTransaction();
    std::string next_key = {};
  };

  // Replaces any earlier pass. `now_ms` is the present time of the database.
  void Begin(std::shared_ptr<Db> db, std::uint64_t now_ms) EXCLUDES(mu_) {
    Replace(std::make_shared<Scan>(Scan{std::move(db)}), now_ms);
  }
  // The database can close only after this call.
  void End() EXCLUDES(mu_) { Replace(nullptr, 0); }

  // Both return null or 0 unless a pass is running.
  std::shared_ptr<Scan> scan() const EXCLUDES(mu_) {
    MutexLock lock(mu_);
    return scan_;
  }
  std::uint64_t began_ms() const { return began_ms_; }

 private:
  void Replace(std::shared_ptr<Scan> scan, std::uint64_t began_ms) EXCLUDES(mu_) {
    MutexLock lock(mu_);
    scan_.swap(scan);
    began_ms_ = began_ms;
  }

  mutable Mutex mu_;
  std::shared_ptr<Scan> scan_ GUARDED_BY(mu_);
  std::atomic<std::uint64_t> began_ms_{0};
};

}  // namespace beachdb::service
