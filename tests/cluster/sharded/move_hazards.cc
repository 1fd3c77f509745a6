#include <algorithm>
#include <functional>
#include <string>
#include <vector>

#include "replication/shards/replica.h"
#include "tests/cluster/sharded/hazard_scenarios.h"
#include "tests/cluster/sharded/test_load.h"

namespace beachdb::cluster_test {
namespace {

constexpr int kNewcomer = ShardedCluster::kOutsider;

// Moves a replica of shard 4, and cuts the power of the other three voters when `is_time` says so.
// The former leader stays down.
void LosePowerInAMove(ShardedCluster& sim, const char* hazard,
                      const std::function<bool(int)>& is_time) {
  sim.FormFixed();
  WriteSample(sim, 0);
  const int leader = sim.LeaderOf(4), leaving = sim.FollowerOf(4), staying = sim.FollowerOf(4, 1);
  RespClient admin = sim.Connect(leader);
  admin.Send("BEACH.CLUSTER " + ShardedCluster::MoveRequest(4, leaving, kNewcomer));
  for (const std::uint64_t until_ms = sim.NowMs() + 30'000; !is_time(leaving); sim.Pass(1))
    ASSERT_LT(sim.NowMs(), until_ms) << "the move does not proceed";
  for (const int i : {leader, staying, kNewcomer}) sim.machine(i).CutPower({});
  ++sim.hazards[hazard];
  for (const int i : {leader, staying, kNewcomer}) sim.CutPower(i);
  sim.Start(staying);
  sim.Start(kNewcomer);
  sim.LeaderOf(4);
  EXPECT_EQ(sim.Ask(kNewcomer, "INCR " + KeyIn(4, "n")), "1");
  ExpectSample(sim, staying);
  sim.Start(leader);
  sim.AwaitBalanced();
}

// Leaves two writes of the outsider open: the leader has run the first, and not heard of the
// second. Expects each to run once after `interrupt`, which gets the leader's number.
void InterruptForwards(ShardedCluster& sim, const std::function<void(int)>& interrupt) {
  sim.FormFixed();
  const int leader = sim.LeaderOf(4);
  const std::string answered = KeyIn(4, "answered"), unheard = KeyIn(4, "unheard");
  RespClient first = sim.Connect(kNewcomer), second = sim.Connect(kNewcomer);
  sim.Block(leader, kNewcomer);
  first.Send("INCR " + answered);
  sim.Pass(20);
  EXPECT_EQ(sim.Ask(leader, "GET " + answered), "\"1\"");
  sim.Block(kNewcomer, leader);
  second.Send("INCR " + unheard);
  sim.Pass(20);
  sim.ResetLinks(leader, kNewcomer);
  interrupt(leader);
  sim.Heal();
  EXPECT_EQ(first.Read(), "1");
  EXPECT_EQ(second.Read(), "1");
  sim.AwaitSettled();
  EXPECT_EQ(first.Ask("MGET " + answered + " " + unheard), R"(["1" "1"])");
}

}  // namespace

// The leader gets the node's acknowledgements and reports late. It answers those reports with
// notices of the removal, which arrive when the node already has its next generation.
void ReturnWhileOldMessagesAreDelayed(ShardedCluster& sim) {
  sim.FormFixed();
  WriteSample(sim, 0);
  const int leader = sim.LeaderOf(4), returning = sim.FollowerOf(4), other = sim.FollowerOf(4, 1);
  RespClient writer = sim.Connect(leader);
  int written = 0;
  sim.DelayLink(returning, leader, 800);
  for (const std::string& move : {ShardedCluster::MoveRequest(4, returning, kNewcomer),
                                  ShardedCluster::MoveRequest(4, kNewcomer, returning)}) {
    RespClient admin = sim.Connect(other);
    admin.Send("BEACH.CLUSTER " + move);
    sim.WaitUntil("the move is done", [&] {
      EXPECT_EQ(writer.Ask("INCR " + KeyIn(4, "n")), std::to_string(++written));
      // A learner that stayed this far behind would never be promoted. The old messages stay late.
      if (sim.ReportOf(returning, 4).value_or(cluster::ReplicaReport()).generation > 1)
        sim.DelayLink(returning, leader, 0);
      sim.Pass(20);
      return admin.HasReply();
    });
    EXPECT_THAT(admin.Read(), testing::Not(StartsWith("-")));
  }
  sim.AwaitSettled();
  EXPECT_THAT(sim.MembersOf(4), testing::ElementsAre(0, 1, 2));
  ExpectSampleEverywhere(sim);
}

// The request to remove a voter arrives when a move has already removed another one.
void DeliverAnOutdatedStep(ShardedCluster& sim) {
  sim.FormFixed();
  const int staying = sim.FollowerOf(4, 1);
  const cluster::ShardStep step{cluster::ShardStep::What::kRemove, 4, sim.StatusOf(staying).self,
                                sim.ReportOf(staying, 4).value().revision};
  sim.Move(4, sim.FollowerOf(4), kNewcomer);
  sim.AwaitSettled();
  const std::uint64_t changes = sim.history().member_changes();
  sim.VisitReplicas(sim.LeaderOf(4), [&](service::Shard& replica) {
    if (replica.number != 4) return;
    static_cast<cluster::Replica&>(replica.log).Request(step);
    ++sim.hazards["outdated-step"];
  });
  sim.Pass(1000);
  EXPECT_EQ(sim.history().member_changes(), changes);
}

void LosePowerWhenARemovalIsApplied(ShardedCluster& sim) {
  LosePowerInAMove(sim, "power-cut-after-removal", [&sim](int leaving) {
    const cluster::NodeId id = sim.StatusOf(leaving).self;
    const cluster::Membership* const members = sim.history().LatestMembers(4);
    return members != nullptr && members->Find(id) == nullptr;
  });
}

void LosePowerWhenAReplicaIsDeleted(ShardedCluster& sim) {
  LosePowerInAMove(sim, "power-cut-after-deletion",
                   [&sim](int leaving) { return sim.StatusOf(leaving, 4).self == 0; });
}

void LoseTheDigestOfAForward(ShardedCluster& sim) {
  InterruptForwards(sim, [](int /*leader*/) {});
}

void LoseTheLeaderOfAForward(ShardedCluster& sim) {
  InterruptForwards(sim, [&sim](int leader) { sim.Crash(leader); });
}

// A blocked command keeps its forward open while the node gains a replica and loses it again.
void ChangeTheSourceOfAForward(ShardedCluster& sim) {
  sim.FormFixed();
  const int follower = sim.FollowerOf(4);
  const std::string list = KeyIn(4, "list");
  SteadyLoad load(sim, {kNewcomer, follower});
  RespClient worker = sim.Connect(kNewcomer);
  for (const std::string& move : {ShardedCluster::MoveRequest(4, follower, kNewcomer),
                                  ShardedCluster::MoveRequest(4, kNewcomer, follower)}) {
    worker.Send("BLPOP " + list + " 0");
    sim.Operate(move);
    sim.AwaitSettled();
    EXPECT_EQ(sim.Ask(follower, "RPUSH " + list + " a b"), "2");
    EXPECT_EQ(worker.Read(), "[\"" + list + "\" \"a\"]");
    EXPECT_EQ(worker.Ask("LPOP " + list + " 5"), "[\"b\"]");
  }
  load.Finish();
}

}  // namespace beachdb::cluster_test
