// Finds the members of a sorted set that lie in a circle or a box.
//
// A search reads the block of the grid that holds the centre, and those of its eight neighbours
// that the area reaches. The size and the order of these blocks are those of Redis. They decide the
// order of an unsorted reply, and which members COUNT ANY stores when `beach follow` repeats a
// command. The blocks are much larger than the area, so the search seeks past their other parts.
#pragma once

#include <functional>
#include <string_view>

#include "beachdb/result.h"
#include "types/geo/geohash.h"
#include "types/sorted_set/sorted_set.h"

namespace beachdb::service::geo {

using types::geo::Position;

struct Area {
  Position center;
  bool is_box = false;
  // The distances from the centre to the edges, in units. Both are the radius of a circle.
  double half_width = 0;
  double half_height = 0;
  double meters_per_unit = 1;
};

// Receives a member, which is valid during the call, with its score and its distance from the
// centre. Returns whether to continue.
using PlaceVisitor =
    std::function<Result<bool>(std::string_view member, double score, double meters)>;

// Visits each member in the area once. REQUIRES: IsOnMap(area.center).
Status VisitArea(types::SortedSet& set, const Area& area, const PlaceVisitor& visit);

}  // namespace beachdb::service::geo
