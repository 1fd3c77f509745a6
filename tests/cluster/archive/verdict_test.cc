// Takes a server, a cluster and a sharded cluster through faults, alone and in a random order.
// verdict_oracle.h lists the properties that are checked.
#include <cstddef>
#include <cstdint>
#include <cstdio>
#include <string>
#include <utility>
#include <vector>

#include "archive/shard_logs.h"
#include "base/random.h"
#include "tests/cluster/archive/verdict_oracle.h"
#include "tests/support/campaign_seeds.h"
#include "tests/support/test_world.h"

namespace beachdb::cluster_test {
namespace {

enum class Topology : std::uint8_t { kServer, kCluster, kShards };

class VerdictStory : public VerdictOracle {
 public:
  using Episode = void (VerdictStory::*)();

  // Runs the episodes in a random order, and returns how often the oracle has seen each outcome.
  static EventCounts Tell(Topology topology, std::vector<Episode> episodes,
                          std::uint64_t seed = SeedFromEnvironment(1)) {
    std::printf("BEACHDB_SEED=%lu\n", seed);
    std::fflush(stdout);
    VerdictStory story(seed);
    if ((seed + static_cast<std::uint64_t>(topology == Topology::kCluster)) % 2 == 1)
      story.Encrypt();
    story.Run([&] {
      story.Begin(topology);
      for (; !episodes.empty(); episodes.pop_back()) {
        std::swap(episodes[story.random_.Uniform(episodes.size())], episodes.back());
        (story.*episodes.back())();
      }
    });
    return story.outcomes;
  }

  void ShortOutage() {
    WriteKeys();
    Check();
    bucket.SetOutage(StoreOutage::kHangs);
    Mark();
    Pass(random_.Uniform(4000));
    Check();
    CrashAndStart(RandomNode());
    Pass(500);
    Check();
    bucket.SetOutage(StoreOutage::kNone);
    Settle(Loss::kNone);
  }

  void LongOutage() {
    LoseWrites();
    RecoverSlowly();
  }

  void LongOutageWithRestarts() {
    LoseWrites();
    for (int n = 0; n < 3; ++n) {
      CrashAndStart(n % size());
      WriteKeys();
    }
    RecoverSlowly();
  }

  // The store returns before or after the replicas of the parent are deleted.
  template <std::uint64_t kOutageMs>
  void SplitAfterALoss() {
    LoseWrites();
    ASSERT_THAT(Ask(0, "BEACH.CLUSTER SPLIT " + std::to_string(first_shard_)),
                testing::Not(StartsWith("-")));
    first_shard_ = cluster::LowerChildOf(first_shard_);
    Pass(kOutageMs);
    const std::uint64_t gaps = CountGaps();
    bucket.SetOutage(StoreOutage::kNone);
    WaitUntil(
        "the gap is counted", [&] { return CountGaps() > gaps; }, 20 * kSecond);
    Settle(Loss::kExpected);
  }

  void WrongClocks() {
    const std::int64_t far_ms = random_.OneIn(2) ? 3'600'000 : -3'600'000;
    Mark();
    // A single server has no majority that outvotes its clock.
    machine(RandomNode()).SetClockError(clock_error_ms_ + far_ms);
    Pass(3000);
    Mark();
    SetClocks(clock_error_ms_);
    Mark();
    SetClocks(clock_error_ms_ -= 2000);
    Mark();
    Settle(Loss::kNone);
  }

  void DamagedPiece() {
    RequestBase();
    Mark();
    Settle(Loss::kNone);
    Mark();
    for (const std::string& name : bucket.Names(archive::PiecesFolder(FirstLog()))) {
      if (name.find(".sst") != std::string::npos) Damage(name, bucket.Get(name)->size());
    }
    Check();
    RequestBase();
    Settle(Loss::kNone);
  }

  void DamagedHead() {
    Mark();
    Pass(2000);
    Damage(bucket.Names(archive::SegmentsFolder(FirstLog())).back(), archive::kSegmentHeaderBytes);
    Check();
    // A failed upload makes the writer read its head again, and so does a restart.
    bucket.SetOutage(StoreOutage::kRefuses);
    Mark();
    Pass(2000);
    if (random_.OneIn(2)) CrashAndStart(RandomNode());
    bucket.SetOutage(StoreOutage::kNone);
    has_new_damage = false;
    Settle(Loss::kExpected);
  }

 private:
  explicit VerdictStory(std::uint64_t seed) : VerdictOracle(seed), random_(seed) {
    settings.archive_buffer = 2u << 20;
  }

  void Begin(Topology topology) {
    if (topology == Topology::kShards) settings.memory = 1u << 30;
    topology == Topology::kServer ? StartServer() : StartCluster();
    Mark();
    if (topology == Topology::kShards) {
      ASSERT_THAT(Ask(0, "BEACH.CLUSTER SHARD 0"), testing::Not(StartsWith("-")));
      WaitUntil("there are four shards", [this] { return FindLeader(4) && FindLeader(7); });
      first_shard_ = 4;
      EXPECT_THAT(Ask(0, "BEACH.STATS JSON"), HasSubstr(R"(],"archive":{"url")"));
    }
    Settle(Loss::kNone);
  }

  int RandomNode() { return static_cast<int>(random_.Uniform(static_cast<std::uint64_t>(size()))); }
  archive::LogId FirstLog() { return archive::LogOfShard(ArchiveOf(0).timeline, first_shard_); }

