// Checks the turns that a leader runs on top of an uncommitted one, and what becomes of them and of
// their clients if another leader replaces their entries.
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include <fmt/format.h>

#include "beachdb/client.h"
#include "tests/cluster/simulated/scenario_steps.h"
#include "tests/cluster/simulated/sim_cluster.h"
#include "tests/support/watch_interferences.h"

namespace beachdb::cluster_test::pending_turns {
namespace {

// Sends commands on a new connection, and gives the node the time to run them in a turn.
RespClient Pending(SimCluster& sim, int node, const std::string& commands) {
  RespClient client = sim.Connect(node);
  client.Send(commands);
  sim.Pass(5);
  EXPECT_FALSE(client.HasReply()) << commands;
  return client;
}

// Node 0 leads and is isolated. It has appended one entry for each of two increments of n.
struct TwoTurns {
  explicit TwoTurns(SimCluster& sim) {
    sim.Form(3);
    EXPECT_EQ(sim.Ask(0, "SET n 0"), "OK");
    sim.Isolate(0);
    for (int i = 0; i < 2; ++i) clients.push_back(Pending(sim, 0, "INCR n"));
    sim.WaitUntil("two entries are uncommitted", [&sim] {
      const ClusterStatus status = sim.StatusOf(0);
      return status.log_last_index == status.commit_index + 2;
    });
  }

