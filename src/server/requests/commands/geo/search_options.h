// Parses positions, and the arguments of GEOSEARCH, GEOSEARCHSTORE and all forms of GEORADIUS.
#pragma once

#include <cstddef>
#include <cstdint>

#include "commands/geo/area.h"
#include "service/call.h"
#include "types/sorted_set/sorted_set.h"

namespace beachdb::service::geo {

// Parses the longitude in argument i, and the latitude after it.
Result<Position> ParsePosition(const Call& call, std::size_t i);
// Returns the number of meters in the unit that argument i names.
Result<double> ParseUnit(const Call& call, std::size_t i);

struct SearchOptions {
  enum class Order : std::uint8_t { kAsFound, kNearestFirst, kFarthestFirst };

  Area area;
  Order order = Order::kAsFound;
  std::uint64_t count = UINT64_MAX;
  bool takes_any = false;  // If true, the search ends as soon as it has `count` members.
  bool with_distance = false;
  bool with_code = false;
  bool with_position = false;
  std::size_t destination = 0;  // the index of the key that gets the result; 0 for a reply
  bool stores_distances = false;
};

// Looks up a member that serves as the centre in `set`. If the set is empty, `area` is meaningless.
Result<SearchOptions> ParseSearchOptions(const Call& call, const types::SortedSet& set);

}  // namespace beachdb::service::geo
