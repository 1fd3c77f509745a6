// PUBLISH counts and reaches exactly the current subscribers, on every reactor.
#include <string>
#include <vector>

#include "tests/server/simulated/scenario.h"

namespace beachdb::server_test::pubsub_test {
namespace {

using namespace scenario;  // NOLINT(*-using-namespace)

SIM_TEST(PubsubTest, EveryWayToJoinOrLeaveChangesTheReceiversAtOnce) {
  settings.reactors = 2;
  Restart(*this);
  RespClient publisher = Connect();
  for (const std::string prefix : {"", "P"}) {
    RespClient stays = ConnectAfter(*this, prefix + "SUBSCRIBE c");
    for (const std::string& leave : std::vector<std::string>{
             prefix + "UNSUBSCRIBE c", prefix + "UNSUBSCRIBE", "RESET", "QUIT", ""}) {
      SCOPED_TRACE(leave);
      std::vector<RespClient> leaves;
      leaves.push_back(ConnectAfter(*this, prefix + "SUBSCRIBE c\n" + prefix + "SUBSCRIBE c"));
      EXPECT_EQ(publisher.Ask("PUBLISH c both"), "2");
      EXPECT_THAT(leaves[0].Read(), HasSubstr("both"));
      if (!leave.empty()) leaves[0].Ask(leave);
      if (leave.empty() || leave == "QUIT") leaves.clear();
      Pass();
      EXPECT_EQ(publisher.Ask("PUBLISH c one"), "1");
      EXPECT_THAT(stays.Read(2), testing::MatchesRegex(".*both.*one.*"));
      for (RespClient& client : leaves) EXPECT_EQ(client.Ask("PING"), "PONG");
    }
    stays.Ask("RESET");
    EXPECT_EQ(publisher.Ask("PUBLISH c none\nPUBSUB CHANNELS\nPUBSUB NUMPAT"), "0, [], 0");
  }
}

SIM_TEST(PubsubTest, ChannelsAndPatternsOfTheSameNameAreIndependent) {
  RespClient client = ConnectAfter(*this, "SUBSCRIBE c\nPSUBSCRIBE c\nPSUBSCRIBE d*");
  EXPECT_EQ(Ask("SELECT 4\nPUBLISH c x"), "OK, 2");
  EXPECT_EQ(client.Read(2), R"(["message" "c" "x"], ["pmessage" "c" "c" "x"])");
  EXPECT_EQ(AskBrief(client, "GET a\nUNSUBSCRIBE"), R"(-ERR, ["unsubscribe" "c" 2])");
  EXPECT_EQ(Ask("PUBLISH c y\nPUBSUB NUMSUB c\nPUBSUB NUMPAT"), R"(1, ["c" 0], 2)");
}

}  // namespace
}  // namespace beachdb::server_test::pubsub_test
