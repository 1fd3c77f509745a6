// Checks that an operator's command that reports success has reached its goal in every shard, and
// that a removal can be cancelled. The goals are judged by the committed members of each group.
#include <algorithm>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include <fmt/format.h>

#include "tests/cluster/sharded/sharded_campaign.h"
#include "tests/cluster/sharded/test_load.h"
#include "tests/support/sample_size.h"

namespace beachdb::cluster_test {
namespace {

// Follows the committed members, and fails the test if the root drops a node that is not banned
// while a shard still has it as a member. REQUIRES: nodes 0 to 2 were the members at the first
// seal, and are running.
class CommittedMembers {
 public:
  explicit CommittedMembers(ShardedCluster& sim) : sim_(sim) {
    for (int i = 0; i < 3; ++i) founders_.members.push_back({sim.StatusOf(i).self, true, {}});
    watcher_ = sim.Spawn([this] {
      for (; !has_ended_ && !testing::Test::HasFailure(); sim_.Pass(50)) CheckRoot();
    });
  }
  ~CommittedMembers() { has_ended_ = true; }

  const cluster::Membership& root() const { return *sim_.history().LatestMembers(kRootShard); }
  cluster::ShardingSettings settings() const {
    return root().sharding.value_or(cluster::ShardingSettings());
  }
  const cluster::Membership& Of(ShardNumber shard) const {
    if (shard == kRootShard) return founders_;
    const cluster::Membership* const own = sim_.history().LatestMembers(shard);
    return own != nullptr ? *own : Of(cluster::ParentOf(shard));
  }

  // Expects that no group has the node as a member, and that each shard has enough other voters.
  void ExpectGone(cluster::NodeId node, std::size_t voters = 3) const {
    EXPECT_EQ(root().Find(node), nullptr);
    for (const ShardNumber shard : sim_.Leaves()) {
      EXPECT_EQ(Of(shard).Find(node), nullptr) << "shard " << shard;
      EXPECT_GE(Of(shard).voters(), voters) << "shard " << shard;
    }
  }
  void ExpectStaying(cluster::NodeId node) const {
    EXPECT_NE(root().Find(node), nullptr);
    EXPECT_THAT(settings().draining, testing::Not(testing::Contains(node)));
  }

 private:
  void CheckRoot() const {
    for (const ShardNumber shard : sim_.Leaves()) {
      for (const cluster::Member& member : Of(shard).members) {
        if (root().Find(member.id) != nullptr) continue;
        EXPECT_THAT(settings().banned, testing::Contains(member.id))
            << "the root has dropped a member of shard " << shard;
      }
    }
  }

