// Runs the sequencer and the sweeper of one replica of a sharded cluster. The thread pools belong
// to the node, and serve all replicas.
#pragma once

#include <cstdint>
#include <memory>

#include "base/mutex.h"
#include "daemon/sweeper.h"
#include "daemon/workers.h"
#include "net/network.h"
#include "replication/replica.h"
#include "sharding/sharding_context.h"

namespace beachdb::server {

class ReplicaWorkers final : public sharding::ReplicaThreads {
 public:
  // Makes the sequencer's queue that of the replica's shard.
  ReplicaWorkers(cluster::Replica& replica, net::Network& network, Workers::Complete complete);

  Status Start() override EXCLUDES(mu_);
  std::uint64_t Tick(std::uint64_t now) override EXCLUDES(mu_);
  void Stop() override EXCLUDES(mu_);

 private:
  cluster::Replica& replica_;
  net::Network& network_;
  Workers sequencer_;
  Mutex mu_;
  std::unique_ptr<Sweeper> sweeper_ GUARDED_BY(mu_);
};

}  // namespace beachdb::server
