#include "replication/shards/replica_output.h"

#include <algorithm>
#include <cstdint>
#include <utility>

namespace beachdb::cluster {

ReplicaOutput::ReplicaOutput(service::Service& service, std::string folder, ClusterId cluster,
                             ReplicaPools& pools, SharedLinks& links)
    : node_log_(service.environment, service.logger,
                {.folder = std::move(folder),
                 .cluster = cluster,
                 .file_bytes = std::clamp<std::uint64_t>(service.settings.raft_log_size / 64,
                                                         16u << 10, 2u << 20),
                 .request_commit = [this] { committer_.Wake(); }}),
      committer_(pools.raft_loops, [this, &pools] {
        const net::TaskPool::BlockingScope syncs(pools.raft_loops);
        node_log_.Commit();
        return net::PoolTask::kNever;
      }) {
  while (flushers_.size() < pools.concurrency) {
    flushers_.emplace_back(pools.raft_loops, [&links] {
      links.Flush();
      return net::PoolTask::kNever;
    });
  }
}

}  // namespace beachdb::cluster
