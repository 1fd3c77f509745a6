// Checks that a node stops reading from a replica of its own that does not keep up with its leader.
#include <cstdint>
#include <string>

#include <fmt/format.h>

#include "tests/cluster/sharded/sharded_cluster.h"

namespace beachdb::cluster_test {
namespace {

// Keeps writing to shard 6, and reads each value back through the node `slow`.
void ExpectPromptReads(ShardedCluster& sim, int slow) {
  constexpr std::uint64_t kDetectionMs = 6000, kCheckedMs = 3000, kPromptMs = 100;
  const std::string key = KeyIn(6, "key");
  RespClient writer = sim.Connect(sim.LeaderOf(6));
  const std::uint64_t detected_at = sim.NowMs() + kDetectionMs;
  for (int value = 0; sim.NowMs() < detected_at + kCheckedMs; ++value) {
    sim.Pass(50);
    ASSERT_EQ(writer.Ask(fmt::format("SET {} {}", key, value)), "OK");
    const std::uint64_t written_at = sim.NowMs();
    if (written_at < detected_at) continue;
    ASSERT_EQ(sim.Ask(slow, "GET " + key), fmt::format("\"{}\"", value));
    ASSERT_LT(sim.NowMs() - written_at, kPromptMs);
  }
}

SHARDED_TEST(SlowReplicaTest, AFullDiskDelaysNoRead) {
  FormFixed();
  const int slow = FollowerOf(6);
  machine(slow).faults().LimitSpace(0);
  ExpectPromptReads(*this, slow);
  machine(slow).faults().LimitSpace(1ULL << 40);
}

SHARDED_TEST(SlowReplicaTest, AVerySlowDiskDelaysNoRead) {
  FormFixed();
  const int slow = FollowerOf(6);
  machine(slow).SetSyncTime(2500 * kMillisecond);
  ExpectPromptReads(*this, slow);
  machine(slow).SetSyncTime(kMillisecond);
}

}  // namespace
}  // namespace beachdb::cluster_test
