// Removes the logs of shards that have split. Such a log has no writer, so the writers of its
// descendants remove it. "Sharded clusters" in docs/internals/formats/archive.md states the rule.
#pragma once

#include <cstdint>
#include <map>

#include "archive/catalog.h"
#include "beachdb/result.h"
#include "io/clock.h"
#include "net/network.h"

namespace beachdb::archive {

// Measures the age of the oldest base of each descendant from one round to the next. The stored
// ages are not enough, because they stand still while the store is full.
class DescendantAges {
 public:
  explicit DescendantAges(Clock& clock) : clock_(clock) {}

  // Returns the age of a shard's oldest base. The age is at least `stored_ms`, and counts on from
  // the earlier calls for the same base.
  std::uint64_t Measure(const BaseRecord& base, std::uint64_t stored_ms);

 private:
  struct Entry {
    std::uint64_t number = 0;
    std::uint64_t position = 0;
    std::uint64_t age_ms = 0;  // at the monotonic time `at_ms`
    std::uint64_t at_ms = 0;
  };

  Clock& clock_;
  std::map<LogId, Entry> bases_;
};

// Runs one round for the ancestors of a log, and keeps what a restore to any time after `now_ms` -
// `keep_ms` needs. An expired log loses its records in one round, and its other objects in a later
// one. Returns whether an ancestor remains. Any number of processes may do this at once.
Result<bool> PruneAncestors(const LogCatalog& catalog, net::Network& network, std::uint64_t now_ms,
                            std::uint64_t keep_ms, DescendantAges& ages);

}  // namespace beachdb::archive
