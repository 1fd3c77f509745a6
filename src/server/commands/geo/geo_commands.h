// The handlers of the geo commands, and the steps that they share. A geo key is an ordinary sorted
// set whose scores encode positions (see geohash.h).
#pragma once

#include <cstddef>

#include "commands/geo/geohash.h"
#include "service/call.h"

namespace beachdb::service::geo {

// places.cc
Status GeoAdd(Call& call);
Status GeoDist(Call& call);
Status GeoHash(Call& call);
Status GeoPos(Call& call);

// Parses the longitude in argument i, and the latitude after it.
Result<Position> ParsePosition(const Call& call, std::size_t i);
// Returns the number of meters in the unit that argument i names.
Result<double> ParseUnit(const Call& call, std::size_t i);
void ReplyPosition(Call& call, Position position);
// Writes a distance with four decimal places. It is a string in every protocol.
void ReplyDistance(Call& call, double distance);

// searches.cc
Status GeoSearch(Call& call);  // also GEOSEARCHSTORE and all forms of GEORADIUS

}  // namespace beachdb::service::geo
