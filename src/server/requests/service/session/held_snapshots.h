// The snapshots that one replica holds for the open scans of a sharded cluster. The client's node
// keeps the position of a scan, and names the snapshot in each request (see BEACH.PAGE), so the
// client may be connected to any node.
//
// Thread safety: thread-safe.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <utility>

#include "base/mutex.h"
#include "beachdb/db.h"

namespace beachdb::service {

struct HeldSnapshot {
  explicit HeldSnapshot(std::shared_ptr<Db> source) : db(std::move(source)) {}

  const std::shared_ptr<Db> db;
  const Snapshot state = db->GetSnapshot();
};

class HeldSnapshots {
 public:
  static constexpr std::size_t kSnapshotsMax = 16384;

  // Takes a snapshot, and returns its positive ID. `seed` must be random, so that no other replica
  // knows the same ID. All times are in monotonic nanoseconds.
  Result<std::int64_t> Hold(std::shared_ptr<Db> db, std::uint64_t seed, std::uint64_t now)
      EXCLUDES(mu_);
  // Returns the snapshot and notes its use, or returns an error that says why it may be gone.
  Result<std::shared_ptr<const HeldSnapshot>> Use(std::int64_t id, std::uint64_t now) EXCLUDES(mu_);
  void Release(std::int64_t id) EXCLUDES(mu_);
  // Releases the snapshots that were last used before `used_since`, and those of any database but
  // `current`.
  void ReleaseUnused(std::uint64_t used_since, const Db* current) EXCLUDES(mu_);
  bool empty() const EXCLUDES(mu_);

 private:
  struct Entry {
    std::shared_ptr<const HeldSnapshot> snapshot;
    std::uint64_t used = 0;
  };

  mutable Mutex mu_;
  std::map<std::int64_t, Entry> entries_ GUARDED_BY(mu_);
};

}  // namespace beachdb::service
