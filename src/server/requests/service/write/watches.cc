#include "service/write/watches.h"

#include "base/try.h"

namespace beachdb::service {

Error LostWatchError() {
  return TryAgain(
      "the transaction was not run, because this node has lost contact with the leader and cannot "
      "tell whether a watched key has changed; repeat it from WATCH");
}

std::shared_ptr<Watch> Watches::Begin(Budget& budget,
                                      const std::shared_ptr<ConnectionMemory>& owner) {
  // The Watch object must be able to outlive the watch, because the sequencer may still need it to
  // undo a failed batch. The returned pointer therefore has a separate reference count. When its
  // last copy is destroyed, the deleter stops watching the keys, but other references keep the
  // object alive.
  auto object = std::make_shared<Watch>(budget, owner);
  open_.Add();
  return {object.get(), [this, object](Watch* watch) { End(*watch); }};
}

void Watches::End(Watch& watch) {
  MutexLock lock(mu_);
  watch.ended = true;
  for (const std::string& key : watch.keys) {
    absent_.erase({key, &watch});
    present_.erase({key, &watch});
  }
  open_.Subtract();
}

Status Watches::Add(Watch& watch, std::string_view key, KeyState state, Log& log) {
  constexpr std::size_t kEntryBytes = 224;
  MutexLock lock(mu_);
  auto stored = watch.keys.find(key);
  if (stored == watch.keys.end()) {
    RETURN_IF_ERROR(watch.charge.Grow(key.size() + kEntryBytes));
    stored = watch.keys.emplace(key).first;
  }
  if (TableOf(state).emplace(*stored, &watch).second)
    log.push_back({watch.shared_from_this(), *stored, state, true});
  return OkStatus();
}

Watches::Table::iterator Watches::TouchEntry(KeyState state, Table::iterator entry, Log& log) {
  ++entry->second->touches;
  log.push_back({entry->second->shared_from_this(), entry->first, state, false});
  return TableOf(state).erase(entry);
}

void Watches::TouchWatchersOf(std::string_view key, Log& log) {
  MutexLock lock(mu_);
  for (const KeyState state : {KeyState::kAbsent, KeyState::kPresent}) {
    auto entry = TableOf(state).lower_bound({key, nullptr});
    while (entry != TableOf(state).end() && entry->first == key)
      entry = TouchEntry(state, entry, log);
  }
}

void Watches::Touch(std::string_view from, std::string_view to, Log& log) {
  MutexLock lock(mu_);
  auto entry = present_.lower_bound({from, nullptr});
  while (entry != present_.end() && entry->first < to)
    entry = TouchEntry(KeyState::kPresent, entry, log);
}

void Watches::Undo(const Step& step) {
  MutexLock lock(mu_);
  if (step.watch->ended) return;
  if (step.added) {
    TableOf(step.state).erase({step.key, step.watch.get()});
  } else {
    --step.watch->touches;
    TableOf(step.state).emplace(step.key, step.watch.get());
  }
}

}  // namespace beachdb::service
