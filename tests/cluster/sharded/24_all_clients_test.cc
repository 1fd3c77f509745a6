// Checks that CLIENT KILL, PAUSE and UNPAUSE cover all nodes, with and without shards.
#include <algorithm>
#include <cstddef>
#include <string>
#include <vector>

#include "commands/clients/acl_parser.h"
#include "tests/cluster/sharded/sharded_cluster.h"

namespace beachdb::cluster_test::all_clients_test {
namespace {

using testing::AllOf;
using testing::Not;

// Logs the user `u` in on each node, and returns the connections.
std::vector<RespClient> ConnectUserEverywhere(SimCluster& sim) {
  const auto rules = service::ParseAclFile(
      "user default on nopass ~* &* +@all\nuser u on >pw ~* +@all", service::FirstChannels::kNone);
  std::vector<RespClient> users;
  for (int i = 0; i < sim.size(); ++i) {
    sim.ServiceOf(i).users.Replace(*rules);
    EXPECT_EQ(users.emplace_back(sim.Connect(i)).Ask("AUTH u pw"), "OK");
  }
  return users;
}

// Returns a digit for each node, which is 1 if it holds writes back.
std::string PausedNodes(SimCluster& sim) {
  std::string digits;
  for (int i = 0; i < sim.size(); ++i) {
    const bool is_paused = sim.IsRunning(i) &&
                           sim.ServiceOf(i).pause.IsActive(sim.ServiceOf(i).clock.MonotonicNanos());
    digits += is_paused ? '1' : '0';
  }
  return digits;
}

std::string AddressOf(RespClient& client) {
  const std::string line = client.Ask("CLIENT INFO");
  const std::size_t begin = line.find("addr=") + 5;
  return line.substr(begin, line.find(' ', begin) - begin);
}

void AwaitVersion(SimCluster& sim) {
  for (int i = 0; i < sim.size(); ++i) {
    sim.WaitUntil("the node knows the cluster's version",
                  [&] { return sim.StatusOf(i).version == cluster::kProtocolVersion; });
  }
}

void FormUnsharded(SimCluster& sim) {
  sim.Form(3);
  AwaitVersion(sim);
}

void CheckKillOfAUser(SimCluster& sim) {
  for (int via = 0; via < sim.size(); ++via) {
    std::vector<RespClient> users = ConnectUserEverywhere(sim);
    RespClient bystander = sim.Connect(1);
    EXPECT_EQ(sim.Ask(via, "CLIENT KILL USER u\nPING"), std::to_string(sim.size()) + ", PONG");
    for (RespClient& client : users) EXPECT_EQ(client.Ask("PING"), RespClient::kClosed);
    EXPECT_EQ(bystander.Ask("PING"), "PONG");
  }
}

void CheckPauseOfWrites(SimCluster& sim) {
  const int last = sim.size() - 1;
  sim.DelayLink(last, 1, 50);
  ASSERT_EQ(sim.Ask(last, "CLIENT PAUSE 600000 WRITE"), "OK");
  EXPECT_EQ(PausedNodes(sim), std::string(static_cast<std::size_t>(sim.size()), '1'));
  std::vector<RespClient> writers;
  for (int i = 0; i <= last; ++i) {
    writers.emplace_back(sim.Connect(i)).Send("INCR n");
    sim.WaitUntil("the write is held", [&] { return sim.ServiceOf(i).blocked_clients == 1; });
    EXPECT_EQ(sim.Ask(i, "GET n"), "nil");
  }
  ASSERT_EQ(sim.Ask(1, "CLIENT UNPAUSE"), "OK");
  EXPECT_THAT(PausedNodes(sim), Not(HasSubstr("1")));
  for (RespClient& writer : writers) EXPECT_THAT(writer.Read(), testing::MatchesRegex("[1-4]"));
}

void CheckDeadNode(SimCluster& sim) {
  const std::vector<RespClient> users = ConnectUserEverywhere(sim);
  const auto names_it = AllOf(StartsWith("-ERR no answer within 3000 ms from node " + sim.IdOf(2)),
                              Not(HasSubstr(sim.IdOf(0))), Not(HasSubstr(sim.IdOf(1))));
  sim.CutPower(2);
  RespClient admin = sim.Connect(1, 4 * kSecond);
  admin.Send("CLIENT KILL USER u");
  EXPECT_EQ(sim.Ask(1, "CLIENT SETNAME other\nPING"), "OK, PONG");
  EXPECT_FALSE(admin.HasReply()) << "the other client must not have waited for this one";
  EXPECT_THAT(admin.Read(),
              AllOf(names_it, HasSubstr("closed: " + std::to_string(sim.size() - 1) + ")")));
  EXPECT_THAT(admin.Ask("CLIENT PAUSE 600000 WRITE"), names_it);
  EXPECT_THAT(PausedNodes(sim), StartsWith("110"));
  EXPECT_THAT(admin.Ask("BEACH.DEADLINE 400\nCLIENT UNPAUSE"), HasSubstr("within 300 ms"));
  sim.Start(2);
  sim.AwaitVoters(static_cast<int>(sim.StatusOf(1).voters()));
  EXPECT_EQ(sim.Ask(1, "CLIENT KILL USER u"), "0");
  EXPECT_THAT(PausedNodes(sim), Not(HasSubstr("1"))) << "a failed pause must not arrive later";
}

CLUSTER_TEST(AllClientsTest, KillClosesAUsersConnectionsOnAllNodes) {
  FormUnsharded(*this);
  CheckKillOfAUser(*this);
}

SHARDED_TEST(AllClientsTest, KillClosesAUsersConnectionsOnAllShardedNodes) {
  FormFixed();
  CheckKillOfAUser(*this);
}

CLUSTER_TEST(AllClientsTest, APauseHoldsOnAllNodesBeforeItsReply) {
  FormUnsharded(*this);
  CheckPauseOfWrites(*this);
}

SHARDED_TEST(AllClientsTest, APauseHoldsOnAllShardedNodesBeforeItsReply) {
  FormFixed();
  CheckPauseOfWrites(*this);
}

CLUSTER_TEST(AllClientsTest, APauseWaitsForTheWritesInProgressOnOtherNodes) {
  FormUnsharded(*this);
  const int slow = Follower(0);
  const int other = Follower(1);
  RespClient waiter = Connect(slow);
  waiter.Send("BLPOP jobs 0");
  Pass(100);
  DelayLink(slow, Leader(), 200);
  RespClient writer = Connect(slow);
  writer.Send("SET a 1");
  Pass(10);
  EXPECT_EQ(Ask(other, "CLIENT PAUSE 600000 WRITE\nGET a"), R"(OK, "1")");
  EXPECT_FALSE(waiter.HasReply());
}

CLUSTER_TEST(AllClientsTest, TheErrorNamesADeadNode) {
  FormUnsharded(*this);
  CheckDeadNode(*this);
}

SHARDED_TEST(AllClientsTest, TheErrorNamesADeadShardedNode) {
  FormFixed();
  CheckDeadNode(*this);
}

CLUSTER_TEST(AllClientsTest, APauseOfAllCommandsAnswersAndCanBeEndedOnAnotherNode) {
  FormUnsharded(*this);
  ASSERT_EQ(Ask(1, "CLIENT PAUSE 9223372036854775807"), "OK");
  RespClient reader = Connect(0);
  reader.Send("GET a");
  WaitUntil("the read is held", [&] { return ServiceOf(0).blocked_clients == 1; });
  EXPECT_EQ(Ask(2, "CLIENT UNPAUSE"), "OK");
  EXPECT_EQ(reader.Read(), "nil");
}

CLUSTER_TEST(AllClientsTest, ANodeThatReturnsInTimeGetsAPauseAndItsEndInOrder) {
  FormUnsharded(*this);
  Crash(2);
  WaitUntil("the link is down", [&] {
    const ClusterStatus status = StatusOf(1);
    return std::ranges::count(status.members, false, &cluster::MemberStatus::live) == 1;
  });
  RespClient first = Connect(1), second = Connect(1);
  first.Send("CLIENT PAUSE 600000 WRITE");
  WaitUntil("the pause has begun", [&] { return PausedNodes(*this) == "110"; });
  second.Send("CLIENT UNPAUSE");
  Start(2);
  EXPECT_EQ(first.Read(), "OK");
  EXPECT_EQ(second.Read(), "OK");
  EXPECT_EQ(PausedNodes(*this), "000");
}

CLUSTER_TEST(AllClientsTest, AnIdMeansOnlyAConnectionOfTheSameNode) {
  FormUnsharded(*this);
  for (int i = 0; i < 3; ++i) ServiceOf(i).last_connection = 1000;
  std::vector<RespClient> users = ConnectUserEverywhere(*this);
  EXPECT_EQ(Ask(1, "CLIENT KILL ID 1001 USER u"), "1");
  EXPECT_EQ(users[1].Ask("PING"), RespClient::kClosed);
  EXPECT_EQ(users[0].Ask("CLIENT ID"), "1001");
}

CLUSTER_TEST(AllClientsTest, TheOtherFiltersApplyOnEveryNode) {
  FormUnsharded(*this);
  std::vector<RespClient> users = ConnectUserEverywhere(*this);
  RespClient subscriber = Connect(2);
  subscriber.Ask("SUBSCRIBE c");
  EXPECT_EQ(Ask(0, "CLIENT KILL USER u MAXAGE 1000\nCLIENT KILL LADDR elsewhere:1"), "0, 0");
  EXPECT_EQ(Ask(0, "CLIENT KILL TYPE pubsub"), "1");
  EXPECT_EQ(subscriber.Read(), RespClient::kClosed);
  EXPECT_EQ(Ask(0, "CLIENT KILL elsewhere:1"), "-ERR No such client");
  EXPECT_EQ(Ask(0, "CLIENT KILL " + AddressOf(users[1])), "OK");
  EXPECT_EQ(users[1].Ask("PING"), RespClient::kClosed);
  Crash(1);
  EXPECT_EQ(Ask(0, "CLIENT KILL ADDR " + AddressOf(users[0])), "1") << "it needs no other node";
}

CLUSTER_TEST(AllClientsTest, ACallerThatKillsItselfGetsTheTotalFirst) {
  FormUnsharded(*this);
  std::vector<RespClient> users = ConnectUserEverywhere(*this);
  DelayLink(1, 2, 50);
  EXPECT_EQ(users[1].Ask("CLIENT KILL USER u SKIPME no\nPING"), "3, (closed)");
}

CLUSTER_TEST(AllClientsTest, AClientOfRedisClusterAddressesOneNode) {
  node(AddNode()).settings.redis_cluster_port = Port(0) + 1000;
  node(AddNode()).settings.redis_cluster_mode = 1;
  FormUnsharded(*this);
  const std::vector<RespClient> users = ConnectUserEverywhere(*this);
  const std::string commands = "CLIENT KILL USER u\nCLIENT PAUSE 600000 WRITE";
  EXPECT_EQ(RespClient(clients, Port(0) + 1000).Ask(commands), "1, OK");
  EXPECT_EQ(Ask(1, commands), "1, OK");
  EXPECT_EQ(PausedNodes(*this), "110");
}

CLUSTER_TEST(AllClientsTest, TheCommandsStayOnOneNodeUntilAllAreUpgraded) {
  node(AddNode()).version = cluster::kOldestVersion;
  Form(3);
  const std::vector<RespClient> users = ConnectUserEverywhere(*this);
  EXPECT_EQ(Ask(1, "CLIENT KILL USER u\nCLIENT PAUSE 600000 WRITE"), "1, OK");
  EXPECT_EQ(PausedNodes(*this), "010");
}

}  // namespace
}  // namespace beachdb::cluster_test::all_clients_test
