// The server on the main port, with its reactors (event loop threads), worker threads and database.
// It does not include the HTTP server or the handling of signals. The simulation tests run this
// same class on a simulated network and disk.
//
//   socket -> reactor -+- a read that is served from memory ---------------> reply
//                      +- a read that needs the disk, or a scan -> a pool -> reply
//                      +- a write -> sequencer -> Db ----------------------> reply
//
// Disk reads, scans, maintenance commands and password checks have separate thread pools, so that
// one kind of work never waits for another. A read that turns out to be expensive moves to the pool
// for scans, where it runs in slices (see service/limits/work.h).
//
// In a sharded cluster, each replica has a sequencer of its own (see replica_workers.h), and the
// clients' writes reach it through the shard's observer (see sharding/README.md).
//
// One thread must call Start, ReloadFlags, Stop and the destructor. Any thread may call the other
// methods.
#pragma once

#include <array>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string_view>
#include <vector>

#include "daemon/access/access.h"
#include "daemon/access/listeners.h"
#include "daemon/reactor.h"
#include "daemon/server_archive.h"
#include "daemon/sweeper.h"
#include "daemon/workers.h"
#include "io/deferred_syncs.h"
#include "net/network.h"
#include "net/tls.h"
#include "peers/peer_identity.h"
#include "predecessor/redis_directory.h"
#include "raft_store/entry.h"
#include "routing/shard_router.h"
#include "server_base/slots.h"
#include "server_base/standalone_log.h"
#include "service/service.h"
#include "service/status/relaxed_atomic.h"

namespace beachdb::cluster {
class ClusterNode;
struct ReplicaPools;
}  // namespace beachdb::cluster

namespace beachdb::sharding {
class ShardedNode;
}

namespace beachdb::inspector {
class ArchiveSearch;
}  // namespace beachdb::inspector

namespace beachdb::server {

class FlagKeeper;
class Saver;
class UserKeeper;

// The dependencies of a server, which tests can replace with simulated ones. They must outlive the
// server.
struct ServerContext {
  Environment& environment;
  net::Network& network;
  StandaloneLog& log;  // A node of a cluster does not use it.
  Logger::Sink sink;
  std::function<void()> ask_to_stop;
  std::function<service::ProcessUsage()> usage;
  // A node of a cluster calls this, on any thread, when it must end at once. It has then stopped
  // taking part in the cluster.
  std::function<void(const Error&)> on_fatal = {};
  // Lets tests observe each log entry that a node of a cluster applies, with its shard.
  std::function<void(cluster::ShardNumber, const cluster::LogEntry&)> on_applied = {};
  // Lets tests run a node that presents itself to its peers as an older release.
  std::uint32_t peer_version = cluster::kProtocolVersion;
  Clock* ttl_clock = nullptr;   // Lets tests control the cluster's time apart from all timeouts.
  StoreOpener open_store = {};  // Lets tests supply the store of the archive and of backups.
  std::function<void(std::string_view)> on_hazard = {};  // see Service::NoteHazard
  std::size_t processors = 1;  // sets the number of threads that the replicas share
  std::function<void(Lane)> prepare_engine_thread = {};  // see EnginePools::PrepareThread
  std::function<bool()> should_stop = {};  // lets a signal end the load of Redis's files
};

class Server final : private service::Host {
 public:
  Server(service::Settings& settings, ServerContext context);
  ~Server() override;

  // Listens, opens the database and starts all threads.
  Status Start(const Access& access);
  // Replaces the configured users (see users/user_plan.h) and the certificates. Open connections
  // get the new permissions of their users. A connection whose certificate is no longer trusted is
  // closed before its next command. The secret of the peer port is not replaced.
  void ReplaceAccess(const Access& access) EXCLUDES(mu_);
  // Acts on the changed flags of the stored options (see service/flag_rules.h).
  Status ReloadFlags(const service::Settings& settings);
  // Shuts the server down gracefully. The server reports that it is not ready, and keeps serving
  // for drain-time. It gives the workers of job queues up to a second to record their jobs. A
  // cluster's node then hands over each leadership. The server then refuses new requests, finishes
  // the running ones, uploads them to the archive, and syncs and closes the database. It also
  // writes dbfilename if the stop saves (see Saves::SavesAtStop), but that failure is only logged.
  // `before_closing` runs just before the sync, and must stop all other users of it.
  Status Stop(const std::function<void()>& before_closing = [] {});

  service::Service& service() { return service_; }
  inspector::ArchiveSearch* archive_search() { return archive_search_.get(); }
  // Returns this node's open replicas without the root, by ascending number. A replica cannot be
  // deleted, and the server cannot stop, until the caller has released it.
  std::vector<std::shared_ptr<service::Shard>> replicas() const;
  // Returns whether this node waits for its peers to form or rejoin a cluster, and has no data.
  bool is_in_lobby() const;
  // Makes the reactors check again the read barriers that their clients wait for.
  void WakeReactors();

