// Tests the random pops of a large set, which share their seeks within a turn.
#include <set>

#include "tests/server/simulated/collection_checks.h"

namespace beachdb::server_test {
namespace {

SIM_TEST(SetPopTest, PopsOfOneTurnReturnDistinctLivingMembersFromAllOver) {
  Ask("SADD s" + Numbers(4000));
  // After the first pop, every member below 1000 goes, including any that the pop has set aside.
  std::string commands = "SPOP s\nSREM s" + Numbers(1000);
  for (int i = 0; i < 600; ++i) commands += "\nSPOP s";
  RespClient client = Connect();
  const int first = std::stoi(client.Send(commands).Read().substr(1));
  EXPECT_EQ(client.Read(), first < 1000 ? "999" : "1000");
  std::set<int> popped = {first};
  int low = 0;
  for (int i = 0; i < 600; ++i) {
    const int member = std::stoi(client.Read().substr(1));
    EXPECT_TRUE(member >= 1000 && popped.insert(member).second) << member;
    low += member < 2500 ? 1 : 0;
  }
  EXPECT_NEAR(low, 300, 60);
  EXPECT_EQ(ExpectSoundCollections(db()).elements, first < 1000 ? 2400u : 2399u);
}

}  // namespace
}  // namespace beachdb::server_test
