#include "search/geo_point.h"

#include <algorithm>
#include <cmath>
#include <cstddef>
#include <numbers>

#include "search/source.h"

namespace beachdb::search {

std::optional<GeoPoint> GeoPoint::Parse(std::string_view text) {
  const std::size_t gap = std::min(text.find_first_of(", "), text.size());
  const std::size_t after = std::min(text.find_first_not_of(' ', gap + 1), text.size());
  const std::optional<double> first = ParseFieldNumber(text.substr(0, gap));
  const std::optional<double> second = ParseFieldNumber(text.substr(after));
  if (!first || !second) return std::nullopt;
  const GeoPoint point{*first, *second};
  return point.IsOnMap() ? std::optional(point) : std::nullopt;
}

bool GeoPoint::IsOnMap() const {
  constexpr double kLongitudeMax = 180, kLatitudeMax = 85.05112878;
  return std::abs(longitude) <= kLongitudeMax && std::abs(latitude) <= kLatitudeMax;
}

double GeoPoint::MetersTo(const GeoPoint& other) const {
  constexpr double kEarthRadiusMeters = 6372797.560856, kRadians = std::numbers::pi / 180;
  const double north = std::sin((other.latitude - latitude) * kRadians / 2);
  const double east = std::sin((other.longitude - longitude) * kRadians / 2);
  const double shrinking = std::cos(other.latitude * kRadians) * std::cos(latitude * kRadians);
  return 2 * kEarthRadiusMeters *
         std::asin(std::sqrt(std::clamp(north * north + shrinking * east * east, 0.0, 1.0)));
}

}  // namespace beachdb::search
