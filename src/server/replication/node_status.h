// Derives from the state of the Raft loop whether this node can serve clients, and publishes that
// and the node's status to the other threads. Only the Raft loop uses this class.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "cluster/cluster_control.h"
#include "replication/shared_state.h"

namespace beachdb::cluster {

class NodeStatus {
 public:
  explicit NodeStatus(const NodeContext& context) : context_(context), led_at_(context.Now()) {}

  // Returns the leadership of the latest published status.
  Leadership leadership() const { return leadership_; }

  // While this is true, the node refuses clients (see MustAwaitPeers).
  bool awaits_peers = false;

  // `keeps_up` says whether the leader in `status` is alive, and this node can apply its entries.
  void Publish(ClusterStatus status, bool keeps_up);

 private:
  // Returns why requests should not wait on this node, or an empty string if they should.
  std::string WhyUnavailable(const ClusterStatus& status) const;

  // Records the leader of `status` in recent_leaders_, if it has changed.
  void NoteLeader(const ClusterStatus& status);

  const NodeContext& context_;
  Leadership leadership_;
  Leadership latest_leader_;  // the latest leadership that had a leader
  std::uint64_t leader_changes_ = 0;
  std::vector<LeaderChange> recent_leaders_;
  std::uint64_t led_at_;  // when this node last had a leader, or when it started
  bool caught_up_ = false;
};

}  // namespace beachdb::cluster
