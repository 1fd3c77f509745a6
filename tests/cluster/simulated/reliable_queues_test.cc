// Checks the idempotent XADD and CLAIM across failovers and upgrades.
#include <string>

#include <fmt/format.h>

#include "tests/cluster/simulated/sim_cluster.h"

namespace beachdb::cluster_test {
namespace {

// The leader crashes ever later after the request, so that the first attempt is sometimes lost,
// and sometimes committed without the producer's knowledge.
CLUSTER_TEST(ClusterReliableQueuesTest, ARetriedMessageIsAddedOnceWheneverTheLeaderCrashes) {
  constexpr int kMessages = 8;
  Form(3);
  int duplicates = 0;
  for (int i = 0; i < kMessages; ++i) {
    const std::string add = fmt::format("XADD s IDMP shop {0} * order {0}", i);
    const int leader = Leader(), other = Follower();
    RespClient producer = Connect(leader);
    producer.Send(add);
    if (i > 0) Pass(i);
    Crash(leader);
    LeaderOtherThan(leader);
    if (Ask(other, "XLEN s") != std::to_string(i)) ++duplicates;
    const std::string id = Ask(other, add);
    EXPECT_EQ(Ask(other, "XLEN s\nXREVRANGE s + - COUNT 1"),
              fmt::format(R"({}, [[{} ["order" "{}"]]])", i + 1, id, i));
    Restart(leader);
    AwaitVoters(3);
  }
  EXPECT_THAT(duplicates, testing::AllOf(testing::Gt(0), testing::Lt(kMessages)));
  EXPECT_THAT(Ask(0, "XINFO STREAM s"),
              HasSubstr(fmt::format(R"("iids-duplicates" {} )", duplicates)));
}

CLUSTER_TEST(ClusterReliableQueuesTest, ADuplicateOfAnUncommittedMessageGetsNoId) {
  Form(3);
  RespClient first = Connect(0), second = Connect(0);
  Isolate(0);
  first.Send("XADD s IDMP p i * f v");
  Pass(10);
  second.Send("XADD s IDMP p i * f v");
  Pass(100);
  EXPECT_FALSE(second.HasReply());
  const std::string id = Ask(LeaderOtherThan(0), "XADD s IDMP p i * f v");
  Heal();
  EXPECT_THAT(second.Read(), testing::AnyOf(id, testing::StartsWith("-")));
  EXPECT_EQ(Ask(0, "XLEN s"), "1");
}

CLUSTER_TEST(ClusterReliableQueuesTest, ABlockedClaimKeepsItsTimeAcrossAFailover) {
  Form(3);
  Ask(0, "XADD s 1 f v\nXGROUP CREATE s g 0\nXREADGROUP GROUP g dead STREAMS s >");
  RespClient worker = Connect(1);
  worker.Send("XREADGROUP GROUP g c BLOCK 0 CLAIM 3000 STREAMS s >");
  Pass(100);
  Crash(0);
  EXPECT_THAT(worker.Read(), testing::ContainsRegex("1-0.* 30[0-9][0-9] 1]"));
}

}  // namespace
}  // namespace beachdb::cluster_test