 private:
  void Deliver(const std::shared_ptr<service::Broadcast>& broadcast) override;
  void Disconnect(std::uint64_t connection) override;
  void EndWaits(std::uint64_t connection, service::WaitEnd why) override;
  void WakeConnection(std::uint64_t connection) override;
  void RedirectInvalidations(std::uint64_t connection, std::vector<std::string> encoded) override;
  void ResumePausedClients() override;
  void MarkUnfinishedWrites(const service::Pause::Token& token) override;
  void Prefetch(service::PipelineRef pipeline) override {
    WorkersFor(service::Route::kRead).Add({&pipeline, 1});
  }
  void Submit(service::PipelineRef pipeline) override {
    std::vector<service::PipelineRef> one = {std::move(pipeline)};
    SubmitAll(one);
  }
  void WakeSequencer(service::Shard& shard) override { shard.queue->Wake(); }
  void WakeTimer() override;
  void AskToStop() override { context_.ask_to_stop(); }
  service::ProcessUsage Usage() override { return context_.usage(); }
  service::InspectorResponse Inspect(const service::Shard& shard, const service::User& user,
                                     service::Arguments words) override;

  Status OpenDatabase() EXCLUDES(mu_);
  Status OpenStandaloneDatabase(const Options& engine);
  Status ServeDuringLoad();
  Status CreateReactorsAndPools();
  Status StartReactors();
  Status StartWorkers();
  Status StartCommitting();
  Status StartSharding() EXCLUDES(mu_);
  Status StartArchive();
  Status StartSweeper();
  void OnAccept(const net::Listener& listener, std::unique_ptr<net::Stream> stream) EXCLUDES(mu_);
  service::PipelineQueue* QueueOf(const service::Pipeline& pipeline);
  void SubmitAll(std::vector<service::PipelineRef>& pipelines);
  void Complete(std::vector<service::PipelineRef>& pipelines);
  void StopReactors(
      Reactor::AfterClients after, std::function<void()> then = [] {});
  // Closes all connections, and saves while the node still takes part in its cluster.
  Status SaveAfterLastClient();
  // Closes the connections whose SHUTDOWN has waited for the save, and tells them of its failure.
  void AnswerShutdown(const Status& saved);
  // `after_clients` runs when the last client has its reply, and the commit path still works.
  void StopThreads(const std::function<void()>& after_clients = [] {});
  Reactor& ReactorOf(std::uint64_t connection) { return *reactors_[connection % reactors_.size()]; }
  Workers& WorkersFor(service::Route route) { return *workers_[static_cast<std::size_t>(route)]; }

  const ServerContext context_;
  // A node of a cluster reaches its files through this. It is null on a standalone server.
  const std::unique_ptr<DeferringEnvironment> environment_;
  const std::unique_ptr<cluster::ReplicaPools> pools_;  // null on a standalone server
  const std::unique_ptr<cluster::ClusterNode> node_;    // null on a standalone server
  service::Service service_;
  service::Shard& shard_ = service_.shard();
  service::ShardRouters routers_{service_.memory};
  const std::unique_ptr<sharding::ShardedNode> sharding_;     // null on a standalone server
  std::unique_ptr<ServerArchive> archive_;                    // null without the option `archive`
  std::unique_ptr<inspector::ArchiveSearch> archive_search_;  // null if `archive_` is null
  Mutex mu_;
  std::optional<net::TlsContext> tls_ GUARDED_BY(mu_);
  // The node's transport and channels use copies of these contexts, which share their certificates.
  cluster::PeerSecurity peer_security_ GUARDED_BY(mu_);
  std::vector<std::unique_ptr<net::Listener>> listeners_;  // until the first reactor takes them
  std::vector<std::unique_ptr<Reactor>> reactors_;
  // The worker threads for each kind of command, indexed by Route. Route::kSession has no entry,
  // because its commands run on the reactors.
  std::array<std::optional<Workers>, service::kRoutes - 1> workers_;
  std::optional<Workers> unbounded_workers_;
  std::optional<Sweeper> sweeper_;
  const std::unique_ptr<FlagKeeper> flag_keeper_;
  const std::unique_ptr<UserKeeper> user_keeper_;
  predecessor::RedisDirectory redis_directory_{service_};
  const std::unique_ptr<Saver> saver_;
  std::unique_ptr<RdbSender> rdb_sender_;
  std::vector<std::unique_ptr<net::Thread>> threads_;  // the threads of the reactors
};

}  // namespace beachdb::server
