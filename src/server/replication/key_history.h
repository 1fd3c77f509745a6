// Records what has happened to a watched key (WATCH), as far as the client's node knows from the
// log. It uses no clock and no I/O. Thread safety: none.
#pragma once

#include <algorithm>
#include <compare>
#include <cstdint>
#include <optional>

namespace beachdb::cluster {

// The place of a leader's turn in the order of all committed turns.
struct TurnPosition {
  std::uint64_t term = 0;
  std::uint64_t number = 0;  // see Entry::number

  friend auto operator<=>(TurnPosition, TurnPosition) = default;
};

// The values are ordered, so that the verdict on a watch is the highest one of its keys.
enum class KeyVerdict : std::uint8_t { kUnchanged, kUnknown, kChanged };

struct KeyHistory {
  // REQUIRES: `watched` is set.
  KeyVerdict Verdict() const {
    if (put > *watched || (was_present && std::max(deleted, range_deleted) > *watched))
      return KeyVerdict::kChanged;
    // The log does not show the order within one turn. The deletion of an absent key may stand for
    // a put and a deletion, or only remove a value that had expired.
    const bool is_unclear =
        put == *watched || deleted >= *watched || (was_present && range_deleted == *watched);
    return is_unclear ? KeyVerdict::kUnknown : KeyVerdict::kUnchanged;
  }

  std::optional<TurnPosition> watched;  // the turn that has run the WATCH, once that is known
  bool was_present = false;
  // The latest turn with each kind of write.
  TurnPosition put;
  TurnPosition deleted;
  TurnPosition range_deleted;
};

}  // namespace beachdb::cluster
