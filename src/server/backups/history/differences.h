// Finds the keys whose state differs between two moments of an archive.
//
// Limits: the memory does not depend on the size of the archive or the number of keys. The scratch
// directory holds one KeyReplay at a time, and the bodies of the keys that it has found.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "beachdb/result.h"
#include "history/query.h"
#include "types/records.h"

namespace beachdb::history {

// A key at one moment. Pass `*records` and `*record` to types::String::Open if types::IsString
// accepts the record, and otherwise to types::Collection::Open.
struct KeyState {
  std::optional<types::Record> record;  // empty if the key is absent or has expired
  types::Records* records = nullptr;    // read-only, and only for the body
  // The moment by the clock of the stored expiry times. A hash may still store fields that have
  // expired by then.
  std::uint64_t expiry_now_ms = 0;
  // How far that clock was ahead of the system clock.
  std::int64_t expiry_clock_ahead_ms = 0;
};

// All views and records are valid only during the visitor's call.
struct KeyDifference {
  int database = 0;
  std::string_view key;  // as clients know it
  KeyState before;
  KeyState after;
  // The encoded receipts of this queue that were open at the start, and that a flush has deleted.
  // The oldest comes first.
  std::span<const std::string> receipts = {};
};
using DifferenceVisitor = std::function<Status(const KeyDifference&)>;

// The definitions of indexes, their aliases and the libraries of functions that one shard has at
// both ends of the interval. The records are valid only during the visitor's call.
struct CatalogStates {
  types::Records* before = nullptr;
  types::Records* after = nullptr;
  // Returns false for the stored key of a definition that only another shard keeps up to date.
  std::function<bool(std::string_view key)> is_own;
};
using CatalogVisitor = std::function<Status(const CatalogStates&)>;

// Visits each matching key that was written in the interval, and whose type, contents or expiry
// time differs between its ends. Expiry alone is no difference, and neither is another layout. The
// keys come shard by shard, and within a shard in the order in which they are stored. A queue that
// has lost receipts is visited too. The optional `visit_catalog` sees each shard whose definitions
// may have changed.
//
// The call creates `scratch_directory`, and removes it again. Returns kInvalidArgument if a moment
// cannot be restored, or if a gap lies between the two, and kCorruption if it needs a damaged
// object. An error may follow the visits of earlier keys.
Result<Coverage> VisitDifferences(const Source& source, const Interval& interval,
                                  const KeyFilter& filter, const std::string& scratch_directory,
                                  const DifferenceVisitor& visit,
                                  const CatalogVisitor& visit_catalog = {});

}  // namespace beachdb::history
