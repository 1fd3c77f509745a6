// The work of a node for the shards that it leads, which needs more than one Raft group knows: it
// starts the balancer's steps, has all members prepare a split, starts the elections of the
// children, and tells removed members that they may delete their replicas.
//
// Only the coordinator's thread uses this class, with a refreshed map.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>

#include "replication/shards/shared_links.h"
#include "server_base/shard_status.h"
#include "sharding/replica_keeper.h"
#include "sharding/shard_map.h"

namespace beachdb::sharding {

class LeaderDuties {
 public:
  LeaderDuties(cluster::SharedLinks& links, const ShardMap& map) : links_(links), map_(map) {}

  void OnStep(const Holdings& holdings, const cluster::ShardStep& step);
  // Answers the node's latest report with a notice for each replica that its shard has removed.
  void SendNotices(const Holdings& holdings, cluster::NodeId node);
  // Call this after new reports.
  void Advance(const Holdings& holdings);

 private:
  struct Split {
    cluster::ShardStep step;
    std::uint64_t expires_at = 0;
    std::uint64_t ask_at = 0;
  };

  // Returns false if the split has begun, or is no longer wanted.
  bool AdvanceSplit(const Holdings& holdings, Split& split);
  void CampaignInChildren(const Holdings& holdings);

  cluster::SharedLinks& links_;
  const ShardMap& map_;
  std::map<cluster::ShardNumber, Split> splits_;
  // For each new child, the number of members that had reported it at the latest campaign.
  std::map<cluster::ShardNumber, std::size_t> campaigns_;
};

}  // namespace beachdb::sharding
