// Tests the cursors of FT.AGGREGATE: their pages, their limits and their owners.
#include <cstdint>
#include <string>
#include <vector>

#include <fmt/format.h>

#include "base/random.h"
#include "tests/cluster/sharded/sharded_cluster.h"
#include "tests/cluster/simulated/sim_cluster.h"
#include "tests/server/model/wire.h"
#include "tests/server/search/vocabulary.h"
#include "tests/server/simulated/sim_server.h"
#include "tests/support/test_world.h"

namespace beachdb::search_model::cursors_test {
namespace {

using cluster_test::ShardedCluster;
using cluster_test::SimCluster;
using server_model::Response;
using server_model::Wire;
using server_test::SimServer;
using testing::HasSubstr;
using testing::StartsWith;

constexpr const char* kNotFound = "-ERR Cursor not found";

// Creates the index i with the documents d:1 to d:`count`.
void AddDocuments(RespClient client, int count, int text_bytes = 1, int database = 0) {
  ASSERT_EQ(client.Ask(fmt::format("SELECT {}", database)), "OK");
  ASSERT_EQ(client.Ask("FT.CREATE i PREFIX 1 d: SCHEMA n NUMERIC tag TAG"), "OK");
  constexpr const char* kScript =
      "for i = 1, ARGV[1] do redis.call('HSET', 'd:' .. i, 'n', i, 'tag', 't' .. i % 7, 'text', "
      "string.rep('x', ARGV[2])) end return 1";
  ASSERT_EQ(
      client.AskWords({"EVAL", kScript, "0", std::to_string(count), std::to_string(text_bytes)}),
      "1");
}

std::string CursorIn(const std::string& page) {
  EXPECT_THAT(page, StartsWith("[["));
  const std::size_t begin = page.rfind(' ') + 1;
  return page.substr(begin, page.size() - begin - 1);
}

// Reads the first document, and returns the ID of the cursor.
std::string Open(RespClient& client, const std::string& options = "") {
  return CursorIn(client.Ask("FT.AGGREGATE i * LOAD 1 @n WITHCURSOR COUNT 1 " + options));
}

void AppendRows(const Response& reply, Words& rows) {
  for (std::size_t i = 1; i < reply.items.size(); ++i) rows.push_back(reply.items[i].text);
}

// Reads random aggregations in pages, and changes the documents between the pages.
void ExpectPagesToEqualOneReply(std::uint64_t seed, Wire& reader, Wire& writer) {
  const Words kSteps = {"LOAD *",
                        "LOAD 1 @__key FILTER @n%3==0 LIMIT 2 15",
                        "LOAD 1 @text SORTBY 2 @n DESC",
                        "GROUPBY 1 @tag REDUCE SUM 1 @n AS sum APPLY @sum+$p AS more",
                        "WITHCOUNT LOAD 2 @n @text FILTER @n>$p",
                        "SORTBY 1 @tag MAX 4 LIMIT 4 9"};
  const Words kQueries = {"*", "@n:[$p +inf]", "@tag:{t*}", "-@tag:{t1|t2}", "@tag:{none}"};
  Random random(seed);
  SCOPED_TRACE(fmt::format("BEACHDB_SEED={}", seed));
  for (int round = 0; round < 30; ++round) {
    Words command = {"FT.AGGREGATE", "i", OneOf(random, kQueries)};
    Append(command, PartsOf(OneOf(random, kSteps) + " DIALECT 2 PARAMS 2 p 5"));
    SCOPED_TRACE(testing::PrintToString(command));
    Words expected, rows;
    AppendRows(reader.Ask(command), expected);
    std::uint64_t count = 1 + random.Uniform(9);
    Append(command, {"WITHCURSOR", "COUNT", std::to_string(count)});
    for (;;) {
      const Response page = reader.Ask(command);
      ASSERT_EQ(page.items.size(), 2u) << page.bytes;
      AppendRows(page.items[0], rows);
      if (page.items[1].bytes == "0") break;
      ASSERT_EQ(page.items[0].items.size(), 1 + count);
      const std::string key = fmt::format("d:{}", random.Uniform(60));
      const std::string number = std::to_string(random.Uniform(60));
      ASSERT_FALSE(writer
                       .Ask(random.OneIn(3) ? Words{"DEL", key}
                                            : Words{"HSET", key, "n", number, "tag", "t" + number})
                       .failed());
      command = {"FT.CURSOR", "READ", "i", page.items[1].bytes};
      if (random.OneIn(3))
        Append(command, {"COUNT", std::to_string(count = 1 + random.Uniform(9))});
    }
    ASSERT_EQ(rows, expected);
  }
}

CLUSTER_TEST(SearchCursorsTest, ThePagesOfAFollowerEqualOneReplyWhileTheKeysChange) {
  Form(3);
  AddDocuments(Connect(Leader()), 50);
  Wire reader(clients, {"127.0.0.1", static_cast<std::uint16_t>(Port(Follower()))});
  Wire writer(clients, {"127.0.0.1", static_cast<std::uint16_t>(Port(Leader()))});
  ExpectPagesToEqualOneReply(SeedFromEnvironment(1), reader, writer);
}

SHARDED_TEST(SearchCursorsTest, ANodeWithoutAReplicaReadsPagesAndNoCursorDelaysASplit) {
  FormFixed();
  AddDocuments(Connect(0), 50, 1, /*database=*/1);
  Wire reader(clients, {"127.0.0.1", static_cast<std::uint16_t>(Port(kOutsider))});
  Wire writer(clients, {"127.0.0.1", static_cast<std::uint16_t>(Port(0))});
  for (Wire* wire : {&reader, &writer}) wire->Ask({"SELECT", "1"});
  ExpectPagesToEqualOneReply(SeedFromEnvironment(1), reader, writer);

  RespClient outsider = Connect(kOutsider);
  outsider.Ask("SELECT 1");
  const std::string first = Open(outsider);
  const std::string second = CursorIn(outsider.Ask("FT.CURSOR READ i " + first));
  EXPECT_THAT(outsider.Ask("FT.CURSOR READ i " + first), StartsWith(kNotFound));
  Split(6);
  AwaitRetirement(6);
  AwaitSettled();
  EXPECT_THAT(outsider.Ask("FT.CURSOR READ i " + second), StartsWith(kNotFound));
}

CLUSTER_TEST(SearchCursorsTest, NoPageIsLostWhileKeysExpireOnAFollower) {
  Form(3);
  AddDocuments(Connect(Leader()), 20);
  RespClient client = Connect(Follower());
  for (int n = 1; n <= 20; ++n) client.Ask(fmt::format("PEXPIRE d:{} {}", n, 5000 + 30 * n));
  const std::string id = Open(client);
  Pass(4500);
  for (int n = 2; n <= 20; ++n, Pass(70)) {
    EXPECT_EQ(client.Ask("FT.CURSOR READ i " + id),
              fmt::format(R"([[{0} ["n" "{0}"]] {1}])", n, id));
  }
}

SIM_TEST(SearchCursorsTest, PagesSpanSlicesAndAResultLargerThanOneReply) {
  AddDocuments(Connect(), 1000, 20'000);
  settings.max_request_size = 16u << 20;
  settings.client_memory = 64u << 20;
  EXPECT_THAT(Ask("FT.AGGREGATE i * LOAD *"), StartsWith("-ERR"));
  Wire wire(network, {"127.0.0.1", static_cast<std::uint16_t>(settings.port)});
  int rows = 0;
  for (Words command = PartsOf("FT.AGGREGATE i * LOAD 2 @n @text WITHCURSOR"); command[3] != "0";) {
    const Response page = wire.Ask(command);
    ASSERT_EQ(page.items.size(), 2u) << page.bytes;
    for (const Response& row : std::span(page.items[0].items).subspan(1))
      ASSERT_EQ(row.items.at(1).bytes, std::to_string(++rows));
    command = {"FT.CURSOR", "READ", "i", page.items[1].bytes};
    wire.Ask({"DEL", "d:1000"});
  }
  EXPECT_EQ(rows, 1000);
}

SIM_TEST(SearchCursorsTest, AnOpenCursorDoesNotKeepTheDatabaseFromClosing) {
  AddDocuments(Connect(), 3);
  RespClient client = Connect();
  ASSERT_NE(Open(client), "0");
  EXPECT_EQ(server->Stop().ToString(), OkStatus().ToString());
}

SIM_TEST(SearchCursorsTest, AFailedPageClosesTheCursor) {
  AddDocuments(Connect(), 3);
  Ask("HSET d:2 text " + std::string(40'000, 'x'));
  const std::string too_large = CursorIn(Ask("FT.AGGREGATE i * LOAD * WITHCURSOR COUNT 1"));
  settings.max_request_size = 30'000;
  EXPECT_THAT(Ask("FT.CURSOR READ i " + too_large), HasSubstr("max-request-size"));
  EXPECT_THAT(Ask("FT.CURSOR READ i " + too_large), StartsWith(kNotFound));

  Ask("HDEL d:2 n");
  const std::string failing = CursorIn(Ask("FT.AGGREGATE i * APPLY @n+1 WITHCURSOR COUNT 1"));
  EXPECT_THAT(Ask("FT.CURSOR READ i " + failing), HasSubstr("Could not find the value"));
  EXPECT_THAT(Ask("FT.CURSOR READ i " + failing), StartsWith(kNotFound));
}

SIM_TEST(SearchCursorsTest, ACursorSkipsTheExpiredKeysThatACompactionHasDropped) {
  AddDocuments(Connect(), 3);
  Ask("PEXPIRE d:2 100");
  const std::string id = CursorIn(Ask("FT.AGGREGATE i * LOAD 2 @n @text WITHCURSOR COUNT 1"));
  Pass(5000);
  ASSERT_EQ(Ask("BEACH.COMPACT"), "OK");
  EXPECT_EQ(Ask("FT.CURSOR READ i " + id + " COUNT 9"), R"([[2 ["n" "3" "text" "x"]] 0])");
}

SIM_TEST(SearchCursorsTest, AnIdleCursorEndsAndReturnsItsMemory) {
  AddDocuments(Connect(), 9);
  settings.scan_timeout = 20 * service::kSecond;
  Pass(5000);
  const std::uint64_t used_before = service().memory.used();
  {
    RespClient client = Connect();
    const std::string brief = Open(client, "MAXIDLE 100 TIMEOUT 50");
    const std::string patient = Open(client, "MAXIDLE 1000000");
    for (int i = 0; i < 3; ++i) {
      Pass(80);
      EXPECT_EQ(CursorIn(client.Ask("FT.CURSOR READ i " + brief)), brief);
    }
    Pass(120);
    EXPECT_THAT(client.Ask("FT.CURSOR READ i " + brief), StartsWith(kNotFound));
    EXPECT_EQ(CursorIn(client.Ask("FT.CURSOR READ i " + patient)), patient);
  }
  Pass(15'000);
  EXPECT_GT(service().memory.used(), used_before);
  Pass(10'000);
  EXPECT_EQ(service().memory.used(), used_before);
}

SIM_TEST(SearchCursorsTest, TheNumberAndTheMemoryOfCursorsHaveLimits) {
  AddDocuments(Connect(), 300, 1000);
  settings.client_memory = 512u << 20;
  RespClient client = Connect();
  Words ids(1024);
  for (std::string& id : ids) id = Open(client);
  EXPECT_THAT(client.Ask("FT.INFO i"), HasSubstr(R"("index_capacity" 1024 "index_total" 1024)"));
  EXPECT_THAT(Ask("FT.AGGREGATE i * WITHCURSOR COUNT 1"), HasSubstr("may have 1024 open cursors"));
  EXPECT_EQ(CursorIn(client.Ask("FT.CURSOR READ i " + ids[0])), ids[0]);
  for (const std::string& id : ids) ASSERT_EQ(client.Ask("FT.CURSOR DEL i " + id), "OK");
  EXPECT_EQ(client.Ask("FT.CURSOR DEL i " + ids[0]), "-ERR Cursor does not exist");

  // Each cursor holds over 300,000 bytes, and all of them may hold half of client-memory.
  settings.client_memory = 4u << 20;
  int opened = 0;
  std::string reply;
  do {
    reply = Ask("FT.AGGREGATE i * LOAD 1 @text SORTBY 1 @n WITHCURSOR COUNT 1");
  } while (reply.starts_with('[') && ++opened < 100);
  EXPECT_THAT(reply, HasSubstr("client-memory"));
  EXPECT_THAT(opened, testing::AllOf(testing::Ge(2), testing::Le(6)));
}

SIM_TEST(SearchCursorsTest, OnlyItsUserWithUnchangedRightsCanUseACursor) {
  AddDocuments(Connect(), 9);
  Ask("FT.CREATE other PREFIX 1 d: SCHEMA n NUMERIC\nFT.ALIASADD alias i");
  Ask("SELECT 1\nFT.CREATE i PREFIX 1 d: SCHEMA n NUMERIC");
  const std::string hash = *service::HashPassword("sand", 2);
  access.users = {{"ann", hash, {"d:"}, {}}, {"bob", hash, {"d:"}, {}}};
  server->ReplaceAccess(access);
  RespClient ann = Connect();
  ann.Ask("AUTH ann sand");
  const std::string id = Open(ann);
  for (const std::string subcommand : {"FT.CURSOR READ ", "FT.CURSOR DEL "}) {
    for (const std::string& lines :
         {"AUTH bob sand\n" + subcommand + "i ", "AUTH ann sand\n" + subcommand + "other ",
          "AUTH ann sand\nSELECT 1\n" + subcommand + "i "})
      EXPECT_THAT(Ask(lines + id), HasSubstr("OK, -ERR Cursor")) << lines;
  }
  EXPECT_THAT(Ask("AUTH bob sand\nFT.INFO i"), HasSubstr(R"("global_total" 0)"));
  EXPECT_THAT(Ask("AUTH ann sand\nFT.CURSOR READ alias " + id),
              StartsWith(R"(OK, [[2 ["n" "2"]])"));

  access.users[0].reads = {"e:"};
  server->ReplaceAccess(access);
  EXPECT_THAT(ann.Ask("FT.CURSOR READ i " + id), StartsWith("-NOPERM"));
  access.users[0].reads = {"d:", "e:"};
  server->ReplaceAccess(access);
  EXPECT_THAT(ann.Ask("FT.CURSOR READ i " + id), HasSubstr("rights have changed"));
}

SIM_TEST(SearchCursorsTest, ATransactionGetsAllRowsAsOnePage) {
  AddDocuments(Connect(), 2);
  EXPECT_EQ(Ask("MULTI\nHSET d:3 n 3\nFT.AGGREGATE i * LOAD 1 @n WITHCURSOR COUNT 1\nEXEC"),
            R"(OK, QUEUED, QUEUED, [1 [[3 ["n" "1"] ["n" "2"] ["n" "3"]] 0]])");
}

}  // namespace
}  // namespace beachdb::search_model::cursors_test
