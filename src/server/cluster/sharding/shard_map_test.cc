#include "sharding/shard_map.h"

#include <cstdint>
#include <functional>
#include <utility>
#include <vector>

#include <fmt/format.h>
#include <gtest/gtest.h>

#include "base/random.h"
#include "tests/support/campaign_seeds.h"

namespace beachdb::sharding {
namespace {

using cluster::ReplicaReport;
using cluster::ShardsReport;

class ShardMapTest : public testing::Test {
 protected:
  using Numbers = std::vector<cluster::ShardNumber>;

  ShardMapTest() {
    root_.sharding.emplace();
    for (const cluster::NodeId id : {1U, 2U, 3U}) root_.members.push_back({id, true, {}});
    map_.SetRoot(root_, 0);
  }

  static ReplicaReport Held(cluster::ShardNumber shard, std::uint64_t term = 1,
                            cluster::NodeId leader = 0) {
    return {.shard = shard,
            .generation = 1,
            .state = ReplicaReport::State::kHeld,
            .term = term,
            .leader = leader,
            .revision = 1,
            .members = {{1, 1, true}, {2, 1, true}, {3, 1, true}},
            .has_committed = leader != 0};
  }
  void Hear(cluster::NodeId node, std::vector<ReplicaReport> replicas, Numbers sealed = {},
            Numbers retired = {}) {
    const ShardsReport report{{}, std::move(replicas), std::move(sealed), std::move(retired)};
    EXPECT_TRUE(map_.NoteReport(node, report, now_).ok());
    map_.Refresh(now_);
  }
  Numbers Listed() const {
    Numbers numbers;
    for (const auto& [number, shard] : map_.shards()) numbers.push_back(number);
    return numbers;
  }

