// Checks the writes that a follower forwards to the leader: each is applied exactly once, and with
// the rights and the memory limit of its client.
#include <string>
#include <utility>

#include "service/auth/users.h"
#include "tests/cluster/simulated/job_steps.h"
#include "tests/cluster/simulated/scenario_steps.h"
#include "tests/cluster/simulated/sim_cluster.h"

namespace beachdb::cluster_test {
namespace {

enum class LostMessage : std::uint8_t { kRequest, kReply };
enum class Interruption : std::uint8_t { kBrokenLink, kFailover };

// Has a follower forward a transaction that increments a counter and returns `value`, and loses a
// message of that exchange. Checks that the counter ends at 1, and returns the reply to EXEC.
std::string IncrementDespite(SimCluster& sim, Interruption interruption, LostMessage lost,
                             const std::string& value) {
  const int leader = sim.Leader(), follower = sim.Follower();
  RespClient client = sim.Connect(follower);
  EXPECT_EQ(client.AskWords({"MSET", "n", "0", "value", value}), "OK");
  lost == LostMessage::kRequest ? sim.Block(follower, leader) : sim.Block(leader, follower);
  client.Send("MULTI\nINCR n\nGET value\nEXEC");
  sim.Pass(20);
  EXPECT_EQ(sim.Ask(leader, "GET n"), lost == LostMessage::kRequest ? "\"0\"" : "\"1\"");
  sim.ResetLinks(leader, follower);
  if (interruption == Interruption::kFailover) sim.Crash(leader);
  sim.Heal();

  EXPECT_EQ(client.Read(3), "OK, QUEUED, QUEUED");
  const std::string reply = client.Read();
  if (interruption == Interruption::kFailover) sim.Start(leader);
  sim.AwaitVoters(3);
  EXPECT_EQ(client.Ask("GET n"), "\"1\"");
  return reply;
}

void ExpectExactlyOnce(SimCluster& sim, Interruption interruption) {
  sim.Form(3);
  const std::string large(10'000, 'v');  // The log records only replies of up to 8 KiB.
  EXPECT_EQ(IncrementDespite(sim, interruption, LostMessage::kRequest, "v"), "[1 \"v\"]");
  EXPECT_EQ(IncrementDespite(sim, interruption, LostMessage::kReply, "v"), "[1 \"v\"]");
  EXPECT_TRUE(IncrementDespite(sim, interruption, LostMessage::kRequest, large) ==
              "[1 \"" + large + "\"]");
  EXPECT_THAT(IncrementDespite(sim, interruption, LostMessage::kReply, large).substr(0, 200),
              StartsWith("-UNKNOWN"));
}

CLUSTER_TEST(ForwardingTest, AWriteIsAppliedExactlyOnceAcrossABrokenLink) {
  ExpectExactlyOnce(*this, Interruption::kBrokenLink);
}

CLUSTER_TEST(ForwardingTest, AWriteIsAppliedExactlyOnceAcrossAFailover) {
  ExpectExactlyOnce(*this, Interruption::kFailover);
}

CLUSTER_TEST(ForwardingTest, AValueOfSeveralMebibytesIsForwardedInBothDirections) {
  Form(3);
  const std::string value = std::string(2u << 20, 'v') + "end";
  EXPECT_EQ(Connect(1).AskWords({"SET", "large", value}), "OK");
  EXPECT_TRUE(Ask(2, "GETDEL large") == '"' + value + '"');
}

CLUSTER_TEST(ForwardingTest, AReplyCountsAgainstTheMemoryOfTheFollower) {
  Form(3);
  EXPECT_EQ(Ask(0, "SETRANGE large 400000 x"), "400001");
  ServiceOf(1).settings.client_memory = 256u << 10;
  EXPECT_THAT(Ask(1, "MULTI\nGET large\nEXEC").substr(0, 200), HasSubstr("client-memory"));
  EXPECT_EQ(Ask(1, "INCR n"), "1");
}

// The nodes of the next two tests keep their own users, because one of them is older.
CLUSTER_TEST(ForwardingTest, AnAnonymousClientGetsNoRightsOnALeaderWithUsers) {
  node(AddNode()).version = cluster::kOldestVersion;
  node(0).access.users = {
      {.name = "default", .password_hash = *service::HashPassword("root", 2), .admin = true}};
  Form(3);
  EXPECT_THAT(Ask(1, "SET a 1"), testing::ContainsRegex("^-NO(AUTH|PERM)"));
  EXPECT_THAT(Ask(1, "MULTI\nSET a 1\nEXEC"), StartsWith("OK, QUEUED, -"));
  EXPECT_EQ(Ask(0, "AUTH root\nGET a"), "OK, nil");
}

CLUSTER_TEST(ForwardingTest, TheLeaderChecksTheRightsAgainstItsOwnUsers) {
  const std::string hash = *service::HashPassword("till", 2);
  for (int i = 0; i < 3; ++i)
    node(AddNode()).access.users = {{"shop", hash, {""}, {i == 0 ? "shop:" : ""}}};
  node(0).version = cluster::kOldestVersion;
  Form(3);
  EXPECT_THAT(Ask(1, "AUTH shop till\nSET shop:a 1\nSET other 1"), StartsWith("OK, OK, -NOPERM"));
}

CLUSTER_TEST(ForwardingTest, AFollowerConfirmsAPopWithoutTheRightsOfAUser) {
  settings.job_queues = "key:q";
  const std::string hash = *service::HashPassword("till", 2);
  for (int i = 0; i < 3; ++i) node(AddNode()).access.users = {{"shop", hash, {"q"}, {"q"}}};
  Form(3);
  RespClient worker = Connect(1);
  EXPECT_EQ(worker.Ask("AUTH shop till"), "OK");
  // The log omits a reply of this size, so only the leader's message has the ticket.
  ExpectConfirmedPop(*this, std::move(worker), "q", 0, std::string(10'000, 'j'));
}

CLUSTER_TEST(ForwardingTest, TheLogHasTheTicketOfALostReply) {
  settings.job_queues = "key:q";
  Form(3);
  RespClient worker = Connect(1);
  EXPECT_EQ(worker.Ask("RPUSH q job"), "1");
  Block(0, 1);
  worker.Send("LPOP q");
  WaitUntil("the pop is committed", [&] { return ServiceOf(0).jobs.written == 1; });
  ResetLinks(0, 1);
  Crash(0);
  Heal();
  EXPECT_EQ(worker.Read(), "\"job\"");
  ConfirmByNextPop(*this, worker, "q", LeaderOtherThan(0));
}

CLUSTER_TEST(ForwardingTest, TheLogOmitsAReplyWhoseTicketIsTooLargeAndTheJobReturns) {
  settings.job_queues = "q*";
  settings.job_queues_hold = 4 * kSecond;
  Form(3);
  const std::string queue(9000, 'q');
  RespClient worker = Connect(1);
  EXPECT_EQ(Ask(1, "RPUSH " + queue + " job"), "1");
  Block(0, 1);
  worker.Send("LPOP " + queue);
  WaitUntil("the pop is committed", [&] { return ServiceOf(0).jobs.written == 1; });
  ResetLinks(0, 1);
  Heal();
  EXPECT_EQ(worker.Read(), RespClient::kClosed);
  EXPECT_THAT(Ask(1, "BLPOP " + queue + " 20"), testing::EndsWith("\"job\"]"));
}

}  // namespace
}  // namespace beachdb::cluster_test
