// The state that all connections of one server share and that belongs to the node. The data, and
// the state that belongs to it, are in shard.h. Thread safety: thread-safe.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "base/logger.h"
#include "base/mutex.h"
#include "io/environment.h"
#include "server_base/cluster_control.h"
#include "server_base/log_view.h"
#include "server_base/shard_status.h"
#include "service/auth/acl_log.h"
#include "service/auth/users.h"
#include "service/jobs/node_jobs.h"
#include "service/limits/budget.h"
#include "service/notify/broadcast.h"
#include "service/notify/channels.h"
#include "service/notify/remote_subscribers.h"
#include "service/result_memo.h"
#include "service/session/clients.h"
#include "service/session/cursors.h"
#include "service/session/pause.h"
#include "service/settings.h"
#include "service/shard.h"
#include "service/sharded/led_shards.h"
#include "service/sharded/shard_audit.h"
#include "service/sharded/shard_view.h"
#include "service/status/expired_keys.h"
#include "service/status/load_progress.h"
#include "service/status/metrics.h"
#include "service/status/relaxed_atomic.h"
#include "service/status/slow_log.h"

namespace beachdb::service {

class AccessOutbox;
class AccessTable;
class CacheShares;
class Downloads;
class Monitors;
class RouterFactory;
class Saves;
class Tracking;
class UserControl;

std::string_view Version();
// The Redis version that the server reports. Some clients refuse client-side caching unless
// HELLO reports at least 7.4 and the server name "redis". INFO has the real name.
inline constexpr std::string_view kRedisVersion = "7.4.0", kHelloServerName = "redis";

// Returns the options with which the server opens its database.
Options EngineOptions(const Settings& settings, Environment& environment, const Logger::Sink& sink);

struct ProcessUsage {
  std::uint64_t id = 0;
  std::uint64_t resident_bytes = 0;
  std::uint64_t user_micros = 0;
  std::uint64_t system_micros = 0;
  std::uint64_t machine_bytes = 0;  // the physical memory
  std::string os = {};
  std::string executable = {};
  bool is_supervised = false;
};

struct InspectorResponse {
  unsigned status;  // of HTTP
  std::string body;
};

// The operations that commands need from the layer that owns the connections and the process. All
// functions are thread-safe, and only Inspect may block.
class Host {
 public:
  virtual ~Host() = default;
  virtual void Deliver(const std::shared_ptr<Broadcast>& broadcast) = 0;
  virtual void Disconnect(std::uint64_t connection) = 0;
  // Ends the waits of the connection's blocking commands, if it has any.
  virtual void EndWaits(std::uint64_t connection, WaitEnd why) = 0;
  // Lets the connection send the replies, invalidations or MONITOR lines that wait.
  virtual void WakeConnection(std::uint64_t connection) = 0;
  // Sends another connection's invalidations (see ClientTracking::Take) to this connection.
  virtual void RedirectInvalidations(std::uint64_t connection,
                                     std::vector<std::string> encoded) = 0;
  // Lets all connections check whether their pause has ended, or their view of the shards changed.
  virtual void ResumePausedClients() = 0;
  // Gives the token to each write of a connection that is in progress. Not every host has clients.
  virtual void MarkUnfinishedWrites(const Pause::Token& /*token*/) {}
  // Lets a worker pool perform the pipeline's cold read, and then return it to the sequencer of its
  // shard.
  virtual void Prefetch(PipelineRef pipeline) = 0;
  // Submits a pipeline that has no connection, as a reactor does. The caller has called
  // Pipeline::Send, and gets the pipeline back through Pipeline::on_complete.
  virtual void Submit(PipelineRef pipeline) = 0;
  virtual void WakeSequencer(Shard& shard) = 0;
  // Tells the timer that Waiters::next_retry_ms is now earlier. Not every host has a timer.
  virtual void WakeTimer() {}
  virtual void AskToStop() = 0;
  virtual ProcessUsage Usage() = 0;
  // Answers a request of `user` to the inspector from the replica `shard`. `words` holds the path,
  // and then the name and the value of each parameter. Not every host has an inspector.
  virtual InspectorResponse Inspect(const Shard& /*shard*/, const User& /*user*/,
                                    Arguments /*words*/) {
    return {.status = 501, .body = {}};
  }
};

struct Service {
  // Creates the service and its shard, which has the log `log_view`. It does not open the database.
  Service(const CommandTable& command_table, Settings& server_settings,
          Environment& server_environment, LogView& log_view, Host& server_host,
          const Logger::Sink& sink);
  ~Service();

