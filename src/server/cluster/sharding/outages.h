// Measures for how long each member of a shard has neither worked nor come closer to working,
// whatever the reason is. Every node's map has this clock, so a new leader of the root does not
// start it again. It stands still while a shard has no leader, because no replica can work then.
//
// Thread safety: not thread-safe.
#pragma once

#include <cstdint>
#include <map>
#include <utility>

#include "server_base/shard_status.h"

namespace beachdb::sharding {

class ShardMap;

class Outages {
 public:
  // The latest learner that a shard has removed from a live node.
  struct AbandonedLearner {
    std::uint64_t removed_at = 0;
    std::uint64_t outage_nanos = 0;
  };

  // The map calls this at the end of each refresh.
  void Update(const ShardMap& map);

  // Returns 0 for a member that works.
  std::uint64_t NanosOf(cluster::ShardNumber shard, cluster::NodeId node) const;
  // Returns zeros if the node has had no such learner.
  AbandonedLearner AbandonedOn(cluster::NodeId node) const;

 private:
  struct Outage {
    // Returns whether the replica has come further than at any earlier time of this outage.
    bool NoteProgress(const cluster::ReplicaReport& replica, std::uint64_t commit_index);

    cluster::ShardMember member;
    std::uint64_t nanos = 0;
    std::uint64_t snapshot_bytes_max = 0;
    std::uint64_t applied_index_max = 0;
    std::uint64_t lag_min = UINT64_MAX;
  };

  void ForgetFormerMembers(const ShardMap& map);

  std::uint64_t updated_at_ = 0;
  std::map<std::pair<cluster::ShardNumber, cluster::NodeId>, Outage> outages_;
  std::map<cluster::NodeId, AbandonedLearner> abandoned_;
};

}  // namespace beachdb::sharding
