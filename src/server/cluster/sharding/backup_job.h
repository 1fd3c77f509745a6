// The share of one shard's leader in one attempt of a backup (see backup_run.h). A thread of its
// own takes each step when the node that runs the backup asks for it:
//
//   kFlush    It flushes the database, so that the checkpoint has little left to write.
//   kHold     It stops the shard's commands, answers, and then makes a checkpoint.
//   kConfirm  It lets the commands run again, and passes a barrier in the term of the hold.
//   kUpload   It stores the checkpoint as a base in the shard's log of backups.
//
// Invariant: after kConfirm, the checkpoint is the shard's state at the moment when all leaders had
// answered kHold. The hold shows that this replica has run no command since before that moment, and
// the barrier shows that no other leader has.
//
// The job keeps the replica's files until it ends, so a split or a move does not end an upload.
//
// Thread safety: one thread calls all functions. Only the destructor blocks, unless has_ended().
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include "base/mutex.h"
#include "service/time_units.h"
#include "sharding/node_messages.h"
#include "sharding/open_replica.h"
#include "sharding/sharding_context.h"

namespace beachdb::sharding {

// Each side of a backup gives up when it has not heard from the other for this long.
inline constexpr std::uint64_t kBackupSilenceNanos = 10 * service::kSecond;
inline constexpr std::uint64_t kHoldMsMax = 4000;

// Returns the path of a replica's checkpoint for a backup.
std::string BackupCheckpointPath(const service::Shard& shard);
void SendBackupReply(const ShardingContext& context, cluster::NodeId to, const BackupReply& reply);

class BackupJob {
 public:
  // `uploads` counts the running uploads of the node's jobs, and must outlive this one.
  BackupJob(const ShardingContext& context, std::shared_ptr<OpenReplica> open,
            cluster::NodeId requester, const BackupRequest& request,
            std::atomic<std::size_t>& uploads);
  ~BackupJob();

  Status Start();
  // Takes a request of this attempt, and answers it.
  void OnRequest(const BackupRequest& request) EXCLUDES(mu_);
  // Makes the job end soon.
  void Cancel() EXCLUDES(mu_);

  cluster::NodeId requester() const { return requester_; }
  std::uint64_t attempt() const { return attempt_; }
  bool has_ended() const { return has_ended_; }
  // Returns whether the requester has ended the attempt, or has fallen silent.
  bool is_unwanted() const EXCLUDES(mu_);

 private:
  void Run() EXCLUDES(mu_);
  Status TakeSteps();
  Status Flush();
  Status Hold();
  Status Confirm(std::uint64_t term);
  Status Upload();
  // Waits until `is_done` returns true, which it asks at least every `poll_nanos`.
  Status Await(std::uint64_t poll_nanos, const std::function<Result<bool>()>& is_done);
  Status AwaitRequest(BackupStep step);
  BackupRequest request() const EXCLUDES(mu_);
  // Changes the reply, and sends it.
  void Report(const std::function<void(BackupReply&)>& change) EXCLUDES(mu_);

  const ShardingContext& context_;
  const cluster::NodeId requester_;
  const std::uint64_t attempt_;
  std::atomic<std::size_t>& uploads_;
  std::shared_ptr<OpenReplica> open_;  // Only the job's thread uses it, and finally releases it.
  const std::string checkpoint_;
  std::atomic<bool> has_ended_{false};

  mutable Mutex mu_;
  BackupRequest request_ GUARDED_BY(mu_);
  std::uint64_t heard_at_ GUARDED_BY(mu_);
  BackupReply reply_ GUARDED_BY(mu_);
  std::shared_ptr<objects::ObjectStore> store_ GUARDED_BY(mu_);  // is set during the upload

  std::unique_ptr<net::Poller> timer_;
  std::unique_ptr<net::Thread> thread_;
};

}  // namespace beachdb::sharding