  // Returns the node's only shard, or the root of a sharded cluster. Only code that concerns the
  // whole node may call this function. Code that runs for one shard gets the shard from its caller,
  // its pipeline or its Call.
  Shard& shard() const { return *shard_; }
  // Returns whether the router must place the commands. That begins with the root's seal, a moment
  // before the first view.
  bool is_sharded() const { return has_shard_view_ || shard_->sealed; }
  // Returns the latest view, or null before the first. Do not keep it while waiting, because it
  // keeps the replicas alive.
  std::shared_ptr<const ShardView> shard_view() const EXCLUDES(view_mu_);
  // Replaces the view, and wakes the reactors.
  void PublishShardView(std::shared_ptr<const ShardView> view) EXCLUDES(view_mu_);
  // Returns whether this node gets its cluster's writes and messages. Otherwise its clients should
  // use another node.
  bool FollowsCluster() const;
  // Tells the observers of all shards that the clients want more names (see notify/wanted_names.h).
  void WakeObservers() const;

  // Return the maximum number of connections on the main, HTTP and Sentinel ports. The limits
  // are chosen so that a quarter of the process's file descriptors remain for the storage engine.
  std::uint64_t ConnectionsMax() const;
  std::uint64_t HttpConnectionsMax() const;
  std::uint64_t SentinelConnectionsMax() const;
  // Returns whether a load balancer should send clients to this server.
  bool ready() const;
  // Returns whether the server presents itself to clients as a node of Redis Cluster.
  bool in_redis_cluster_mode() const {
    return cluster != nullptr && settings.redis_cluster_mode != 0;
  }
  // Returns the memory limit of the table of SCAN cursors.
  std::uint64_t CursorBytesMax() const { return settings.client_memory / 64; }
  // Tells a simulation that the node has reached a rare situation, which the tests must cover.
  void NoteHazard(std::string_view name) const {
    if (on_hazard) on_hazard(name);
  }

  const CommandTable& commands;
  Settings& settings;
  Environment& environment;
  Clock& clock;
  Host& host;
  // The cluster that this server belongs to, or null for a standalone server. It is set before any
  // thread uses the service.
  cluster::ClusterControl* cluster = nullptr;
  cluster::ShardingControl* sharding = nullptr;  // It is null and set like `cluster`.
  RouterFactory* routers = nullptr;     // It is set like `cluster`, and used once is_sharded().
  UserControl* user_control = nullptr;  // It is set like `cluster`, also on a standalone server.
  std::function<void(std::string_view)> on_hazard;  // is set like `cluster`, and only by tests
  const Logger logger;
  const std::uint64_t started = clock.MonotonicNanos();
  const std::uint64_t run_id = environment.Seed();
  // The most recently assigned connection ID.
  RelaxedAtomic last_connection;
  std::atomic<bool> stopping{false};  // is set when a graceful stop begins

  LoadProgress load;
  Metrics metrics{commands};
  Budget memory{settings.client_memory};
  Users users{clock};
  AclLog acl_log;
  Clients clients;
  // The number of this server's own clients that are paused, or are blocked here or on a leader.
  RelaxedAtomic blocked_clients;
  Channels channels;
  RemoteSubscribers remote_subscribers{memory};
  RelaxedAtomic broadcasts_pending;
  RelaxedAtomic undelivered_bytes;  // of the pub/sub messages in those broadcasts
  RelaxedAtomic stale_readers;      // the number of connections that have sent READONLY
  // Counts the times that this node has missed pub/sub messages, in skipped entries or a lost
  // shard.
  RelaxedAtomic message_gaps;
  const std::unique_ptr<Tracking> tracking;
  const std::unique_ptr<Monitors> monitors;
  const std::unique_ptr<Downloads> downloads;
  const std::unique_ptr<AccessTable> accesses;
  const std::unique_ptr<AccessOutbox> access_outbox;
  const std::unique_ptr<CacheShares> cache_shares;
  const std::unique_ptr<Saves> saves;
  Pause pause;
  NodeJobs jobs{settings, logger};
  ScanCursors cursors{environment.Seed(), memory};
  SlowLog slow_log;
  ResultMemo cardinalities{environment.Seed()};  // of HyperLogLogs
  ExpiredKeys expired_keys;
  LedShards led_shards;
  RelaxedAtomic script_runtimes;  // the number of shards that have Lua interpreters
  RelaxedAtomic script_bytes;     // the memory of those interpreters
  // The further memory that the running scripts of all shards have claimed.
  std::atomic<std::uint64_t> running_script_bytes{0};
  ShardAudit shard_audit{commands};

 private:
  // The shards come last, because they use the other fields.
  const std::shared_ptr<Shard> shard_;
  std::atomic<bool> has_shard_view_{false};
  mutable Mutex view_mu_;
  std::shared_ptr<const ShardView> shard_view_ GUARDED_BY(view_mu_);
};

}  // namespace beachdb::service
