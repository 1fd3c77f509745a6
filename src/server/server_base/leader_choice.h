// The rule that says which voter of a Raft group should lead. A leader hands over only to a better
// rank, and the balancer never transfers to a worse one. A rank depends only on what that voter
// reports of itself, so all nodes agree on it, and the leadership rests while the faults stay.
//
// Thread safety: a constant table is thread-safe.
#pragma once

#include <compare>
#include <cstddef>
#include <map>
#include <span>
#include <vector>

#include "server_base/cluster_control.h"
#include "server_base/condition.h"
#include "server_base/ids.h"

namespace beachdb::cluster {

// A lower rank is better.
struct LeaderRank {
  Verdict verdict = Verdict::kFit;
  std::size_t unheard_voters = 0;  // of the group, whose replicas would stop working
  std::size_t unheard_nodes = 0;   // of the cluster, whose clients could not use the group

  friend auto operator<=>(const LeaderRank&, const LeaderRank&) = default;
};

// Knows which nodes of the cluster do not hear each other.
class LinkTable {
 public:
  LinkTable() = default;
  // `nodes` are the members of the root, as one of them sees them. A member without a current
  // report on its links is taken to hear the same voters as that node.
  explicit LinkTable(const std::vector<MemberStatus>& nodes);

  std::span<const NodeId> UnheardBy(NodeId node) const;
  bool AreLinked(NodeId one, NodeId other) const;
  // Returns the rank of the replica on `node`, in a group with these voters.
  LeaderRank RankOf(NodeId node, Condition condition, std::span<const NodeId> voters) const;

 private:
  std::map<NodeId, std::vector<NodeId>> unheard_;  // omits the nodes that hear all others
};

}  // namespace beachdb::cluster
