// Grows a cluster, and prints the simulated time to balance and the traffic of each node. By
// default, it has four nodes and eight shards. BEACHDB_SHARD_SCALE=n selects n nodes with eight
// shards each, so 32 reaches the limits of sharding. That needs thousands of threads.
#include <algorithm>
#include <bit>
#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include <fmt/format.h>

#include "tests/cluster/sharded/sharded_cluster.h"
#include "tests/cluster/sharded/test_load.h"

namespace beachdb::cluster_test {
namespace {

constexpr std::uint64_t kScaleTimeout = 3600 * kSecond;

// Prints the time that `phase` has taken, and the traffic of the average and of the busiest node.
void MeasurePhase(ShardedCluster& sim, const char* name, const std::function<void()>& phase) {
  const auto bytes_sent = [&](int from) {
    std::uint64_t bytes = 0;
    for (int to = 0; to < sim.size(); ++to)
      bytes += sim.lan.BytesSent(sim.machine(from).network(), sim.machine(to).network());
    return bytes;
  };
  std::vector<std::uint64_t> bytes_before(static_cast<std::size_t>(sim.size()));
  for (int i = 0; i < sim.size(); ++i) bytes_before.at(i) = bytes_sent(i);
  const std::uint64_t frames_before = sim.hazards["shard-frame-sent"];
  const std::uint64_t began_ms = sim.NowMs();
  phase();
  const std::uint64_t ms = std::max<std::uint64_t>(sim.NowMs() - began_ms, 1);
  std::uint64_t bytes = 0, bytes_max = 0;
  for (int i = 0; i < sim.size(); ++i) {
    bytes += bytes_sent(i) - bytes_before.at(i);
    bytes_max = std::max(bytes_max, bytes_sent(i) - bytes_before.at(i));
  }
  const std::uint64_t node_ms = ms * bytes_before.size();
  std::printf(
      "%s: %zu shards, %lu simulated ms; each node sends %lu messages of shards and %lu bytes per "
      "second, and the busiest %lu bytes\n",
      name, sim.Leaves().size(), ms,
      (sim.hazards["shard-frame-sent"] - frames_before) * 1000 / node_ms, bytes * 1000 / node_ms,
      bytes_max * 1000 / ms);
  std::fflush(stdout);
}

// Splits each shard once. A node takes part in one split at a time, so some requests are repeated.
void SplitAllShards(ShardedCluster& sim) {
  const std::vector<ShardNumber> parents = sim.Leaves();
  std::vector<std::unique_ptr<net::Thread>> operators;
  operators.reserve(static_cast<std::size_t>(sim.size()));
  for (int i = 0; i < sim.size(); ++i) {
    operators.push_back(sim.Spawn([&, i] {
      for (std::size_t n = i; n < parents.size(); n += static_cast<std::size_t>(sim.size())) {
        const auto split = [&] {
          const std::string reply = sim.TryToOperate(fmt::format("SPLIT {}", parents[n]), i);
          return sim.history().IsSealed(parents[n]) ? "" : reply;
        };
        sim.WaitFor("a shard has split", split, kScaleTimeout);
      }
    }));
  }
}

TEST(ShardScaleTest, AClusterBalancesWhenItGrowsSplitsAndDrains) {
  const char* const variable = std::getenv("BEACHDB_SHARD_SCALE");
  const int nodes = variable == nullptr ? 4 : std::stoi(variable);
  const std::size_t shards =
      (variable == nullptr ? 2 : 8) * std::bit_ceil(static_cast<std::size_t>(nodes));
  ShardedCluster sim(SeedFromEnvironment(1));
  sim.settings.memory = std::uint64_t{2} << 30;
  sim.RunChecked([&] {
    sim.world.scheduler().RunInRounds(5 * kMillisecond);
    while (sim.size() < nodes) sim.AddNode();
    sim.FormSharded();
    WriteSample(sim, 0);
    MeasurePhase(sim, "growing", [&] {
      sim.GrowTo(nodes);
      sim.AwaitBalanced(kScaleTimeout);
    });
    MeasurePhase(sim, "splitting", [&] {
      while (sim.Leaves().size() < shards && !testing::Test::HasFailure()) {
        SplitAllShards(sim);
        sim.AwaitBalanced(kScaleTimeout);
      }
    });
    MeasurePhase(sim, "idle", [&] { sim.Pass(3000); });
    MeasurePhase(sim, "draining one node", [&] {
      const std::string request = "REMOVE " + sim.IdOf(nodes - 1);
      const auto remove = [&] {
        const std::string reply = sim.TryToOperate(request, 0);
        return std::ssize(sim.StatusOf(0).members) < nodes ? "" : reply;
      };
      sim.WaitFor("the node is removed", remove, kScaleTimeout);
      sim.AwaitBalanced(kScaleTimeout);
    });
    ExpectSample(sim, 0);
  });
}

}  // namespace
}  // namespace beachdb::cluster_test
