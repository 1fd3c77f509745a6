// Watches the other nodes, the disk and the clocks once for the whole node, so that idle replicas
// need not (see replication/shards/replica_sleep.h). It permits sleep only while all is normal. It
// handles no fault itself, but wakes the replicas, which then notice the fault as usual.
//
// Only the coordinator's thread uses this class.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <map>
#include <vector>

#include "replication/task_thread.h"
#include "service/stored_options.h"
#include "sharding/replica_keeper.h"
#include "sharding/shard_map.h"
#include "sharding/sharding_context.h"

namespace beachdb::sharding {

class SleepSupervisor {
 public:
  SleepSupervisor(const ShardingContext& context, const ShardMap& map)
      : context_(context), map_(map), prober_(context.network) {}

  Status Start() { return prober_.Start("beachd-probe"); }
  // Renews the permits of all replicas. Call it ten times per second, after refreshing the map.
  void Advance(const Holdings& holdings);

 private:
  // The facts about the node that a replica reads only while it is awake.
  struct Readings {
    bool IsCloseTo(const Readings& other) const;

    std::uint32_t version = 0;
    std::size_t replicas = 0;  // decides each replica's share of the log
    std::vector<service::OptionValue> options = {};
    std::uint64_t free_bytes = 0;
    std::int64_t own_clock_ms = 0;  // the system clock minus the monotonic clock
    std::map<cluster::NodeId, std::int64_t> clocks_ms = {};  // each system clock minus this node's
  };

  Readings Read(const cluster::ClusterStatus& root, const Holdings& holdings) const;
  bool IsHeard(cluster::NodeId node) const;
  // Returns what the reports of the shard's members allow.
  cluster::SleepPermit PermitFor(cluster::ShardNumber number) const;
  bool IsDiskSound() const;
  // Starts to write and sync a small file, if that is due.
  void ProbeDisk();

  const ShardingContext& context_;
  const ShardMap& map_;
  Readings readings_;  // from when they last woke all replicas
  std::uint64_t probed_at_ = 0;
  std::atomic<bool> has_probe_failed_{false};
  cluster::TaskThread prober_;  // is declared last, because its task uses the other fields
};

}  // namespace beachdb::sharding
