// A hash index that finds the latest of a write set's changes to a key. Additions are undone in
// reverse order. Unlike std::unordered_map, it allocates no memory for each key.
//
// Thread safety: none. Lifetime: the index does not copy the keys, so they must outlive their
// entries.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string_view>
#include <utility>
#include <vector>

#include "base/hash.h"

namespace beachdb::service {

class KeyIndex {
 public:
  static constexpr std::uint32_t kNone = UINT32_MAX;
  static std::uint32_t HashOf(std::string_view key) {
    return static_cast<std::uint32_t>(Hash64(key));
  }

  // Entries are numbered from 0, in the order in which they were added.
  std::size_t size() const { return entries_.size(); }
  // Returns the earlier entry with the same key as entry i, or kNone.
  std::uint32_t ReplacedBy(std::size_t i) const { return entries_[i].replaced; }
  // Returns the latest entry with this key, or kNone.
  std::uint32_t Find(std::string_view key, std::uint32_t hash) const {
    return slots_.empty() ? kNone : slots_[SlotOf(key, hash)];
  }

  // An entry with an empty key only takes a number.
  void Add(std::string_view key) {
    if (2 * entries_.size() >= slots_.size()) Grow();
    entries_.push_back({key, HashOf(key), kNone});
    Link(entries_.size() - 1);
  }
  // Emptying a slot breaks no chain of probes, because all later entries are already gone.
  void RemoveLast() {
    const Entry& last = entries_.back();
    if (!last.key.empty()) slots_[SlotOf(last.key, last.hash)] = last.replaced;
    entries_.pop_back();
  }

 private:
  struct Entry {
    std::string_view key;
    std::uint32_t hash;
    std::uint32_t replaced;
  };

  // Returns the slot of the key, or the empty slot in which it belongs.
  std::size_t SlotOf(std::string_view key, std::uint32_t hash) const {
    const std::size_t mask = slots_.size() - 1;
    std::size_t slot = hash & mask;
    while (slots_[slot] != kNone &&
           (entries_[slots_[slot]].hash != hash || entries_[slots_[slot]].key != key))
      slot = (slot + 1) & mask;
    return slot;
  }
  void Link(std::size_t i) {
    Entry& entry = entries_[i];
    if (entry.key.empty()) return;
    entry.replaced =
        std::exchange(slots_[SlotOf(entry.key, entry.hash)], static_cast<std::uint32_t>(i));
  }
  void Grow() {
    constexpr std::size_t kSlotsMin = 64;
    slots_.assign(std::max(kSlotsMin, 4 * slots_.size()), kNone);
    entries_.reserve(slots_.size() / 2);
    for (std::size_t i = 0; i < entries_.size(); ++i) Link(i);
  }

  std::vector<Entry> entries_;
  std::vector<std::uint32_t> slots_;  // The size is a power of two.
};

}  // namespace beachdb::service
