// Records what has happened to a watched key (WATCH), as far as the client's node knows from the
// log. It uses no clock and no I/O. Thread safety: none.
#pragma once

#include <compare>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>

#include "service/write/watches.h"

namespace beachdb::cluster {

// The place of a leader's turn in the order of all committed turns.
struct TurnPosition {
  std::uint64_t term = 0;
  std::uint64_t number = 0;  // see Entry::number

  friend auto operator<=>(TurnPosition, TurnPosition) = default;
};

struct KeyHistory {
  // The leader reports the writes in the turn of the WATCH itself (see WatchedKey::State).
  bool HasChanged() const {
    return watched && (written > *watched || (was_present && range_deleted > *watched));
  }

  std::optional<TurnPosition> watched;  // the turn that has run the WATCH, once that is known
  bool was_present = false;
  TurnPosition written;        // the latest turn that has put or deleted the key
  TurnPosition range_deleted;  // the latest turn that has deleted a range around it
};

// A watch (WATCH) that is open and unbroken at the seal of its shard. The child that owns its keys
// continues it (see watch_keeper.h).
struct OpenWatch {
  std::weak_ptr<service::Watch> watch;
  std::map<std::string, KeyHistory, std::less<>> keys;  // The positions are those of the parent.
  std::uint64_t first_expiry_ms = service::kForever;
};

}  // namespace beachdb::cluster
