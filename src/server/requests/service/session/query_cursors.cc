#include "service/session/query_cursors.h"

#include <utility>
#include <vector>

#include <fmt/format.h>

#include "service/errors.h"

namespace beachdb::service {

Result<std::int64_t> QueryCursors::Put(std::unique_ptr<QueryCursor> cursor, std::uint64_t seed) {
  MutexLock lock(mu_);
  CursorsById& cursors = by_user_[cursor->user->name];
  if (cursor->id == 0 && cursors.size() >= kCursorsOfUserMax) {
    return LimitExceeded(
        fmt::format("a user may have {} open cursors: read them to their end, or close them with "
                    "FT.CURSOR DEL",
                    kCursorsOfUserMax));
  }
  // Some clients keep the ID in a signed integer of 32 bits.
  while (cursor->id == 0 || cursors.contains(cursor->id))
    cursor->id = static_cast<std::int64_t>(seed++ % INT32_MAX);
  const std::int64_t id = cursor->id;
  cursors[id] = std::move(cursor);
  return id;
}

std::unique_ptr<QueryCursor> QueryCursors::Take(const User& user, int database,
                                                std::string_view index, std::int64_t id) {
  MutexLock lock(mu_);
  const auto cursors = by_user_.find(user.name);
  if (cursors == by_user_.end()) return nullptr;
  const auto found = cursors->second.find(id);
  if (found == cursors->second.end() || found->second->database != database ||
      found->second->index != index)
    return nullptr;
  return std::move(cursors->second.extract(found).mapped());
}

void QueryCursors::CloseUnused(std::uint64_t now, const Db* current) {
  std::vector<CursorsById::node_type> closed;  // They are destroyed without the lock.
  MutexLock lock(mu_);
  for (auto& [name, cursors] : by_user_) {
    for (auto next = cursors.begin(); next != cursors.end();) {
      const auto at = next++;
      if (at->second->expires_at <= now || at->second->point.db.get() != current)
        closed.push_back(cursors.extract(at));
    }
  }
  std::erase_if(by_user_, [](const auto& user) { return user.second.empty(); });
}

QueryCursors::Counts QueryCursors::Count(const User& user, int database,
                                         std::string_view index) const {
  Counts counts;
  MutexLock lock(mu_);
  const auto cursors = by_user_.find(user.name);
  if (cursors == by_user_.end()) return counts;
  for (const auto& [id, cursor] : cursors->second) {
    ++counts.all;
    if (cursor->database == database && cursor->index == index) ++counts.of_index;
  }
  return counts;
}

bool QueryCursors::empty() const {
  MutexLock lock(mu_);
  return by_user_.empty();
}

}  // namespace beachdb::service
