// Sends and syncs what the replicas of a node have produced. Both are tasks in the pool of the Raft
// loops, and so run after the loops that are ready. Those loops then share one send to each peer,
// and one sync of the node log.
//
// Thread safety: thread-safe. Lifetime: the pools and the links must outlive this object.
#pragma once

#include <deque>
#include <string>

#include "net/task_pool.h"
#include "raft_store/node_log.h"
#include "replication/shards/replica_pools.h"
#include "replication/shards/shared_links.h"
#include "service/service.h"

namespace beachdb::cluster {

class ReplicaOutput {
 public:
  // `folder` holds the directories of the replicas.
  ReplicaOutput(service::Service& service, std::string folder, ClusterId cluster,
                ReplicaPools& pools, SharedLinks& links);

  NodeLog& node_log() { return node_log_; }
  // Makes a task flush the links.
  void FlushSoon(ShardNumber shard) { flushers_[shard % flushers_.size()].Wake(); }

 private:
  NodeLog node_log_;
  net::PoolTask committer_;
  std::deque<net::PoolTask> flushers_;  // A single task would make all sends of a node in turn.
};

}  // namespace beachdb::cluster
