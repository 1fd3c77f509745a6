// Checks the answers that an operator gets from BEACH.CLUSTER.
#include <string>

#include "tests/cluster/simulated/scenario_steps.h"
#include "tests/cluster/simulated/sim_cluster.h"

namespace beachdb::cluster_test {
namespace {

using testing::AllOf;

// Sends a REPLACE of `member`, which waits for a new node on a maintenance thread of node 0.
RespClient BeginReplace(SimCluster& sim, const std::string& member, int deadline_ms = 0) {
  RespClient client = sim.Connect(0);
  EXPECT_EQ(client.Ask("BEACH.DEADLINE " + std::to_string(deadline_ms)), "OK");
  client.Send("BEACH.CLUSTER REPLACE " + member);
  sim.Pass(50);
  EXPECT_FALSE(client.HasReply());
  return client;
}

// Crashes node 2, and returns its ID once node 0 has noticed that.
std::string LoseAMember(SimCluster& sim) {
  std::string id = sim.IdOf(2);
  sim.Crash(2);
  sim.WaitUntil("the member is silent", [&] {
    return testing::Value(sim.Ask(0, "BEACH.CLUSTER STATUS"), HasSubstr("silent"));
  });
  return id;
}

CLUSTER_TEST(OperatorTest, TheStatusDoesNotWaitForAMaintenanceThread) {
  Form(3);
  const std::string lost = LoseAMember(*this);
  const RespClient one = BeginReplace(*this, lost), two = BeginReplace(*this, lost);
  EXPECT_THAT(Connect(0, 100 * kMillisecond).Ask("BEACH.CLUSTER STATUS"), HasSubstr("Not healthy"));
}

CLUSTER_TEST(OperatorTest, ARequestEndsWhenItsDeadlineHasPassed) {
  Form(3);
  const std::string lost = LoseAMember(*this);
  RespClient one = BeginReplace(*this, lost, 200), two = BeginReplace(*this, lost, 200);
  EXPECT_EQ(Connect(0, 2 * kSecond).Ask("BEACH.FLUSH"), "OK");
  EXPECT_THAT(one.Read(), StartsWith("-UNKNOWN"));
}

CLUSTER_TEST(OperatorTest, ARequestEndsWhenItsClientHasGone) {
  Form(3);
  const std::string lost = LoseAMember(*this);
  BeginReplace(*this, lost);
  BeginReplace(*this, lost);
  EXPECT_EQ(Connect(0, 2 * kSecond).Ask("BEACH.FLUSH"), "OK");
}

CLUSTER_TEST(OperatorTest, AComparisonFailsUnlessAllMembersTakePart) {
  Form(3);
  const std::string lost = LoseAMember(*this);
  EXPECT_THAT(Ask(1, "BEACH.CLUSTER COMPARE"),
              AllOf(StartsWith("-"), HasSubstr("only 2 of 3 replicas"),
                    HasSubstr(lost + " did not take part")));
  Start(2);
  ExpectEqualReplicas(*this, 3);
}

CLUSTER_TEST(OperatorTest, ReplacingAMemberThatWasReplacedAutomaticallyChangesNothing) {
  settings.raft_log_size = 1u << 20;
  Form(3);
  const std::string lost = IdOf(2);
  Wipe(2);
  Start(2);
  WaitUntil("the new node is a voter", [&] { return StatusOf(2).role == Role::kFollower; });
  AwaitVoters(3);
  const std::string successor = IdOf(2);
  EXPECT_THAT(Ask(1, "BEACH.CLUSTER REPLACE " + PeerAddress(2)),
              AllOf(HasSubstr("nothing to replace"), testing::Not(HasSubstr("remove"))));

  Restart(1);
  // The restarted node has not heard the new node yet, and must not take it for a lost one.
  EXPECT_THAT(Ask(1, "BEACH.CLUSTER REPLACE " + PeerAddress(2)), HasSubstr("is alive"));
  EXPECT_THAT(Ask(1, "BEACH.CLUSTER REPLACE " + lost), HasSubstr(lost + " was removed"));
  EXPECT_THAT(Ask(1, "BEACH.CLUSTER REPLACE ffffffffffffffff"),
              AllOf(StartsWith("-ERR"), HasSubstr("names no member"), HasSubstr("already")));
  AwaitVoters(3);
  EXPECT_EQ(IdOf(2), successor);
}

CLUSTER_TEST(OperatorTest, AnAddressThatTwoMembersShareNamesTheSilentOneForReplacement) {
  settings.snapshot_rate = 64u << 10;
  Form(3);
  WriteBeyondTheLog(*this, "key");
  const std::string lost = IdOf(2);
  Wipe(2);
  Start(2);
  WaitUntil("the new node is a learner", [&] { return StatusOf(0).members.size() == 4; });
  EXPECT_THAT(Ask(0, "BEACH.CLUSTER REPLACE " + PeerAddress(2)), HasSubstr(lost + " was removed"));
  AwaitVoters(3);
}

}  // namespace
}  // namespace beachdb::cluster_test
