// Describes the unreadable parts of the levels that may have held references to large values.
//
// A value table also holds dead values, so a salvage normally copies only the values that a
// reference names. A value whose reference may have been in an unreadable part is the exception.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "kv/internal_key.h"

namespace beachdb::tools {

// The sequence numbers from `smallest` to `largest`, inclusive.
struct SeqnoInterval {
  Seqno smallest = 0;
  Seqno largest = kMaxSeqno;
};

// The keys and sequence numbers that an unreadable part of a table may have held. Both keys are
// inclusive, and nullopt means that the bound is unknown.
struct LostReferences {
  std::optional<std::string> from;
  std::optional<std::string> to;
  SeqnoInterval seqnos;
};

// Searches a list of LostReferences for keys in ascending order. This class is not thread-safe.
class LostReferenceSearch {
 public:
  explicit LostReferenceSearch(std::vector<LostReferences> parts);

  // Returns true if a lost part may have held the reference with this key and sequence number.
  // REQUIRES: `key` is not less than the key of the previous call.
  bool Covers(std::string_view key, Seqno seqno);

 private:
  std::vector<LostReferences> ahead_;    // the parts that begin after the last key, last one first
  std::vector<LostReferences> current_;  // the parts that contain the last key
};

}  // namespace beachdb::tools
