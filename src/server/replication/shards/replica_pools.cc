#include "replication/shards/replica_pools.h"

#include <algorithm>

namespace beachdb::cluster {
namespace {

// A Raft loop spends most of its time in syncs, of which a disk completes many at once.
constexpr std::size_t kRaftThreadsMin = 16;

}  // namespace

ReplicaPools::ReplicaPools(net::Network& network, const Logger& logger, std::size_t processors)
    : raft_loops(network, logger, {"shard-raft", std::max(kRaftThreadsMin, processors)}) {}

Status ReplicaPools::Start() { return raft_loops.Start(); }

}  // namespace beachdb::cluster
