#include "service/notify/tracked_keys.h"

#include <algorithm>

namespace beachdb::service {

TrackedKeys::Slots::iterator TrackedKeys::FindOrAdd(std::string_view key) {
  auto slot = slots_.lower_bound(key);
  if (slot != slots_.end() && slot->first == key) return slot;
  slot = slots_.emplace_hint(slot, key, Slot());
  slot->second.age = by_age_.insert(by_age_.end(), slot->first);
  key_bytes_ += key.size();
  return slot;
}

void TrackedKeys::AddReader(std::string_view key, std::uint64_t reader) {
  std::vector<std::uint64_t>& readers = FindOrAdd(key)->second.record.readers;
  const auto place = std::lower_bound(readers.begin(), readers.end(), reader);
  if (place != readers.end() && *place == reader) return;
  readers.insert(place, reader);
  ++readers_;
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

std::size_t TrackedKeys::bytes() const {
  constexpr std::size_t kSlotBytes = 192, kExpiryBytes = 64, kReaderBytes = 16;
  return key_bytes_ + slots_.size() * kSlotBytes + by_expiry_.size() * kExpiryBytes +
         readers_ * kReaderBytes;
}

}  // namespace beachdb::service
