// Tests HNSW fields that are large enough for their queries to use the cells: with expiry and a
// full disk, through a failover and an upgrade, and with shards.
#include <string>

#include <fmt/format.h>

#include "search/catalog.h"
#include "service/search/check_indexes.h"
#include "tests/cluster/sharded/sharded_cluster.h"
#include "tests/server/simulated/collection_checks.h"
#include "tests/server/simulated/sim_server.h"
#include "types/snapshot_records.h"

namespace beachdb::server_test::cells_test {
namespace {

using cluster_test::ShardedCluster;
using cluster_test::SimCluster;
using testing::IsEmpty;
using testing::Not;

// Small cells let a small index use them.
constexpr const char* kCreate =
    "FT.CREATE i SCHEMA v VECTOR HNSW 8 M 2 TYPE UINT8 DIM 6 DISTANCE_METRIC L2 n NUMERIC";

// Stores the keys 1 to 4500. The vector of each has the digits of its number in base 5, as the
// characters 0, B, T, f and x.
void Fill(RespClient client, int database = 0) {
  client.Ask(fmt::format("SELECT {}\n{}", database, kCreate));
  for (int first = 1; first <= 4500; first += 500) {
    ASSERT_EQ(client.AskWords({"EVAL", R"lua(
      for n = ARGV[1], ARGV[1] + 499 do
        local word, rest = '', n
        for i = 1, 6 do word, rest = word .. string.char(48 + rest % 5 * 18), math.floor(rest / 5) end
        redis.call('HSET', n, 'v', word, 'n', n)
      end
      return 1)lua",
                               "0", std::to_string(first)}),
              "1");
  }
}

// The key 7 is the nearest to this vector, and the key 8 the second nearest.
constexpr const char* kNearest =
    "FT.SEARCH i '*=>[KNN 2 @v $q]' PARAMS 2 q ZB0000 NOCONTENT DIALECT 2";
constexpr const char* kNearestReply = R"([2 "7" "8"])";
constexpr const char* kPlan = "FT.EXPLAIN i '*=>[KNN 2 @v $q]' PARAMS 2 q ZB0000 DIALECT 2";
constexpr const char* kProfile =
    "FT.PROFILE i SEARCH QUERY '*=>[KNN 2 @v $q]' PARAMS 2 q ZB0000 DIALECT 2";

void ExpectSound(const Db& db) {
  EXPECT_THAT(service::CheckCollectionsAndIndexes(db).value(), IsEmpty());
}

SIM_TEST(SearchCellsTest, ExpiredVectorsAreMaskedAndTheResultStaysFull) {
  Fill(Connect());
  EXPECT_THAT(Ask(kPlan), HasSubstr("scans the nearest cells"));
  EXPECT_THAT(Ask(kProfile), HasSubstr("this result is approximate"));
  EXPECT_EQ(Ask(kNearest), kNearestReply);
  EXPECT_EQ(Ask("FT.SEARCH i '@n:[8 +inf]=>[KNN 1 @v $q]' PARAMS 2 q ZB0000 NOCONTENT DIALECT 2"),
            R"([1 "8"])");
  Ask("EVAL \"for n = 8, 4499 do redis.call('PEXPIRE', n, 500) end\" 0\nHPEXPIRE 7 500 FIELDS 1 v");
  Pass(501);
  EXPECT_THAT(Ask("FT.SEARCH i '*=>[KNN 10 @v $q]' PARAMS 2 q ZB0000 NOCONTENT DIALECT 2"),
              testing::AllOf(StartsWith("[7 "), HasSubstr("4500"), Not(HasSubstr(R"("7")"))));
  Pass(20'000);
  EXPECT_THAT(Ask(kPlan), HasSubstr("scans all codes"));
  EXPECT_THAT(Ask(kProfile), HasSubstr("this result is exact"));
  CutPower();
  ExpectSound(db());
}

SIM_TEST(SearchCellsTest, DocumentsWithThousandsOfVectorsCostNoMoreThanTheirVectors) {
  settings.max_request_size = 16u << 20;
  Ask("FT.CREATE i ON JSON SCHEMA $[*] AS v VECTOR HNSW 6 TYPE UINT8 DIM 6 DISTANCE_METRIC L2");
  const auto work_of = [this](const char* key, int count) {
    std::string text = "[[90,66,48,48,48,48]";
    for (int n = 1; n < count; ++n)
      text += fmt::format(",[{},{},{},{},1,1]", n % 7, n % 251, n % 13, n % 97);
    const std::uint64_t before = db().GetStats().user_bytes_written;
    EXPECT_EQ(Connect().AskWords({"JSON.SET", key, "$", text + "]"}), "OK");
    return db().GetStats().user_bytes_written - before;
  };
  const std::uint64_t small = work_of("7", 500);
  EXPECT_LT(work_of("8", 5000), 20 * small);
  work_of("9", 5000);
  EXPECT_EQ(Ask(std::string("DEL 9\n") + kNearest), std::string("1, ") + kNearestReply);
  ExpectSound(db());
}

SIM_TEST(SearchCellsTest, APatternHasTheSameScoreInTheFilterOfNeighbours) {
  Ask("FT.CREATE i SCHEMA t TEXT v VECTOR FLAT 6 TYPE UINT8 DIM 1 DISTANCE_METRIC L2");
  Ask("EVAL \"for n = 1, 4000 do redis.call('HSET', n, 'v', 'a', 't', n % 3 == 1 and 'app' .. n or "
      "'pear') end\" 0");
  const std::string alone = Ask("FT.SEARCH i app* WITHSCORES NOCONTENT LIMIT 0 1");
  EXPECT_THAT(Ask("FT.SEARCH i 'app*=>[KNN 1 @v $q]' PARAMS 2 q a WITHSCORES NOCONTENT DIALECT 2"),
              testing::EndsWith(alone.substr(alone.find(' '))));
}

SIM_TEST(SearchCellsTest, AFullDiskAdmitsTheDeletionOfVectors) {
  Fill(Connect());
  CutPower();
  fs.Inject({.ops = {FileOp::kAllocate}, .name = "RESERVE", .code = Code::kNoSpace});
  Ask("DEL nothing\nBEACH.DELRANGE y z\nBEACH.FLUSH\nBEACH.DELRANGE y z");
  ASSERT_THAT(Ask("HSET new v 000000"), HasSubstr("TRYAGAIN no space"));
  for (int n = 9; n < 300; ++n) ASSERT_EQ(Ask(fmt::format("DEL {}", n)), "1");
  EXPECT_EQ(Ask(kNearest), kNearestReply);
  ExpectSound(db());
}

CLUSTER_TEST(SearchCellsTest, AnIndexOfTheOldFormatGetsItsCellsAndKeepsThemInAFailover) {
  node(AddNode()).version = cluster::kOldestVersion;
  Form(3);
  Fill(Connect(0));
  EXPECT_THAT(Ask(1, kPlan), HasSubstr("scans all codes"));
  node(0).version = cluster::kProtocolVersion;
  Restart(0);
  WaitUntil("the index has cells", [&] {
    Pass(200);
    EXPECT_EQ(Ask(1, kNearest), kNearestReply);
    return Ask(1, kPlan).find("scans the nearest cells") != std::string::npos;
  });
  const int leader = Leader();
  Crash(leader);
  LeaderOtherThan(leader);
  EXPECT_EQ(Ask(Follower(), std::string("HSET new v ZB0000\nDEL 7\n") + kNearest),
            R"(1, 1, [2 "new" "8"])");
  ExpectSound(*ShardOf(Leader()).db.Current());
}

SHARDED_TEST(SearchCellsTest, ANodeWithoutAReplicaSearchesTheCellsAfterASplit) {
  FormFixed();
  Fill(Connect(0), /*database=*/1);
  Split(6);
  AwaitSettled();
  EXPECT_THAT(Ask(kOutsider, std::string("SELECT 1\n") + kPlan), HasSubstr("the nearest cells"));
  EXPECT_EQ(Ask(kOutsider, std::string("SELECT 1\n") + kNearest),
            std::string("OK, ") + kNearestReply);
}

}  // namespace
}  // namespace beachdb::server_test::cells_test
