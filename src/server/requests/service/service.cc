#include "service/service.h"

#include <algorithm>

#include "service/eviction/access_outbox.h"
#include "service/eviction/access_table.h"
#include "service/eviction/cache_shares.h"
#include "service/notify/monitors.h"
#include "service/notify/tracking.h"
#include "service/saving/saves.h"
#include "service/session/downloads.h"

namespace beachdb::service {
namespace {

// Returns the number of descriptors that a sharded node keeps open for its replicas and its links.
// Unlike those of table files, they cannot be closed when the process runs out.
std::uint64_t DescriptorsOfShards(const Service& service) {
  constexpr std::uint64_t kPerReplica = 10;  // for its locks, its manifest and its logs
  const std::shared_ptr<const ShardView> view = service.shard_view();
  if (view == nullptr || service.cluster == nullptr) return 0;
  const auto replicas = static_cast<std::uint64_t>(std::ranges::count_if(
      view->shards, [](const ShardRoute& route) { return route.replica != nullptr; }));
  // A link has at most one side connection for each reactor.
  return replicas * kPerReplica +
         service.cluster->status()->members.size() * (1 + service.settings.reactors);
}

}  // namespace

Options EngineOptions(const Settings& settings, Environment& environment,
                      const Logger::Sink& sink) {
  return {.memory_budget = settings.memory,
          .write_buffer = settings.write_buffer,
          .compaction_threads = static_cast<int>(settings.compaction_threads),
          .direct_reads = settings.direct_reads != 0,
          .log_owner = settings.cluster == kClusterOff ? LogOwner::kDatabase : LogOwner::kCaller,
          .log = sink,
          .environment = &environment};
}

std::string_view Version() { return BEACHDB_VERSION; }

Service::Service(const CommandTable& command_table, Settings& server_settings,
                 Environment& server_environment, LogView& log_view, Host& server_host,
                 const Logger::Sink& sink)
    : commands(command_table),
      settings(server_settings),
      environment(server_environment),
      clock(environment.clock()),
      host(server_host),
      logger(sink),
      tracking(std::make_unique<Tracking>(*this)),
      monitors(std::make_unique<Monitors>(*this)),
      downloads(std::make_unique<Downloads>(*this)),
      accesses(std::make_unique<AccessTable>(clock, settings.memory, logger)),
      access_outbox(std::make_unique<AccessOutbox>()),
      cache_shares(std::make_unique<CacheShares>()),
      saves(std::make_unique<Saves>(settings, clock, metrics)),
      shard_(std::make_shared<Shard>(*this, /*shard_number=*/1, settings.dir, log_view, sink)) {
  users.Replace({});
}

Service::~Service() = default;

std::shared_ptr<const ShardView> Service::shard_view() const {
  if (!has_shard_view_) return nullptr;
  MutexLock lock(view_mu_);
  return shard_view_;
}

void Service::PublishShardView(std::shared_ptr<const ShardView> view) {
  const cluster::NodeId self = cluster != nullptr ? cluster->status()->self : 0;
  if (view != nullptr) {
    std::vector<cluster::ShardNumber> shards;
    for (const ShardRoute& route : view->shards) shards.push_back(route.number);
    cache_shares->SetShards(shards);
  }
  {
    // A thread that has seen the new masters must also get the new view.
    MutexLock lock(view_mu_);
    if (view != nullptr && cluster != nullptr) led_shards.Note(*view, self, clock.MonotonicNanos());
    shard_view_.swap(view);
    has_shard_view_ = true;
  }
  host.ResumePausedClients();
}

bool Service::FollowsCluster() const {
  if (!is_sharded()) return shard().log.Available().ok();
  const std::shared_ptr<const ShardView> view = shard_view();
  return view == nullptr || view->is_ready;
}

void Service::WakeObservers() const {
  const std::shared_ptr<const ShardView> view = shard_view();
  if (view == nullptr) return;
  for (const ShardRoute& route : view->shards) route.observer->queue->Wake();
}

bool Service::ready() const {
  if (stopping || !users.are_current()) return false;
  const std::shared_ptr<const ShardView> view = shard_view();
  return view == nullptr ? shard().ready() : view->is_ready;
}

std::uint64_t Service::ConnectionsMax() const {
  constexpr std::uint64_t kSpareMin = 32;
  const std::uint64_t files = environment.file_system().OpenFilesMax();
  const std::uint64_t reserved = std::max(files / 4, kSpareMin) + HttpConnectionsMax() +
                                 SentinelConnectionsMax() + DescriptorsOfShards(*this);
  return std::min<std::uint64_t>(settings.max_connections, files > reserved ? files - reserved : 1);
}

std::uint64_t Service::HttpConnectionsMax() const {
  if (settings.http_port == kPortOff) return 0;
  return std::clamp<std::uint64_t>(environment.file_system().OpenFilesMax() / 8, 4, 1024);
}

std::uint64_t Service::SentinelConnectionsMax() const {
  if (settings.cluster == kClusterOff || settings.sentinel_port == kPortOff) return 0;
  const std::uint64_t files = environment.file_system().OpenFilesMax();
  return std::min<std::uint64_t>(settings.max_connections,
                                 std::clamp<std::uint64_t>(files / 8, 4, 4096));
}

}  // namespace beachdb::service
