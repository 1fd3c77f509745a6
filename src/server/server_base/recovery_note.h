// The note with which BEACH.REPLACE says that a recovery has made the preceding writes of a key in
// the same batch. It is a delete, so it leaves no key behind.
//
//   \xff\xff crecovered <XXH3 of the stored key, as 8 little-endian bytes>
#pragma once

#include <string>
#include <string_view>

#include "base/coding.h"
#include "base/hash.h"

namespace beachdb {

inline constexpr std::string_view kRecoveryNotePrefix =
    "\xff\xff"
    "crecovered";

inline std::string RecoveryNoteKey(std::string_view stored_key) {
  std::string key(kRecoveryNotePrefix);
  PutFixed64(key, Hash64(stored_key));
  return key;
}

}  // namespace beachdb
