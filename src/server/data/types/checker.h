// Checks the invariants of all collections in a database. `beach verify`, BEACH.VERIFY and the
// simulation tests share it. Its memory does not grow with the number of collections.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "types/collection.h"
#include "types/records.h"

namespace beachdb::types {

// Returns kCorruption if the collection breaks an invariant of its type.
Status CheckCollection(const Collection& collection);

struct CollectionsReport {
  static constexpr std::size_t kProblemsMax = 100;

  std::uint64_t collections = 0;
  std::uint64_t elements = 0;
  // The bodies that wait for the sweeper. They take space, but they are not a problem.
  std::uint64_t unreachable_bodies = 0;
  std::vector<std::string> problems;  // at most kProblemsMax
};

// Checks each collection and receipt, that each body has one owner record, and that no ID or number
// is beyond its counter. It returns an error only if it cannot read the records.
Result<CollectionsReport> CheckAllCollections(Records& records);

}  // namespace beachdb::types