  // Starts an outage, and writes more to the first shard than archive-buffer holds.
  void LoseWrites() {
    bucket.SetOutage(StoreOutage::kRefuses);
    WriteKeys();
    Pass(2000);  // The segment that is packed meanwhile survives in memory.
    Mark();
    RespClient client = Connect(0);
    for (int n = 0; n < 40; ++n) {
      ASSERT_EQ(client.AskWords({"SET", kTags[0], std::string(100'000, 'x')}), "OK");
      Pass(100);
    }
    Pass(2000);
  }

  // Ends the outage, and checks the verdicts before the gap, and between the gap and its base.
  void RecoverSlowly() {
    const std::uint64_t gaps = CountGaps();
    refuses_pieces = true;
    bucket.SetOutage(StoreOutage::kNone);
    Pass(25'000);
    Check();
    EXPECT_NE(ArchiveOf(FindLeader(first_shard_).value_or(0)).problem, "");
    WaitUntil(
        "the gap is counted", [&] { return CountGaps() > gaps; }, 90 * kSecond);
    WriteKeys();
    Pass(12'000);  // The followers read the head.
    Check();
    refuses_pieces = false;
    Settle(Loss::kExpected);
  }

  // Flips a bit in the first `bytes` of an object.
  void Damage(const std::string& name, std::size_t bytes) {
    std::string object = bucket.Get(name).value();
    object[random_.Uniform(bytes)] ^= 1;
    bucket.Put(name, object);
    has_new_damage = has_any_damage = true;
  }

  void RequestBase() {
    ASSERT_EQ(Ask(RandomNode(), "BEACH.ARCHIVE BASE"), "OK");
    has_new_damage = false;
  }

  Random random_;
  ShardNumber first_shard_ = kRootShard;  // has the first of the tags
  std::int64_t clock_error_ms_ = 0;
};

class VerdictTest : public testing::TestWithParam<Topology> {};

TEST_P(VerdictTest, TheLagCoversANewWriteAndARestartInAnOutage) {
  EXPECT_GE(VerdictStory::Tell(GetParam(), {&VerdictStory::ShortOutage})["lags"], 2u);
}

TEST_P(VerdictTest, LostWritesShowUntilTheNextBase) {
  EXPECT_GT(VerdictStory::Tell(GetParam(), {&VerdictStory::LongOutage})["incomplete_states"], 0u);
}

TEST_P(VerdictTest, RestartsHideNoGap) {
  EXPECT_GT(VerdictStory::Tell(GetParam(), {&VerdictStory::LongOutageWithRestarts})["lost_times"],
            0u);
}

TEST_P(VerdictTest, WrongClocksGiveNoWrongState) {
  EventCounts outcomes = VerdictStory::Tell(GetParam(), {&VerdictStory::WrongClocks});
  EXPECT_GT(outcomes["repeated_times"], 0u);
  EXPECT_EQ(outcomes["positions"], 5u);
}

TEST_P(VerdictTest, ACompleteBaseReplacesDamagedPieces) {
  EXPECT_EQ(VerdictStory::Tell(GetParam(), {&VerdictStory::DamagedPiece})["broken_states"], 1u);
}

TEST_P(VerdictTest, TheArchiveContinuesAfterADamagedHead) {
  EXPECT_EQ(VerdictStory::Tell(GetParam(), {&VerdictStory::DamagedHead})["broken_states"], 1u);
}

INSTANTIATE_TEST_SUITE_P(Server, VerdictTest, testing::Values(Topology::kServer));
INSTANTIATE_TEST_SUITE_P(Cluster, VerdictTest, testing::Values(Topology::kCluster));
INSTANTIATE_TEST_SUITE_P(Shards, VerdictTest, testing::Values(Topology::kShards));

TEST(SplitVerdictTest, AParentRecordsItsLostEnd) {
  VerdictStory::Tell(Topology::kShards, {&VerdictStory::SplitAfterALoss<0>});
}

TEST(SplitVerdictTest, TheChildrenCountTheLostEndOfADeletedParent) {
  VerdictStory::Tell(Topology::kShards, {&VerdictStory::SplitAfterALoss<40'000>});
}

TEST(ArchiveCampaignTest, TheVerdictsHoldForAWrongClockBeforeOrAfterAGap) {
  using Story = VerdictStory;
  for (CampaignSeeds seeds(12); const auto seed = HasFailure() ? std::nullopt : seeds.Next();) {
    Story::Tell(Topology::kServer,
                {&Story::LongOutage, &Story::LongOutageWithRestarts, &Story::WrongClocks}, *seed);
  }
}

// The seed also chooses the topology.
TEST(ArchiveCampaignTest, TheVerdictsHoldAfterFaultsInAnyOrder) {
  using Story = VerdictStory;
  for (CampaignSeeds seeds(2); const auto seed = HasFailure() ? std::nullopt : seeds.Next();) {
    Story::Tell(static_cast<Topology>((*seed + 2) % 3),
                {&Story::ShortOutage, &Story::LongOutage, &Story::LongOutageWithRestarts,
                 &Story::WrongClocks, &Story::DamagedPiece, &Story::DamagedHead},
                *seed);
  }
}

}  // namespace
}  // namespace beachdb::cluster_test
