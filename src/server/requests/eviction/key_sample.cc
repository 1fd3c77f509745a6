#include "eviction/key_sample.h"

#include <algorithm>
#include <utility>

#include "base/hash.h"
#include "service/eviction/access_table.h"

namespace beachdb::eviction {

std::uint64_t Rehash(std::uint64_t hash, std::uint64_t seed) {
  hash ^= seed;
  return Hash64({reinterpret_cast<const char*>(&hash), sizeof hash});
}

std::uint64_t KeySample::WeightOf(const Entry& entry) const {
  return std::max(entry.key.bytes, unit_);
}

void KeySample::Add(Entry entry) {
  bytes_ += WeightOf(entry);
  keys_ += WeightOf(entry) / entry.key.bytes;
  if (entry.key.expires_at_ms != 0)
    first_expiry_ms_ = std::min(first_expiry_ms_, entry.key.expires_at_ms);
  positions_[entry.hash] = entries_.size();
  entries_.push_back(std::move(entry));
}

void KeySample::RemoveAt(std::size_t position) {
  Entry& entry = entries_[position];
  bytes_ -= WeightOf(entry);
  keys_ -= WeightOf(entry) / entry.key.bytes;
  positions_[entries_.back().hash] = position;
  positions_.erase(entry.hash);
  std::swap(entry, entries_.back());
  entries_.pop_back();
}

void KeySample::RemoveIf(const auto& removes) {
  for (std::size_t position = entries_.size(); position-- > 0;) {
    if (removes(entries_[position].key)) RemoveAt(position);
  }
}

void KeySample::DoubleUnit() {
  unit_ *= 2;
  bytes_ = keys_ = 0;
  positions_.clear();
  for (Entry& entry : std::exchange(entries_, {})) {
    if (entry.priority >= static_cast<double>(unit_)) Add(std::move(entry));
  }
}

void KeySample::Set(const service::CachedKey& key) {
  const std::uint64_t hash = service::AccessTable::HashOf(key.name);
  if (const auto old = positions_.find(hash); old != positions_.end()) RemoveAt(old->second);
  const double uniform = static_cast<double>(Rehash(hash, seed_) | 1) * 0x1p-64;  // in (0, 1]
  const double priority = static_cast<double>(key.bytes) / uniform;
  if (priority < static_cast<double>(unit_)) return;
  Add({hash,
       priority,
       {key.name.substr(0, kNameBytesMax), key.bytes, key.expires_at_ms, key.body_elements}});
  while (entries_.size() > kEntriesMax) DoubleUnit();
}

void KeySample::Remove(std::string_view name) {
  if (entries_.empty()) return;
  const auto found = positions_.find(service::AccessTable::HashOf(name));
  if (found != positions_.end()) RemoveAt(found->second);
}

void KeySample::Rescale(service::CachedKey key) {
  const auto found = positions_.find(service::AccessTable::HashOf(key.name));
  if (found == positions_.end()) return;
  const service::CachedKey& old = entries_[found->second].key;
  const std::uint64_t before = old.body_elements.value_or(0);
  const std::uint64_t kept = std::min(before, key.body_elements.value_or(0));
  key.bytes = kept == before ? old.bytes : old.bytes / before * kept;
  key.body_elements = kept;
  Set(key);
}

bool KeySample::RemoveRange(std::string_view from, std::string_view to) {
  bool is_certain = true;
  RemoveIf([&](const service::CachedKey& key) {
    if (key.name.size() == kNameBytesMax &&
        (from.starts_with(key.name) || to.starts_with(key.name)))
      is_certain = false;
    return key.name >= from && key.name < to;
  });
  return is_certain;
}

std::vector<const KeySample::Entry*> KeySample::LargerThan(std::uint64_t limit) const {
  std::vector<const Entry*> larger;
  for (const Entry& entry : entries_) {
    if (entry.key.bytes > limit && entry.key.bytes >= unit_) larger.push_back(&entry);
  }
  return larger;
}

void KeySample::RemoveExpired(std::uint64_t now_ms) {
  if (now_ms < first_expiry_ms_) return;
  first_expiry_ms_ = UINT64_MAX;
  RemoveIf([&](const service::CachedKey& key) {
    if (key.expires_at_ms <= now_ms) return key.expires_at_ms != 0;
    first_expiry_ms_ = std::min(first_expiry_ms_, key.expires_at_ms);
    return false;
  });
}

}  // namespace beachdb::eviction