  std::vector<RespClient> clients;
};

CLUSTER_TEST(PendingTurnsTest, ATurnSeesTheWritesOfTheUncommittedOneBeforeIt) {
  TwoTurns turns(*this);
  Heal();
  EXPECT_EQ(turns.clients[0].Read(), "1");
  EXPECT_EQ(turns.clients[1].Read(), "2");
  EXPECT_EQ(terms_with_leader(), 1u);
}

CLUSTER_TEST(PendingTurnsTest, ReplacedTurnsRunAgainOnceAndInTheirOrder) {
  TwoTurns turns(*this);
  EXPECT_EQ(Ask(LeaderOtherThan(0), "INCRBY n 10"), "10");
  Heal();
  EXPECT_EQ(turns.clients[0].Read(), "11");
  EXPECT_EQ(turns.clients[1].Read(), "12");
  EXPECT_EQ(Ask(0, "GET n"), "\"12\"");
}

CLUSTER_TEST(PendingTurnsTest, TurnsThatASnapshotHidesAreUnknownAndDoNotRunAgain) {
  TwoTurns turns(*this);
  const std::uint64_t last_index = StatusOf(0).log_last_index;
  const int leader = LeaderOtherThan(0);
  for (const int i : {1, 2}) ResetLinks(0, i);
  WriteBeyondTheLog(*this, "key");
  WaitUntil("the new leader has dropped the start of its log",
            [&] { return StatusOf(leader).log_first_index > last_index + 8; });
  Heal();
  for (RespClient& client : turns.clients)
    EXPECT_THAT(client.Read(), testing::AllOf(StartsWith("-UNKNOWN"), HasSubstr("snapshot")));
  EXPECT_EQ(Ask(leader, "GET n"), "\"0\"");
}

CLUSTER_TEST(PendingTurnsTest, TheFirstTurnCommitsAlthoughTheSecondIsReplaced) {
  Form(3);
  EXPECT_EQ(Ask(0, "SET n 0"), "OK");
  for (const int i : {1, 2}) Block(i, 0);
  RespClient replicated = Pending(*this, 0, "INCR n");
  Isolate(0);
  RespClient replaced = Pending(*this, 0, "INCR n");
  EXPECT_EQ(Ask(LeaderOtherThan(0), "INCRBY n 10"), "11");
  Heal();
  EXPECT_EQ(replicated.Read(), "1");
  EXPECT_EQ(replaced.Read(), "12");
}

CLUSTER_TEST(PendingTurnsTest, AClientThatBlockedBehindAReplacedPopIsServed) {
  Form(3);
  EXPECT_EQ(Ask(0, "RPUSH q x"), "1");
  Isolate(0);
  RespClient mover = Pending(*this, 0, "LMOVE q done LEFT LEFT");
  RespClient waiter = Pending(*this, 0, "BLPOP q 0");
  ASSERT_EQ(ServiceOf(0).blocked_clients, 1u);
  EXPECT_EQ(Ask(LeaderOtherThan(0), "SET done string"), "OK");
  Heal();
  // The new leader may run the two commands in either order.
  EXPECT_THAT(mover.Read(), testing::AnyOf(StartsWith("-WRONGTYPE"), "nil"));
  EXPECT_EQ(waiter.Read(), R"(["q" "x"])");
}

CLUSTER_TEST(PendingTurnsTest, AnInvalidationWaitsForTheReplyOfAReadInALaterTurn) {
  Form(3);
  RespClient reader = Connect(0);
  reader.Ask("HELLO 3\nCLIENT TRACKING ON\nSET other 1");
  for (const int i : {1, 2}) DelayLink(i, 0, 60);
  RespClient writer = Pending(*this, 0, "SET a 1");
  Pass(30);
  EXPECT_EQ(reader.Send("MULTI\nGET a\nEXEC").Read(2), "OK, QUEUED");
  EXPECT_EQ(writer.Read(), "OK");
  Pass(10);
  EXPECT_FALSE(reader.HasReply());
  EXPECT_EQ(reader.Read(2), R"(["1"], >["invalidate" ["a"]])");
}

enum class Ending : std::uint8_t { kCommitted, kReplaced };

// Runs the transactions of four watchers while the turn of the interference is uncommitted.
void WatchAcross(SimCluster& sim, const Interference& interference, Ending ending) {
  SCOPED_TRACE(interference.commands);
  const int leader = sim.Leader();
  sim.Ask(leader, "FLUSHALL\nSET a 1\nSET t 1 EX 9999");
  const std::string_view keys = "amtz";
  std::vector<RespClient> watchers;
  for (const char key : keys)
    watchers.emplace_back(sim.Connect(leader)).Ask(fmt::format("WATCH other {0}\nWATCH {0}", key));
  sim.Isolate(leader);
  RespClient writer = sim.Connect(leader);
  writer.Send(interference.commands);
  sim.Pass(5);
  for (RespClient& watcher : watchers) watcher.Send("MULTI\nECHO ran\nEXEC");
  sim.Pass(5);
  if (ending == Ending::kReplaced) sim.Ask(sim.LeaderOtherThan(leader), "SET unrelated 1");
  sim.Heal();
  for (std::size_t i = 0; i < keys.size(); ++i) {
    const bool changed = interference.changed.find(keys[i]) != std::string_view::npos;
    EXPECT_EQ(watchers[i].Read(3), changed ? "OK, QUEUED, nil" : R"(OK, QUEUED, ["ran"])")
        << keys[i];
  }
  sim.AwaitVoters(3);
}

CLUSTER_TEST(PendingTurnsTest, ExecSeesTheChangesOfAnUncommittedTurn) {
  Form(3);
  for (const Interference& one : kInterferences) WatchAcross(*this, one, Ending::kCommitted);
}

CLUSTER_TEST(PendingTurnsTest, ExecSeesTheChangesOfAReplacedTurnThatHasRunAgain) {
  Form(3);
  for (const Interference& one : kInterferences) WatchAcross(*this, one, Ending::kReplaced);
}

CLUSTER_TEST(PendingTurnsTest, AClientRepeatsAWriteOnTheNextNodeIfItsNodeHasNoLeader) {
  Form(3);
  Isolate(2);
  WaitUntil("the node refuses writes", [&] { return !ShardOf(2).log.Available().ok(); });
  const std::string addresses = fmt::format("127.0.0.1:{},127.0.0.1:{}", Port(2), Port(1));
  Result<Client> client = Client::Connect(addresses, {.network = &clients});
  ASSERT_TRUE(client.ok()) << client.error().ToString();
  ASSERT_EQ(ServiceOf(2).metrics.connections, 1u);
  EXPECT_EQ(client->Call({"INCR", "n"}).integer, 1);
  Heal();
  AwaitVoters(3);
  EXPECT_EQ(Ask(2, "GET n"), "\"1\"");
}

// The thread of a long script could not apply the earlier turn, and all reads would wait for that.
CLUSTER_TEST(PendingTurnsTest, ALongScriptWaitsUntilTheEarlierTurnsAreApplied) {
  Form(3);
  const auto& echoes = ServiceOf(0).metrics.Of(*ServiceOf(0).commands.Find("echo")).calls;
  for (const int i : {1, 2}) DelayLink(0, i, 50);
  RespClient writer = Pending(*this, 0, "INCR n");
  RespClient script =
      Pending(*this, 0, "EVAL \"for i = 1, 1e6 do end return redis.call('ECHO', 'done')\" 0");
  RespClient later = Pending(*this, 0, "INCR n");
  EXPECT_EQ(echoes, 0u);
  EXPECT_EQ(writer.Read(), "1");
  EXPECT_EQ(script.Read(), R"("done")");
  EXPECT_EQ(later.Read(), "2");
}

CLUSTER_TEST(PendingTurnsTest, AFollowersSlowLogShowsTheTimeInTheLeadersQueue) {
  Form(3);
  WaitUntil("the version is known",
            [&] { return StatusOf(1).version == cluster::kProtocolVersion; });
  for (const int i : {1, 2}) DelayLink(0, i, 100);
  const RespClient pending[] = {Pending(*this, 0, "INCR n"), Pending(*this, 0, "INCR n")};
  EXPECT_EQ(Ask(1, "INCR n"), "3");
  EXPECT_THAT(Ask(1, "LATENCY DOCTOR"), testing::ContainsRegex("[0-9]{5} us in a queue"));
}

}  // namespace
}  // namespace beachdb::cluster_test::pending_turns
