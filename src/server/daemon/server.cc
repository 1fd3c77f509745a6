#include "daemon/server.h"

#include <algorithm>
#include <atomic>
#include <iterator>
#include <string>
#include <utility>

#include "base/try.h"
#include "commands/table.h"
#include "daemon/access/exposure.h"
#include "daemon/cluster_config.h"
#include "daemon/flag_keeper.h"
#include "daemon/rdb_sender.h"
#include "daemon/replica_workers.h"
#include "daemon/saving/saver.h"
#include "daemon/shard_inspection.h"
#include "daemon/startup/copied_clock.h"
#include "daemon/startup/foreign_writes.h"
#include "daemon/users/user_keeper.h"
#include "inspector/archive_search.h"
#include "io/private_files.h"
#include "predecessor/takeover.h"
#include "raft_store/applied_state.h"
#include "raft_store/member_directory.h"
#include "raft_store/missing_files.h"
#include "raft_store/set_aside.h"
#include "replication/cluster_node.h"
#include "replication/shards/replica_pools.h"
#include "service/jobs/shard_jobs.h"
#include "service/notify/key_events.h"
#include "service/search/index_updates.h"
#include "service/session/downloads.h"
#include "service/session/query_cursors.h"
#include "service/status/relaxed_atomic.h"
#include "service/write/follow_guard.h"
#include "service/write/low_space.h"
#include "service/write/sequencer.h"
#include "sharding/sharded_node.h"

