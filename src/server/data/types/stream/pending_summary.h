// Counts a set of records of pending entries, and keeps bounds for the IDs in their keys, so that a
// scan need not pass the tombstones of earlier entries.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "types/stream/id_scan.h"

namespace beachdb::types {

struct PendingSummary {
  std::uint64_t count = 0;
  StreamRange bounds;
  bool lowest_is_pending = false;  // whether a record has the ID bounds.from
  std::uint64_t removals = 0;      // since the lower bound was last made exact by a scan

  void Encode(std::string& out) const;
  // Consumes the encoding. Returns false if it is malformed.
  bool Decode(std::string_view& in);

  void NoteAdded(StreamId id);
  Status NoteRemoved(const Collection& collection, StreamId id);
  // Returns whether it has counted so many removals that it is worth a seek to move the lower bound
  // past their tombstones.
  bool has_stale_lower_bound() const;
  // Moves the lower bound to the first of the records, whose keys start with `prefix`.
  Status RaiseLowerBound(const Collection& collection, std::string prefix);
};

}  // namespace beachdb::types
