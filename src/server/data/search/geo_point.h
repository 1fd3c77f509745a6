// The values of GEO fields.
#pragma once

#include <optional>
#include <string_view>

namespace beachdb::search {

// A point on the earth, in degrees.
struct GeoPoint {
  double longitude = 0;
  double latitude = 0;

  // Parses "longitude,latitude", where Redis also accepts a space between the numbers. Returns
  // nullopt unless the text is a point on the map.
  static std::optional<GeoPoint> Parse(std::string_view text);

  // Returns whether the point is in the range that GEOADD accepts.
  bool IsOnMap() const;
  // Returns the distance by the haversine formula, on the sphere of GEODIST.
  double MetersTo(const GeoPoint& other) const;
};

}  // namespace beachdb::search
