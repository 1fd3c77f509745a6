// The keyspace events of the geo commands. The model test compares their replies with Redis.
#include <string>

#include "tests/server/simulated/sim_server.h"

namespace beachdb::server_test {
namespace {

SIM_TEST(GeoTest, OnlyAChangeIsAnEvent) {
  Ask("CONFIG SET notify-keyspace-events KAn");
  RespClient listener = Connect();
  listener.Ask("SUBSCRIBE __keyspace@2__:out");
  Ask("SELECT 2\nGEOADD in 1 1 a\nGEOADD out 2 2 b\nGEOADD out CH 2 2 b\n"
      "GEOSEARCHSTORE out in FROMMEMBER a BYRADIUS 1 m\nGEORADIUS in 1 1 9 m STOREDIST out\n"
      "GEORADIUS in 9 9 1 m STORE out\nGEORADIUS in 9 9 1 m STORE out\n"
      "PUBLISH __keyspace@2__:out end");
  for (const std::string event : {"new", "zadd", "geosearchstore", "georadiusstore", "del", "end"})
    EXPECT_THAT(listener.Read(), testing::EndsWith(" \"" + event + "\"]"));
}

}  // namespace
}  // namespace beachdb::server_test
