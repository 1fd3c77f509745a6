// Stores all versions of one key, newest first, in an immutable linked list that supports fast
// searches (E. Myers, "An applicative random-access stack", 1983).
//
// Every version except the oldest has two links before its header. One leads to the next older
// version, and the other jumps over many versions. The jump lengths follow the skew binary numbers,
// so adding a version costs O(1) and a search costs O(log n). If a counter is overwritten a million
// times in one memtable, a reader at an old snapshot needs about forty steps. Iterating in reverse
// needs no stack.
//
// Thread safety: a list never changes. PushVersion creates a new head, which the caller publishes.
#pragma once

#include <cstdint>
#include <string_view>

#include "memtable/entry.h"

namespace beachdb {

struct VersionLinks {
  const Entry* older;
  const Entry* jump;
  std::uint64_t length;  // number of versions in the list, counting this version and all older ones
};
static_assert(sizeof(VersionLinks) == 24);

// Returns the links to older versions, which are stored in memory just before `entry`.
// REQUIRES: entry->has_older.
inline const VersionLinks& LinksOf(const Entry* entry) {
  return reinterpret_cast<const VersionLinks*>(entry)[-1];
}

inline const Entry* OlderVersion(const Entry* entry) {
  return entry->has_older ? LinksOf(entry).older : nullptr;
}

// Adds a version in front of the list whose head is `newest`, and returns the new head.
// REQUIRES: `trailer` is greater than newest->trailer.
Entry* PushVersion(Arena& arena, const Entry* newest, std::string_view key, std::uint64_t trailer,
                   std::string_view value);

// Searches the versions of one key, starting at `entry`. Returns the newest version whose trailer
// (packed seqno and kind) is at most `trailer`, or nullptr if all versions are newer.
inline const Entry* NewestAtMost(const Entry* entry, std::uint64_t trailer) {
  while (entry->trailer > trailer) {
    if (!entry->has_older) return nullptr;
    const VersionLinks& links = LinksOf(entry);
    entry = links.jump->trailer > trailer ? links.jump : links.older;
  }
  return entry;
}

// Searches the versions of one key, starting at `entry`. Returns the oldest version whose trailer
// (packed seqno and kind) is at least `trailer`, or nullptr if all versions are older.
inline const Entry* OldestAtLeast(const Entry* entry, std::uint64_t trailer) {
  if (entry->trailer < trailer) return nullptr;
  while (entry->has_older) {
    const VersionLinks& links = LinksOf(entry);
    if (links.jump->trailer >= trailer) {
      entry = links.jump;
    } else if (links.older->trailer >= trailer) {
      entry = links.older;
    } else {
      break;
    }
  }
  return entry;
}

}  // namespace beachdb
