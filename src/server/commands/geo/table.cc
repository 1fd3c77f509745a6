// Registers and describes the geo commands.
#include "commands/table.h"

#include "commands/geo/geo_commands.h"

namespace beachdb::service {

std::span<const CommandRow> GeoCommands() {
  using enum Route;
  constexpr const char* kLookupCost = "O(m) for m given members";
  constexpr const char* kSearchCost =
      "O(log n + m log m) for m members in the rectangle around the area";
  // clang-format off
  static constexpr CommandRow kCommands[] = {
      {{"geoadd", -5, kWrite, kOneKey, geo::GeoAdd, "key [NX|XX] [CH] longitude latitude member [longitude latitude member ...]"}, {"geo", kDocWrites, "Adds members with their positions to a sorted set, or moves them.", "O(m log n) for m given members", kEditsValue}},
      {{"geodist", -4, kRead, kOneKey, geo::GeoDist, "key member member [M|KM|FT|MI]"}, {"geo", kDocReads, "Returns the distance between two members.", "O(1)", kReadsValue}},
      {{"geohash", -2, kRead, kOneKey, geo::GeoHash, "key [member ...]"}, {"geo", kDocReads, "Returns the positions of members as geohash strings.", kLookupCost, kReadsValue}},
      {{"geopos", -2, kRead, kOneKey, geo::GeoPos, "key [member ...]"}, {"geo", kDocReads, "Returns the longitudes and latitudes of members.", kLookupCost, kReadsValue}},
      {{"geosearch", -7, kRead, kOneKey, geo::GeoSearch, "key FROMMEMBER member|FROMLONLAT longitude latitude BYRADIUS radius|BYBOX width height M|KM|FT|MI [ASC|DESC] [COUNT count [ANY]] [WITHCOORD] [WITHDIST] [WITHHASH]"}, {"geo", kDocReads, "Returns the members in a circle or a box.", kSearchCost, kReadsValue}},
      {{"geosearchstore", -8, kWrite, kTwoKeys, geo::GeoSearch, "destination source FROMMEMBER member|FROMLONLAT longitude latitude BYRADIUS radius|BYBOX width height M|KM|FT|MI [ASC|DESC] [COUNT count [ANY]] [STOREDIST]", kWritesFirstKey}, {"geo", kDocWrites, "Stores the result of GEOSEARCH as a sorted set.", kSearchCost, kReplacesValue, kReadsValue}},
      {{"georadius", -6, kWrite, kOneKey, geo::GeoSearch, "key longitude latitude radius M|KM|FT|MI [ASC|DESC] [COUNT count [ANY]] [WITHCOORD] [WITHDIST] [WITHHASH] [STORE destination|STOREDIST destination]", kKeepsSource}, {"geo", kDocWrites, "Returns or stores the members in a circle around a position. It always runs as a write.", kSearchCost, kReadsValue}},
      {{"georadius_ro", -6, kRead, kOneKey, geo::GeoSearch, "key longitude latitude radius M|KM|FT|MI [ASC|DESC] [COUNT count [ANY]] [WITHCOORD] [WITHDIST] [WITHHASH]"}, {"geo", kDocReads, "Works like GEORADIUS, but cannot store.", kSearchCost, kReadsValue}},
      {{"georadiusbymember", -5, kWrite, kOneKey, geo::GeoSearch, "key member radius M|KM|FT|MI [ASC|DESC] [COUNT count [ANY]] [WITHCOORD] [WITHDIST] [WITHHASH] [STORE destination|STOREDIST destination]", kKeepsSource}, {"geo", kDocWrites, "Returns or stores the members in a circle around a member. It always runs as a write.", kSearchCost, kReadsValue}},
      {{"georadiusbymember_ro", -5, kRead, kOneKey, geo::GeoSearch, "key member radius M|KM|FT|MI [ASC|DESC] [COUNT count [ANY]] [WITHCOORD] [WITHDIST] [WITHHASH]"}, {"geo", kDocReads, "Works like GEORADIUSBYMEMBER, but cannot store.", kSearchCost, kReadsValue}},
  };
  // clang-format on
  return kCommands;
}

}  // namespace beachdb::service
