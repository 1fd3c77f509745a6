// The dependencies that the daemon gives to the sharding layer.
#pragma once

#include <algorithm>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "base/logger.h"
#include "io/deferred_syncs.h"
#include "net/network.h"
#include "objects/object_store.h"
#include "replication/cluster_node.h"
#include "replication/shards/replica.h"
#include "server_base/slots.h"
#include "service/service.h"

namespace beachdb::sharding {

// The threads that run one replica's sequencer, sweeper and archiver. The object is also the owner
// of service::Shard::queue, which drops its pipelines after Stop.
class ReplicaThreads {
 public:
  virtual ~ReplicaThreads() = default;

  virtual Status Start() = 0;
  // Begins the sweeper's work if it is due, and returns the time of the next call. It does not
  // block, and another thread may call Start or Stop meanwhile.
  virtual std::uint64_t Tick(std::uint64_t now) = 0;
  // Returns whether the archive may still lack entries up to the replica's seal.
  virtual bool is_archiving() const = 0;
  // These two functions start and await the last uploads before a graceful stop.
  virtual void BeginLastUpload() = 0;
  virtual void FinishLastUpload() = 0;
  virtual void Stop() = 0;
};

// All functions are thread-safe.
struct ShardingContext {
  std::uint64_t Now() const { return service.clock.MonotonicNanos(); }
  Clock& TtlClock() const { return ttl_clock != nullptr ? *ttl_clock : service.clock; }
  // Returns for how long a leader may be missing before that counts (see NodeContext::StallNanos).
  std::uint64_t StallNanos() const {
    return std::max(3 * service::kSecond, 10 * service.settings.election_timeout);
  }

  service::Service& service;
  DeferringEnvironment& environment;  // The service and all replicas use its file system.
  net::Network& network;
  cluster::ReplicaPools& pools;
  cluster::ClusterNode& root;
  Logger::Sink sink;
  Clock* ttl_clock = nullptr;                         // see NodeOptions
  std::uint32_t version = cluster::kProtocolVersion;  // see NodeOptions
  cluster::Addresses addresses = {};
  std::string cluster_address = {};  // see ShardsReport
  cluster::PeerSecurity security = {};

  // Sets the queue of the replica's shard, and returns its threads without starting them.
  std::function<std::unique_ptr<ReplicaThreads>(cluster::Replica&)> make_threads = {};
  // Returns a new client of the store for backups at an address.
  std::function<Result<std::unique_ptr<objects::ObjectStore>>(const std::string&)> open_store = {};
  // Returns pipelines to their reactors, and leaves the vector empty.
  std::function<void(std::vector<service::PipelineRef>&)> complete = {};
  std::function<void()> wake_readers = {};
  std::size_t reactors = 1;
  // Gives the reactor with that index a task, which replaces any that it has not begun.
  std::function<void(std::size_t, std::function<void()>)> run_on_reactor = {};
  std::function<void(const Error&)> on_fatal = {};  // may be empty
  std::function<void(cluster::ShardNumber, const cluster::LogEntry&)> on_applied =
      {};  // may be empty
};

}  // namespace beachdb::sharding
