// Checks what a split waits for, and for how long.
#include <algorithm>
#include <cstdint>
#include <cstdio>
#include <memory>
#include <string>
#include <vector>

#include "tests/cluster/sharded/sharded_cluster.h"
#include "tests/cluster/sharded/test_load.h"

namespace beachdb::cluster_test {
namespace {

constexpr std::uint64_t kMeanSyncMs = 20;
// A pause takes the time of 14 to 23 syncs, depending on the seed and the shard.
constexpr std::uint64_t kPauseSyncsMax = 25;
// The root first holds its commands while it checks its data and commits the settings. Each of
// these steps waits for a tick of 100 ms.
constexpr std::uint64_t kRootCheckMsMax = 200 + 2 * kMeanSyncMs;

std::string ListSyncs(const std::vector<FileCall>& calls) {
  std::string list;
  for (const FileCall& call : calls) {
    if (call.op == FileOp::kSync || call.op == FileOp::kSyncDirectory) list += call.path + "\n";
  }
  return list;
}

// Splits the shard while one client writes to each of its halves. A client's pause includes the
// commits of the seal and of its own write.
void ExpectShortPause(ShardedCluster& sim, ShardNumber shard) {
  WriteSample(sim, 0);
  for (int i = 0; i < 3; ++i) sim.machine(i).SetSyncTime(kMeanSyncMs * kMillisecond * 4 / 3);
  const int leader = sim.LeaderOf(shard);
  FaultFileSystem& disk = sim.machine(leader).faults();
  bool is_sealed = false;
  sim.AtSeal(shard, [&](int /*node*/) {
    is_sealed = true;
    disk.StartRecording();
  });
  std::uint64_t pause_ms = 0;
  const auto write = [&](ShardNumber child) {
    RespClient client = sim.Connect(leader, 30 * kSecond);
    bool is_last = false;
    for (int count = 1; !is_last; ++count) {
      is_last = is_sealed;
      const std::uint64_t began_ms = sim.NowMs();
      ASSERT_EQ(client.Ask("INCR " + KeyIn(child, "counter")), std::to_string(count));
      pause_ms = std::max(pause_ms, sim.NowMs() - began_ms);
    }
  };
  auto lower = sim.Spawn([&] { write(2 * shard); });
  auto upper = sim.Spawn([&] { write(2 * shard + 1); });
  const RespClient splitter = sim.BeginSplit(shard, leader);
  lower.reset();
  upper.reset();

  const std::string syncs = ListSyncs(disk.StopRecording());
  std::printf("the longest pause was %lu ms\n", pause_ms);
  EXPECT_LE(pause_ms, kPauseSyncsMax * kMeanSyncMs + (shard == kRootShard ? kRootCheckMsMax : 0))
      << "the leader's node has synced:\n"
      << syncs;
  for (int i = 0; i < 3; ++i) sim.machine(i).SetSyncTime(kMillisecond);
  sim.AwaitSettled();
  ExpectSampleEverywhere(sim);
}

SHARDED_TEST(SplitPauseTest, AShardStopsForAFewSyncs) {
  FormFixed();
  ExpectShortPause(*this, 4);
}

SHARDED_TEST(SplitPauseTest, TheRootStopsForAFewSyncs) {
  Form(3);
  ExpectShortPause(*this, kRootShard);
}

SHARDED_TEST(SplitPauseTest, TheOperatorDoesNotWaitForANodeThatIsDown) {
  FormFixed();
  WriteSample(*this, 0);
  Crash(kOutsider);
  const std::uint64_t began_ms = NowMs();
  Split(4);
  Split(8);
  EXPECT_LT(NowMs() - began_ms, 10'000u);
  Start(kOutsider);
  AwaitSettled();
  ExpectSampleEverywhere(*this);
}

// The hung flush first blocks the preparation of a split, and then the closing of its replica.
SHARDED_TEST(SplitPauseTest, AHungReplicaDelaysNoSplitOfAnotherShard) {
  FormFixed();
  WriteSample(*this, 0);
  const int sick = FollowerOf(4);
  bool hangs = false;
  const auto hang = [this, sick, &hangs](const FileCall& /*call*/) {
    for (hangs = true; !machine(sick).crashed();) Pass(100);
  };
  machine(sick).faults().Inject(
      {.ops = {FileOp::kSyncDirectory}, .name = "4", .times = 1, .then = hang});
  {
    const RespClient splitter = BeginSplit(4, LeaderOf(4));
    WaitUntil("the flush hangs", [&] { return hangs; });
  }
  Split(5);
  const int sound = FollowerOf(4) != sick ? FollowerOf(4) : FollowerOf(4, 1);
  const auto has_ballast = [&] { return *machine(sound).disk().Exists("/db/shards/4.ballast"); };
  EXPECT_TRUE(has_ballast());
  WaitUntil(
      "the split is abandoned", [&] { return !has_ballast(); }, 30 * kSecond);
  EXPECT_THAT(DirectoriesOf(sound), testing::UnorderedElementsAre(4, 6, 7, 10, 11));
  Move(4, sick, kOutsider);
  WaitUntil("the replica is given up", [&] { return !ReportOf(sick, 4); });
  Split(6);
  EXPECT_THAT(DirectoriesOf(sick), testing::IsSupersetOf({4, 10, 11, 12, 13}));
  Crash(sick);
  Start(sick);
  AwaitSettled();
  ExpectSampleEverywhere(*this);
}

}  // namespace
}  // namespace beachdb::cluster_test
