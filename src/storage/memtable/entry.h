// An Entry is one version of one key in a memtable. Both the skip list and the radix tree store it
// in the arena as this header, followed by the key and then the value. Their own data (skip list
// links, or links to older versions) is stored before the header, so that reading an entry only
// moves forward in memory.
//
// Thread safety: an entry is immutable once it has been published by a release store of its
// address.
// Lifetime: an entry lives as long as its arena.
#pragma once

#include <cstddef>
#include <cstdint>
#include <cstring>
#include <new>
#include <string_view>

#include "base/arena.h"
#include "base/check.h"
#include "beachdb/options.h"

namespace beachdb {

struct Entry {
  std::uint64_t trailer;
  std::uint32_t key_size : 31;
  // This bit is 1 if the entry links to an older version of its key. In that case, the links are
  // stored in memory just before this Entry (memtable/version_chain.h).
  std::uint32_t has_older : 1;
  std::uint32_t value_size;

  std::string_view key() const { return {Bytes(), key_size}; }
  std::string_view value() const { return {Bytes() + key_size, value_size}; }

 private:
  const char* Bytes() const { return reinterpret_cast<const char*>(this + 1); }
};
static_assert(sizeof(Entry) == 16 && alignof(Entry) == 8);

// Returns the number of bytes that an entry takes in the arena, not counting any links that are
// stored before the entry. The size is rounded up to a multiple of 8, so that the next allocation
// is aligned without further padding.
inline constexpr std::size_t EntrySize(std::size_t key_size, std::size_t value_size) {
  return (sizeof(Entry) + key_size + value_size + 7) & ~std::size_t{7};
}

// Allocates an entry with copies of `key` and `value`, and returns it. It also allocates
// `room_before` bytes (a multiple of 8) just before the entry, in which the skip list or the radix
// tree stores its links.
inline Entry* NewEntry(Arena& arena, std::size_t room_before, std::string_view key,
                       std::uint64_t trailer, std::string_view value) {
  CHECK(key.size() >= kMinKeySize && key.size() <= kMaxKeySize && value.size() <= kMaxValueSize);
  char* room = arena.AllocateAligned(room_before + EntrySize(key.size(), value.size()));
  Entry* entry = new (room + room_before) Entry{trailer, static_cast<std::uint32_t>(key.size()), 0,
                                                static_cast<std::uint32_t>(value.size())};
  char* bytes = reinterpret_cast<char*>(entry + 1);
  std::memcpy(bytes, key.data(), key.size());
  if (!value.empty()) std::memcpy(bytes + key.size(), value.data(), value.size());
  return entry;
}

}  // namespace beachdb
