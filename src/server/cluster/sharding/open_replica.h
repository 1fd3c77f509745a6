// A replica with its threads and its measured size and load.
//
// Thread safety: the keeper (see replica_keeper.h) and its jobs call the functions that may block,
// and keys_due_at. Any thread may call the other const functions, also after Stop.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <utility>
#include <vector>

#include "replication/shards/replica.h"
#include "sharding/sharding_context.h"

namespace beachdb::sharding {

class OpenReplica {
 public:
  explicit OpenReplica(std::unique_ptr<cluster::Replica> replica) : replica_(std::move(replica)) {}
  ~OpenReplica();

  // `on_change` is that of NodeCallbacks.
  Status Start(const ShardingContext& context, std::function<void()> on_change);
  // Ends the replica's threads, and drops its pipelines. It may be called again.
  void Stop();
  // Releases the snapshots of open scans. Returns false if a pipeline or a reader still uses the
  // shard or its database. REQUIRES: Stop has been called.
  bool Release();
  // Flushes and closes the database. REQUIRES: no other thread uses it any more.
  Status CloseDatabase() const;

  cluster::Replica& replica() const { return *replica_; }
  service::Shard& shard() const { return *replica_->shard(); }
  std::uint64_t Tick(std::uint64_t now) const { return threads_->Tick(now); }
  ReplicaThreads& threads() const { return *threads_; }
  // Returns the complete report.
  cluster::ReplicaReport Report() const;

  // Measures the size and the load.
  void Measure(std::uint64_t now);
  // Returns the time from which CountKeys should renew the estimate, which may read from the disk.
  std::uint64_t keys_due_at() const {
    return measured_seqno_ != counted_seqno_ ? next_count_at_ : UINT64_MAX;
  }
  void PostponeCount(std::uint64_t now);
  Status CountKeys();

  std::atomic<bool> is_prepared{false};  // see ReplicaReport

 private:
  std::unique_ptr<cluster::Replica> replica_;
  std::unique_ptr<ReplicaThreads> threads_;
  bool is_stopped_ = false;

  service::RelaxedAtomic bytes_;
  cluster::Published<std::vector<cluster::DatabaseReport>> databases_;
  service::RelaxedAtomic commands_per_second_;
  std::uint64_t measured_at_ = 0;
  std::uint64_t measured_commands_ = 0;
  std::atomic<std::uint64_t> measured_seqno_{0};
  std::atomic<std::uint64_t> counted_seqno_{0};
  std::uint64_t next_count_at_ = 0;
};

}  // namespace beachdb::sharding
