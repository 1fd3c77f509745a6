#include "service/session/held_snapshots.h"

#include <vector>

#include "service/errors.h"

namespace beachdb::service {

Result<std::int64_t> HeldSnapshots::Hold(std::shared_ptr<Db> db, std::uint64_t seed,
                                         std::uint64_t now) {
  auto snapshot = std::make_shared<const HeldSnapshot>(std::move(db));
  MutexLock lock(mu_);
  if (entries_.size() >= kSnapshotsMax)
    return TryAgain(
        "a shard has 16384 open scans, which is the limit; close some with BEACH.CLOSE");
  auto id = static_cast<std::int64_t>(seed >> 2) + 1;
  while (entries_.contains(id)) ++id;
  entries_[id] = {std::move(snapshot), now};
  return id;
}

Result<std::shared_ptr<const HeldSnapshot>> HeldSnapshots::Use(std::int64_t id, std::uint64_t now) {
  MutexLock lock(mu_);
  const auto found = entries_.find(id);
  if (found == entries_.end()) {
    return InvalidArgument(
        "no such scan: it has been idle for longer than scan-timeout, or one of its shards has "
        "split, moved or changed its leader; open it again");
  }
  found->second.used = now;
  return found->second.snapshot;
}

void HeldSnapshots::Release(std::int64_t id) {
  std::map<std::int64_t, Entry>::node_type released;  // It is destroyed without the lock.
  MutexLock lock(mu_);
  released = entries_.extract(id);
}

void HeldSnapshots::ReleaseUnused(std::uint64_t used_since, const Db* current) {
  std::vector<std::shared_ptr<const HeldSnapshot>> released;  // They may close their database.
  MutexLock lock(mu_);
  std::erase_if(entries_, [&](const auto& item) {
    const Entry& entry = item.second;
    if (entry.used >= used_since && entry.snapshot->db.get() == current) return false;
    released.push_back(entry.snapshot);
    return true;
  });
}

bool HeldSnapshots::empty() const {
  MutexLock lock(mu_);
  return entries_.empty();
}

}  // namespace beachdb::service