  cluster::Membership root_;
  std::uint64_t now_ = 0;
  ShardMap map_{1, 0};
};

TEST_F(ShardMapTest, OnlyAReportWithNewsCanChangeTheMap) {
  std::vector<ShardsReport> reports(10, ShardsReport{{}, {Held(2)}});
  reports[1].replicas[0].shard = 3;
  reports[2].replicas[0].generation = 2;
  reports[3].replicas[0].state = ReplicaReport::State::kDeleted;
  reports[4].replicas[0].term = 2;
  reports[5].replicas[0].leader = 2;
  reports[6].replicas[0].revision = 2;
  reports[7].replicas[0].is_sealed = true;
  reports[8].sealed = {2};
  reports[9].retired = {1};
  for (const ShardsReport& first : reports) {
    for (ShardsReport second : reports) {
      ShardMap map = map_;
      ASSERT_TRUE(map.NoteReport(2, first, 0).ok());
      map.Refresh(0);
      const bool differs = first != second;
      second.replicas[0].applied_index = second.replicas[0].bytes = second.free_bytes = 7;
      ASSERT_TRUE(map.NoteReport(2, second, 0).ok());
      EXPECT_EQ(map.has_news(), differs);
      EXPECT_TRUE(differs || !map.Refresh(0));
    }
  }
}

TEST_F(ShardMapTest, ReportOfAGrandchildRevealsTheWholeTreeForGood) {
  EXPECT_EQ(Listed(), (Numbers{1, 2, 3}));
  Hear(2, {Held(10)});
  Hear(2, {});
  EXPECT_EQ(Listed(), (Numbers{3, 4, 5, 10, 11}));
  EXPECT_TRUE(map_.FindShard(5)->is_sealed);
  EXPECT_EQ(map_.LatestRetired(), Numbers{2});
  EXPECT_TRUE(map_.IsRetired(1));
}

TEST_F(ShardMapTest, LeaderIsALiveNodeThatClaimsTheLatestTerm) {
  Hear(2, {Held(2, 4, 2)});
  EXPECT_EQ(map_.FindShard(2)->leader, 2U);
  Hear(1, {Held(2, 5, 3)});
  EXPECT_EQ(map_.FindShard(2)->leader, 0U);
  EXPECT_EQ(map_.FindShard(2)->unheard_leader, 3U);
  Hear(3, {Held(2, 5, 3)});
  EXPECT_EQ(map_.FindShard(2)->leader, 3U);
  EXPECT_FALSE(map_.Refresh(now_));
  map_.NoteLinkDown(3);
  EXPECT_TRUE(map_.Refresh(now_));
  EXPECT_EQ(map_.FindShard(2)->leader, 0U);
}

TEST_F(ShardMapTest, MasterIsTheLeaderWhileAnyMemberHearsItAndOtherwiseALiveVoter) {
  const auto master_after = [this](cluster::NodeId node, const ReplicaReport& replica) {
    const ShardsReport report{.layout = {}, .replicas = {replica}, .cluster_address = "a:1"};
    EXPECT_TRUE(map_.NoteReport(node, report, now_).ok());
    map_.Refresh(now_);
    return map_.FindShard(2)->master;
  };
  EXPECT_EQ(master_after(1, Held(2, 5, 3)), 0U) << "the leader's address is unknown";
  EXPECT_EQ(master_after(3, Held(2, 5, 3)), 3U);
  EXPECT_EQ(master_after(1, Held(2, 6)), 3U) << "an election moves no slots";
  map_.NoteLinkDown(3);
  EXPECT_EQ(master_after(1, Held(2, 6, 3)), 3U);
  EXPECT_EQ(master_after(1, Held(2, 6)), 1U);
}

TEST_F(ShardMapTest, TermOfASilentCandidateDoesNotHideTheLeader) {
  Hear(3, {Held(2, 9)});
  now_ += ShardMap::kLiveNanos;
  Hear(2, {Held(2, 8, 2)});
  EXPECT_EQ(map_.FindShard(2)->leader, 2U);
}

TEST_F(ShardMapTest, HighestRevisionWinsAndOldGenerationsDoNotCount) {
  ReplicaReport newer = Held(2, 1, 2);
  newer.revision = 3;
  newer.members.back() = {3, 3, false};
  Hear(2, {newer});
  Hear(3, {Held(2, 7, 3)});
  const ShardMap::Shard& shard = *map_.FindShard(2);
  EXPECT_EQ(shard.members, newer.members);
  EXPECT_EQ(shard.leader, 2U);
  EXPECT_EQ(map_.ReportOf(shard, shard.members.back()), nullptr);
}

TEST_F(ShardMapTest, ParentRetiresWhenBothChildrenHaveCommittedAndAllHaveSeenTheSeal) {
  for (const cluster::NodeId node : {1U, 2U, 3U}) Hear(node, {Held(2, 1, 1), Held(3)}, {1});
  now_ += ShardMap::kRetirementNanos;
  Hear(1, {Held(2, 1, 1), Held(3)}, {1});
  EXPECT_EQ(map_.ShardsToRetire(), Numbers{});
  Hear(1, {Held(2, 1, 1), Held(3, 1, 1)}, {1});
  EXPECT_EQ(map_.ShardsToRetire(), Numbers{1});

  for (const cluster::NodeId node : {1U, 2U}) Hear(node, {Held(4, 1, 1), Held(5, 1, 1)}, {2}, {1});
  EXPECT_EQ(map_.ShardsToRetire(), Numbers{});
  ShardMap patient = map_;
  patient.Refresh(now_ + ShardMap::kRetirementNanos);
  EXPECT_EQ(patient.ShardsToRetire(), Numbers{2}) << "a silent node delays it by a minute";
  Hear(3, {}, {2});
  EXPECT_EQ(map_.ShardsToRetire(), Numbers{2});
}

TEST_F(ShardMapTest, ParentWaitsForANodeWithoutAReplicaOnlyWhileThatIsHeard) {
  root_.members.push_back({4, true, {}});
  map_.SetRoot(root_, now_);
  for (const cluster::NodeId node : {1U, 2U, 3U}) Hear(node, {Held(4, 1, 1), Held(5, 1, 1)}, {2});
  now_ += ShardMap::kAbsenceNanos;
  Hear(4, {});
  map_.Refresh(now_ + ShardMap::kAbsenceNanos - 1);
  EXPECT_EQ(map_.ShardsToRetire(), Numbers{});
  map_.Refresh(now_ + ShardMap::kAbsenceNanos);
  EXPECT_EQ(map_.ShardsToRetire(), Numbers{2});
}

TEST_F(ShardMapTest, MalformedReportChangesNothing) {
  const std::function<void(ShardsReport&)> damages[] = {
      [](ShardsReport& r) { r.layout.kinds.clear(); },
      [](ShardsReport& r) { r.layout.kinds[0] = cluster::Layout::kHashed; },
      [](ShardsReport& r) { r.replicas[0].shard = 0; },
      [](ShardsReport& r) { r.replicas[0].shard = 2 * cluster::kSlots; },
      [](ShardsReport& r) { r.replicas[0].state = static_cast<ReplicaReport::State>(9); },
      [](ShardsReport& r) { r.replicas[0].bytes = UINT64_MAX; },
      [](ShardsReport& r) { r.replicas[0].members[0].node = 0; },
      [](ShardsReport& r) { r.replicas[0].members[0].node = 2; },
      [](ShardsReport& r) { r.replicas.push_back(r.replicas[0]); },
      [](ShardsReport& r) { r.sealed = {0}; },
      [](ShardsReport& r) { r.retired = {cluster::kSlots}; },
      [](ShardsReport& r) { r.zone.resize(5000); },
      [](ShardsReport& r) {
        for (cluster::ShardNumber n = 8192; n < 16384; n += 64) r.retired.push_back(n);
      }};
  for (const auto& damage : damages) {
    SCOPED_TRACE(&damage - damages);
    ShardsReport report{{}, {Held(4)}};
    damage(report);
    EXPECT_FALSE(map_.NoteReport(2, report, now_).ok());
    map_.Refresh(now_);
    EXPECT_EQ(Listed(), (Numbers{1, 2, 3}));
    EXPECT_FALSE(map_.FindNode(2)->live);
  }
}

TEST_F(ShardMapTest, BannedNodeIsForgotten) {
  Hear(2, {Held(2, 1, 2)});
  root_.sharding = cluster::ShardingSettings{.layout = {}, .banned = {2}};
  map_.SetRoot(root_, now_);
  EXPECT_FALSE(map_.NoteReport(2, {}, now_).ok());
  map_.Refresh(now_);
  EXPECT_EQ(map_.FindNode(2), nullptr);
  EXPECT_EQ(map_.FindShard(2)->leader, 0U);
}

// The replica on node 3 advances, stands still and falls back at random, in one of the measures
// that count as progress. Regaining lost ground is no progress.
TEST_F(ShardMapTest, AnOutageLastsSinceTheReplicaLastCameFurtherThanEver) {
  using enum cluster::Condition;
  constexpr std::uint64_t kStepNanos = ShardMap::kLiveNanos / 2;
  const struct {
    const char* name;
    bool is_voter;
    cluster::Condition condition;
    std::uint64_t ReplicaReport::*measure;
  } kCases[] = {{"a learner's snapshot", false, kJoining, &ReplicaReport::snapshot_bytes_done},
                {"a voter's snapshot", true, kNeedsSnapshot, &ReplicaReport::snapshot_bytes_done},
                {"a learner's log", false, kBacklog, &ReplicaReport::applied_index},
                {"a voter's log", true, kBacklog, &ReplicaReport::applied_index}};
  std::uint64_t revision = 1;
  for (CampaignSeeds seeds(10); const auto seed = seeds.Next();) {
    for (const auto& [name, is_voter, condition, measure] : kCases) {
      SCOPED_TRACE(fmt::format("BEACHDB_SEED={}, {}", *seed, name));
      Random random(*seed);
      ReplicaReport leader = Held(2, 1, 1);
      leader.revision = ++revision;
      leader.members.back() = {3, revision, is_voter};
      leader.commit_index = 1'000'000;
      ReplicaReport replica = leader;
      replica.generation = revision;
      replica.condition = condition;
      std::uint64_t furthest = 0, furthest_at = 0;
      std::uint64_t& progress = replica.*measure;
      progress = 1;
      for (int step = 0; step < 100; ++step, now_ += kStepNanos) {
        ASSERT_TRUE(map_.NoteReport(3, {{}, {replica}}, now_).ok());
        Hear(1, {leader});
        if (progress > furthest) {
          furthest = progress;
          furthest_at = now_;
        }
        ASSERT_EQ(map_.outages().NanosOf(2, 3), now_ - furthest_at) << "step " << step;
        progress = random.OneIn(8) ? random.Uniform(progress + 1) : progress + random.Uniform(3);
      }
    }
  }
}

}  // namespace
}  // namespace beachdb::sharding
