// Exchanges CacheReports for all shards of a node. The uses of a key go to the other members of its
// shard, so that the leader ranks a key that only followers read, and a new leader starts warm. The
// sizes and the number of evicted keys go to all nodes.
//
// The reports pass between nodes and bypass all Raft groups, so they need no leader and wake no
// sleeping replica. A node without eviction sends none. Only the root's loop uses this class.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <vector>

#include "peers/transport.h"
#include "replication/node_context.h"
#include "replication/raft/peer_table.h"
#include "server_base/cache_report.h"

namespace beachdb::cluster {

class CacheExchange {
 public:
  CacheExchange(const NodeContext& context, Transport& transport, const PeerTable& peers)
      : context_(context), transport_(transport), peers_(peers) {}

  // The loop calls this ten times per second.
  void SendReports();
  void OnReport(NodeId from, const CacheReport& report);

 private:
  using Groups = std::map<ShardNumber, std::shared_ptr<const ClusterStatus>>;

  // Returns the groups whose keys this node serves.
  Groups LocalGroups() const;
  std::map<NodeId, std::vector<Warmth>> TakeKeys(const Groups& groups) const;
  void CountEvictions(NodeId node, std::uint64_t evicted);

  const NodeContext& context_;
  Transport& transport_;
  const PeerTable& peers_;
  CacheReport common_;  // the part that all nodes have got most recently
  std::uint64_t repeat_at_ = 0;
  std::map<NodeId, std::uint64_t> evicted_by_;  // the count in each node's latest report
  std::uint64_t evicted_by_others_ = 0;         // includes the earlier runs of restarted nodes
};

}  // namespace beachdb::cluster
