// Tracks the live snapshots and the "visible seqno", which is the seqno of the latest write that
// readers can see.
//
// A flush or compaction may drop a version only if no current or future snapshot can see it, so it
// must read the snapshots and the visible seqno together, under one lock. New snapshots are taken
// under the same lock at the visible seqno, which only grows. If neither a live snapshot nor a read
// at the visible seqno can see an overwritten version, no future snapshot can see it either.
//
// Thread safety: thread-safe. A read without a snapshot calls only visible(), which takes no lock.
#pragma once

#include <atomic>
#include <cstdint>
#include <set>
#include <vector>

#include "base/mutex.h"
#include "base/shared_atomic.h"
#include "kv/internal_key.h"

namespace beachdb {

class SnapshotList {
 public:
  Seqno visible() const { return visible_.load(std::memory_order_acquire); }
  // Makes all writes up to `seqno` visible. Calls must be made in commit order.
  void Publish(Seqno seqno) { visible_.store(seqno, std::memory_order_release); }

  Seqno Take() {
    MutexLock lock(mu_);
    const Seqno seqno = visible();
    live_.insert(seqno);
    return seqno;
  }
  // Registers a snapshot of a read-only engine, which chooses the seqno itself.
  void Add(Seqno seqno) {
    MutexLock lock(mu_);
    live_.insert(seqno);
  }
  void Release(Seqno seqno) {
    MutexLock lock(mu_);
    live_.erase(live_.find(seqno));
  }

  // Returns the seqnos of the live snapshots in ascending order. For each key, a flush or
  // compaction must keep the newest version, and every version that one of these snapshots sees.
  std::vector<Seqno> Live() const {
    MutexLock lock(mu_);
    return {live_.begin(), live_.end()};
  }
  // Returns the seqnos of the live snapshots in ascending order, followed by the seqno of the
  // latest visible write. A job must use this function instead of Live() if it may encounter
  // entries that readers cannot see yet. For example, ingested tables are added to the tree before
  // they become visible.
  std::vector<Seqno> Readable() const {
    MutexLock lock(mu_);
    std::vector<Seqno> readable(live_.begin(), live_.end());
    readable.push_back(visible());
    return readable;
  }
  std::uint64_t count() const {
    MutexLock lock(mu_);
    return live_.size();
  }
  // Returns the seqno of the oldest live snapshot, or 0 if there is none.
  Seqno oldest() const {
    MutexLock lock(mu_);
    return live_.empty() ? 0 : *live_.begin();
  }
  // Returns the oldest seqno at which any current or future reader can read.
  Seqno OldestReadable() const {
    MutexLock lock(mu_);
    return live_.empty() ? visible() : *live_.begin();
  }

 private:
  mutable Mutex mu_;
  std::multiset<Seqno> live_ GUARDED_BY(mu_);
  // Every read loads this field, so it must not share a cache line with the two above.
  alignas(64) SharedAtomic<Seqno> visible_{0};
};

}  // namespace beachdb
