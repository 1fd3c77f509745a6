#include "daemon/replica_workers.h"

#include <functional>
#include <utility>

#include "base/try.h"
#include "replication/shards/replica_pools.h"
#include "service/time_units.h"

namespace beachdb::server {

ReplicaWorkers::ReplicaWorkers(cluster::Replica& replica, net::Network& network,
                               Workers::Complete complete, ServerArchive* root_archive)
    : replica_(replica),
      network_(network),
      sequencer_(replica.shard()->service, network, std::move(complete)),
      archive_(root_archive != nullptr
                   ? std::make_unique<ServerArchive>(*replica.shard(), *root_archive)
                   : nullptr) {
  replica.shard()->archive = archive_.get();
  replica.shard()->queue = &sequencer_;
}

Status ReplicaWorkers::Start() {
  sequencer_.StartSequencerIn(replica_.pools().sequencers,
                              std::bind_front(&cluster::Replica::Step, &replica_));
  if (archive_ != nullptr) {
    RETURN_IF_ERROR(archive_->StartWith(replica_.archive_source()));
  } else {
    RemoveArchiveLeftovers(*replica_.shard());
  }
  auto sweeper = std::make_unique<Sweeper>(*replica_.shard(), network_, &replica_.pools(),
                                           [this](service::PipelineRef pipeline) {
                                             sequencer_.Add({&pipeline, 1});
                                           });
  RETURN_IF_ERROR(sweeper->Start());
  MutexLock lock(mu_);
  sweeper_ = std::move(sweeper);
  return OkStatus();
}

std::uint64_t ReplicaWorkers::Tick(std::uint64_t now) {
  MutexLock lock(mu_);
  return sweeper_ != nullptr ? sweeper_->Tick(now) : service::kForever;
}

void ReplicaWorkers::BeginLastUpload() {
  if (archive_ != nullptr) archive_->BeginUploadRest();
}

void ReplicaWorkers::FinishLastUpload() {
  if (archive_ != nullptr) archive_->UploadRest();
}

void ReplicaWorkers::Stop() {
  if (archive_ != nullptr) archive_->Stop();
  std::unique_ptr<Sweeper> sweeper;
  {
    MutexLock lock(mu_);
    sweeper.swap(sweeper_);
  }
  sweeper.reset();  // This waits for its tasks, which must not delay Tick.
  sequencer_.Stop();
}

}  // namespace beachdb::server
