// The names of some tests cite the rules in README.md. Rule 13 is tested in core_input_test.cc.
#include "consensus/core.h"

#include <cstdint>
#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "consensus/core_test_util.h"

namespace beachdb::cluster {
namespace {

using Role = CoreState::Role;
using Type = RaftMessage::Type;

constexpr int kLongTicks = 5 * Core::kElectionTicks;

std::vector<RaftMessage> SentOfType(const TestNode& node, Type type) {
  std::vector<RaftMessage> found;
  for (const RaftMessage& message : node.sent) {
    if (message.type == type) found.push_back(message);
  }
  return found;
}

TEST(CoreTest, ALeaderIsElectedAndReplacedWithoutLosingEntries) {
  TestCluster cluster = ClusterLedByA({kA, kB, kC});
  cluster.Write(kA, {10, 0, 30});
  EXPECT_EQ(cluster.state(kA).apply_to, 5u);
  EXPECT_EQ(cluster.core(kA).Matched(kC), 5u);
  EXPECT_EQ(cluster.core(kB).Matched(kB), 0u);
  EXPECT_FALSE(cluster.core(kB).Propose(std::vector<std::uint32_t>{1}));

  cluster.node(kA).connected = false;
  cluster.Write(kA, {40, 50});
  cluster.Tick(kLongTicks);
  ASSERT_NE(cluster.Leader(), 0u);
  cluster.node(kA).connected = true;
  cluster.Tick(2 * Core::kHeartbeatTicks);
  for (const NodeId id : {kA, kB, kC}) {
    EXPECT_EQ(cluster.node(id).applied, 6u);
    EXPECT_EQ(cluster.node(id).log.at(5), (EntryOutline{5, 2, 30}));
    EXPECT_TRUE(cluster.node(id).log == cluster.node(cluster.Leader()).log);
  }
}

TEST(CoreTest, LargeEntriesKeepTheirSizeAndTravelAlone) {
  constexpr std::uint32_t kHuge = 1300u << 20;
  TestCluster cluster = ClusterLedByA({kA, kB});
  cluster.Write(kA, {1, kHuge, 1 << 20, 2});
  EXPECT_EQ(cluster.node(kB).log.at(4).size, kHuge);
  EXPECT_EQ(cluster.node(kB).log.at(5).size, 1u << 20);
  EXPECT_EQ(cluster.state(kA).commit, 6u);
  for (const RaftMessage& message : cluster.node(kA).sent) EXPECT_LE(message.entries.size(), 1u);
}

TEST(CoreTest, ARestartedNodeMayApplyAllCommittedEntriesWithoutConfirmingAny) {
  std::vector<EntryOutline> log;
  for (std::uint64_t index = 2; index <= 10; ++index) log.push_back({index, 1, 1u << 30});
  Core core({.id = kA,
             .term = 1,
             .base = {1, 1},
             .log = log,
             .commit = 9,
             .applied = 2,
             .members = MembersOf({kA, kB})});
  for (Ready ready; core.TakeReady(ready);) EXPECT_EQ(ready.number, 0u);
  EXPECT_EQ(core.state().apply_to, 9u);
}

TEST(CoreTest, AnEntryIsAcknowledgedAndAppliedOnlyOnceItIsDurable) {
  TestCluster cluster = ClusterLedByA({kA, kB, kC});
  cluster.node(kB).syncs = false;
  cluster.Write(kA, {1});
  cluster.Write(kA, {1});
  EXPECT_EQ(cluster.state(kB).commit, 3u);
  EXPECT_EQ(cluster.state(kB).apply_to, 2u);
  EXPECT_EQ(cluster.core(kA).Matched(kB), 2u);
  cluster.node(kB).syncs = true;
  cluster.Settle();
  EXPECT_EQ(cluster.state(kB).apply_to, 3u);
  EXPECT_EQ(cluster.core(kA).Matched(kB), 4u);
}

TEST(CoreTest, AReadIsConfirmedOnlyByAMajority) {
  TestCluster cluster = ClusterLedByA({kA, kB, kC});
  cluster.node(kB).connected = cluster.node(kC).connected = false;
  cluster.core(kA).Read(7);
  cluster.Settle();
  EXPECT_TRUE(cluster.node(kA).reads.empty());
  cluster.node(kB).connected = true;
  cluster.core(kA).Ping();
  cluster.Settle();
  ASSERT_EQ(cluster.node(kA).reads.size(), 1u);
  EXPECT_EQ(cluster.node(kA).reads[0].number, 7u);
  EXPECT_EQ(cluster.node(kA).reads[0].index, 2u);
}

TEST(CoreTest, LeadershipIsTransferredUnlessTheTargetMayNotCampaign) {
  TestCluster cluster = ClusterLedByA({kA, kB, kC});
  cluster.core(kB).SetCampaign(Core::Campaign::kForbidden);
  cluster.core(kA).Transfer(kB);
  cluster.Settle();
  EXPECT_EQ(cluster.state(kA).transferee, kB);
  EXPECT_FALSE(cluster.core(kA).Propose(std::vector<std::uint32_t>{1}));
  cluster.core(kA).Transfer(kC);
  cluster.Settle();
  EXPECT_EQ(cluster.Leader(), kC);
}

TEST(CoreTest, ANodeThatMayNotCampaignStillVotes) {
  TestCluster cluster = ClusterLedByA({kA, kB, kC});
  cluster.node(kA).connected = false;
  cluster.core(kB).SetCampaign(Core::Campaign::kForbidden);
  cluster.Tick(kLongTicks, kB);
  EXPECT_TRUE(SentOfType(cluster.node(kB), Type::kPreVote).empty());
  cluster.Elect(kC);
}

TEST(CoreTest, AJoiningNodeGetsASnapshotAndThenEntries) {
  for (const std::uint64_t later : {0, 2}) {
    SCOPED_TRACE(later);
    TestCluster cluster = ClusterLedByA({kA});
    cluster.Start({.id = kD});
    cluster.Change(kA, Core::Change::kMakeLearner, kD);
    cluster.Tick(Core::kHeartbeatTicks);
    const std::vector<RaftMessage> requests = SentOfType(cluster.node(kA), Type::kSnapshot);
    ASSERT_EQ(requests.size(), 1u);
    EXPECT_EQ(requests[0].index, cluster.node(kA).applied);
    EXPECT_EQ(cluster.state(kD).last_index, 0u);

    cluster.Write(kA, {1, 2, 3});
    const LogPosition position = {requests[0].index + later, 2};
    cluster.core(kA).Compact(position.index);
    cluster.core(kD).StepSnapshot(kA, 2, position, MembersOf({kA}, {kD}));
    cluster.Settle();
    EXPECT_EQ(cluster.node(kD).snapshot, position);
    cluster.Write(kA, {4});
    EXPECT_EQ(cluster.core(kA).Matched(kD), 7u);
    EXPECT_EQ(cluster.node(kD).log.begin()->first, position.index + 1);
    EXPECT_EQ(SentOfType(cluster.node(kA), Type::kSnapshot).size(), 1u);
  }
}

TEST(CoreTest, AFailedSnapshotIsRequestedAgain) {
  TestCluster cluster = ClusterLedByA({kA, kB, kC});
  cluster.node(kC).connected = false;
  cluster.Write(kA, {1, 2});
  cluster.core(kA).Compact(4);
  cluster.node(kC).connected = true;
  cluster.Tick(2 * Core::kHeartbeatTicks);
  EXPECT_EQ(SentOfType(cluster.node(kA), Type::kSnapshot).size(), 1u);
  cluster.core(kA).ReportOn(kC, Core::Report::kSnapshotFailed);
  cluster.Tick(Core::kHeartbeatTicks);
  EXPECT_EQ(SentOfType(cluster.node(kA), Type::kSnapshot).size(), 2u);
}

TEST(CoreTest, EntriesThatASnapshotReplacesAreNeverApplied) {
  const Membership members = MembersOf({kA, kB, kC});
  Core core(InitialOptions(kB, members));
  core.Step({.from = kA, .to = kB, .term = 2, .log_term = 1, .index = 1, .entries = {{2, 2}}});
  Ready ready;
  ASSERT_TRUE(core.TakeReady(ready));
  core.StepSnapshot(kC, 3, {9, 3}, members);
  core.Persisted(ready.number);
  ASSERT_TRUE(core.TakeReady(ready));
  EXPECT_EQ(core.state().apply_to, 1u);
  core.Applied(9);
  core.Persisted(ready.number);
  ASSERT_TRUE(core.TakeReady(ready));
  EXPECT_EQ(core.state().apply_to, 9u);
}

TEST(CoreTest, Rule3ASoleVoterSendsNothingBeforeItsTermIsDurable) {
  TestCluster cluster(MembersOf({kA}, {kB}));
  cluster.node(kA).syncs = false;
  cluster.core(kA).CampaignIfAlone();
  cluster.Tick(Core::kHeartbeatTicks);
  ASSERT_EQ(cluster.state(kA).role, Role::kLeader);
  EXPECT_TRUE(cluster.node(kA).sent.empty());
  cluster.node(kA).syncs = true;
  cluster.Settle();
  EXPECT_EQ(cluster.core(kA).Matched(kB), 2u);

  cluster.node(kA).syncs = false;
  cluster.Write(kA, {1});
  EXPECT_EQ(cluster.core(kA).Matched(kB), 3u) << "a leader replicates while it writes entries";
}

TEST(CoreTest, Rule4ASecondChangeIsRefusedUntilTheFirstIsApplied) {
  TestCluster cluster = ClusterLedByA({kA, kB});
  cluster.node(kA).applies = false;
  ASSERT_TRUE(cluster.core(kA).ProposeChange(77));  // This entry changes only addresses.
  cluster.Settle();
  EXPECT_EQ(cluster.node(kB).log.at(3), (EntryOutline{3, 2, 77, EntryKind::kMembers}));
  EXPECT_EQ(cluster.state(kA).commit, 3u);
  EXPECT_TRUE(cluster.state(kA).change_pending);
  EXPECT_FALSE(cluster.core(kA).ProposeChange(78));
  EXPECT_EQ(cluster.state(kA).last_index, 3u);
  cluster.node(kA).applies = true;
  cluster.Settle();
  EXPECT_TRUE(cluster.core(kA).ProposeChange(78));
}

TEST(CoreTest, Rule6ALeaderThatIsNoLongerAVoterStepsDown) {
  for (const Core::Change change : {Core::Change::kRemove, Core::Change::kMakeLearner}) {
    TestCluster cluster = ClusterLedByA({kA, kB});
    cluster.Change(kA, change, kA);
    EXPECT_EQ(cluster.state(kA).role, Role::kFollower);
    cluster.node(kA).connected = false;
    cluster.Elect(kB);
    cluster.core(kA).Read(1);
    cluster.Settle();
    EXPECT_TRUE(cluster.node(kA).reads.empty()) << "this read would be stale";
  }
}

TEST(CoreTest, Rule7ANodeWithAnUnsyncedLogDoesNotCampaign) {
  TestCluster cluster = ClusterLedByA({kA, kB, kC});
  cluster.node(kB).syncs = false;
  cluster.Write(kA, {1});
  cluster.core(kB).Step({.type = Type::kTimeoutNow, .from = kA, .to = kB, .term = 2});
  EXPECT_EQ(cluster.state(kB).role, Role::kFollower);
  cluster.Tick(kLongTicks, kB);
  EXPECT_EQ(cluster.state(kB).role, Role::kFollower);
  cluster.node(kB).syncs = true;
  cluster.Tick(2, kB);
  EXPECT_FALSE(SentOfType(cluster.node(kB), Type::kPreVote).empty());
}

TEST(CoreTest, Rule7ANodeWithAnUnfinishedSnapshotDoesNotCampaign) {
  const Membership members = MembersOf({kA, kB, kC});
  TestCluster cluster(members);
  cluster.node(kB).connected = cluster.node(kB).applies = false;
  cluster.core(kB).StepSnapshot(kA, 2, {9, 2}, members);
  cluster.Tick(kLongTicks, kB);
  EXPECT_EQ(cluster.state(kB).role, Role::kFollower);
  cluster.node(kB).applies = true;
  cluster.Tick(2, kB);
  EXPECT_EQ(cluster.state(kB).role, Role::kPreCandidate);
}

TEST(CoreTest, Rule8TheSeedDeterminesTheRun) {
  const auto run = [](std::uint64_t seed) {
    TestCluster cluster(MembersOf({kA, kB, kC}), seed);
    for (int failover = 0; failover < 4; ++failover) {
      const NodeId leader = cluster.Leader();
      for (const NodeId id : {kA, kB, kC}) cluster.node(id).connected = id != leader;
      cluster.Tick(kLongTicks);
    }
    return cluster.trace();
  };
  const std::string first = run(1);
  EXPECT_TRUE(first == run(1));
  EXPECT_FALSE(first == run(2));
}

TEST(CoreTest, Rule8MessagesAreSortedByReceiver) {
  const Membership members = MembersOf({kA, kB, kC, kD, 5, 6, 7});
  Core core(InitialOptions(kA, members));
  while (core.state().role == Role::kFollower) core.Tick();
  Ready ready;
  ASSERT_TRUE(core.TakeReady(ready));
  std::vector<NodeId> receivers;
  for (const RaftMessage& message : ready.messages) receivers.push_back(message.to);
  EXPECT_EQ(receivers, (std::vector<NodeId>{5, 6, 7, kD, kB, kC}));
}

}  // namespace
}  // namespace beachdb::cluster
