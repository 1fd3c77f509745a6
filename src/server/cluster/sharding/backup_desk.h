// Receives a node's messages about backups. It passes the requests to the jobs of the shards that
// this node leads, and keeps the replies for the one backup that this node may be running.
//
// Thread safety: the coordinator's thread calls the first four functions, of which only Stop
// blocks. The thread that runs a backup calls the others.
#pragma once

#include <atomic>
#include <cstddef>
#include <map>
#include <memory>
#include <vector>

#include "base/mutex.h"
#include "sharding/backup_job.h"
#include "sharding/node_messages.h"
#include "sharding/replica_keeper.h"

namespace beachdb::sharding {

class BackupDesk {
 public:
  explicit BackupDesk(const ShardingContext& context) : context_(context) {}

  void OnRequest(const Holdings& holdings, cluster::NodeId from, const BackupRequest& request);
  void OnReply(BackupReply reply) EXCLUDES(mu_);
  // Cancels the jobs that are no longer wanted, and forgets them once they have ended.
  void Sweep();
  // Ends all jobs. REQUIRES: the coordinator's thread has ended.
  void Stop();

  // Wakes `listener` for each reply until Leave. Returns false if another backup has entered.
  bool Enter(net::Poller& listener) EXCLUDES(mu_);
  std::vector<BackupReply> TakeReplies() EXCLUDES(mu_);
  void Leave() EXCLUDES(mu_);

 private:
  const ShardingContext& context_;
  std::atomic<std::size_t> uploads_{0};
  std::map<cluster::ShardNumber, std::unique_ptr<BackupJob>> jobs_;

  Mutex mu_;
  net::Poller* listener_ GUARDED_BY(mu_) = nullptr;
  std::vector<BackupReply> replies_ GUARDED_BY(mu_);
};

}  // namespace beachdb::sharding