  ShardedCluster& sim_;
  cluster::Membership founders_;
  bool has_ended_ = false;
  std::unique_ptr<net::Thread> watcher_;
};

// Forms a cluster like FormFixed, in which the copy of a shard takes about a second.
void FormWithSlowCopies(ShardedCluster& sim) {
  sim.FormFixed();
  WriteSample(sim, 0, 20'000);
  sim.SetEverywhere(&service::Settings::snapshot_rate, 100u << 10);
}

// Sends random commands through random nodes. Each meets a fault that begins before or during it.
class CommandGoalsRun final : public ShardedCampaignRun {
 public:
  using ShardedCampaignRun::ShardedCampaignRun;

 private:
  void Body() override {
    FormWithSlowCopies(*this);
    const CommittedMembers members(*this);
    for (int round = 0; round < 5 && !testing::Test::HasFailure(); ++round) {
      const std::uint64_t choice = random.Uniform(7);
      if (choice == 0) TryMove(members);
      if (choice == 1) TrySplit();
      if (choice == 2) TryTransfer();
      if (choice == 3) TryBalance(members);
      if (choice == 4 || choice == 5) TryRemoval(members, choice == 5);
      if (choice == 6) TryReplacement(members);
      AwaitVoters(4, 120 * kSecond);
      AwaitBalanced();
    }
    ExpectSampleEverywhere(*this);
  }

  int DrawRunningNode() {
    for (;;) {
      if (const int i = run.DrawNode(); IsRunning(i)) return i;
    }
  }
  ShardNumber DrawShard() { return Leaves()[random.Uniform(Leaves().size())]; }

  // Injects a fault after a random time, and ends it after a few seconds.
  std::unique_ptr<net::Thread> StartFault() {
    return Spawn([this] {
      if (random.OneIn(2)) Pass(run.Between(0, 2000));
      const int i = DrawRunningNode(), other = DrawRunningNode();
      const std::uint64_t kind = random.Uniform(3);
      Note(fmt::format("fault {} of the nodes {} and {}", kind, i, other));
      if (kind == 0) Crash(i);
      if (kind == 1) Isolate(i);
      if (kind == 2 && i != other) Block(i, other);
      Pass(run.Between(500, 4000));
      Heal();
      if (kind == 0) Start(i);
    });
  }

  bool Succeeds(const std::string& request) {
    const bool has_succeeded = TryToOperate(request, DrawRunningNode()).starts_with('"');
    ++run.counts[has_succeeded ? "successful_commands" : "failed_commands"];
    Pass(20);  // A node knows committed members a moment before it has applied their entry.
    return has_succeeded;
  }

  // Sends the request during a fault, and calls `expect_goal` at once if it reports success.
  void Attempt(const std::string& request, const std::function<void()>& expect_goal) {
    const auto fault = StartFault();
    Pass(run.Between(0, 1500));
    SCOPED_TRACE(request);
    if (Succeeds(request)) expect_goal();
  }

  void TryMove(const CommittedMembers& members) {
    const ShardNumber shard = DrawShard();
    const int from = MembersOf(shard)[random.Uniform(3)];
    int to = DrawRunningNode();
    while (StatusOf(to, shard).self != 0) to = DrawRunningNode();
    const cluster::NodeId source = StatusOf(from).self, target = StatusOf(to).self;
    Attempt(MoveRequest(shard, from, to), [&] {
      EXPECT_EQ(members.Of(shard).Find(source), nullptr);
      EXPECT_TRUE(members.Of(shard).IsVoter(target));
    });
  }

  void TrySplit() {
    const ShardNumber shard = DrawShard();
    Attempt(fmt::format("SPLIT {}", shard), [&] { EXPECT_TRUE(history().IsSealed(shard)); });
  }

  // The fault may end a leadership before the reply, so the goal is that the node has had it.
  void TryTransfer() {
    const int to = DrawRunningNode();
    std::vector<ShardNumber> never_led = DirectoriesOf(to);
    never_led.push_back(kRootShard);
    bool has_ended = false;
    const auto watcher = Spawn([&] {
      while (!has_ended) {
        std::erase_if(never_led, [&](ShardNumber shard) { return FindLeader(shard) == to; });
        Pass(5);
      }
    });
    Attempt("TRANSFER " + IdOf(to), [&] { EXPECT_THAT(never_led, testing::IsEmpty()); });
    has_ended = true;
  }

  void TryBalance(const CommittedMembers& members) {
    Attempt("BALANCE ON", [&] {
      EXPECT_TRUE(members.settings().balances);
      const bool is_off = Succeeds("BALANCE OFF");
      EXPECT_FALSE(is_off && members.settings().balances);
    });
    AwaitVoters(4);
    Operate("BALANCE OFF");
  }

  void TryRemoval(const CommittedMembers& members, bool cancels) {
    const int leaving = DrawRunningNode();
    const cluster::NodeId id = StatusOf(leaving).self;
    const std::string request = "REMOVE " + IdOf(leaving);
    if (cancels) {
      RespClient remover = Connect(DrawRunningNode(), 120 * kSecond);
      remover.Send("BEACH.CLUSTER " + request);
      WaitUntil("the node drains",
                [&] { return std::ranges::count(members.settings().draining, id) > 0; });
      Pass(200);
      Attempt(request + " CANCEL", [&] { members.ExpectStaying(id); });
      if (remover.Read().starts_with('"')) members.ExpectGone(id);
    } else {
      Attempt(request, [&] { members.ExpectGone(id); });
    }
    WaitUntil("the removal is complete or cancelled",
              [&] { return members.root().Find(id) == nullptr || Succeeds(request + " CANCEL"); });
    if (members.root().Find(id) != nullptr) return members.ExpectStaying(id);
    Wipe(leaving);
    Start(leaving);
  }

  // A new node at the old address replaces the member by itself, and so races with the command.
  void TryReplacement(const CommittedMembers& members) {
    const int lost = DrawRunningNode();
    const cluster::NodeId id = StatusOf(lost).self;
    Wipe(lost);
    const bool starts_first = random.OneIn(2);
    if (starts_first) Start(lost);
    Attempt("REPLACE " + cluster::IdText(id), [&] { members.ExpectGone(id); });
    if (!starts_first) Start(lost);
    WaitUntil(
        "the lost node is replaced", [&] { return members.root().Find(id) == nullptr; },
        120 * kSecond);
  }
};

TEST(CommandGoalsCampaignTest, Part1) {
  RunShardedCampaign("command_goals", 0, SampleSize(3, 1),
                     [](std::uint64_t seed, EventCounts& counts) {
                       return std::make_unique<CommandGoalsRun>(seed, counts);
                     });
}

SHARDED_TEST(CommandGoalsTest, AfterAReplacementEveryShardSurvivesTheNextFailure) {
  FormWithSlowCopies(*this);
  const CommittedMembers members(*this);
  const cluster::NodeId lost = StatusOf(2).self;
  EXPECT_THAT(TryToOperate("REPLACE " + IdOf(2)), HasSubstr("is alive"));
  EXPECT_THAT(TryToOperate("REPLACE ffffffffffffffff"), HasSubstr("names no member"));
  Wipe(2);
  Pass(1500);
  Operate("REPLACE " + PeerAddress(2));
  members.ExpectGone(lost);
  Crash(1);
  ExpectSample(*this, 0);
  Start(1);
  Operate("REPLACE " + cluster::IdText(lost));
}

SHARDED_TEST(CommandGoalsTest, ANodeWithANewDiskDrainsItsPredecessor) {
  FormWithSlowCopies(*this);
  const CommittedMembers members(*this);
  const cluster::NodeId lost = StatusOf(2).self;
  Wipe(2);
  Start(2);
  WaitUntil("the root has dropped the node", [&] { return members.root().Find(lost) == nullptr; });
  members.ExpectGone(lost);
}

SHARDED_TEST(CommandGoalsTest, NoCommandGivesUpTheReplicasOfANodeThatReboots) {
  FormSharded();
  AwaitBalanced();
  const CommittedMembers members(*this);
  const std::uint64_t changes = history().member_changes();
  Crash(2);
  Pass(2000);
  EXPECT_THAT(Connect(0, 8 * kSecond).Ask("BEACH.CLUSTER REMOVE " + IdOf(1)),
              HasSubstr("would lose the quorum"));
  EXPECT_THAT(TryToOperate("REPLACE " + PeerAddress(2)), HasSubstr("no new node has joined"));
  EXPECT_EQ(history().member_changes(), changes);
  Start(2);
}

SHARDED_TEST(CommandGoalsTest, ACancelledRemovalFailsItsCommandAndKeepsTheNode) {
  FormWithSlowCopies(*this);
  const CommittedMembers members(*this);
  SteadyLoad load(*this, {2});
  RespClient remover = Connect(0);
  remover.Send("BEACH.CLUSTER REMOVE " + IdOf(2));
  WaitUntil("a replica moves", [&] { return FindSnapshotTransfer().has_value(); });
  EXPECT_THAT(Ask(1, "BEACH.CLUSTER STATUS"), HasSubstr("remove " + IdOf(2) + " --cancel"));
  for (const int via : {0, 1}) Operate("REMOVE " + IdOf(2) + " CANCEL", via);
  EXPECT_THAT(remover.Read(), testing::AllOf(StartsWith("-"), HasSubstr("was cancelled")));
  AwaitBalanced();
  load.Finish();
  members.ExpectStaying(StatusOf(2).self);
  EXPECT_THAT(DirectoriesOf(2), testing::Not(testing::IsEmpty()));
}

SHARDED_TEST(CommandGoalsTest, AFailureDuringARemovalNeverLeavesASingleCopy) {
  FormSharded();
  AwaitBalanced();
  const CommittedMembers members(*this);
  const cluster::NodeId lost = StatusOf(2).self;
  RespClient remover = Connect(0);
  remover.Send("BEACH.CLUSTER REMOVE " + IdOf(1));
  WaitUntil("the node drains", [&] { return !members.settings().draining.empty(); });
  Wipe(2);
  Pass(2000);
  ASSERT_THAT(TryToOperate("REMOVE " + PeerAddress(2), 1), HasSubstr(IdOf(1) + " --cancel"));
  EXPECT_THAT(remover.Read(), StartsWith("-UNKNOWN no replica is moving"));
  Operate("REMOVE " + IdOf(1) + " CANCEL");
  Operate("REMOVE " + PeerAddress(2));
  members.ExpectGone(lost, 2);
}

SHARDED_TEST(CommandGoalsTest, ANodeThatIsCutOffConfirmsNothingFromItsOldState) {
  FormFixed();
  Isolate(kOutsider);
  Operate("BALANCE ON", 0);
  EXPECT_THAT(TryToOperate("BALANCE OFF", kOutsider), StartsWith("-"));
  Heal();
  AwaitBalanced();
}

SHARDED_TEST(CommandGoalsTest, ANodeThatAnyMemberHearsIsNotTakenForLost) {
  FormFixed();
  const CommittedMembers members(*this);
  Block(2, kOutsider);
  Block(kOutsider, 2);
  Pass(2000);
  for (const std::string& request : {"REMOVE " + IdOf(2) + " FORCE", "REPLACE " + IdOf(2)})
    EXPECT_THAT(TryToOperate(request, kOutsider), HasSubstr("is alive"));
  members.ExpectStaying(StatusOf(2).self);
  Heal();
}

SHARDED_TEST(CommandGoalsTest, ATransferCoversTheChildrenOfAShardThatSplits) {
  FormFixed();
  const int to = FollowerOf(4);
  const RespClient splitter = BeginSplit(4, 0);
  AwaitSeal(4);
  Operate("TRANSFER " + IdOf(to), kOutsider);
  for (const ShardNumber shard : Leaves()) EXPECT_EQ(LeaderOf(shard), to) << "shard " << shard;
}

}  // namespace
}  // namespace beachdb::cluster_test
