// Checks that the replicas of a node share a fixed number of threads, and do not stall each other.
#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include <fmt/format.h>

#include "tests/cluster/sharded/backup_cluster.h"
#include "tests/cluster/sharded/test_load.h"

namespace beachdb::cluster_test {
namespace {

void FormForManyReplicas(ShardedCluster& sim) {
  sim.settings.memory = std::uint64_t{1} << 30;
  sim.world.scheduler().RunInRounds(kMillisecond);
  sim.FormFixed();
}

void SplitUntil(ShardedCluster& sim, std::size_t shards) {
  while (sim.Leaves().size() < shards && !testing::Test::HasFailure()) {
    sim.Split(std::ranges::min(sim.Leaves()));
    sim.AwaitSettled();
  }
}

// Makes the replicas send and fetch a snapshot, write, flush, compact and compare their data.
void DoAllKindsOfWork(BackupCluster& sim) {
  const ShardNumber moved = sim.Leaves().back();
  sim.Move(moved, 0, ShardedCluster::kOutsider);
  sim.AwaitSettled();
  sim.Move(moved, ShardedCluster::kOutsider, 0);
  sim.AwaitSettled();
  sim.Write(0, 16);
  for (int i = 0; i < ShardedCluster::kOutsider; ++i) EXPECT_EQ(sim.Ask(i, "BEACH.COMPACT"), "OK");
  sim.Operate("COMPARE");
}

// Returns the number of threads of all nodes, without those that exist only for a while.
std::size_t CountLastingThreads(ShardedCluster& sim) {
  std::size_t threads = SIZE_MAX;
  for (int i = 0; i < 60; ++i, sim.Pass(100))
    threads = std::min(threads, sim.world.scheduler().threads_alive());
  return threads;
}

BACKUP_TEST(SharedThreadsTest, MoreReplicasNeedNoMoreThreads) {
  settings.archive = "sim://bucket";
  FormForManyReplicas(*this);
  WriteSample(*this, 0);
  DoAllKindsOfWork(*this);
  const std::size_t threads = CountLastingThreads(*this);
  SplitUntil(*this, 8);
  DoAllKindsOfWork(*this);
  EXPECT_EQ(CountLastingThreads(*this), threads);
}

// Blocks threads of the nodes, at the latest until the end of the test's body.
class ThreadTrap {
 public:
  explicit ThreadTrap(SimCluster& sim) : sim_(sim) {}
  ThreadTrap(const ThreadTrap&) = delete;
  ThreadTrap& operator=(const ThreadTrap&) = delete;
  ~ThreadTrap() { Open(); }

  // Returns a function that blocks a thread of node `i` in the work of a shard.
  std::function<void(ShardNumber)> For(int i) {
    return [&scheduler = sim_.world.scheduler(), state = state_, i](ShardNumber shard) {
      state->shards_by_node[i].insert(shard);
      scheduler.WaitForFlag("the test", state->is_open);
    };
  }
  void AwaitShardsOnOneNode(std::size_t count) {
    sim_.WaitUntil("the shards hang", [&] {
      return std::ranges::any_of(state_->shards_by_node,
                                 [&](const auto& node) { return node.second.size() >= count; });
    });
  }
  void Open() { state_->is_open = true; }

 private:
  struct State {
    bool is_open = false;
    std::map<int, std::set<ShardNumber>> shards_by_node;
  };

  SimCluster& sim_;
  const std::shared_ptr<State> state_ = std::make_shared<State>();
};

// Each node must write the key, and then read it from its own replica.
void ExpectPromptShard(ShardedCluster& sim, ShardNumber shard) {
  const std::string key = KeyIn(shard, "counter");
  for (int count = 1; count <= 12; ++count, sim.Pass(100)) {
    RespClient client = sim.Connect(count % ShardedCluster::kOutsider, kSecond);
    const std::uint64_t began_ms = sim.NowMs();
    ASSERT_EQ(client.Ask("INCR " + key), std::to_string(count));
    ASSERT_EQ(client.Ask("GET " + key), fmt::format("\"{}\"", count));
    ASSERT_LT(sim.NowMs() - began_ms, 150);
  }
}

// More replicas hang than the Raft loops or the archivers have threads.
BACKUP_TEST(SharedThreadsTest, ReplicasWhoseFilesHangStallNoOtherShard) {
  settings.archive = "sim://bucket";
  FormForManyReplicas(*this);
  SplitUntil(*this, 18);
  std::vector<ShardNumber> hanging = Leaves();
  const ShardNumber sound = hanging.back();
  hanging.pop_back();
  ThreadTrap trap(*this);
  for (int i = 0; i < kOutsider; ++i) {
    machine(i).faults().BeforeChanges([hanging, block = trap.For(i)](const FileCall& call) {
      for (const ShardNumber shard : hanging) {
        if (call.path.starts_with(fmt::format("/db/shards/{}/", shard))) block(shard);
      }
    });
  }
  std::deque<RespClient> writers;
  for (const ShardNumber shard : hanging)
    writers.emplace_back(Connect(0)).Send("INCR " + KeyIn(shard, "counter"));
  trap.AwaitShardsOnOneNode(hanging.size());
  ExpectPromptShard(*this, sound);

  const std::uint64_t written = ReportOf(LeaderOf(sound), sound)->applied_index;
  WaitUntil("the sound shard is archived", [&] {
    bool is_archived = false;
    VisitReplicas(LeaderOf(sound), [&](service::Shard& shard) {
      if (shard.number == sound) is_archived = shard.archive->status().position > written;
    });
    if (is_archived) return true;
    EXPECT_EQ(Ask(0, "SET " + KeyIn(sound, "key") + " value"), "OK");
    Pass(500);
    return false;
  });
}

// The simulation's clock stands still in a script, so the sequencers wait in the scripts' log lines
// instead. Some node leads more of those shards than the sequencers have threads.
SHARDED_TEST(SharedThreadsTest, LongScriptsStallNoOtherShard) {
  FormForManyReplicas(*this);
  SplitUntil(*this, 14);
  std::vector<ShardNumber> busy = Leaves();
  const ShardNumber sound = busy.back();
  busy.pop_back();
  ThreadTrap trap(*this);
  for (int i = 0; i < kOutsider; ++i) {
    node(i).on_log = [busy, block = trap.For(i)](std::string_view line) {
      for (const ShardNumber shard : busy) {
        if (line.ends_with(fmt::format("long-script-{}", shard))) block(shard);
      }
    };
  }
  std::deque<RespClient> callers;
  for (const ShardNumber shard : busy) {
    callers.emplace_back(Connect(0))
        .Send(fmt::format(
            "EVAL redis.log(redis.LOG_WARNING,ARGV[1]);return(redis.call(ARGV[2],KEYS[1])) 1 {} "
            "long-script-{} INCR",
            KeyIn(shard, "counter"), shard));
  }
  trap.AwaitShardsOnOneNode(5);
  ExpectPromptShard(*this, sound);
  trap.Open();
  for (RespClient& caller : callers) EXPECT_EQ(caller.Read(), "1");
}

}  // namespace
}  // namespace beachdb::cluster_test
