// The sharding layer, as the server sees it. Every node of a cluster has one. It starts no thread
// and writes no file until the root is sealed.
//
// The server calls Start, HandOver (only for a graceful stop), CancelAdministration, StopThreads
// and CloseDatabases (only for a graceful stop), in that order and on one thread. The other
// functions are thread-safe.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/mutex.h"
#include "raft_store/shards_file.h"
#include "server_base/shard_status.h"
#include "sharding/sharding_context.h"

namespace beachdb::sharding {

class Coordinator;
class ShardMap;
struct Holdings;

class ShardedNode final : public cluster::ShardingControl {
 public:
  ShardedNode();
  ~ShardedNode() override;

  // If the directory is sharded, publishes a view before it returns, so that no client sees the
  // root's keys. The replicas open afterwards. REQUIRES: the root has started.
  Status Start(ShardingContext context) EXCLUDES(mu_);
  // The root calls this as its NodeCallbacks::on_change.
  void OnRootChange() EXCLUDES(mu_);
  // Passes on the leaderships of all shards at once, and waits briefly for the successors.
  void HandOver() EXCLUDES(mu_);
  // Makes all current and later calls of Administer fail, also those of the replicas.
  void CancelAdministration() EXCLUDES(mu_);
  // Tries for a few seconds to archive the replicas' remaining writes. A graceful stop calls it
  // just before StopThreads.
  void UploadRest() EXCLUDES(mu_);
  // It may be called again, and without Start.
  void StopThreads() EXCLUDES(mu_);
  // Flushes and closes the replicas' databases. REQUIRES: nothing uses them any more.
  Status CloseDatabases() EXCLUDES(mu_);

  // Returns the shards of the open replicas (see Server::replicas).
  std::vector<std::shared_ptr<service::Shard>> replicas() const EXCLUDES(mu_);

  std::shared_ptr<const cluster::ShardingStatus> status() const override EXCLUDES(mu_);
  Result<std::string> Administer(const cluster::ShardingRequest& request) override EXCLUDES(mu_);

 private:
  Status Begin(const cluster::ShardsFile& file, std::optional<std::uint64_t> root_seal_index)
      REQUIRES(mu_);
  // Returns null until the root's seal.
  Coordinator* coordinator() const EXCLUDES(mu_);
  // Returns empty holdings until the root's seal.
  std::shared_ptr<const Holdings> holdings() const EXCLUDES(mu_);

  mutable Mutex mu_;
  // Each of these two is set once, and then lives as long as this object.
  std::unique_ptr<const ShardingContext> context_ GUARDED_BY(mu_);
  std::unique_ptr<Coordinator> coordinator_ GUARDED_BY(mu_);
  bool may_begin_ GUARDED_BY(mu_) = false;
  bool is_cancelled_ GUARDED_BY(mu_) = false;
  // The status is derived on demand, once for each map.
  mutable std::shared_ptr<const ShardMap> described_map_ GUARDED_BY(mu_);
  mutable std::shared_ptr<const cluster::ShardingStatus> status_ GUARDED_BY(mu_);
};

}  // namespace beachdb::sharding
