#include "replication/shards/replica_pools.h"

#include <algorithm>

#include "base/try.h"
#include "service/time_units.h"

namespace beachdb::cluster {
namespace {

// A Raft loop spends most of its time in syncs, of which a disk completes many at once.
constexpr std::size_t kRaftThreadsMin = 16;
// A few long scripts should not make the other sequencers wait for a new thread.
constexpr std::size_t kSequencerThreadsMin = 4;

}  // namespace

ReplicaPools::ReplicaPools(Environment& environment, net::Network& network, const Logger& logger,
                           std::size_t processors, std::size_t compaction_threads,
                           const EnginePools::PrepareThread& prepare_engine_thread)
    : raft_loops(network, logger, {"shard-raft", std::max(kRaftThreadsMin, processors)}),
      sequencers(network, logger, {"shard-sequence", std::max(kSequencerThreadsMin, processors)}),
      upkeep(network, logger,
             {.name = "shard-upkeep", .threads = 4, .long_step_nanos = 50 * service::kMillisecond}),
      passes(network, logger,
             {.name = "shard-pass", .threads = 2, .long_step_nanos = service::kSecond}),
      engines(environment, network, logger,
              std::max({std::size_t{2}, processors / 2, compaction_threads}),
              prepare_engine_thread) {}

Status ReplicaPools::Start() {
  for (net::TaskPool* pool : {&raft_loops, &sequencers, &upkeep, &passes})
    RETURN_IF_ERROR(pool->Start());
  return OkStatus();
}

}  // namespace beachdb::cluster
