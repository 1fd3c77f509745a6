#include "replication/turns/watch_records.h"

#include <set>
#include <utility>

#include "service/keyspace.h"

namespace beachdb::cluster {

std::vector<WatchedKey> WatchedKeysOf(const service::WriteSet& writes) {
  using State = WatchedKey::State;
  using service::Watches;
  std::set<std::pair<const service::Watch*, std::string_view>> written;
  for (const Watches::Step& step : writes.watch_log()) {
    if (!step.added) written.emplace(step.watch.get(), step.key);
  }
  std::vector<WatchedKey> keys;
  for (const Watches::Step& step : writes.watch_log()) {
    if (!step.added) continue;
    const service::Watch& watch = *step.watch;
    State state = step.state == Watches::KeyState::kPresent ? State::kPresent : State::kAbsent;
    if (written.contains({&watch, step.key})) state = State::kWritten;
    keys.push_back({watch.process, watch.number, step.key, state,
                    watch.first_expiry_ms != service::kForever ? watch.first_expiry_ms : 0});
  }
  return keys;
}

std::vector<std::string_view> CleanedKeysOf(const service::WriteSet& writes,
                                            const service::Shard& shard) {
  using service::Change;
  std::set<std::string_view> keys;
  for (const Change& change : writes.changes()) {
    if (change.is_cleanup && service::IsClientKey(change.key) && shard.Owns(change.key))
      keys.insert(change.key);
  }
  if (keys.empty()) return {};
  for (const Change& change : writes.changes()) {
    const bool writes_key =
        change.what == Change::What::kPut || change.what == Change::What::kDelete;
    if (writes_key && !change.is_cleanup) keys.erase(change.key);
  }
  return {keys.begin(), keys.end()};
}

}  // namespace beachdb::cluster
