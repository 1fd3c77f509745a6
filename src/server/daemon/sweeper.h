// Finds the work that no client's command does, and sends it to a shard's sequencer as BEACH.SWEEP:
//   - It deletes the bodies of collections whose metadata records have expired or were overwritten.
//   - It runs the cleanups that collections have scheduled (commands/keys/sweep.cc).
//   - While expiry events are on, it indexes the keys with a TTL, and deletes those that are due.
//   - While its shard sleeps, it has the time logged when a TTL has ended.
// It also drives the return of unconfirmed jobs (receipts/returner.h), eviction
// (eviction_thread.h), the search indexes (IndexUpkeep), and the commands that wait for a time
// (WaitAlarm).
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
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "daemon/eviction_thread.h"
#include "daemon/purger.h"
#include "daemon/receipts/returner.h"
#include "daemon/server_command.h"
#include "net/network.h"
#include "replication/task_thread.h"
#include "search/catalog.h"
#include "service/service.h"
#include "service/shard.h"

namespace beachdb::cluster {
struct ReplicaPools;
}

namespace beachdb::server {

// Has a shard's sequencer run the blocked commands whose WaitFor::retry_at_ms has come. It sends a
// command for that, which also wakes a shard that sleeps.
//
// Thread safety: one thread calls Tick.
class WaitAlarm {
 public:
  WaitAlarm(service::Shard& shard, const CommandSender::Submit& submit)
      : shard_(shard), sender_(shard, submit) {}

  // Sends the command if it is due, and returns the time of the next call.
  std::uint64_t Tick(std::uint64_t now);

 private:
  service::Shard& shard_;
  CommandSender sender_;
  std::uint64_t quiet_until_ = 0;
};

// Finds the work of a shard's search indexes, and sends it to the sequencer in short steps: the
// backfill of a new index, the upgrade of one in an outdated format, and the removal of the
// documents that have expired. It is a part of the sweeper, and works only on the leader.
//
// Thread safety: one thread at a time calls RunRound. Any thread may call has_backlog.
class IndexUpkeep {
 public:
  IndexUpkeep(service::Shard& shard, const CommandSender::Submit& submit)
      : shard_(shard), sender_(shard, submit) {}

  // Sends a few steps, unless the earlier ones are still running. Returns an error if it cannot
  // read the indexes, or if an earlier step has failed for a reason that may last.
  Status RunRound();
  // Returns whether the next round should follow soon.
  bool has_backlog() const { return has_backlog_; }

 private:
  using Step = std::vector<std::string>;  // the arguments of BEACH.SWEEP

  // Returns whether there was a step to send.
  Result<bool> SendSteps();
  // Adds the step that begins to rebuild one of the indexes, unless the cluster's version forbids
  // that. Returns an error if the disk lacks the space for each of them.
  Status AddUpgrade(const Db& db, const std::vector<const search::Index*>& outdated,
                    std::vector<Step>& steps) const;
  // Returns whether the index has expired documents, or many deleted due records to pass.
  Result<bool> NeedsSweep(const Db& db, types::Records& records, const search::Index& index) const;

  service::Shard& shard_;
  CommandSender sender_;
  std::atomic<bool> has_backlog_{false};
  std::size_t rounds_ = 0;
  Step latest_step_;
  // A step that fails, such as on a full disk, must not keep the sequencer busy.
  std::map<Step, std::uint64_t> paused_until_;
};

// Finds the unreachable bodies of a shard for its sweeper. It looks where the shard's BodySchedule
// points, so the number of other bodies hardly delays it. As a safety net, it also walks slowly
// over all bodies. Each live body that it meets goes into the schedule again.
//
// Thread safety: one thread at a time uses a finder.
class BodyFinder {
 public:
  struct Round {
    // Each range of IDs [first, second) has up to kBodiesPerSweep bodies, which are all
    // unreachable.
    std::set<std::pair<std::uint64_t, std::uint64_t>> unreachable;
    bool has_more = false;                       // If true, the next round should follow soon.
    std::uint64_t first_expiry_ms = UINT64_MAX;  // of the live bodies that were seen
    Status status;  // The round continues after a read error, and reports the last one.
  };

  explicit BodyFinder(service::Shard& shard) : shard_(shard) {}

  // Looks up at most about 2,000 keys.
  Round RunRound(const Db& db);

 private:
  struct Search {
    std::uint64_t first_id = 0;
    std::uint64_t end_id = UINT64_MAX;
    service::KeyRange names = {};  // Bodies with other names are passed without a lookup.
  };
  struct Progress {
    std::uint64_t next_id = 0;  // 0 if the search has ended
    std::uint64_t lookups = 0;
    bool has_found = false;
  };

  Progress Examine(const Db& db, const Search& search, std::uint64_t lookups_max);
  // Returns whether the body is unreachable, and schedules its next check.
  bool CheckBody(const Db& db, std::uint64_t id, std::string_view name);
  void CheckDueBlocks(const Db& db);
  void CheckDeletedNames(const Db& db);
  void CheckLargeBodies(const Db& db);

  service::Shard& shard_;
  Round round_;
  std::optional<Search> deleted_names_;
  std::uint64_t last_large_id_ = 0;
  Progress walk_;
  std::uint64_t routine_due_at_ = 0;  // for the walk and the large bodies
};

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
  // Continues the search for `first_expiry_ms_` among the keys of a sleeping shard.
  Status ScanTtls(const Db& db);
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
  std::uint64_t scanned_index_ = 0;
  std::string next_ttl_key_;
  std::optional<std::string> ttl_scan_end_;  // is unset once the scan has seen all keys
  std::uint64_t next_warning_at_ = 0;

  cluster::TaskThread thread_;  // It comes last, so that it stops before the other fields go.
};

}  // namespace beachdb::server
