// Checks that a change of the users holds on all nodes, with and without shards.
#include <string>
#include <vector>

#include "commands/clients/acl_parser.h"
#include "tests/cluster/sharded/sharded_cluster.h"

namespace beachdb::cluster_test::users_test {
namespace {

using testing::EndsWith;
using testing::Not;

std::vector<service::User> UsersOf(const std::string& text) {
  return service::ParseAclFile(text, service::FirstChannels::kAll).value();
}

void Configure(SimCluster& sim, int i, const std::string& text) {
  sim.node(i).access.users = UsersOf(text);
  if (sim.IsRunning(i)) sim.node(i).server->ReplaceAccess(sim.node(i).access);
}

void AwaitStoredUsers(SimCluster& sim) {
  sim.WaitUntil("all nodes have the same stored users", [&] {
    const std::uint64_t first = sim.ServiceOf(0).users.revision().number;
    for (int i = 0; i < sim.size(); ++i) {
      if (sim.ServiceOf(i).users.revision().number != first || !sim.ServiceOf(i).ready())
        return false;
    }
    return first != 0;
  });
}

// Gives the cluster the user "shop" with the password "old".
void AddShop(SimCluster& sim) {
  for (int i = 0; i < sim.size(); ++i) {
    sim.WaitUntil("the node knows the cluster's version",
                  [&] { return sim.StatusOf(i).version == cluster::kProtocolVersion; });
  }
  ASSERT_EQ(sim.Ask(1, "ACL SETUSER shop on >old ~* &* +@all"), "OK");
}

void CheckChangesHoldEverywhere(SimCluster& sim) {
  AddShop(sim);
  for (int via = 0; via < sim.size(); ++via) {
    const std::uint64_t began = sim.NowMs();
    ASSERT_EQ(sim.Ask(via, "ACL SETUSER u on >pw ~a +get"), "OK");
    EXPECT_LT(sim.NowMs() - began, 1000u);
    std::vector<RespClient> clients;
    for (int i = 0; i < sim.size(); ++i)
      EXPECT_EQ(clients.emplace_back(sim.Connect(i)).Ask("AUTH u pw\nGET a"), "OK, nil");
    ASSERT_EQ(sim.Ask(via, "ACL SETUSER u resetkeys"), "OK");
    for (RespClient& client : clients) EXPECT_THAT(client.Ask("GET a"), StartsWith("-NOPERM"));
    ASSERT_EQ(sim.Ask(via, "ACL DELUSER u nobody"), "1");
    for (RespClient& client : clients) EXPECT_EQ(client.Read(), RespClient::kClosed);
  }
}

void CheckRotation(SimCluster& sim) {
  AddShop(sim);
  std::vector<RespClient> clients;
  for (int i = 0; i < sim.size(); ++i)
    EXPECT_EQ(clients.emplace_back(sim.Connect(i)).Ask("AUTH shop old\nMULTI"), "OK, OK");
  RespClient worker = sim.Connect(2);
  EXPECT_EQ(worker.Send("AUTH shop old\nBLPOP jobs 0").Read(), "OK");
  ASSERT_EQ(sim.Ask(0, "ACL SETUSER shop >new\nACL SETUSER shop <old"), "OK, OK");
  for (int i = 0; i < sim.size(); ++i) {
    EXPECT_EQ(clients[i].Ask("SET a 1\nEXEC"), "QUEUED, [OK]");
    EXPECT_THAT(sim.Ask(i, "AUTH shop new\nAUTH shop old"), StartsWith("OK, -WRONGPASS"));
  }
  EXPECT_EQ(sim.Ask(0, "RPUSH jobs 1"), "1");
  EXPECT_EQ(worker.Read(), R"(["jobs" "1"])");
}

void CheckCutOffNode(SimCluster& sim, int cut_off) {
  AddShop(sim);
  RespClient reader = sim.Connect(cut_off);
  EXPECT_EQ(reader.Ask("AUTH shop old\nREADONLY\nGET a"), "OK, OK, nil");
  sim.Isolate(cut_off);
  const std::uint64_t began = sim.NowMs();
  ASSERT_EQ(sim.Ask((cut_off + 1) % 3, "ACL SETUSER shop resetpass >new -get"), "OK");
  EXPECT_LT(sim.NowMs() - began, 5000u);
  EXPECT_THAT(reader.Ask("GET a"), StartsWith("-TRYAGAIN"));
  EXPECT_THAT(sim.Ask(cut_off, "CONFIG SET slow-request 1s"), StartsWith("-TRYAGAIN"));
  EXPECT_FALSE(sim.ServiceOf(cut_off).ready());

  // The node checks a login against its last known users, but that login does not last.
  RespClient late = sim.Connect(cut_off);
  EXPECT_EQ(late.Ask("AUTH shop old\nPING"), "OK, PONG");
  EXPECT_THAT(late.Ask("INFO server"), HasSubstr("redis_version"));
  EXPECT_THAT(late.Ask("BEACH.CLUSTER STATUS"), HasSubstr("Not healthy"));
  sim.Heal();
  AwaitStoredUsers(sim);
  EXPECT_THAT(late.Ask("ACL WHOAMI"), Not(HasSubstr("shop")));
}

CLUSTER_TEST(ClusterUsersTest, AChangeHoldsEverywhereWhenItIsAcknowledged) {
  Form(3);
  CheckChangesHoldEverywhere(*this);
}

SHARDED_TEST(ShardedUsersTest, AChangeHoldsEverywhereWhenItIsAcknowledged) {
  FormFixed();
  CheckChangesHoldEverywhere(*this);
}

CLUSTER_TEST(ClusterUsersTest, ARotationCausesNoError) {
  Form(3);
  CheckRotation(*this);
}

SHARDED_TEST(ShardedUsersTest, ARotationCausesNoError) {
  FormFixed();
  CheckRotation(*this);
}

CLUSTER_TEST(ClusterUsersTest, ACutOffLeaderDelaysAChangeAndStopsServing) {
  Form(3);
  CheckCutOffNode(*this, Leader());
}

SHARDED_TEST(ShardedUsersTest, ACutOffLeaderDelaysAChangeAndStopsServing) {
  FormFixed();
  CheckCutOffNode(*this, LeaderOf(4));
}

SHARDED_TEST(ShardedUsersTest, TheOtherShardsServeWithoutTheFirst) {
  FormFixed();
  AddShop(*this);
  GrowTo(5);
  Move(4, 0, 3);
  Move(4, 1, 4);
  AwaitSettled();
  Crash(3);
  Crash(4);
  for (int second = 0; second < 10; ++second, Pass(1000))
    ASSERT_EQ(Ask(0, "AUTH shop old\nSET " + KeyIn(7, "a") + " 1"), "OK, OK") << second;
  EXPECT_THAT(Ask(0, "ACL SETUSER shop off"), StartsWith("-TRYAGAIN"));
  Start(3);
  Start(4);
}

CLUSTER_TEST(ClusterUsersTest, ANewNodeAndARestartedOneHaveTheUsers) {
  for (int i = 0; i < 3; ++i) Configure(*this, AddNode(), "user default on >root ~* +@all");
  for (int i = 0; i < 3; ++i) Start(i);
  AwaitVoters(3);
  AwaitStoredUsers(*this);
  ASSERT_EQ(Ask(1, "AUTH root\nSET a 1\nCONFIG SET requirepass next"), "OK, OK, OK");
  // This node has no password flag, and must not serve the data that it gets.
  const int added = AddNode();
  Start(added);
  WaitUntil("the new node asks for a login", [&] {
    const std::string reply = Ask(added, "READONLY\nGET a");
    EXPECT_THAT(reply, Not(HasSubstr("\"1\"")));
    return reply.find("NOAUTH") != std::string::npos;
  });
  for (int i = 0; i < size(); ++i) CutPower(i);
  Start(0);
  EXPECT_THAT(Ask(0, "AUTH root\nAUTH next\nPING"), EndsWith("disabled., OK, PONG"));
}

// The users were stored by a standalone server, so their revision does not name this cluster.
CLUSTER_TEST(ClusterUsersTest, ANodeThatCrashesWhileItJoinsIsNoRestoredCopy) {
  for (int i = 0; i < 2; ++i) Configure(*this, AddNode(), "user default on nopass ~* +@all");
  node(0).settings.cluster = service::kClusterOff;
  Start(0);
  ASSERT_EQ(Ask(0, "ACL SETUSER shop on >pw"), "OK");
  Stop(0);
  node(0).settings.cluster = service::kClusterInit;
  Start(0);
  node(1).settings.cluster = service::kClusterAuto;
  node(1).on_log = [this](std::string_view line) {
    if (line.find("this is node") != std::string_view::npos) Isolate(1);
  };
  Start(1);
  WaitUntil("the node has a database", [&] { return !node(1).server->is_in_lobby(); });
  Crash(1);
  node(1).on_log = nullptr;
  // A slightly earlier crash would have left the database without this file.
  EXPECT_TRUE(machine(1).disk().RemoveFile("/db/BEACHD-USERS").ok());
  Heal();
  Start(1);
  WaitUntil("the node serves", [&] { return ServiceOf(1).ready(); });
  Pass(1000);
  for (int i = 0; i < 2; ++i) EXPECT_EQ(Ask(i, "AUTH shop pw"), "OK");
}

CLUSTER_TEST(ClusterUsersTest, AFileChangesAUserOnlyIfNothingElseHas) {
  const auto file = [](const std::string& password) {
    return "user default on nopass ~* +@all\nuser shop on ~* +@all >" + password;
  };
  for (int i = 0; i < 3; ++i) Configure(*this, AddNode(), file("first"));
  for (int i = 0; i < 3; ++i) Start(i);
  AwaitVoters(3);
  AwaitStoredUsers(*this);
  Configure(*this, 2, file("second"));
  WaitUntil("another node has the password", [&] { return Ask(0, "AUTH shop second") == "OK"; });
  Restart(1);
  AwaitVoters(3);
  EXPECT_THAT(Ask(1, "AUTH shop first"), StartsWith("-WRONGPASS"));

  Configure(*this, 1, file("third"));
  const auto status = [&] { return Ask(0, "BEACH.CLUSTER STATUS"); };
  WaitUntil("the status has the conflict",
            [&] { return status().find("another way: shop.") != std::string::npos; });
  EXPECT_THAT(status(), HasSubstr("Not healthy"));
  EXPECT_THAT(Ask(1, "AUTH shop third"), StartsWith("-WRONGPASS"));
  EXPECT_EQ(Ask(1, "ACL LOAD"), "OK");
  EXPECT_EQ(Ask(2, "AUTH shop third"), "OK");
  WaitUntil("the conflict ends", [&] { return status().find("Healthy") != std::string::npos; });
}

CLUSTER_TEST(ClusterUsersTest, ALateReloadDoesNotBringADeletedUserBack) {
  const std::string open = "user default on nopass ~* +@all\n";
  for (int i = 0; i < 3; ++i) Configure(*this, AddNode(), open);
  for (int i = 0; i < 3; ++i) Start(i);
  AwaitVoters(3);
  AwaitStoredUsers(*this);
  Configure(*this, 0, open + "user temp on >pw");
  WaitUntil("another node has the user", [&] { return Ask(1, "AUTH temp pw") == "OK"; });
  EXPECT_EQ(Ask(1, "ACL DELUSER temp"), "1");
  Configure(*this, 2, open + "user temp on >pw");
  EXPECT_THAT(Ask(2, "AUTH temp pw"), StartsWith("-WRONGPASS"));
}

CLUSTER_TEST(ClusterUsersTest, ARepeatedCommandStillWaitsForAnOpenNode) {
  for (int i = 0; i < 3; ++i) node(AddNode()).access.peers.secret = "a secret of the three nodes";
  Form(3);
  WaitUntil("the version rises", [&] { return StatusOf(0).version == cluster::kProtocolVersion; });
  Pass(500);
  RespClient admin = Connect(0);
  Isolate(2);
  for (int i = 0; i < 2; ++i)
    EXPECT_THAT(admin.Ask("CONFIG SET requirepass root"), StartsWith("-UNKNOWN"));
  Heal();
  AwaitStoredUsers(*this);
  EXPECT_EQ(admin.Ask("CONFIG SET requirepass root"), "OK");
  // Later changes need no report of a dead node, which a restart forgets.
  Pass(1000);
  Crash(2);
  Restart(0);
  WaitUntil("the node serves", [&] { return ServiceOf(0).ready(); });
  EXPECT_EQ(Ask(0, "AUTH root\nACL SETUSER u"), "OK, OK");
}

CLUSTER_TEST(ClusterUsersTest, AnOpenClusterClosesOnlyWithASecretAndAllNodes) {
  Form(3);
  WaitUntil("the version rises", [&] { return StatusOf(0).version == cluster::kProtocolVersion; });
  EXPECT_THAT(Ask(0, "CONFIG SET requirepass root"), HasSubstr("needs peer-secret-file"));
  for (int i = 0; i < 3; ++i) Stop(i);
  for (int i = 0; i < 3; ++i) node(i).access.peers.secret = "a secret of the three nodes";
  for (int i = 0; i < 3; ++i) Start(i);
  AwaitVoters(3);
  const int leader = Leader(), absent = Follower();
  Isolate(absent);
  Pass(10'000);
  EXPECT_EQ(Ask(absent, "READONLY\nGET a"), "OK, nil");
  EXPECT_THAT(Ask(leader, "CONFIG SET requirepass root"), HasSubstr("start or remove it first"));
  Heal();
  AwaitVoters(3);
  RespClient earlier = Connect(absent);
  EXPECT_EQ(earlier.Ask("PING"), "PONG");
  EXPECT_EQ(Ask(leader, "CONFIG SET requirepass root"), "OK");
  EXPECT_THAT(Ask(absent, "GET a"), StartsWith("-NOAUTH"));
  EXPECT_EQ(earlier.Ask("SET a 1"), "OK");
}

CLUSTER_TEST(ClusterUsersTest, TheUsersAreStoredAfterTheLastUpgrade) {
  for (int i = 0; i < 3; ++i) Configure(*this, AddNode(), "user default on >root ~* +@all");
  for (int i = 0; i < 3; ++i) node(i).version = i == 1 ? cluster::kProtocolVersion : 3;
  for (int i = 0; i < 3; ++i) Start(i);
  AwaitVoters(3);
  EXPECT_THAT(Ask(1, "AUTH root\nACL SETUSER u"), HasSubstr("upgrade all nodes"));
  for (const int i : {0, 2}) {
    node(i).version = cluster::kProtocolVersion;
    Restart(i);
    AwaitVoters(3);
  }
  AwaitStoredUsers(*this);
  EXPECT_EQ(Ask(1, "AUTH root\nACL SETUSER u"), "OK, OK");
}

}  // namespace
}  // namespace beachdb::cluster_test::users_test
