// The rows of the geo commands. They search only keys of their own, because the other sorted sets
// have equal scores, and Redis leaves the order of equal distances open.
#include "tests/server/model/rows.h"

namespace beachdb::server_model {

Family GeoFamily() {
  using enum Match;
  const std::string key = " places|places|places|places|nearby|numbers";
  const std::string center = " FROMLONLAT,<position>|FROMMEMBER,<member>";
  const std::string shape = " BYRADIUS,<distance>|BYBOX,<distance>,<distance> <unit>";
  const std::string choice = " ASC|DESC? COUNT,<count>|COUNT,<count>,ANY?";
  const std::string details = " WITHDIST? WITHHASH? WITHCOORD?";
  const std::string around_position = key + " <position> <distance> <unit>" + choice;
  const std::string around_member = key + " <member> <distance> <unit>" + choice;
  Family family;
  family.rows = {
      {"GEOADD places <places>"},
      {"GEOADD places NX|XX? CH? <places>"},
      {"GEOADD" + key + " NX,XX,1,1,a|181,0,a|0,86,a|x,0,a|1,1,a,1"},
      {"ZREM places <members>"},
      {"GEODIST" + key + " <member> <member> <unit>?"},
      {"GEOHASH" + key + " <members>?"},
      Matching(kPositions, {"GEOPOS" + key + " <members>?"}),
      Matching(kPositions, {"GEOSEARCH" + key + center + shape + choice + details}),
      Matching(kPositions, {"GEORADIUS" + around_position + details}),
      Matching(kPositions, {"GEORADIUS_RO" + around_position + details}),
      Matching(kPositions, {"GEORADIUSBYMEMBER" + around_member + details}),
      Matching(kPositions, {"GEORADIUSBYMEMBER_RO" + around_member + details}),
      {"GEOSEARCHSTORE nearby" + key + center + shape + choice},
      {"GEORADIUS" + around_position + " STORE nearby"},
      // Redis 7.0 prints 17 digits of a score.
      Since(kRedis72, {"GEOSEARCHSTORE distances" + key + center + shape + choice + " STOREDIST"}),
      Since(kRedis72, {"GEORADIUSBYMEMBER" + around_member + " STORE,nearby? STOREDIST distances"}),
  };
  family.rights = {
      {"GEOADD <w> 1 1 a"},
      {"GEODIST <r> a b"},
      {"GEOHASH <r> a"},
      {"GEOPOS <r> a"},
      {"GEOSEARCH <r> FROMLONLAT 1 1 BYRADIUS 1 m"},
      {"GEOSEARCHSTORE <w> <r> FROMLONLAT 1 1 BYRADIUS 1 m"},
      {"GEORADIUS <r> 1 1 1 m"},
      {"GEORADIUS <r> 1 1 1 m STORE <w>"},
      {"GEORADIUS w:none 1 1 1 m STORE w:key STOREDIST <w>"},
      {"GEORADIUS_RO <r> 1 1 1 m"},
      {"GEORADIUSBYMEMBER <r> store 1 m STOREDIST <w>"},
      {"GEORADIUSBYMEMBER_RO <r> a 1 m"},
  };
  return family;
}

}  // namespace beachdb::server_model
