// Checks the forms that client libraries parse, and the queries of clients that leave.
#include <cstdint>
#include <string>
#include <utility>

#include "tests/server/model/wire.h"
#include "tests/server/simulated/sim_server.h"

namespace beachdb::server_test::search_clients_test {
namespace {

SIM_TEST(SearchClientsTest, HelloNamesTheModules) {
  EXPECT_THAT(Ask("HELLO 3"), HasSubstr(R"({"name" "search" "ver" 80000 "path" "" "args" []}]})"));
}

SIM_TEST(SearchClientsTest, TwoErrorsHaveExactlyTheTextsOfRedis) {
  EXPECT_EQ(Ask("FT.DROPINDEX i\nFT.CREATE i SCHEMA t TAG\nFT.CREATE i SCHEMA t TAG"),
            "-Unknown Index name, OK, -Index already exists");
}

SIM_TEST(SearchClientsTest, TheFieldsOfInfoHaveThePositionsThatNodeRedis4Reads) {
  Ask("FT.CREATE i STOPWORDS 1 sea SCHEMA t TAG\nHSET a t x,y");
  server_model::Wire wire(network, {"127.0.0.1", static_cast<std::uint16_t>(settings.port)});
  const server_model::Response info = wire.Ask({"FT.INFO", "i"});
  ASSERT_EQ(info.items.size(), 60u);
  for (const auto& [position, name] : {std::pair(9, "num_docs"),
                                       {15, "num_records"},
                                       {31, "records_per_doc_avg"},
                                       {39, "hash_indexing_failures"},
                                       {41, "indexing"},
                                       {43, "percent_indexed"},
                                       {45, "gc_stats"},
                                       {47, "cursor_stats"},
                                       {49, "stopwords_list"}})
    EXPECT_EQ(info.items[position - 1].bytes, name);
  EXPECT_EQ(info.items[31].bytes, "2");
  EXPECT_EQ(info.items[45].items.size(), 14u);
  EXPECT_EQ(info.items[47].items.size(), 8u);
  EXPECT_EQ(wire.Ask({"PING"}).text, "+PONG");
}

// Sends a query that takes `query_ms`, and closes the client's side of the connection after
// `close_ms`. Returns the replies to the query and to the write after it.
std::string AskAndClose(SimServer& sim, std::uint64_t close_ms, std::uint64_t query_ms) {
  RespClient client = sim.Connect();
  sim.log.HoldBarriers();
  client.Send("FT.SEARCH i *\nSET a 1");
  sim.Pass(close_ms);
  client.stream().EndWriting();
  sim.Pass(query_ms - close_ms);
  sim.log.Release();
  return client.Read(2);
}

SIM_TEST(SearchClientsTest, AQueryEndsASecondAfterItsClientHasGivenUp) {
  Ask("FT.CREATE i SCHEMA t TAG");
  EXPECT_THAT(AskAndClose(*this, 500, 1600),
              testing::AllOf(StartsWith("-TRYAGAIN"), HasSubstr("keep it open"),
                             testing::EndsWith(", OK")));
  EXPECT_EQ(AskAndClose(*this, 500, 1400), "[0], OK");
}

SIM_TEST(SearchClientsTest, AClientThatHalfClosesAfterItsRequestGetsASlowReply) {
  Ask("FT.CREATE i SCHEMA t TAG");
  EXPECT_EQ(AskAndClose(*this, 10, 5000), "[0], OK");
}

}  // namespace
}  // namespace beachdb::server_test::search_clients_test
