#include "replication/shards/replica_pools.h"

#include <algorithm>

#include "base/try.h"
#include "service/time_units.h"

namespace beachdb::cluster {
namespace {

// Many loops may sync votes or large entries, and a disk completes many syncs at once.
constexpr std::size_t kRaftThreadsMin = 16;
// A few long scripts should not make the other sequencers wait for a new thread.
constexpr std::size_t kSequencerThreadsMin = 4;

}  // namespace

ReplicaPools::ReplicaPools(Environment& environment, net::Network& network, const Logger& logger,
                           std::size_t processors, std::size_t compaction_threads,
                           const EnginePools::PrepareThread& prepare_engine_thread)
    : concurrency((processors + 1) / 2),
      raft_loops(network, logger,
                 {.name = "shard-raft",
                  .threads = std::max(kRaftThreadsMin, processors),
                  .concurrency = concurrency}),
      sequencers(network, logger,
                 {.name = "shard-sequence",
                  .threads = std::max(kSequencerThreadsMin, processors),
                  .concurrency = concurrency}),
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
