// Checks that a node stops relying on a replica of its own that does not keep up with its leader.
#include <cstddef>
#include <cstdint>
#include <deque>
#include <string>

#include <fmt/format.h>

#include "tests/cluster/sharded/sharded_cluster.h"

namespace beachdb::cluster_test {
namespace {

constexpr std::uint64_t kPromptMs = 100;

// The operator must be able to inspect a replica that serves no reads.
void ExpectVisibleReplica(ShardedCluster& sim, int node) {
  EXPECT_THAT(sim.Ask(node, "BEACH.STATS SHARD 6"), testing::Not(StartsWith("-")));
}

// The replica itself refuses clients only three seconds after its log has run out of space.
SHARDED_TEST(SlowReplicaTest, AFullDiskDelaysNoRead) {
  settings.raft_log_size = 8u << 20;
  FormFixed();
  const int slow = FollowerOf(6);
  const std::string key = KeyIn(6, "key");
  machine(slow).faults().LimitSpace(0);
  for (std::size_t size = 1'000'000; size < 1'000'012; ++size) {
    Pass(500);
    ASSERT_EQ(Connect(LeaderOf(6)).AskWords({"SET", key, std::string(size, 'x')}), "OK");
    const std::uint64_t written_at = NowMs();
    EXPECT_EQ(Ask(slow, "STRLEN " + key), std::to_string(size));
    EXPECT_LT(NowMs() - written_at, kPromptMs);
  }
  ExpectVisibleReplica(*this, slow);
  machine(slow).faults().LimitSpace(1ULL << 40);
}

// The hung replica still takes itself for the leader.
SHARDED_TEST(SlowReplicaTest, WritesBypassALocalLeaderThatHasBeenReplaced) {
  FormFixed();
  const int hung = LeaderOf(6), other = FollowerOf(6);
  const std::string increment = "INCR " + KeyIn(6, "counter");
  ASSERT_EQ(Ask(hung, increment), "1");
  machine(hung).StallDisk();
  EXPECT_EQ(Ask(other, increment), "2");
  const std::uint64_t old_term = ReportOf(hung, 6).value().term;
  WaitUntil("the shard has a new leader", [&] {
    const cluster::ReplicaReport report = ReportOf(other, 6).value();
    return report.term > old_term && report.leader != 0;
  });
  Pass(kPromptMs);
  EXPECT_EQ(Ask(hung, increment), "3");
  machine(hung).ResumeDisk();
}

// Without a leader, a stale read goes to any member, which may not have created its replica yet.
SHARDED_TEST(SlowReplicaTest, AReadIsAnsweredIfItArrivesBeforeTheReplicaExists) {
  FormFixed();
  for (const ShardNumber shard : Leaves()) {
    const int fast = FollowerOf(shard);
    for (int i = 0; i < kOutsider; ++i) machine(i).SetSyncTime((i == fast ? 1 : 8) * kMillisecond);
    const RespClient splitter = BeginSplit(shard, fast);
    AwaitSeal(shard);
    std::deque<RespClient> readers;
    for (ShardNumber n = 0; n < 40; ++n, Pass(10)) {
      readers.emplace_back(Connect(kOutsider, 5 * kSecond))
          .Send("READONLY\nGET " + KeyIn(2 * shard + n % 2, "key"));
    }
    for (RespClient& reader : readers) {
      ASSERT_EQ(reader.Read(), "OK");
      ASSERT_EQ(reader.Read(), "nil");
    }
    AwaitSettled();
  }
}

// The replica makes progress, so it never refuses clients.
SHARDED_TEST(SlowReplicaTest, AGrowingBacklogDelaysNoReadAndNoMessage) {
  settings.raft_log_size = 256u << 20;  // The leader keeps the entries that the subscriber needs.
  FormFixed();
  const int slow = FollowerOf(6);
  const std::string key = KeyIn(6, "key"), large(200u << 10, 'x');
  RespClient writer = Connect(LeaderOf(6)), subscriber = Connect(slow);
  ASSERT_THAT(subscriber.Ask("SSUBSCRIBE " + key), HasSubstr("ssubscribe"));
  machine(slow).SetSyncTime(600 * kMillisecond);
  const std::uint64_t detected_at = NowMs() + 8000;
  for (int value = 0; NowMs() < detected_at + 1500; ++value) {
    Pass(100);
    ASSERT_EQ(writer.AskWords({"SET", key + "large", large}), "OK");
    if (NowMs() < detected_at) continue;
    ASSERT_THAT(writer.Ask(fmt::format("SET {0} {1}\nSPUBLISH {0} {1}", key, value)),
                StartsWith("OK"));
    const std::uint64_t written_at = NowMs();
    const std::string quoted = fmt::format("\"{}\"", value);
    ASSERT_EQ(Ask(slow, "GET " + key), quoted);
    ASSERT_THAT(subscriber.Read(), HasSubstr(quoted));
    ASSERT_LT(NowMs() - written_at, kPromptMs);
  }
  ExpectVisibleReplica(*this, slow);
  machine(slow).SetSyncTime(kMillisecond);
}

}  // namespace
}  // namespace beachdb::cluster_test
