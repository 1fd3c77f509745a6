#include "service/notify/tracking.h"

#include <algorithm>
#include <utility>

#include "service/keyspace.h"
#include "service/time_units.h"

namespace beachdb::service {

bool IsTrackable(std::string_view stored) {
  return !stored.starts_with(kReservedPrefix) || stored.starts_with(PrefixOf(1, "").substr(0, 3));
}

void Invalidation::Add(std::string_view key, std::uint64_t writer) {
  constexpr std::size_t kKeyBytes = 96;
  const auto [entry, is_new] = keys.emplace(key, writer);
  if (is_new) charge.Set(charge.bytes() + kKeyBytes + key.size());
  if (entry->second != writer) entry->second = 0;
}

// ---- trackers -----------------------------------------------------------------------------------

void Tracking::Add(Tracker& tracker, bool no_loop, const Prefixes& prefixes) {
  MutexLock lock(mu_);
  if (tracker.number_ == 0) {
    tracker.number_ = ++last_number_;
    trackers_[tracker.number_] = &tracker;
    ++tracker_count_;
  }
  tracker.no_loop_ = no_loop;
  bool wants_more = false;
  for (const std::string& prefix : prefixes) {
    prefixes_[prefix].trackers[tracker.number_] = &tracker;
    wants_more = wanted_.AddPrefix(prefix) || wants_more;
  }
  prefix_count_ = prefixes_.size();
  if (!wants_more) return;
  const MutexUnlock unlock(mu_);
  service_.WakeObservers();
}

void Tracking::Remove(Tracker& tracker, const Prefixes& prefixes) {
  MutexLock lock(mu_);
  for (const std::string& name : prefixes) {
    const auto prefix = prefixes_.find(name);
    prefix->second.trackers.erase(tracker.number_);
    if (prefix->second.trackers.empty()) prefixes_.erase(prefix);
  }
  prefix_count_ = prefixes_.size();
  tracker.pending_.clear();
  if (trackers_.erase(std::exchange(tracker.number_, 0)) > 0 && --tracker_count_ == 0)
    DiscardTable();
}

Tracking::Counts Tracking::counts() const {
  MutexLock lock(mu_);
  return {trackers_.size(), table_.size(), table_.readers(), prefixes_.size()};
}

std::shared_ptr<const WantedNames::Snapshot> Tracking::Wanted(std::uint64_t now) {
  MutexLock lock(mu_);
  return wanted_.Get(now, [this]() REQUIRES(mu_) {
    if (prefixes_.size() > cluster::NameFilter::kNamesMax) return cluster::NameFilter::Everything();
    cluster::NameFilter filter = table_.Filter();
    for (const auto& [name, prefix] : prefixes_) filter.AddPrefix(name);
    return filter;
  });
}

// ---- queues -------------------------------------------------------------------------------------

std::size_t Tracking::QueueBytesMax() const {
  return std::clamp<std::size_t>(service_.memory.left() / 16, Budget::kSmall, 4u << 20);
}

void Tracking::Queue(Tracker& tracker, std::shared_ptr<const Invalidation> message) {
  Invalidations& pending = tracker.pending_;
  if (!pending.empty() && pending.front()->keys.empty()) return;  // It covers every key already.
  tracker.pending_bytes_ += message->charge.bytes();
  if (tracker.pending_bytes_ > QueueBytesMax())
    message = std::make_shared<Invalidation>(service_.memory);
  if (message->keys.empty()) pending.clear();
  pending.push_back(std::move(message));
  if (!tracker.has_pending_.exchange(true)) service_.host.WakeConnection(tracker.connection_);
}

void Tracking::InvalidateKeyFor(Tracker& tracker, std::string_view stored) {
  auto message = std::make_shared<Invalidation>(service_.memory);
  message->Add(ClientKey(stored), 0);
  MutexLock lock(mu_);
  Queue(tracker, std::move(message));
}

void Tracking::InvalidateAllFor(Tracker& tracker) {
  MutexLock lock(mu_);
  Queue(tracker, std::make_shared<Invalidation>(service_.memory));
}

Invalidations Tracking::Take(Tracker& tracker) {
  MutexLock lock(mu_);
  tracker.has_pending_ = false;
  tracker.pending_bytes_ = 0;
  return std::exchange(tracker.pending_, {});
}

// ---- reads --------------------------------------------------------------------------------------

template <typename Visit>
bool Tracking::VisitPrefixesOf(std::string_view key, const Visit& visit) {
  bool has_prefix = false;
  // Visit the prefixes of the key from the longest to the shortest. All prefixes that are still to
  // be visited are prefixes of `rest`.
  std::string_view rest = key;
  for (auto at = prefixes_.upper_bound(rest); at != prefixes_.begin();) {
    auto& [name, prefix] = *--at;
    if (rest.starts_with(name)) {
      has_prefix = true;
      visit(name, prefix);
      continue;
    }
    const auto differs = std::mismatch(rest.begin(), rest.end(), name.begin(), name.end()).first;
    rest = rest.substr(0, static_cast<std::size_t>(differs - rest.begin()));
    at = prefixes_.upper_bound(rest);
  }
  return has_prefix;
}

bool Tracking::NoteRead(const Tracker& tracker, std::string_view stored) {
  if (tracker.broadcast_) return false;
  MutexLock lock(mu_);
  if (tracker.number_ == 0) return false;
  const bool is_new = table_.AddReader(ClientKey(stored), tracker.number_);
  FinishChange();
  if (!wanted_.AddName(ClientKey(stored))) return is_new;
  const MutexUnlock unlock(mu_);
  service_.WakeObservers();
  return is_new;
}

void Tracking::NoteExpiry(const Tracker& tracker, std::string_view stored,
                          std::uint64_t expires_at_ms) {
  const std::string_view key = ClientKey(stored);
  MutexLock lock(mu_);
  // If a registered key has left the table, its invalidation is already in the tracker's queue.
  if (tracker.number_ == 0 || (!tracker.broadcast_ && !table_.contains(key))) return;
  table_.NoteExpiry(key, expires_at_ms);
  FinishChange();
}

void Tracking::NoteExpiryUnderPrefixes(std::string_view stored, std::uint64_t expires_at_ms) {
  const std::string_view key = ClientKey(stored);
  MutexLock lock(mu_);
  if (!VisitPrefixesOf(key, [](const std::string& /*name*/, Prefix& /*prefix*/) {})) return;
  table_.NoteExpiry(key, expires_at_ms);
  FinishChange();
}

// ---- writes -------------------------------------------------------------------------------------

std::uint64_t Tracking::InvalidateReaders(std::string_view key, std::uint64_t writer) {
  const TrackedKeys::Record record = table_.Remove(key);
  std::shared_ptr<Invalidation> message;
  for (const std::uint64_t reader : record.readers) {
    const auto found = trackers_.find(reader);
    if (found == trackers_.end()) continue;
    Tracker& tracker = *found->second;
    if (tracker.no_loop_ && tracker.connection_ == writer) {
      table_.AddReader(key, reader);
      table_.NoteExpiry(key, record.expires_at_ms);
      continue;
    }
    if (message == nullptr) {
      message = std::make_shared<Invalidation>(service_.memory);
      message->Add(key, 0);
    }
    Queue(tracker, message);
  }
  return record.expires_at_ms;
}

bool Tracking::AddToPrefixes(std::string_view key, std::uint64_t writer) {
  return VisitPrefixesOf(key, [&](const std::string& name, Prefix& prefix) REQUIRES(mu_) {
    if (prefix.unsent == nullptr) {
      prefix.unsent = std::make_shared<Invalidation>(service_.memory);
      prefixes_with_unsent_.push_back(name);
    } else if (prefix.unsent->keys.empty()) {
      return;  // The message has grown too large, and now invalidates all keys.
    }
    prefix.unsent->Add(key, writer);
    if (prefix.unsent->charge.bytes() > QueueBytesMax())
      prefix.unsent = std::make_shared<Invalidation>(service_.memory);
  });
}

void Tracking::SendPrefixMessages() {
  for (const std::string& name : prefixes_with_unsent_) {
    const auto prefix = prefixes_.find(name);
    if (prefix == prefixes_.end() || prefix->second.unsent == nullptr) continue;
    const std::shared_ptr<const Invalidation> message = std::move(prefix->second.unsent);
    for (const auto& [number, tracker] : prefix->second.trackers) Queue(*tracker, message);
  }
  prefixes_with_unsent_.clear();
}

void Tracking::NoteWrite(const Change& change) {
  using enum Change::What;
  if (change.what == kPublish || change.what == kSync || !IsTrackable(change.key)) return;
  MutexLock lock(mu_);
  batch_deletes_range_ = batch_deletes_range_ || change.what == kDeleteRange;
  if (batch_deletes_range_) return;
  const std::string_view key = ClientKey(change.key);
  InvalidateReaders(key, change.writer);
  const bool has_prefix = AddToPrefixes(key, change.writer);
  if (change.expires_at_ms != 0 && (has_prefix || table_.contains(key)))
    table_.NoteExpiry(key, change.expires_at_ms);
  FinishChange();
}

void Tracking::EndBatch() {
  {
    MutexLock lock(mu_);
    SendPrefixMessages();
    // The batches of several shards may overlap, and each one may have skipped its keys. The flag
    // therefore stays set until all keys are invalidated.
    if (!batch_deletes_range_) return;
  }
  InvalidateAll();
}

void Tracking::InvalidateAll() {
  const auto message = std::make_shared<const Invalidation>(service_.memory);
  MutexLock lock(mu_);
  batch_deletes_range_ = false;
  DiscardTable();
  for (const auto& [number, tracker] : trackers_) Queue(*tracker, message);
}

// ---- limits and expiry --------------------------------------------------------------------------

bool Tracking::ExceedsLimits(std::uint64_t keys, std::uint64_t bytes) const {
  const std::uint64_t keys_max = service_.settings.tracking_table_max_keys;
  return (keys_max != 0 && keys > keys_max) || bytes > service_.settings.client_memory / 4;
}

void Tracking::Evict(const std::string& key) {
  // A BCAST client relies on the table only to learn of the key's expiry.
  if (InvalidateReaders(key, 0) != TrackedKeys::kNever) AddToPrefixes(key, 0);
}

void Tracking::DiscardTable() {
  discarded_bytes_ += table_.bytes();
  if (!table_.empty()) discarded_.push_back(std::exchange(table_, {}));
  FinishChange();
}

void Tracking::FinishChange() {
  // A change adds at most one key, so two evictions keep the table from growing.
  for (int evicted = 0; evicted < 2 && ExceedsLimits(table_.size(), table_.bytes()); ++evicted) {
    Evict(std::string(table_.oldest()));
    SendPrefixMessages();
  }
  key_count_ = table_.size();
  table_bytes_ = table_.bytes();
  charge_.Set(table_.bytes() + discarded_bytes_);
  due_ms_ = discarded_.empty() ? table_.first_expiry().first : 0;
}

// The time that reads use can lag behind the clock. An early invalidation is harmless, because the
// client then reads the key again.
std::uint64_t Tracking::NowMs() const {
  if (service_.is_sharded()) {
    if (const std::shared_ptr<const ShardView> view = service_.shard_view()) {
      std::uint64_t latest_ms = 0;  // Each shard keeps a time of its own.
      for (const ShardRoute& route : view->shards)
        latest_ms = std::max(latest_ms, route.observer->log.EstimatedMs());
      return latest_ms;
    }
  }
  LogView& log = service_.shard().log;
  if (service_.cluster != nullptr) return log.EstimatedMs();
  return std::max<std::uint64_t>(log.NowMs(), service_.clock.WallMicros() / 1000);
}

std::uint64_t Tracking::NanosUntilDue() const {
  constexpr std::uint64_t kWaitMsMin = 5, kWaitMsMax = 1000;
  if (ExceedsLimits(key_count_, table_bytes_)) return 0;
  const std::uint64_t due_ms = due_ms_;
  if (due_ms == TrackedKeys::kNever) return kForever;
  const std::uint64_t now_ms = NowMs();
  return due_ms <= now_ms ? 0 : std::clamp(due_ms - now_ms, kWaitMsMin, kWaitMsMax) * kMillisecond;
}

void Tracking::Maintain() {
  constexpr int kKeysPerCall = 256;
  const std::uint64_t now_ms = NowMs();
  MutexLock lock(mu_);
  for (int keys = 0; keys < kKeysPerCall; ++keys) {
    if (const auto [expires_at_ms, key] = table_.first_expiry(); expires_at_ms <= now_ms) {
      Evict(std::string(key));
    } else if (ExceedsLimits(table_.size(), table_.bytes())) {
      Evict(std::string(table_.oldest()));
    } else if (!discarded_.empty()) {
      TrackedKeys& table = discarded_.front();
      discarded_bytes_ -= table.bytes();
      table.Remove(table.oldest());
      discarded_bytes_ += table.bytes();
      if (table.empty()) discarded_.pop_front();
    } else {
      break;
    }
  }
  SendPrefixMessages();
  FinishChange();
}

TrackedKeys::Slots::iterator TrackedKeys::FindOrAdd(std::string_view key) {
  auto slot = slots_.lower_bound(key);
  if (slot != slots_.end() && slot->first == key) return slot;
  slot = slots_.emplace_hint(slot, key, Slot());
  slot->second.age = by_age_.insert(by_age_.end(), slot->first);
  key_bytes_ += key.size();
  return slot;
}

bool TrackedKeys::AddReader(std::string_view key, std::uint64_t reader) {
  std::vector<std::uint64_t>& readers = FindOrAdd(key)->second.record.readers;
  const auto place = std::lower_bound(readers.begin(), readers.end(), reader);
  if (place != readers.end() && *place == reader) return false;
  readers.insert(place, reader);
  ++readers_;
  return true;
}

void TrackedKeys::NoteExpiry(std::string_view key, std::uint64_t expires_at_ms) {
  const auto slot = FindOrAdd(key);
  std::uint64_t& known = slot->second.record.expires_at_ms;
  if (known <= expires_at_ms) return;
  by_expiry_.erase({known, key});
  known = expires_at_ms;
  by_expiry_.emplace(known, slot->first);
}

TrackedKeys::Record TrackedKeys::Remove(std::string_view key) {
  const auto slot = slots_.find(key);
  if (slot == slots_.end()) return {};
  Record record = std::move(slot->second.record);
  readers_ -= record.readers.size();
  key_bytes_ -= key.size();
  by_expiry_.erase({record.expires_at_ms, key});
  by_age_.erase(slot->second.age);
  slots_.erase(slot);
  return record;
}

cluster::NameFilter TrackedKeys::Filter() const {
  if (readers_ == 0) return {};
  if (size() > cluster::NameFilter::kNamesMax) return cluster::NameFilter::Everything();
  cluster::NameFilter filter;
  for (const auto& [key, slot] : slots_) {
    if (!slot.record.readers.empty()) filter.AddName(key);
  }
  return filter;
}

std::size_t TrackedKeys::bytes() const {
  constexpr std::size_t kSlotBytes = 192, kExpiryBytes = 64, kReaderBytes = 16;
  return key_bytes_ + slots_.size() * kSlotBytes + by_expiry_.size() * kExpiryBytes +
         readers_ * kReaderBytes;
}

}  // namespace beachdb::service
