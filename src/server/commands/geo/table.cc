// Registers and describes the geo commands.
#include "commands/table.h"

#include "commands/geo/geo_commands.h"

namespace beachdb::service {

std::span<const CommandSpec> GeoCommands() {
  using enum Route;
  // clang-format off
  static constexpr CommandSpec kCommands[] = {
      {"geoadd", -5, kWrite, kOneKey, geo::GeoAdd, "key [NX|XX] [CH] longitude latitude member [longitude latitude member ...]"},
      {"geodist", -4, kRead, kOneKey, geo::GeoDist, "key member member [M|KM|FT|MI]"},
      {"geohash", -2, kRead, kOneKey, geo::GeoHash, "key [member ...]"},
      {"geopos", -2, kRead, kOneKey, geo::GeoPos, "key [member ...]"},
      {"geosearch", -7, kRead, kOneKey, geo::GeoSearch, "key FROMMEMBER member|FROMLONLAT longitude latitude BYRADIUS radius|BYBOX width height M|KM|FT|MI [ASC|DESC] [COUNT count [ANY]] [WITHCOORD] [WITHDIST] [WITHHASH]"},
      {"geosearchstore", -8, kWrite, kTwoKeys, geo::GeoSearch, "destination source FROMMEMBER member|FROMLONLAT longitude latitude BYRADIUS radius|BYBOX width height M|KM|FT|MI [ASC|DESC] [COUNT count [ANY]] [STOREDIST]", kWritesFirstKey},
      {"georadius", -6, kWrite, kOneKey, geo::GeoSearch, "key longitude latitude radius M|KM|FT|MI [ASC|DESC] [COUNT count [ANY]] [WITHCOORD] [WITHDIST] [WITHHASH] [STORE destination|STOREDIST destination]", kKeepsSource},
      {"georadius_ro", -6, kRead, kOneKey, geo::GeoSearch, "key longitude latitude radius M|KM|FT|MI [ASC|DESC] [COUNT count [ANY]] [WITHCOORD] [WITHDIST] [WITHHASH]"},
      {"georadiusbymember", -5, kWrite, kOneKey, geo::GeoSearch, "key member radius M|KM|FT|MI [ASC|DESC] [COUNT count [ANY]] [WITHCOORD] [WITHDIST] [WITHHASH] [STORE destination|STOREDIST destination]", kKeepsSource},
      {"georadiusbymember_ro", -5, kRead, kOneKey, geo::GeoSearch, "key member radius M|KM|FT|MI [ASC|DESC] [COUNT count [ANY]] [WITHCOORD] [WITHDIST] [WITHHASH]"},
  };
  // clang-format on
  return kCommands;
}

std::span<const CommandDoc> GeoDocs() {
  constexpr const char* kLookupCost = "O(m) for m given members";
  constexpr const char* kSearchCost =
      "O(log n + m log m) for m members in the rectangle around the area";
  // clang-format off
  static constexpr CommandDoc kDocs[] = {
      {"geoadd", "geo", kDocWrites, "Adds members with their positions to a sorted set, or moves them.", kEditsValue, {}, "O(m log n) for m given members"},
      {"geodist", "geo", kDocReads, "Returns the distance between two members.", kReadsValue, {}, "O(1)"},
      {"geohash", "geo", kDocReads, "Returns the positions of members as geohash strings.", kReadsValue, {}, kLookupCost},
      {"geopos", "geo", kDocReads, "Returns the longitudes and latitudes of members.", kReadsValue, {}, kLookupCost},
      {"geosearch", "geo", kDocReads, "Returns the members in a circle or a box.", kReadsValue, {}, kSearchCost},
      {"geosearchstore", "geo", kDocWrites, "Stores the result of GEOSEARCH as a sorted set.", kReplacesValue, kReadsValue, kSearchCost},
      {"georadius", "geo", kDocWrites, "Returns or stores the members in a circle around a position. It always runs as a write.", kReadsValue, {}, kSearchCost},
      {"georadius_ro", "geo", kDocReads, "Works like GEORADIUS, but cannot store.", kReadsValue, {}, kSearchCost},
      {"georadiusbymember", "geo", kDocWrites, "Returns or stores the members in a circle around a member. It always runs as a write.", kReadsValue, {}, kSearchCost},
      {"georadiusbymember_ro", "geo", kDocReads, "Works like GEORADIUSBYMEMBER, but cannot store.", kReadsValue, {}, kSearchCost},
  };
  // clang-format on
  return kDocs;
}

}  // namespace beachdb::service
