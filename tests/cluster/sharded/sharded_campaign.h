// The parts that the two campaigns of a sharded cluster share.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "base/random.h"
#include "tests/cluster/sharded/sharded_cluster.h"
#include "tests/cluster/simulated/oracle.h"

namespace beachdb::cluster_test {

// One run of a campaign. Its seed determines the cluster, the clients, the faults, the operator's
// requests and the order of all threads.
class ShardedCampaignRun : public ShardedCluster {
 public:
  ShardedCampaignRun(std::uint64_t seed, EventCounts& counts);

  // Runs the simulation, and adds its totals to the counts.
  void Simulate();

 protected:
  using OracleStarter = std::unique_ptr<Oracle> (*)(const RunContext&);

  virtual void Body() = 0;

  // Draws the number of nodes, from three to nine, and the options. Adds the machines, and chooses
  // one hash tag for each shard that the run can make.
  void DrawCluster();
  // In one of five seeds, starts a JobOracle, and waits until its first jobs are about to return.
  void StartJobOracle();
  // Starts each of these oracles once for each tag, and the oracle of the connections' order.
  void StartOracles(const std::vector<OracleStarter>& starters);
  // Starts a thread that turns sharding on if it is off, and then requests splits and moves. The
  // cluster may refuse these requests, and the thread does not always wait for them.
  void StartResharding();
  void StopResharding();
  // Pauses most clients and the resharding until half of the shards sleep, or for eight seconds.
  // The clients continue a moment after it returns. It keeps calling `tend` while it waits.
  void PassIdlePeriod(const std::function<void()>& tend);
  void FinishOracles();
  // Expects the balancer to stop, with three or five replicas of each shard. REQUIRES: all faults
  // have ended, and the cluster has `nodes` nodes.
  void ExpectBalance(int nodes);

  Random random;
  GroundTruth truth{*this};
  const RunContext run;
  std::vector<std::string> tags;
  std::vector<std::unique_ptr<Oracle>> oracles;

 private:
  std::string DrawRequest();

  const bool has_receipts_;
  bool is_resharding_ = false;
  std::unique_ptr<net::Thread> resharder_;
};

// Runs the seeds of one part of the ordinary suite, or those that the environment selects. Stops
// after the first seed that fails.
void RunShardedCampaign(
    const std::string& name, std::uint64_t part, std::uint64_t seeds_per_part,
    const std::function<std::unique_ptr<ShardedCampaignRun>(std::uint64_t, EventCounts&)>& make);

}  // namespace beachdb::cluster_test
