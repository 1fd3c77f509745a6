// The note with which a server that has an archive says how many of a batch's deletions of its own
// clients' keys no client has asked for, because those keys were expired, evicted or gone. It is
// a delete, so it leaves no key behind and is accepted on a full disk.
//
//   \xff\xff ccleaned <count, as 8 big-endian bytes>
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "base/coding.h"

namespace beachdb {

inline constexpr std::string_view kCleanupNotePrefix =
    "\xff\xff"
    "ccleaned";

inline std::string CleanupNoteKey(std::uint64_t count) {
  std::string key(kCleanupNotePrefix);
  PutFixed64(key, __builtin_bswap64(count));
  return key;
}

// Returns the count in `key`, or 0 if it is not such a note.
inline std::uint64_t CountOfCleanupNote(std::string_view key) {
  if (key.size() != kCleanupNotePrefix.size() + 8 || !key.starts_with(kCleanupNotePrefix)) return 0;
  return KeyPrefix64(key.substr(kCleanupNotePrefix.size()));
}

}  // namespace beachdb
