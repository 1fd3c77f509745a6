// Derives from this node's condition whether it serves clients, and publishes that and the node's
// status to the other threads.
//
// Thread safety: the watchdog calls PublishHangingLog, and the Raft loop calls the other methods.
#pragma once

#include <cstdint>
#include <vector>

#include "base/mutex.h"
#include "replication/node_context.h"
#include "server_base/cluster_control.h"

namespace beachdb::cluster {

class NodeStatus {
 public:
  explicit NodeStatus(const NodeContext& context) : context_(context), served_at_(context.Now()) {}

  // Returns the leadership of the latest published status.
  Leadership leadership() const { return leadership_; }

  // Lets requests wait or refuses them, as the condition demands. A node is ready only if it also
  // keeps up (see HealthMonitor::keeps_up).
  void SetCondition(Condition condition, bool keeps_up) EXCLUDES(mu_);
  void Publish(ClusterStatus status);
  // Speaks for the Raft loop while it hangs. The loop's next calls undo the effects.
  void PublishHangingLog() EXCLUDES(mu_);

 private:
  // Records the leader of `status` in recent_leaders_, if it has changed.
  void NoteLeader(const ClusterStatus& status);

  const NodeContext& context_;
  Leadership leadership_;
  Leadership latest_leader_;  // the latest leadership that had a leader
  std::uint64_t leader_changes_ = 0;
  std::vector<LeaderChange> recent_leaders_;

  Mutex mu_;
  std::uint64_t served_at_ GUARDED_BY(mu_);  // when the node could last serve, or when it started
};

}  // namespace beachdb::cluster
