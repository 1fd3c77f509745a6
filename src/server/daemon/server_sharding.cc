// The part of Server that connects the sharding layer to the reactors and the worker threads.
#include <memory>
#include <utility>

#include "base/try.h"
#include "daemon/cluster_config.h"
#include "daemon/replica_workers.h"
#include "daemon/server.h"
#include "objects/open_store.h"
#include "sharding/sharded_node.h"

namespace beachdb::server {

Status Server::StartSharding() {
  if (sharding_ == nullptr) return OkStatus();
  sharding::ShardingContext context{
      .service = service_,
      .network = context_.network,
      .root = *node_,
      .sink = context_.sink,
      .ttl_clock = context_.ttl_clock,
      .version = context_.peer_version,
      .make_threads =
          [this](cluster::Replica& replica) {
            return std::make_unique<ReplicaWorkers>(replica, context_.network,
                                                    std::bind_front(&Server::Complete, this),
                                                    archive_.get());
          },
      .open_store =
          [this](const std::string& address) {
            return context_.open_store ? context_.open_store()
                                       : objects::OpenStore(address, context_.environment);
          },
      .complete = std::bind_front(&Server::Complete, this),
      .wake_readers = std::bind_front(&Server::WakeReactors, this),
      .on_fatal = context_.on_fatal,
      .on_applied = context_.on_applied};
  ASSIGN_OR_RETURN(context.addresses, AdvertisedAddresses(service_.settings));
  ASSIGN_OR_RETURN(context.cluster_address, AdvertisedClusterAddress(service_.settings));
  {
    MutexLock lock(mu_);
    context.security = peer_security_;
  }
  return sharding_->Start(std::move(context));
}

std::vector<std::shared_ptr<service::Shard>> Server::replicas() const {
  if (sharding_ == nullptr) return {};
  return sharding_->replicas();
}

}  // namespace beachdb::server
