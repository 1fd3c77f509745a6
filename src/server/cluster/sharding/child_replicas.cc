#include "sharding/child_replicas.h"

#include <algorithm>
#include <atomic>
#include <cstddef>
#include <functional>
#include <utility>

#include "base/try.h"
#include "beachdb/db.h"
#include "io/deferred_syncs.h"
#include "raft_store/replica_directory.h"

namespace beachdb::sharding {
namespace {

// Calls `step` with each number below `count`, and returns the first error when all calls have
// ended. The calling thread takes part, so a lack of threads only makes this slower.
Status RunConcurrently(net::Network& network, std::size_t count,
                       const std::function<Status(std::size_t)>& step) {
  constexpr std::size_t kThreadsMax = 32;
  std::vector<Status> outcomes(count);
  std::atomic<std::size_t> next = 0;
  const auto work = [&] {
    for (std::size_t i = next++; i < count; i = next++) outcomes[i] = step(i);
  };
  std::vector<std::unique_ptr<net::Thread>> threads;
  while (threads.size() + 1 < std::min(count, kThreadsMax) && next < count) {
    auto thread = network.Start("beachd-split", work);
    if (!thread.ok()) break;
    threads.push_back(*std::move(thread));
  }
  work();
  threads.clear();
  for (const Status& outcome : outcomes) RETURN_IF_ERROR(outcome);
  return OkStatus();
}

// Opening a replica takes many syncs too, so it is a part of the filling.
Status FillChild(const ShardingContext& context, const service::Shard& parent,
                 ChildReplica& child) {
  cluster::ReplicaOptions options = child.options;
  // The parent's flush and the name of the checkpoint are outside the directory, and so are synced.
  RETURN_IF_ERROR(parent.db.Current()->Checkpoint(options.directory));
  ASSIGN_OR_RETURN(
      const bool is_wanted,
      cluster::MakeChildDirectory({options.directory, options.cluster, options.node, options.shard},
                                  parent.directory, options.engine));
  if (!is_wanted) return OkStatus();
  options.parent_time_ms = parent.log.EstimatedMs();
  ASSIGN_OR_RETURN(child.replica, cluster::Replica::Open(context.service, context.network,
                                                         context.root.links(), options));
  return OkStatus();
}

}  // namespace

Status BuildChildren(const ShardingContext& context, const service::Shard& parent,
                     std::vector<ChildReplica>& children) {
  const auto for_each = std::bind_front(RunConcurrently, std::ref(context.network));
  return for_each(children.size(), [&](std::size_t i) {
    return context.environment.FillDurably(
        children[i].options.directory, [&] { return FillChild(context, parent, children[i]); },
        for_each);
  });
}

}  // namespace beachdb::sharding
