// Runs the sequencer, the sweeper and the archiver of one replica of a sharded cluster. The thread
// pools belong to the node, and serve all replicas.
#pragma once

#include <cstdint>
#include <memory>

#include "base/mutex.h"
#include "daemon/server_archive.h"
#include "daemon/sweeper.h"
#include "daemon/workers.h"
#include "net/network.h"
#include "replication/shards/replica.h"
#include "sharding/sharding_context.h"

namespace beachdb::server {

class ReplicaWorkers final : public sharding::ReplicaThreads {
 public:
  // Makes the sequencer's queue that of the replica's shard. `root_archive` is null without the
  // option `archive`.
  ReplicaWorkers(cluster::Replica& replica, net::Network& network, Workers::Complete complete,
                 ServerArchive* root_archive);

  Status Start() override EXCLUDES(mu_);
  std::uint64_t Tick(std::uint64_t now) override EXCLUDES(mu_);
  bool is_archiving() const override { return archive_ != nullptr && archive_->is_archiving(); }
  void BeginLastUpload() override;
  void FinishLastUpload() override;
  void Stop() override EXCLUDES(mu_);

 private:
  cluster::Replica& replica_;
  net::Network& network_;
  Workers sequencer_;
  const std::unique_ptr<ServerArchive> archive_;  // null without the option `archive`
  Mutex mu_;
  std::unique_ptr<Sweeper> sweeper_ GUARDED_BY(mu_);
};

}  // namespace beachdb::server
