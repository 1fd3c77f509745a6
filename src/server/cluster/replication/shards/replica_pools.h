// The threads that all replicas of a node share. Their number follows that of the processors.
//
// Thread safety: thread-safe. Lifetime: the pools outlive the replicas and their databases.
#pragma once

#include <cstddef>

#include "base/logger.h"
#include "net/task_pool.h"
#include "replication/shards/engine_pools.h"

namespace beachdb::cluster {

struct ReplicaPools {
  ReplicaPools(Environment& environment, net::Network& network, const Logger& logger,
               std::size_t processors, std::size_t compaction_threads,
               const EnginePools::PrepareThread& prepare_engine_thread);

  // Starts the threads unless they run. A node that never holds a replica needs none of them.
  Status Start();

  // The Raft loops use this many processors at most, and so do the sequencers.
  const std::size_t concurrency;
  net::TaskPool raft_loops;
  net::TaskPool sequencers;
  net::TaskPool upkeep;  // maintains the Raft logs, and runs the sweepers
  net::TaskPool passes;  // runs the purges and the comparisons, which read a whole replica
  EnginePools engines;
};

}  // namespace beachdb::cluster
