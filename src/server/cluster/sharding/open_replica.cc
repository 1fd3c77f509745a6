#include "sharding/open_replica.h"

#include "base/try.h"
#include "beachdb/db.h"
#include "replication/shards/shard_changes.h"
#include "server_base/data_directory.h"
#include "service/session/query_cursors.h"
#include "service/time_units.h"
#include "sharding/backup_job.h"

namespace beachdb::sharding {

OpenReplica::~OpenReplica() { Stop(); }

Status OpenReplica::Start(const ShardingContext& context, std::function<void()> on_change) {
  RETURN_IF_ERROR(RemoveTree(shard().db.fs(), BackupCheckpointPath(shard())));
  threads_ = context.make_threads(*replica_);
  cluster::NodeCallbacks callbacks{.wake_sequencer = [queue = shard().queue] { queue->Wake(); },
                                   .wake_readers = context.wake_readers,
                                   .on_fatal = context.on_fatal,
                                   .on_change = std::move(on_change)};
  if (context.on_applied)
    callbacks.on_applied = std::bind_front(context.on_applied, shard().number);
  RETURN_IF_ERROR(replica_->Start(std::move(callbacks), context.root.watchdog()));
  return threads_->Start();
}

void OpenReplica::Stop() {
  if (std::exchange(is_stopped_, true)) return;
  // The Raft loop wakes the sequencer's thread, and that thread uses the replica.
  replica_->Stop();
  if (threads_ != nullptr) threads_->Stop();
  replica_->Close();
}

Status OpenReplica::CloseDatabase() const {
  shard().held_snapshots.ReleaseUnused(service::kForever, nullptr);
  shard().query_cursors->CloseUnused(service::kForever, nullptr);
  shard().indexing_pass.End();
  return shard().db.Current()->Close();
}

bool OpenReplica::Release() {
  shard().held_snapshots.ReleaseUnused(service::kForever, nullptr);
  shard().query_cursors->CloseUnused(service::kForever, nullptr);
  shard().indexing_pass.End();
  // Each copy adds one owner, and orders this thread after those that have released theirs.
  const std::shared_ptr<Db> db = shard().db.Current();
  return db.use_count() == 2 && std::shared_ptr(replica_->shard()).use_count() == 2;
}

cluster::ReplicaReport OpenReplica::Report() const {
  cluster::ReplicaReport report = replica_->report();
  report.bytes = bytes_;
  report.databases = databases_.Get();
  for (const cluster::DatabaseReport& database : report.databases) report.keys += database.keys;
  report.commands_per_second = commands_per_second_;
  report.is_purged = shard().is_purged;
  report.is_prepared = is_prepared;
  return report;
}

void OpenReplica::Measure(std::uint64_t now) {
  const std::shared_ptr<Db> db = shard().db.Current();
  bytes_ = cluster::SizeOfDatabase(*db);
  measured_seqno_ = db->GetSnapshot().seqno();
  if (const std::uint64_t elapsed_ms = (now - measured_at_) / service::kMillisecond;
      elapsed_ms >= 500) {
    const std::uint64_t commands = shard().commands;
    commands_per_second_ =
        (commands - std::exchange(measured_commands_, commands)) * 1000 / elapsed_ms;
    measured_at_ = now;
  }
}

void OpenReplica::PostponeCount(std::uint64_t now) {
  constexpr std::uint64_t kCountInterval = 5 * service::kSecond;
  next_count_at_ = now + kCountInterval;
}

Status OpenReplica::CountKeys() {
  counted_seqno_ = measured_seqno_.load();
  service::Shard& counted = shard();
  const std::shared_ptr<Db> db = counted.db.Current();
  std::uint64_t work = 0;
  ASSIGN_OR_RETURN(std::vector<cluster::DatabaseReport> databases,
                   counted.key_counts.OfAll(*db, service::KeyCounts::Effort::kEstimate,
                                            counted.service.clock, counted.log.NowMs(), work));
  databases_.Set(std::move(databases));
  return OkStatus();
}

}  // namespace beachdb::sharding
