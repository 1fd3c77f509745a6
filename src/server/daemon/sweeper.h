// Finds the work that no client's command does, and sends it to a shard's sequencer as BEACH.SWEEP:
//   - It deletes the bodies of collections whose metadata records have expired or were overwritten.
//   - It runs the cleanups that collections have scheduled (commands/keys/sweep.cc).
//   - While expiry events are on, it indexes the keys with a TTL, and deletes those that are due.
//   - While its shard sleeps, it has the time logged when a TTL has ended.
// It also drives the return of unconfirmed jobs (receipts/returner.h), eviction
// (eviction_thread.h), the search indexes (index_upkeep.h), and the commands that wait for a time
// (wait_alarm.h).
//
// The sweeper reads in the background, so that the sequencer finds the records in memory. It does
// one small round at a time, and in a cluster it works only on the leader. A command that fails,
// for example during a failover, needs no handling: a later round finds the same work again.
//
// On every node, its thread also removes the checkpoints of ended downloads (downloads.h) and
// releases unused snapshots (held_snapshots.h). Each replica of a sharded cluster has a sweeper of
// its own, which also drives the replica's purge (purger.h).
//
// Thread safety: one thread calls Tick.
#pragma once

#include <atomic>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "daemon/body_finder.h"
#include "daemon/eviction_thread.h"
#include "daemon/index_upkeep.h"
#include "daemon/purger.h"
#include "daemon/receipts/returner.h"
#include "daemon/server_command.h"
#include "daemon/wait_alarm.h"
#include "net/network.h"
#include "replication/task_thread.h"
#include "service/service.h"

namespace beachdb::cluster {
struct ReplicaPools;
}

namespace beachdb::server {

class Sweeper {
 public:
  using Submit = CommandSender::Submit;

  // Only a replica has `pools`. If it is null, the sweeper has a thread of its own.
  Sweeper(service::Shard& shard, net::Network& network, cluster::ReplicaPools* pools,
          const Submit& submit);

  Status Start();
  // Begins a round if one is due, and returns the time of the next.
  std::uint64_t Tick(std::uint64_t now);

 private:
  using Commands = std::vector<std::vector<std::string>>;

  std::uint64_t TickRounds(std::uint64_t now);
  std::uint64_t TickIndexes(std::uint64_t now);
  void RunIndexRound();
  void ReleaseUnusedSnapshots(std::uint64_t now);
  void RunRound(std::uint64_t now);
  // Logs an error, at most once in ten minutes, because each round meets it again.
  void Warn(const Error& error, std::string_view failed_to = "read the database");
  bool IsAsleep() const;
  // Wakes a sleeping shard if a TTL has ended, and updates `has_no_event_soon_`.
  Status WatchTtls(const Db& db);
  Status FindBodies(const Db& db, Commands& commands);
  Status FindCleanups(const Db& db, Commands& commands);
  Status FindExpiredKeys(const Db& db, Commands& commands);
  Status FindUnindexedKeys(const Db& db, Commands& commands);

  service::Service& service_;
  service::Shard& shard_;
  WaitAlarm wait_alarm_;
  std::optional<Purger> purger_;
  EvictionThread eviction_;
  std::uint64_t last_round_at_ = service_.clock.MonotonicNanos();
  bool leads_ = false;                          // at the latest round
  std::atomic<bool> has_more_{false};           // true if the search for bodies has a backlog
  std::atomic<bool> has_cleanups_{false};       // true if the latest round has found a due cleanup
  std::atomic<bool> has_no_event_soon_{false};  // true if no expiry event is due for two rounds

  // Only the sweeper's thread uses the following fields.
  CommandSender sender_;
  Returner returner_;
  IndexUpkeep index_upkeep_;
  BodyFinder body_finder_{shard_};
  std::uint64_t expired_from_ms_ = 0;
  std::uint64_t rounds_ = 0;
  std::uint64_t first_expiry_ms_ = UINT64_MAX;  // of the keys that were seen
  std::uint64_t sampled_index_ = 0;
  std::string next_unindexed_key_;
  std::uint64_t next_warning_at_ = 0;

  cluster::TaskThread thread_;  // It comes last, so that it stops before the other fields go.
};

}  // namespace beachdb::server