namespace beachdb::server {
namespace {

// REQUIRES: the database is open, so that no other process uses the directory.
void RemoveLeftoverCheckpoints(service::Shard& shard) {
  shard.service.downloads->RemoveLeftovers();
  RemoveArchiveLeftovers(shard);
}

Error PartOfShardedCluster(const std::string& directory) {
  return service::InvalidArgument(
      directory +
      " holds only a part of a sharded cluster's data: start the node's own data directory with "
      "--cluster join, or copy all keys from the running cluster with: beach export");
}

// A checkpoint of a replica has no file NODE, but its database says that it is a shard. A database
// of the library may have any records under those keys, so malformed ones prove nothing.
Status RefuseCopyOfShard(const service::Shard& shard) {
  const Result<cluster::AppliedState> state = cluster::ReadAppliedState(*shard.db.Current());
  if (state.ok() && (state->shard || state->seal)) return PartOfShardedCluster(shard.directory);
  return OkStatus();
}

std::unique_ptr<cluster::ReplicaPools> MakeReplicaPools(Environment& environment,
                                                        const service::Settings& settings,
                                                        const ServerContext& context) {
  return std::make_unique<cluster::ReplicaPools>(environment, context.network, Logger(context.sink),
                                                 context.processors, settings.compaction_threads,
                                                 context.prepare_engine_thread);
}

// Tries to tell a client why it is refused. A failure to send is ignored, because the connection is
// closed in any case.
void SendRefusal(net::Stream& stream, std::string_view reply) {
  while (!reply.empty()) {
    const Result<std::size_t> sent = stream.Write(reply);
    if (!sent.ok() || *sent == 0) return;
    reply.remove_prefix(*sent);
  }
}

}  // namespace

Server::Server(service::Settings& settings, ServerContext context)
    : context_(std::move(context)),
      environment_(settings.cluster == service::kClusterOff
                       ? nullptr
                       : DeferringEnvironment::Over(context_.environment)),
      pools_(environment_ != nullptr ? MakeReplicaPools(*environment_, settings, context_)
                                     : nullptr),
      node_(settings.cluster == service::kClusterOff
                ? nullptr
                : std::make_unique<cluster::ClusterNode>(context_.environment.clock())),
      service_(service::BuiltinCommands(), settings,
               environment_ != nullptr ? *environment_ : context_.environment,
               node_ != nullptr ? static_cast<LogView&>(*node_) : context_.log, *this,
               context_.sink),
      sharding_(node_ != nullptr ? std::make_unique<sharding::ShardedNode>() : nullptr),
      flag_keeper_(std::make_unique<FlagKeeper>(service_, context_.network)),
      user_keeper_(std::make_unique<UserKeeper>(service_, context_.network, context_.on_fatal)),
      saver_(std::make_unique<Saver>(service_, context_.network, redis_directory_, [this] {
        return std::max(service::LowSpaceMark(service_.settings),
                        node_ != nullptr ? node_->reserve_bytes() : 0);
      })) {
  service_.cluster = node_.get();
  service_.sharding = sharding_.get();
  service_.routers = &routers_;
  service_.user_control = user_keeper_.get();
  service_.on_hazard = context_.on_hazard;
  service_.load.serve_clients = std::bind_front(&Server::ServeDuringLoad, this);
  shard_.group = node_.get();
  if (!settings.archive.empty())
    archive_ = std::make_unique<ServerArchive>(shard_, context_.network, context_.open_store);
  shard_.archive = archive_.get();
  if (archive_ == nullptr) return;
  archive_search_ = std::make_unique<inspector::ArchiveSearch>(service_, context_.network,
                                                               archive_->store_opener());
}

Server::~Server() {
  saver_->Stop();
  flag_keeper_->Stop();
  user_keeper_->Stop();
  // Without a call of Stop, the reactors need not wait for the cluster to decide pending writes.
  if (node_ != nullptr) {
    sharding_->StopThreads();
    node_->StopThreads();
  }
  StopThreads();
  reactors_.clear();
}

// Opens the listening sockets before the database. That way, no database is created if the port is
// in use, and clients that connect during recovery wait instead of being refused. A load of Redis's
// files may take much longer, so it starts the reactors early, and they answer LOADING.
Status Server::Start(const Access& access) {
  service::Settings& settings = service_.settings;
  net::Network& network = context_.network;
  ReplaceAccess(access);
  ASSIGN_OR_RETURN(listeners_, ListenOn(network, settings, settings.port));
  ASSIGN_OR_RETURN(auto plain, ListenOn(network, settings, settings.plain_port));
  std::ranges::move(plain, std::back_inserter(listeners_));
  if (node_ != nullptr) {
    ASSIGN_OR_RETURN(auto more, ListenOn(network, settings, settings.redis_cluster_port));
    std::ranges::move(more, std::back_inserter(listeners_));
  }
  if (!settings.unix_socket.empty()) {
    std::uint16_t mode = settings.access.socket_mode;
    if (mode == 0) mode = static_cast<std::uint16_t>(ACCESSPERMS & ~InheritedUmask());
    ASSIGN_OR_RETURN(listeners_.emplace_back(),
                     network.Listen({.path = settings.unix_socket, .mode = mode}));
  }
  RETURN_IF_ERROR(user_keeper_->Open());
  RETURN_IF_ERROR(OpenDatabase());
  RETURN_IF_ERROR(redis_directory_.Open());
  if (node_ == nullptr) {
    RETURN_IF_ERROR(user_keeper_->PrepareStandalone());
    RemoveLeftoverCheckpoints(shard_);
    flag_keeper_->ApplyBeforeServing();
  }
  const bool has_loaded = service_.load.is_running;
  if (!has_loaded) RETURN_IF_ERROR(CreateReactorsAndPools());
  RETURN_IF_ERROR(StartCommitting());
  RETURN_IF_ERROR(StartSharding());
  RETURN_IF_ERROR(StartArchive());
  RETURN_IF_ERROR(StartSweeper());
  RETURN_IF_ERROR(saver_->Start());
  RETURN_IF_ERROR(user_keeper_->Start());
  service_.load.is_running = false;
  if (has_loaded) {
    WakeTimer();
  } else {
    RETURN_IF_ERROR(StartReactors());
  }
  return flag_keeper_->Start();
}

Status Server::ServeDuringLoad() {
  RETURN_IF_ERROR(shard_.db.OpenPlaceholder());
  RETURN_IF_ERROR(CreateReactorsAndPools());
  return StartReactors();
}

Status Server::CreateReactorsAndPools() {
  do {
    ASSIGN_OR_RETURN(auto poller, context_.network.NewPoller());
    reactors_.push_back(std::make_unique<Reactor>(service_, std::move(poller),
                                                  std::bind_front(&Server::SubmitAll, this),
                                                  std::bind_front(&Server::Complete, this)));
  } while (reactors_.size() < service_.settings.reactors);
  RETURN_IF_ERROR(
      reactors_.front()->Listen(std::move(listeners_), std::bind_front(&Server::OnAccept, this)));
  // The sweeper does not exist before the end of a load.
  reactors_.front()->SetTimer([this](std::uint64_t now) {
    return service_.load.is_running ? service::kForever : sweeper_->Tick(now);
  });
  return StartWorkers();
}

Status Server::StartReactors() {
  rdb_sender_ = std::make_unique<RdbSender>(service_, context_.network);
  for (const auto& reactor : reactors_) {
    reactor->SetRdbSender(*rdb_sender_);
    ASSIGN_OR_RETURN(threads_.emplace_back(),
                     context_.network.Start("beachd-reactor", [&reactor] { reactor->Run(); }));
  }
  return OkStatus();
}

Status Server::ReloadFlags(const service::Settings& settings) {
  return flag_keeper_->Reload(settings);
}

bool Server::is_in_lobby() const { return node_ != nullptr && node_->is_in_lobby(); }

Status Server::OpenStandaloneDatabase(const Options& engine) {
  predecessor::TakeoverChecks checks{.should_stop = context_.should_stop};
  checks.check_directory = [&]() -> Status {
    RETURN_IF_ERROR(cluster::CheckDirectoryWithoutNode(shard_.db.fs(), shard_.directory));
    return archive_ != nullptr ? archive_->CheckStandaloneStart(engine) : OkStatus();
  };
  if (archive_ != nullptr)
    checks.check_archive_is_unused = [this] { return archive_->CheckIsUnused(); };
  Status opened = predecessor::TakeOverFromRedis(service_, checks);
  if (opened.ok()) opened = ConvertCopiedClock(shard_.directory, engine);
  if (opened.ok()) opened = shard_.db.Open();
  if (opened.ok() || opened.error().code() != Code::kCorruption) return opened;
  // The copy of a running server's volume lacks files of the database, but has a whole snapshot.
  return Error(Code::kCorruption,
               opened.error().message() + predecessor::OfferOfSnapshot(service_));
}

Status Server::OpenDatabase() {
  service::Settings& settings = service_.settings;
  const Options engine = service::EngineOptions(settings, context_.environment, context_.sink);
  if (node_ == nullptr) {
    ASSIGN_OR_RETURN(const auto identity,
                     cluster::ReadNodeIdentity(shard_.db.fs(), shard_.directory));
    if (!identity) {
      RETURN_IF_ERROR(OpenStandaloneDatabase(engine));
      RETURN_IF_ERROR(RefuseCopyOfShard(shard_));
      RETURN_IF_ERROR(cluster::WarnOfOldEngines(shard_.db.fs(), shard_.directory, service_.logger));
      RETURN_IF_ERROR(ReindexAfterForeignWrites(*shard_.db.Current(), service_.logger));
      RETURN_IF_ERROR(service::LoadFollowState(shard_));
      RETURN_IF_ERROR(shard_.stored_options.Load());
      RETURN_IF_ERROR(shard_.jobs->Load());
      RETURN_IF_ERROR(service::LoadIndexes(shard_));
      return service::LoadKeyEventState(shard_);
    }
    if (identity->sharded) return PartOfShardedCluster(settings.dir);
    return service::InvalidArgument(
        settings.dir +
        " belongs to a node of a cluster: start it with --cluster join, or make it "
        "standalone with: beach cluster leave " +
        settings.dir);
  }
  RETURN_IF_ERROR(predecessor::TakeOverFromRedis(service_, {.should_stop = context_.should_stop}));
  if (settings.cluster != service::kClusterJoin &&
      cluster::CheckDirectoryWithoutNode(shard_.db.fs(), shard_.directory).ok()) {
    RETURN_IF_ERROR(ConvertCopiedClock(shard_.directory, engine));
    RETURN_IF_ERROR(ReindexAfterForeignWrites(shard_.directory, engine));
  }
  cluster::NodeOptions options{
      .engine = engine, .version = context_.peer_version, .ttl_clock = context_.ttl_clock};
  ASSIGN_OR_RETURN(options.listeners, ListenOn(context_.network, settings, settings.peer_port));
  ASSIGN_OR_RETURN(options.addresses, AdvertisedAddresses(settings));
  {
    MutexLock lock(mu_);
    options.security = peer_security_;
  }
  ASSIGN_OR_RETURN(options.peers, ClusterPeers(settings));
  if (archive_ != nullptr) {
    options.may_start_empty = [this] { return archive_->CheckEmptyStart(); };
    options.may_start_with_keys = [this] { return archive_->CheckStartWithKeys(); };
  }
  options.on_database_open = [this] {
    RemoveLeftoverCheckpoints(shard_);
    user_keeper_->PrepareMember();
  };
  return node_->Open(shard_, context_.network, std::move(options));
}

Status Server::StartWorkers() {
  using enum service::Route;
  for (auto& workers : workers_)
    workers.emplace(service_, context_.network, std::bind_front(&Server::Complete, this));
  unbounded_workers_.emplace(service_, context_.network, std::bind_front(&Server::Complete, this));
  shard_.queue = &WorkersFor(kWrite);
  WorkersFor(kRead).ForwardTo(service::WorkClass::kLong, WorkersFor(kScan));
  WorkersFor(kScan).ForwardTo(service::WorkClass::kUnbounded, *unbounded_workers_);
  RETURN_IF_ERROR(unbounded_workers_->StartPool("beachd-explain", 1));
  const std::size_t readers = service_.settings.read_threads;
  RETURN_IF_ERROR(WorkersFor(kRead).StartPool("beachd-read", readers));
  RETURN_IF_ERROR(WorkersFor(kScan).StartPool("beachd-walk", (readers + 1) / 2));
  RETURN_IF_ERROR(WorkersFor(kMaintenance).StartPool("beachd-chore", 2));
  return WorkersFor(kPassword).StartPool("beachd-password", 1);
}

Status Server::StartCommitting() {
  Workers& sequencer = WorkersFor(service::Route::kWrite);
  if (node_ != nullptr) {
    std::function<void(const cluster::LogEntry&)> on_applied;
    if (context_.on_applied) on_applied = std::bind_front(context_.on_applied, cluster::kRootShard);
    RETURN_IF_ERROR(node_->Start({.wake_sequencer = [&sequencer] { sequencer.Wake(); },
                                  .wake_readers = std::bind_front(&Server::WakeReactors, this),
                                  .on_fatal = context_.on_fatal,
                                  .on_applied = std::move(on_applied),
                                  .on_change = [this] { sharding_->OnRootChange(); }}));
    return sequencer.StartSequencer(std::bind_front(&cluster::ClusterNode::Step, node_.get()));
  }
  return sequencer.StartSequencer(std::bind_front(
      &service::Sequencer::Step, std::make_shared<service::Sequencer>(shard_, context_.log)));
}

Status Server::StartSharding() {
  if (sharding_ == nullptr) return OkStatus();
  sharding::ShardingContext context{
      .service = service_,
      .environment = *environment_,
      .network = context_.network,
      .pools = *pools_,
      .root = *node_,
      .sink = context_.sink,
      .ttl_clock = context_.ttl_clock,
      .version = context_.peer_version,
      .make_threads =
          [this](cluster::Replica& replica) {
            return std::make_unique<ReplicaWorkers>(replica, context_.network,
                                                    std::bind_front(&Server::Complete, this),
                                                    archive_.get());
          },
      .open_store =
          [this](const std::string& address) {
            return OpenServerStore(service_, address, context_.open_store);
          },
      .complete = std::bind_front(&Server::Complete, this),
      .wake_readers = std::bind_front(&Server::WakeReactors, this),
      .reactors = reactors_.size(),
      .run_on_reactor =
          [this](std::size_t index, std::function<void()> task) {
            reactors_[index]->WakeObservers(std::move(task));
          },
      .on_fatal = context_.on_fatal,
      .on_applied = context_.on_applied};
  ASSIGN_OR_RETURN(context.addresses, AdvertisedAddresses(service_.settings));
  ASSIGN_OR_RETURN(context.cluster_address, AdvertisedClusterAddress(service_.settings));
  {
    MutexLock lock(mu_);
    context.security = peer_security_;
  }
  return sharding_->Start(std::move(context));
}

std::vector<std::shared_ptr<service::Shard>> Server::replicas() const {
  if (sharding_ == nullptr) return {};
  return sharding_->replicas();
}

Status Server::StartArchive() {
  if (archive_ == nullptr) return OkStatus();
  return node_ != nullptr ? archive_->StartWith(node_->archive_source())
                          : archive_->StartStandalone();
}

Status Server::StartSweeper() {
  sweeper_.emplace(shard_, context_.network, nullptr, [this](service::PipelineRef pipeline) {
    WorkersFor(service::Route::kWrite).Add({&pipeline, 1});
  });
  return sweeper_->Start();
}

void Server::ReplaceAccess(const Access& access) {
  // Replace the trusted certificate authorities before the users. In the opposite order, a
  // certificate that is about to be revoked could briefly log in as a newly added user.
  if (MutexLock lock(mu_); tls_ && access.tls) {
    tls_->Replace(*access.tls);
  } else {
    tls_ = access.tls;
  }
  const cluster::PeerSecurity& peers = access.peers;
  if (MutexLock lock(mu_); peer_security_.tls_server && peers.tls_server) {
    peer_security_.tls_server->Replace(*peers.tls_server);
    peer_security_.tls_client->Replace(*peers.tls_client);
  } else {
    peer_security_ = peers;
  }
  user_keeper_->Configure(access);
  service::Metrics& metrics = service_.metrics;
  metrics.tls_cert_expiry = access.tls ? access.tls->CertificateExpiry() : 0;
  metrics.tls_client_ca_expiry = access.tls ? access.tls->AuthorityExpiry() : 0;
  metrics.peer_ca_expiry = peers.tls_server ? peers.tls_server->AuthorityExpiry() : 0;
}

// The first reactor accepts all connections, so it stops first. Otherwise it could hand a
// connection to a reactor that has already exited.
void Server::StopReactors(Reactor::AfterClients after, std::function<void()> then) {
  if (reactors_.empty()) return;
  reactors_.front()->Stop(after, [this, after, then = std::move(then)] {
    for (std::size_t i = 1; i < reactors_.size(); ++i) reactors_[i]->Stop(after);
    then();
  });
}

Status Server::SaveAfterLastClient() {
  const auto accepts = std::make_shared<std::atomic<bool>>(true);
  StopReactors(Reactor::AfterClients::kKeepRunning, [accepts] { *accepts = false; });
  while (*accepts || service_.metrics.connections > 0)
    service_.clock.SleepNanos(service::kMillisecond);
  return saver_->SaveAtStop();
}

void Server::AnswerShutdown(const Status& saved) {
  std::string reply;
  if (!saved.ok()) {
    protocol::Reply(reply, protocol::Dialect::kResp2)
        .Failure(service::InvalidArgument(
            "the server has stopped, but its save has failed: " + saved.error().message() +
            "; Redis would lack data, so first start this server again, and remove that cause"));
  }
  for (const auto& reactor : reactors_) {
    for (const auto& stream : reactor->TakeStreamsOfShutdown()) SendRefusal(*stream, reply);
  }
}

void Server::StopThreads(const std::function<void()>& after_clients) {
  service_.stopping = true;  // Closing scans then submit nothing (see shard_snapshots.h).
  if (node_ != nullptr) {
    node_->CancelAdministration();
    sharding_->CancelAdministration();
  }
  user_keeper_->Stop();
  StopReactors(Reactor::AfterClients::kExit);
  threads_.clear();
  rdb_sender_.reset();
  sweeper_.reset();
  after_clients();
  if (archive_ != nullptr) archive_->Stop();
  // The node's threads wake the workers, and the sequencer's thread uses the node.
  if (node_ != nullptr) {
    sharding_->StopThreads();  // It comes first, because the replicas use the root's links.
    node_->StopThreads();
  }
  // The workers hand pipelines to each other, so all of them stop before any is destroyed.
  for (auto& workers : workers_) {
    if (workers) workers->Stop();
  }
  // The stopped pools remain, because the HTTP server may still submit reads (see
  // DispatchAndWait).
  workers_[static_cast<std::size_t>(service::Route::kWrite)].reset();
  service_.downloads->RemoveAll();
  if (node_ != nullptr) node_->Close();
  unbounded_workers_.reset();
  if (service_.shard_view() != nullptr) service_.PublishShardView(nullptr);
}

Status Server::Stop(const std::function<void()>& before_closing) {
  service_.stopping = true;
  flag_keeper_->Stop();
  service_.clock.SleepNanos(service_.settings.drain_time);
  // A worker may record its job on another connection, so all of them stay open meanwhile.
  for (const auto& reactor : reactors_) reactor->HoldPops();
  const auto delays_stop = [this, began = service_.clock.MonotonicNanos()](const auto& reactor) {
    return service_.clock.MonotonicNanos() - began < reactor->stop_delay();
  };
  while (std::ranges::any_of(reactors_, delays_stop))
    service_.clock.SleepNanos(service::kMillisecond);
  saver_->Stop();
  const bool saves = service_.saves->SavesAtStop();
  Status saved;
  if (node_ != nullptr) {
    if (saves) saved = SaveAfterLastClient();
    node_->BeginHandOver();
    sharding_->HandOver();
    node_->HandOver();
  }
  // The upload follows the handover, so that a slow store does not keep this node the leader.
  StopThreads([this] {
    if (archive_ == nullptr) return;
    archive_->BeginUploadRest();
    if (sharding_ != nullptr) sharding_->UploadRest();
    archive_->UploadRest();
  });
  before_closing();
  if (saves && node_ == nullptr) saved = saver_->SaveAtStop();
  const Status replicas_closed = sharding_ != nullptr ? sharding_->CloseDatabases() : OkStatus();
  const std::shared_ptr<Db> db = shard_.db.Current();
  // Sync the WAL explicitly. Close normally makes all writes durable by flushing the memtables, but
  // it cannot flush when the disk is full.
  const Status synced = db->SyncWal();
  if (const Status released = redis_directory_.Close(); !released.ok())
    service_.logger.Warning("Redis may still refuse its files: " + released.error().message());
  shard_.query_cursors->CloseUnused(service::kForever, nullptr);
  shard_.indexing_pass.End();
  const Status closed = db->Close();
  AnswerShutdown(saved);
  reactors_.clear();
  RETURN_IF_ERROR(closed);
  RETURN_IF_ERROR(replicas_closed);
  return synced;
}

void Server::OnAccept(const net::Listener& listener, std::unique_ptr<net::Stream> stream) {
  std::optional<net::TlsContext> tls;
  const bool is_tcp = listener.address().path.empty();
  if (MutexLock lock(mu_); is_tcp && listener.address().port != service_.settings.plain_port)
    tls = tls_;
  const bool is_denied = is_tcp && IsDeniedByProtectedMode(service_, *stream);
  if (is_denied || service_.metrics.connections >= service_.ConnectionsMax()) {
    service_.metrics.connections_refused.Add();
    if (!tls)
      SendRefusal(*stream,
                  is_denied ? kProtectedModeReply : "-ERR max number of clients reached\r\n");
    return;
  }
  Result<std::unique_ptr<net::Stream>> wrapped =
      tls ? tls->Accept(std::move(stream)) : std::move(stream);
  if (!wrapped.ok()) return service_.logger.Warning(wrapped.error().message());
  service_.metrics.connections.Add();
  service_.metrics.connections_accepted.Add();
  const std::uint64_t id = service_.last_connection.Add();
  const bool is_cluster_port =
      node_ != nullptr && is_tcp && listener.address().port == service_.settings.redis_cluster_port;
  ReactorOf(id).Adopt(id, *std::move(wrapped), is_cluster_port ? Port::kRedisCluster : Port::kMain);
}

void Server::WakeReactors() {
  for (const auto& reactor : reactors_) reactor->Wake();
}

service::InspectorResponse Server::Inspect(const service::Shard& shard, const service::User& user,
                                           service::Arguments words) {
  return InspectForPeer(shard, user, words);
}

service::PipelineQueue* Server::QueueOf(const service::Pipeline& pipeline) {
  using enum service::Route;
  if (pipeline.route == kWrite || pipeline.shard->is_observer) return pipeline.shard->queue;
  const bool is_long_read =
      pipeline.route == kRead && pipeline.evaluation.work_class != service::WorkClass::kShort;
  return &WorkersFor(is_long_read ? kScan : pipeline.route);
}

void Server::SubmitAll(std::vector<service::PipelineRef>& pipelines) {
  for (auto first = pipelines.begin(); first != pipelines.end();) {
    service::PipelineQueue* const queue = QueueOf(**first);
    const auto has_queue = [&](const auto& pipeline) { return QueueOf(*pipeline) == queue; };
    // Each queue gets all of its pipelines at once, so that a shard commits them together.
    const auto last = std::stable_partition(first, pipelines.end(), has_queue);
    queue->Add({std::exchange(first, last), last});
  }
  pipelines.clear();
}

void Server::Complete(std::vector<service::PipelineRef>& pipelines) {
  for (service::PipelineRef& pipeline : pipelines) {
    if (pipeline->on_complete == nullptr) continue;
    const auto receive = pipeline->on_complete;  // The receiver may destroy the pipeline.
    receive(std::exchange(pipeline, nullptr));
  }
  if (std::erase(pipelines, nullptr) > 0 && pipelines.empty()) return;
  if (reactors_.size() == 1 || pipelines.size() == 1)
    return ReactorOf(pipelines.front()->connection).OnComplete(pipelines);
  std::vector<std::vector<service::PipelineRef>> by_reactor(reactors_.size());
  for (service::PipelineRef& pipeline : pipelines)
    by_reactor[pipeline->connection % reactors_.size()].push_back(std::move(pipeline));
  pipelines.clear();
  for (std::size_t i = 0; i < reactors_.size(); ++i) {
    if (!by_reactor[i].empty()) reactors_[i]->OnComplete(by_reactor[i]);
  }
}

void Server::Deliver(const std::shared_ptr<service::Broadcast>& broadcast) {
  service_.broadcasts_pending.Add();
  broadcast->reactors_left = reactors_.size();
  for (const auto& reactor : reactors_) reactor->Deliver(broadcast);
}

void Server::EndWaits(std::uint64_t connection, service::WaitEnd why) {
  ReactorOf(connection).WithConnection(connection, [why](Connection& target) {
    target.EndWaits(why);
  });
}

void Server::WakeConnection(std::uint64_t connection) {
  ReactorOf(connection).WithConnection(connection, [](Connection& /*scheduled*/) {});
}

void Server::RedirectInvalidations(std::uint64_t connection, std::vector<std::string> encoded) {
  ReactorOf(connection)
      .WithConnection(connection, [encoded = std::move(encoded)](Connection& target) {
        target.DeliverInvalidations(encoded);
      });
}

void Server::ResumePausedClients() {
  for (const auto& reactor : reactors_) reactor->SweepSoon();
}

void Server::MarkUnfinishedWrites(const service::Pause::Token& token) {
  for (const auto& reactor : reactors_) reactor->MarkUnfinishedWrites(token);
}

// The timers of replicas need no notice, because their coordinator calls them periodically.
void Server::WakeTimer() { reactors_.front()->Wake(); }

void Server::Disconnect(std::uint64_t connection) {
  ReactorOf(connection).WithConnection(connection, &Connection::Drop);
}

}  // namespace beachdb::server
