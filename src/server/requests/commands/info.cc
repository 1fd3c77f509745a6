// Implements INFO, which reports the state of the server in the format that Redis tools expect.
#include <algorithm>
#include <cmath>
#include <memory>
#include <string>
#include <vector>

#include <fmt/format.h>

#include "base/strings.h"
#include "base/try.h"
#include "commands/info_of_redis.h"
#include "commands/modules.h"
#include "commands/table.h"
#include "reports/archive_report.h"
#include "reports/cluster_report.h"
#include "reports/metric_export.h"
#include "reports/node_stats.h"
#include "reports/shard_facts.h"
#include "routing/key_count_poll.h"
#include "service/call.h"
#include "service/eviction/bounded_cache.h"
#include "service/notify/tracking.h"
#include "service/saving/saves.h"
#include "service/time_units.h"

namespace beachdb::service {
namespace {

// Returns the counts that the shards have just sent, and the reported estimates of all others.
PolledKeyCounts KeyCountsOfShards(const Call& call) {
  PolledKeyCounts counts;
  if (call.pipeline.routing.key_counts != nullptr) counts = *call.pipeline.routing.key_counts;
  if (const auto sharding = ShardingStatusOf(call.service)) {
    for (const ShardFacts& facts : FactsOfShards(*sharding))
      counts.try_emplace(facts.shard->number, facts.databases.begin(), facts.databases.end());
  }
  return counts;
}

KeyCount RemoteKeyCount(const PolledKeyCounts& shards, cluster::ShardNumber number, int database) {
  const auto shard = shards.find(number);
  if (shard == shards.end()) return {};
  const auto found = std::ranges::find(shard->second, database, &cluster::DatabaseReport::database);
  if (found == shard->second.end()) return {};
  return {found->keys, found->expiring,
          static_cast<double>(found->average_ttl_ms) * static_cast<double>(found->expiring)};
}

// Counts the keys of a database. A sharded node counts the keys of its replicas, and takes those of
// the other shards from `shards`. On the cluster port, it counts only the shards that it leads,
// because the clients add up the replies of all nodes.
Result<KeyCount> CountKeysForInfo(const Call& call, const PolledKeyCounts& shards, int database) {
  const auto count = [&](Shard& shard, const Db& db, std::uint64_t now_ms) {
    return shard.key_counts.Of(
        db, database, call.in_turn() ? KeyCounts::Effort::kQuick : KeyCounts::Effort::kThorough,
        call.service.clock, now_ms, call.work());
  };
  const std::shared_ptr<const ShardView> view = call.service.shard_view();
  if (view == nullptr) return count(call.shard(), *call.db(), call.now_ms());
  const cluster::NodeId self = call.service.cluster->status()->self;
  KeyCount sum;
  for (const ShardRoute& route : view->shards) {
    if (call.pipeline.client.on_cluster_port && route.leader != self) continue;
    Shard* const replica = route.readable.get();
    ASSIGN_OR_RETURN(const KeyCount part,
                     replica != nullptr
                         ? count(*replica, *replica->db.Current(), replica->log.EstimatedMs())
                         : RemoteKeyCount(shards, route.number, database));
    sum.keys += part.keys;
    sum.expiring += part.expiring;
    sum.ttl_ms_sum += part.ttl_ms_sum;
  }
  return sum;
}

// Returns the Keyspace section of INFO. Some clients send INFO on every new connection, so it must
// be cheap, and only a limited number of keys is counted. A read error appears as a line in the
// section instead of failing the command, because INFO must still work on a damaged disk.
std::string KeyspaceLines(const Call& call) {
  const PolledKeyCounts shards = KeyCountsOfShards(call);
  std::string lines;
  for (int database = 0; database < kDatabases && call.user().May(Right::kRead, ""); ++database) {
    const Result<KeyCount> count = CountKeysForInfo(call, shards, database);
    if (!count.ok()) {
      lines += fmt::format("unreadable_db{}:{}\r\n", database,
                           EscapeBytes(count.error().ToString(), 400));
    } else if (count->keys > 0) {
      lines += fmt::format("db{}:keys={},expires={},avg_ttl={:.0f}\r\n", database, count->keys,
                           count->expiring, count->AverageTtlMs());
    }
  }
  return lines;
}

std::string CommandLines(const Metrics& metrics, bool in_cluster) {
  std::string lines;
  for (const CommandSpec& spec : BuiltinCommands().all()) {
    const auto [calls, rejected, failed, nanos] = CommandCountsSinceReset(metrics, spec);
    const std::uint64_t micros = nanos / 1000;
    // The client's node counts the call, but the node that has run the command counts its time.
    const bool is_internal = spec.has(kServerOnly) || spec.name == "beach.sweep";
    if (calls + rejected == 0 && (micros == 0 || is_internal || !in_cluster)) continue;
    lines += fmt::format(
        "cmdstat_{}:calls={},usec={},usec_per_call={:.2f},rejected_calls={},failed_calls={}\r\n",
        spec.name, calls, micros,
        calls == 0 ? 0 : static_cast<double>(micros) / static_cast<double>(calls), rejected,
        failed);
  }
  return lines;
}

std::string EngineLines(const Service& service, const Stats& stats) {
  std::string lines;
  for (const LevelStats& level : stats.levels) {
    if (level.files == 0) continue;
    lines += fmt::format("level{}:files={},bytes={},entries={},score={:.2f}\r\n", level.level,
                         level.files, level.bytes, level.entries, level.score);
  }
  int number = 0;
  for (const std::string& message : MessagesOf(service, stats))
    lines += fmt::format("message{}:{}\r\n", number++, EscapeBytes(message, 1000));
  return lines;
}

void AddMetric(const ExportedMetric& metric, const StatsBaseline& baseline, InfoLines& lines) {
  const std::string_view name = metric.name;
  if (metric.value < 0 || metric.value >= 0x1p64 || metric.value != std::floor(metric.value))
    return lines.Add(name, fmt::format("{}", metric.value));
  const auto count = static_cast<std::uint64_t>(metric.value);
  if (name.starts_with("used_memory") || name == "maxmemory") return lines.AddSize(name, count);
  lines.Add(name, metric.is_reset_by_resetstat() ? baseline.Since(name, count) : count);
}

std::string LoadingLines(const Service& service) {
  const LoadProgress& load = service.load;
  if (!load.is_running) return "loading:0\r\n";
  const std::uint64_t began = load.began_micros, total = load.total_bytes;
  const std::uint64_t loaded = std::min<std::uint64_t>(load.loaded_bytes, total);
  const double share = loaded == 0 ? 0 : static_cast<double>(loaded) / static_cast<double>(total);
  const double seconds =
      static_cast<double>(std::max(service.clock.WallMicros(), began) - began) / 1e6;
  return fmt::format(
      "loading:1\r\nloading_start_time:{}\r\nloading_total_bytes:{}\r\nloading_rdb_used_mem:0\r\n"
      "loading_loaded_bytes:{}\r\nloading_loaded_perc:{:.2f}\r\nloading_eta_seconds:{:.0f}\r\n",
      began / 1'000'000, total, loaded, 100 * share, loaded == 0 ? 1 : seconds / share - seconds);
}

// Returns the Persistence section of INFO, using Redis's field names. The rdb_* fields describe the
// file dbfilename, and aof_last_write_status describes the WAL.
std::string PersistenceLines(const Service& service, const Stats& stats) {
  const Shard& shard = service.shard();
  bool tables_work = stats.background_error.empty();
  bool writes_work = true;
  for (const std::shared_ptr<Shard>& each : ShardsOfNode(service)) {
    tables_work = tables_work && each->health.halted().ok();
    writes_work = writes_work && each->health.writes_work();
  }
  const Saves::Report saves = service.saves->report();
  return fmt::format(
      "{}async_loading:0\r\nrdb_changes_since_last_save:{}\r\n"
      "rdb_bgsave_in_progress:{:d}\r\nrdb_last_bgsave_status:{}\r\n"
      "aof_enabled:1\r\naof_rewrite_in_progress:{:d}\r\naof_rewrite_scheduled:0\r\n"
      "aof_last_write_status:{}\r\n{}",
      LoadingLines(service), saves.changes, saves.is_in_progress,
      tables_work && saves.consecutive_failures == 0 ? "ok" : "err",
      saves.is_in_progress && service.saves->rewrites_append_only_files(),
      writes_work ? "ok" : "err", ArchiveInfoLines(shard));
}

std::string RateLines(const Service& service) {
  const Metrics& metrics = service.metrics;
  const Rates::PerSecond rates =
      metrics.rates.Until(metrics.SampleAt(service.clock.MonotonicNanos()));
  return fmt::format(
      "instantaneous_ops_per_sec:{:.0f}\r\ninstantaneous_input_kbps:{:.2f}\r\n"
      "instantaneous_output_kbps:{:.2f}\r\n",
      rates.commands, rates.bytes_received / 1024, rates.bytes_sent / 1024);
}

std::string ModuleLines() {
  std::string lines;
  for (const std::string_view name : kModuleNames) {
    lines += fmt::format("module:name={},ver={},api=1,filters=0,usedby=[],using=[],options=[]\r\n",
                         name, kModuleVersion);
  }
  return lines;
}

// Returns the lines of an INFO section that do not come from the list of exported metrics.
std::string LinesOf(std::string_view section, const Call& call, const Stats& stats,
                    const ProcessUsage& process) {
  Service& service = call.service;
  if (section == "Server") {
    const Settings& settings = service.settings;
    const std::uint64_t port =
        settings.plain_port != kPortOff ? settings.plain_port : settings.port;
    return fmt::format(
        "redis_version:{}\r\nredis_git_sha1:00000000\r\nredis_mode:{}\r\n"
        "server_name:beachdb\r\nbeachdb_version:{}\r\narch_bits:64\r\n"
        "process_id:{}\r\nrun_id:{:040x}\r\ntcp_port:{}\r\n"
        "server_time_usec:{}\r\nuptime_in_days:{}\r\n",
        kRedisVersion, call.redis_mode(), Version(), process.id, service.run_id, port % kPortOff,
        service.clock.WallMicros(),
        (service.clock.MonotonicNanos() - service.started) / (24 * 3600 * kSecond));
  }
  if (section == "Persistence") return PersistenceLines(service, stats);
  if (section == "Stats") {
    const Tracking::Counts tracked = service.tracking->counts();
    return RateLines(service) +
           fmt::format(
               "pubsubshard_channels:{}\r\ntracking_total_keys:{}\r\n"
               "tracking_total_items:{}\r\ntracking_total_prefixes:{}\r\n",
               service.channels.CountDistinct(Subscription::Kind::kShardChannel), tracked.keys,
               tracked.readers, tracked.prefixes);
  }
  if (section == "Clients")
    return fmt::format("tracking_clients:{}\r\n", service.tracking->counts().clients);
  if (section == "Memory")
    return fmt::format("maxmemory_policy:{}\r\n", service.shard().cache->options()->policy);
  if (section == "Replication") {
    // Every node of a cluster accepts writes, and clients check for the role master before they
    // send any.
    return "role:master\r\nconnected_slaves:0\r\nmaster_repl_offset:0\r\n" +
           (service.cluster == nullptr ? "" : ClusterInfoLines(*service.cluster->status()));
  }
  if (section == "Cluster") {
    return fmt::format("cluster_enabled:{:d}\r\n", call.in_redis_cluster_mode()) +
           (service.is_sharded() ? fmt::format("sharded:1\r\non_redis_cluster_port:{:d}\r\n",
                                               call.pipeline.client.on_cluster_port)
                                 : "");
  }
  if (section == "Modules") return ModuleLines();
  if (section == "Engine") return EngineLines(service, stats);
  if (section == "Commandstats") return CommandLines(service.metrics, service.cluster != nullptr);
  return section == "Keyspace" ? KeyspaceLines(call) : "";
}

Status Info(Call& call) {
  const NodeStats node = StatsOfNode(call.service);
  const Stats& stats = node.engine;
  const ProcessUsage process = call.service.host.Usage();
  const auto metrics = CollectMetrics(call.service, stats, node.values, process);
  constexpr std::size_t kUsualBytes = 8192;
  InfoLines lines;
  lines.text.reserve(kUsualBytes);
  for (const std::string_view section :
       {"Server", "Clients", "Memory", "Persistence", "Stats", "Replication", "CPU", "Engine",
        "Modules", "Commandstats", "Errorstats", "Cluster", "Keyspace"}) {
    if (!InfoShowsSection(call.args, protocol::Lower(section))) continue;
    lines.text.append(lines.text.empty() ? "# " : "\r\n# ").append(section).append("\r\n");
    lines.text += LinesOf(section, call, stats, process);
    for (const ExportedMetric& metric : metrics) {
      if (metric.section == section) AddMetric(metric, call.service.metrics.baseline, lines);
    }
    AddFieldsOfRedis(section, call, process, metrics, lines);
  }
  return Call::Replied(call.reply.Text(lines.text));
}

}  // namespace

std::span<const CommandRow> InfoCommands() {
  using enum Route;
  static constexpr CommandRow kCommands[] = {
      {{.name = "info", .arity = -1, .route = kScan, .run = Info, .flags = kInMulti | kThisNode},
       {.syntax = "[section ...]",
        .summary = "Returns the state and the statistics of the server.",
        .cost = "O(1), and a cached count of the keys for the section keyspace",
        .flags = kDocDangerous}},
  };
  return kCommands;
}

}  // namespace beachdb::service
