#include "reports/metric_export.h"

#include <algorithm>
#include <memory>
#include <string_view>
#include <utility>

#include <fmt/format.h>

#include "base/json_object.h"
#include "reports/archive_report.h"
#include "reports/cluster_diagnosis.h"
#include "reports/cluster_report.h"
#include "reports/node_stats.h"
#include "reports/shard_facts.h"
#include "reports/spared_data.h"
#include "server_base/cluster_control.h"
#include "server_base/shard_status.h"
#include "service/auth/access_directives.h"
#include "service/auth/user_control.h"
#include "service/eviction/bounded_cache.h"
#include "service/eviction/cache_shares.h"
#include "service/flag_rules.h"
#include "service/saving/saves.h"
#include "service/time_units.h"
#include "service/write/follow_guard.h"

namespace beachdb::service {
namespace {

// The values of the Prometheus label "route", in the order of the enum Route. Users' dashboards
// depend on these values, so "walk" (for kScan) and "chore" (for kMaintenance) must not be renamed.
constexpr const char* kRouteNames[kRoutes] = {"read",  "write",    "walk",
                                              "chore", "password", "session"};

// ---- the metrics that only a node of a cluster has ---------------------------------------------

// A metric with the label "shard".
struct ShardMetric {
  const char* prometheus_name;
  const char* help;
  std::vector<std::pair<cluster::ShardNumber, double>> samples = {};
};

// Appends the metrics without labels that only a sharded cluster has.
void CollectShardingMetrics(const cluster::ShardingStatus& status,
                            std::vector<ExportedMetric>& all) {
  const std::vector<ShardFacts> shards = FactsOfShards(status);
  const NodeShare share = ShareOf(shards, status.self);
  const auto count = [&](auto predicate) { return std::ranges::count_if(shards, predicate); };
  const auto add = [&](const char* name, auto value, const char* help) {
    all.push_back({"Replication", name, name, static_cast<double>(value), help});
  };
  // clang-format off
  add("shards", count([](const ShardFacts& s) { return !s.shard->is_sealed; }),
      "Number of shards of the cluster.");
  add("shards_without_leader", count([](const ShardFacts& s) { return s.state == "no-leader"; }),
      "Number of shards whose leader this node does not hear.");
  add("shards_degraded", count([](const ShardFacts& s) { return s.is_degraded; }),
      "Number of shards that have fewer working voters than they should have.");
  add("shards_changing", count([](const ShardFacts& s) { return s.is_changing; }),
      "Number of shards that are splitting, moving or purging.");
  add("shards_blocked", status.blocked_shards,
      "Number of shards that need a split or another replica, which a limit prevents.");
  add("shards_balanced", status.is_balanced,
      "1 if the balancer has nothing to do and no change is in progress, and 0 otherwise.");
  add("shards_held", share.replicas,
      "Number of shards of which this node has a replica.");
  add("shards_led", share.leaderships,
      "Number of shards that this node leads.");
  // clang-format on
}

// Appends the current value of each cluster metric without labels to `all`. `sharding` is null
// unless the cluster is sharded.
void CollectClusterMetrics(const cluster::ClusterStatus& status,
                           const cluster::ShardingStatus* sharding,
                           std::vector<ExportedMetric>& all) {
  const cluster::ClusterCounters& counters = status.counters;
  const auto add = [&](const char* name, const char* metric, auto value, const char* help) {
    all.push_back({"Replication", name, metric, static_cast<double>(value), help});
  };
  // clang-format off
  add("raft_healthy", "raft_healthy", DiagnoseCluster(status, sharding).healthy,
      "1 if BEACH.CLUSTER STATUS on this node reports a healthy cluster, and 0 otherwise.");
  add("raft_cluster_version", "raft_cluster_version", status.version,
      "Version of the cluster's formats. It rises when all members run a newer release.");
  add("raft_term", "raft_term", status.term,
      "Current Raft term of this node.");
  add("raft_has_leader", "raft_has_leader", status.leader != 0,
      "1 if this node knows a leader, and 0 otherwise.");
  add("raft_is_leader", "raft_is_leader", status.role == cluster::Role::kLeader,
      "1 if this node is the leader, and 0 otherwise.");
  add("raft_clock_lead_seconds", "raft_clock_lead_seconds",
      static_cast<double>(status.clock_lead_ms) / 1000,
      "How far the cluster's time is ahead of the voters' system clocks. Negative if it is behind.");
  add("raft_voters", "raft_voters", status.voters(),
      "Number of voting members of the cluster.");
  add("raft_live_voters", "raft_live_voters", status.live_voters(),
      "Number of voters that this node has heard from within the last second, including itself.");
  add("raft_commit_index", "raft_commit_index", status.commit_index,
      "Index of the last log entry that this node knows to be committed.");
  add("raft_applied_index", "raft_applied_index", status.applied_index,
      "Index of the last log entry that this node has applied to its database.");
  add("raft_log_first_index", "raft_log_first_index", status.log_first_index,
      "Index of the first entry in this node's Raft log.");
  add("raft_log_last_index", "raft_log_last_index", status.log_last_index,
      "Index of the last entry in this node's Raft log.");
  add("raft_log_bytes", "raft_log_bytes", status.log_bytes,
      "Size of this node's Raft log, in bytes.");
  add("raft_log_syncs", "raft_log_syncs_total", counters.log_syncs,
      "Number of syncs of the Raft log.");
  add("raft_log_sync_seconds", "raft_log_sync_seconds_total",
      static_cast<double>(counters.log_sync_nanos) / kSecond,
      "Total time that syncs of the Raft log took, in seconds.");
  add("raft_elections", "raft_elections_total", counters.elections,
      "Number of terms in which this node stood for election.");
  add("raft_leader_changes", "raft_leader_changes_total", counters.leader_changes,
      "Number of changes of leader that this node has seen.");
  add("raft_snapshots_sent", "raft_snapshots_sent_total", counters.snapshots_sent,
      "Number of snapshots that this node sent to other members.");
  add("raft_snapshots_installed", "raft_snapshots_installed_total", counters.snapshots_installed,
      "Number of snapshots that replaced this node's database.");
  add("raft_forwards", "raft_forwards_total", counters.forwards,
      "Number of pipelines of commands that this node forwarded to a leader.");
  // clang-format on
  if (sharding != nullptr) CollectShardingMetrics(*sharding, all);
}

std::vector<ShardMetric> CollectShardMetrics(const cluster::ShardingStatus& status) {
  ShardMetric has_leader{"shard_has_leader",
                         "1 if this node hears a leader of the shard, and 0 otherwise."};
  ShardMetric voters{"shard_working_voters",
                     "Number of the shard's voters that this node hears and that have valid data."};
  ShardMetric is_leader{"shard_is_leader",
                        "1 if this node's replica leads the shard, and 0 otherwise."};
  ShardMetric bytes{"shard_bytes", "Size of this node's replica of the shard, in bytes."};
  ShardMetric keys{"shard_keys", "Estimated number of keys in this node's replica of the shard."};
  ShardMetric commands{"shard_commands_per_second",
                       "Recent rate of the commands that run on this node's replica of the shard."};
  ShardMetric lag{"shard_lag_entries",
                  "Number of committed log entries that this node's replica has not applied."};
  for (const ShardFacts& facts : FactsOfShards(status)) {
    if (facts.shard->is_sealed) continue;
    const auto add = [&](ShardMetric& metric, auto value) {
      metric.samples.emplace_back(facts.shard->number, static_cast<double>(value));
    };
    add(has_leader, facts.shard->leader != 0);
    add(voters, facts.working_voters);
    const ReplicaFacts* own = facts.On(status.self);
    if (own == nullptr || own->report == nullptr) continue;
    const cluster::ReplicaReport& report = *own->report;
    add(is_leader, facts.shard->leader == status.self);
    add(bytes, report.bytes);
    add(keys, report.keys);
    add(commands, report.commands_per_second);
    // The indexes of a shard start far above 0, so an empty replica has no meaningful lag.
    if (report.state == cluster::ReplicaReport::State::kHeld)
      add(lag, facts.commit_index - std::min(facts.commit_index, report.applied_index));
  }
  return {has_leader, voters, is_leader, bytes, keys, commands, lag};
}

// ---- all metrics, and their formats ------------------------------------------------------------

// Builds a response in the Prometheus text format.
class Exposition {
 public:
  // Starts a new metric by writing its HELP and TYPE lines. If `type` is empty, a name that ends in
  // "_total" is a counter and any other name is a gauge.
  void Begin(std::string_view metric, std::string_view help, std::string_view type = {}) {
    metric_ = fmt::format("beachd_{}", metric);
    if (type.empty()) type = metric.ends_with("_total") ? "counter" : "gauge";
    text_ += fmt::format("# HELP {0} {1}\n# TYPE {0} {2}\n", metric_, help, type);
  }
  // Adds a sample to the current metric. `rest` is appended to the metric's name, and may hold a
  // suffix such as "_sum", labels in braces, or both.
  void Add(std::string_view rest, double value) {
    text_ += fmt::format("{}{} {}\n", metric_, rest, value);
  }
  const std::string& text() const { return text_; }

 private:
  std::string metric_;
  std::string text_;
};

// Adds the samples of one histogram, whose `label` may be empty. Prometheus expects cumulative
// bucket counts.
void AddHistogram(const Latencies& latencies, const std::string& label, Exposition& out) {
  double count = 0;
  for (std::size_t i = 0; i < Latencies::kBuckets; ++i) {
    const double end = static_cast<double>(Latencies::kFirstNanos << i) / kSecond;
    const std::string le = i + 1 < Latencies::kBuckets ? fmt::format("{}", end) : "+Inf";
    out.Add(fmt::format("_bucket{{{}{}le=\"{}\"}}", label, label.empty() ? "" : ",", le),
            count += static_cast<double>(latencies.buckets[i]));
  }
  const std::string labels = label.empty() ? "" : "{" + label + "}";
  out.Add("_sum" + labels, static_cast<double>(latencies.sum_nanos) / kSecond);
  out.Add("_count" + labels, count);
}

// Adds the request latency histogram of each route.
void AddLatencies(const Metrics& metrics, Exposition& out) {
  out.Begin("request_duration_seconds",
            "Time from reading a request until its reply is ready, in seconds. Pipelined commands "
            "that run together count as one request.",
            "histogram");
  for (std::size_t route = 0; route < kRoutes; ++route)
    AddHistogram(metrics.latencies[route], fmt::format("route=\"{}\"", kRouteNames[route]), out);
}

// Adds a sample for each file of certificates that the server has loaded.
void AddCertificateExpiry(const Service& service, Exposition& out) {
  out.Begin("certificate_expiry_seconds",
            "Time until the first certificate expires that the server has loaded from the file of "
            "an option, in seconds. It is negative after the expiry.");
  const std::uint64_t now = service.clock.WallMicros() / 1'000'000;
  const auto add = [&](const char* option, std::uint64_t expiry) {
    if (expiry == 0) return;
    out.Add(fmt::format("{{option=\"{}\"}}", option),
            static_cast<double>(expiry) - static_cast<double>(now));
  };
  add("tls-cert", service.metrics.tls_cert_expiry);
  add("tls-client-ca", service.metrics.tls_client_ca_expiry);
  add("peer-ca", service.metrics.peer_ca_expiry);
}

// Adds the free disk space. It is not among the metrics of CollectMetrics, because it may be
// unknown and because an event loop must not wait for the file system.
void AddFreeDiskSpace(const Service& service, Exposition& out) {
  out.Begin("disk_free_bytes",
            "Free space that the server can use on the file system of the data directory, in "
            "bytes. It has no sample if the file system does not report its size.");
  const Result<std::uint64_t> bytes =
      service.environment.file_system().FreeSpace(service.settings.dir);
  if (bytes.ok() && *bytes != UINT64_MAX) out.Add("", static_cast<double>(*bytes));
}

// Returns whether a flush or compaction has failed, and the engine will retry it.
bool IsBackgroundWorkFailing(const Shard& shard, const Stats& stats) {
  return !stats.background_error.empty() && shard.health.halted().ok();
}

// Adds the metrics of a cluster that have labels.
void AddClusterFamilies(const cluster::ClusterStatus& status, const Metrics& metrics,
                        Exposition& out) {
  using enum cluster::Role;
  out.Begin("raft_role", "1 for the current Raft role of this node, and 0 for the other roles.");
  for (const cluster::Role role : {kJoining, kLearner, kFollower, kCandidate, kLeader, kRemoved})
    out.Add(fmt::format("{{role=\"{}\"}}", RoleName(role)), role == status.role ? 1 : 0);
  const auto label = [](const cluster::MemberStatus& member) {
    return fmt::format("{{member=\"{}\"}}", cluster::IdText(member.member.id));
  };
  out.Begin("raft_member_live",
            "1 if this node has heard from the member within the last second, and 0 otherwise.");
  for (const cluster::MemberStatus& member : status.members)
    out.Add(label(member), member.live ? 1 : 0);
  out.Begin("raft_member_lag_entries",
            "Number of committed log entries that the member has not reported as applied.");
  for (const cluster::MemberStatus& member : status.members)
    out.Add(label(member), static_cast<double>(LagOf(status, member)));
  out.Begin("raft_commit_duration_seconds",
            "Time from proposing a log entry until the leader has applied it, in seconds.",
            "histogram");
  AddHistogram(metrics.commit_latency, "", out);
}

void AddShardFamilies(const cluster::ShardingStatus& status, Exposition& out) {
  for (const ShardMetric& metric : CollectShardMetrics(status)) {
    out.Begin(metric.prometheus_name, metric.help);
    for (const auto& [shard, value] : metric.samples)
      out.Add(fmt::format("{{shard=\"{}\"}}", shard), value);
  }
}

// Returns a command's counters after passing each one through `adjust(name, value)`. `name` is the
// key under which StatsBaseline stores the counter's value at the last CONFIG RESETSTAT.
template <typename Adjust>
CommandCounts AdjustedCommandCounts(const Metrics& metrics, const CommandSpec& spec,
                                    Adjust adjust) {
  const CommandMetrics& m = metrics.commands[metrics.table.IndexOf(spec)];
  const auto count = [&](const char* counter, std::uint64_t value) {
    return adjust(fmt::format("{}:{}", spec.name, counter), value);
  };
  return {count("calls", m.calls), count("rejected", m.rejected), count("failed", m.failed),
          count("nanos", m.nanos)};
}

OptionMap StoredOptionsOfNode(const Service& service) {
  return OptionMapOf(service.shard().stored_options.ValuesFrom(StoredOptions::Source::kRecord));
}

std::string DifferingOptionsJson(const Service& service) {
  const OptionMap flags = service.shard().stored_options.flags();
  std::vector<std::string> options;
  for (const auto& [name, value] : StoredOptionsOfNode(service)) {
    if (!FlagDiffers(flags, name, value)) continue;
    const auto flag = flags.find(name);
    options.push_back(JsonObject()
                          .Add("name", name)
                          .Raw("stored", JsonText(value))
                          .Raw("flag", flag != flags.end() ? JsonText(flag->second) : "null")
                          .Text());
  }
  return JsonArray(options);
}

}  // namespace

std::vector<ExportedMetric> CollectMetrics(Service& service, const Stats& stats,
                                           const ValueStats& values, const ProcessUsage& process) {
  const Shard& shard = service.shard();
  const Metrics& m = service.metrics;
  std::uint64_t commands = 0;
  for (const CommandMetrics& spec : m.commands) commands += spec.calls;
  std::uint64_t table_bytes = values.bytes;
  for (const LevelStats& level : stats.levels) table_bytes += level.bytes;
  const std::uint64_t engine_memory =
      stats.memtable_bytes + stats.table_memory_bytes + stats.block_cache_bytes;
  const std::uint64_t used_memory = engine_memory + service.memory.used();
  const auto seconds = [](std::uint64_t micros) { return static_cast<double>(micros) / 1e6; };

  std::vector<ExportedMetric> all;
  std::string_view section = "Server";
  const auto add = [&](const char* name, const char* metric, const auto& value, const char* help) {
    all.push_back({section, name, metric, static_cast<double>(value), help});
  };
  // clang-format off
  add("uptime_in_seconds", "uptime_seconds", (service.clock.MonotonicNanos() - service.started) / kSecond,
      "Time since the server started, in seconds.");
  add("ready", "ready", service.ready(),
      "1 if the server is ready for clients, or 0 if /ready reports 503.");
  section = "Clients";
  add("connected_clients", "connections", m.connections,
      "Number of open client connections, not counting HTTP.");
  add("blocked_clients", "connections_blocked", service.blocked_clients,
      "Number of connections that wait in a blocking command, such as BLPOP.");
  add("maxclients", "connections_max", service.ConnectionsMax(),
      "Maximum number of client connections: the option max-connections, or less if the open "
      "file limit is too low for it.");
  section = "Memory";
  add("used_memory", "memory_bytes", used_memory,
      "Memory that the storage engine and the clients use together, in bytes.");
  add("used_memory_peak", "memory_peak_bytes", service.metrics.baseline.NoteMemory(used_memory, service.clock.WallMicros()),
      "Largest value of beachd_memory_bytes that the server has reported, in bytes.");
  add("used_memory_rss", "resident_bytes", process.resident_bytes,
      "Resident memory of the process without file-backed pages, in bytes.");
  add("engine_memory", "engine_memory_bytes", engine_memory,
      "Memory that the memtables, the block cache, the decoded pages of collections, and the "
      "indexes and filters of tables use, in bytes.");
  add("engine_memory_max", "engine_memory_max_bytes", stats.memory_budget,
      "Memory limit of the storage engine (the option memory), in bytes.");
  add("client_memory", "client_memory_bytes", service.memory.used(),
      "Memory that the requests, replies, transactions, subscriptions and open scans of clients "
      "use, in bytes.");
  add("client_memory_max", "client_memory_max_bytes", service.settings.client_memory,
      "Memory limit for all clients together (the option client-memory), in bytes.");
  add("maxmemory", "maxmemory_bytes", shard.cache->options()->max_bytes,
      "Limit on beachd_evictable_bytes, or 0 if the server evicts no keys.");
  add("evictable_bytes", "evictable_bytes", shard.cache->is_on() ? service.cache_shares->total() : 0,
      "Estimated size of the keys that may be evicted, in bytes. In a cluster it covers all shards.");
  add("spared_bytes", "spared_bytes", SparedBytes(service),
      "Estimated size of the collections and counters without a TTL that an allkeys policy spares "
      "because maxmemory-databases is not set, in bytes. In a cluster it covers all shards.");
  section = "Persistence";
  const Saves::Report saves = service.saves->report();
  add("rdb_last_save_time", "last_save_timestamp_seconds", saves.saved_at,
      "Time at which the server wrote the file dbfilename, or else the time of its start, in "
      "seconds since 1970.");
  add("rdb_saves_consecutive_failures", "save_failures", saves.consecutive_failures,
      "Number of attempts to write the file dbfilename that have failed since the last success.");
  add("last_backup_time", "last_backup_timestamp_seconds", m.last_backup,
      "Time at which this process last completed BEACH.BACKUP or the download of a backup, in "
      "seconds since 1970, or 0 if it has made no backup.");
  section = "Stats";
  add("total_connections_received", "connections_accepted_total", m.connections_accepted,
      "Number of client connections that the server accepted, not counting HTTP.");
  add("rejected_connections", "connections_refused_total", m.connections_refused,
      "Number of client connections that the server rejected because it was at its connection "
      "limit.");
  add("total_commands_processed", "requests_total", commands,
      "Number of commands that the server accepted, including those that it ran for HTTP reads.");
  add("total_net_input_bytes", "received_bytes_total", m.bytes_received,
      "Bytes received from clients, not counting HTTP.");
  add("total_net_output_bytes", "sent_bytes_total", m.bytes_sent,
      "Bytes sent to clients, not counting HTTP.");
  add("keyspace_hits", "keys_found_total", m.keyspace_hits,
      "Number of key reads that found the key.");
  add("keyspace_misses", "keys_missed_total", m.keyspace_misses,
      "Number of key reads that did not find the key.");
  add("expired_keys", "keys_expired_total", service.expired_keys.count() + m.keys_expired_by_commands,
      "Number of keys that a command or an expiry event has found expired on this node, or that a "
      "command gave an expiry time in the past.");
  add("expired_keys_by_commands", "keys_expired_by_commands_total", m.keys_expired_by_commands,
      "Number of keys that EXPIRE or GETEX deleted because the expiry time was in the past.");
  add("evicted_keys", "keys_evicted_by_all_nodes_total", m.keys_evicted + m.keys_evicted_by_other_nodes,
      "Number of keys that this node has evicted, plus those that the other nodes have reported. Do "
      "not add it up across nodes.");
  add("evicted_keys_by_this_node", "keys_evicted_total", m.keys_evicted,
      "Number of keys that this node has evicted to stay within maxmemory.");
  add("eviction_waits", "eviction_waits_total", m.writes_awaiting_eviction,
      "Number of times that a write to the cache had to wait for eviction.");
  add("bodies_swept", "bodies_swept_total", m.bodies_swept,
      "Number of large collections whose space the server has reclaimed after they expired or were "
      "overwritten.");
  add("receipts_open", "receipts_open", service.jobs.open,
      "Number of receipts that this node's connections have yet to confirm.");
  add("receipts_written", "receipts_written_total", service.jobs.written,
      "Number of receipts that this node has written for pops and scripts.");
  add("receipts_confirmed", "receipts_confirmed_total", service.jobs.confirmed,
      "Number of receipts that this node has deleted because a worker had their jobs.");
  add("receipts_returned", "receipts_returned_total", service.jobs.returned,
      "Number of unconfirmed receipts whose jobs this node has put back into their queue.");
  add("receipts_omitted", "receipts_omitted_total", service.jobs.omitted,
      "Number of pops and scripts that got no receipt because of a limit or a full disk.");
  add("receipts_late", "receipts_late_total", service.jobs.late,
      "Number of confirmations whose job had already returned, so that the job may run twice.");
  add("receipts_failed_returns", "receipts_failed_returns_total", service.jobs.failed_returns,
      "Number of failed attempts to return jobs, for example to a key of another type.");
  add("pubsub_channels", "pubsub_channels", service.channels.CountDistinct(Subscription::Kind::kChannel),
      "Number of channels that have at least one subscriber.");
  add("pubsub_patterns", "pubsub_patterns", service.channels.CountDistinct(Subscription::Kind::kPattern),
      "Number of channel patterns that have at least one subscriber.");
  add("reads_from_device", "reads_from_device_total", m.reads_from_device,
      "Number of times that a read was passed to the read threads because its data was not in "
      "memory.");
  add("turns", "turns_total", m.turns,
      "Number of committed turns. A turn is a group of write commands that the server commits "
      "together.");
  add("writes_deferred", "writes_deferred_total", m.writes_deferred,
      "Number of times that a write command was put off until a record was read from the disk.");
  add("writes_refused", "writes_refused_total", m.writes_refused,
      "Number of writes that the server rejected because the disk was full or had failed.");
  add("writes_unknown", "writes_unknown_total", m.writes_unknown,
      "Number of writes that got the error UNKNOWN, which means that they may or may not have "
      "been applied.");
  add("deadlines_passed", "deadlines_passed_total", m.deadlines_passed,
      "Number of commands and HTTP requests that timed out.");
  add("refused_for_memory", "refused_for_memory_total", service.memory.refusals(),
      "Number of requests and replies that the server rejected because they did not fit into "
      "client-memory.");
  add("refused_for_size", "refused_for_size_total", m.too_large,
      "Number of commands that failed because they exceeded max-value-size, max-request-size or "
      "the work limit.");
  add("clients_paused", "connections_paused_total", m.paused,
      "Number of times that the server paused a connection because the client had too many "
      "unread replies (see connection-window).");
  add("clients_stalled", "connections_stalled_total", m.dropped_stalled,
      "Number of connections that the server closed after stall-timeout, or because a subscriber "
      "read its messages too slowly.");
  add("clients_idle", "connections_idle_total", m.dropped_idle,
      "Number of connections that the server closed after idle-timeout.");
  add("timeout_checks", "connection_timeout_checks_total", m.timeout_checks,
      "Number of times that the server checked the timeouts of a connection. It checks each "
      "connection once a second, and at its deadlines.");
  add("scans_timed_out", "scans_timed_out_total", m.scans_timed_out,
      "Number of open scans that the server closed after scan-timeout.");
  add("protocol_errors", "protocol_errors_total", m.protocol_errors,
      "Number of connections that the server closed because it could not parse or accept a "
      "request, or because the TLS handshake failed.");
  add("acl_access_denied_auth", "logins_failed_total", m.logins_failed,
      "Number of authentication attempts with a wrong user name or password.");
  add("slow_requests", "slow_requests_total", service.slow_log.count(),
      "Number of requests that took longer than the option slow-request.");
  section = "CPU";
  add("used_cpu_user", "cpu_user_seconds_total", seconds(process.user_micros),
      "Total user CPU time of the process, in seconds.");
  add("used_cpu_sys", "cpu_system_seconds_total", seconds(process.system_micros),
      "Total system CPU time of the process, in seconds.");
  section = "Engine";
  add("table_bytes", "table_bytes", table_bytes,
      "Total size of the table files (SSTables) on disk, including value tables, in bytes.");
  add("value_table_files", "value_table_files", values.tables.size(),
      "Number of value tables, which hold large values outside the levels of the LSM tree.");
  add("value_table_bytes", "value_table_bytes", values.bytes,
      "Total size of the value tables on disk, in bytes.");
  add("value_live_bytes", "value_live_bytes", values.live_bytes,
      "Size of the values in value tables that the levels refer to, in bytes before compression.");
  add("value_dead_bytes", "value_dead_bytes", values.dead_bytes,
      "Size of the values in value tables that wait for garbage collection, in bytes before "
      "compression.");
  add("value_collections", "value_collections_total", values.collections,
      "Number of garbage collections of value tables.");
  add("value_copied_bytes", "value_copied_bytes_total", values.bytes_copied,
      "Bytes that garbage collections of value tables have written.");
  add("compaction_debt_bytes", "compaction_debt_bytes", stats.pending_compaction_bytes,
      "Estimated amount of data that is waiting for compaction, in bytes.");
  add("compaction_failing", "compaction_failing", IsBackgroundWorkFailing(shard, stats),
      "1 while a failed flush or compaction waits to be retried, and 0 otherwise.");
  add("write_stalls", "write_stalls_total", stats.stalls,
      "Number of times that the engine stalled writes because flushes or compactions could not "
      "keep up.");
  add("write_stall_seconds", "write_stall_seconds_total", seconds(stats.stall_micros),
      "Total time that the engine stalled writes, in seconds.");
  add("wal_syncs", "wal_syncs_total", stats.wal_syncs,
      "Number of syncs of the write-ahead log (WAL).");
  add("wal_sync_p99_seconds", "wal_sync_p99_seconds", seconds(stats.wal_sync_micros_p99),
      "99th percentile of the WAL sync latency since the database was opened, in seconds.");
  add("block_cache_hits", "block_cache_hits_total", stats.block_cache_hits,
      "Number of block reads that the block cache served.");
  add("block_cache_misses", "block_cache_misses_total", stats.block_cache_misses,
      "Number of block reads that missed the block cache.");
  add("write_amplification", "write_amplification", stats.write_amplification,
      "Bytes written to table files per byte of user data, since the database was opened.");
  // clang-format on
  if (service.cluster != nullptr)
    CollectClusterMetrics(ClusterStatusOfNode(service), ShardingStatusOf(service).get(), all);
  CollectArchiveMetrics(shard, all);
  return all;
}

namespace {

struct NodeMessages {
  std::vector<std::string> all;
  bool is_healthy = true;  // All messages are only advice.
};

NodeMessages DiagnoseNode(const Service& service, const Stats& stats) {
  const Shard& shard = service.shard();
  std::vector<std::string> messages = shard.health.Messages();
  for (const std::shared_ptr<Shard>& replica : ShardsOfNode(service)) {
    if (const Status evicts = replica->cache->failure(); !evicts.ok())
      messages.push_back(evicts.error().message());
    if (replica.get() == &shard) continue;
    for (const std::string& message : replica->health.Messages())
      messages.push_back(fmt::format("shard {}: {}", replica->number, message));
  }
  if (service.stopping) messages.emplace(messages.begin(), "the server is stopping");
  if (IsBackgroundWorkFailing(shard, stats)) {
    messages.push_back("a flush or compaction failed and will be retried: " +
                       stats.background_error);
  }
  std::size_t advice_count = 0;
  const auto add = [&](std::string message, bool is_problem) {
    messages.push_back(std::move(message));
    if (!is_problem) ++advice_count;
  };
  if (const auto warning = NoPasswordWarning(service)) add(*warning, /*is_problem=*/false);
  if (shard.is_following != 0) messages.emplace_back(kUnfinishedMigration);
  if (service.memory.left() == 0)
    messages.emplace_back(
        "client-memory is used up, so large requests are rejected; raise it, or find the clients "
        "that use it with CLIENT LIST");
  if (service.metrics.connections >= service.ConnectionsMax()) {
    messages.emplace_back(
        "the connection limit is reached, so new connections are rejected; raise max-connections "
        "or the open file limit (ulimit -n)");
  }
  if (service.cluster != nullptr) {
    ClusterDiagnosis diagnosis =
        DiagnoseCluster(ClusterStatusOf(service), ShardingStatusOf(service).get());
    for (std::string& problem : diagnosis.problems) add(std::move(problem), !diagnosis.healthy);
  } else {
    if (const auto spared = ReportSparedData(service)) add(spared->text, spared->is_problem);
    if (const std::string names = service.user_control->conflicts(); !names.empty())
      add(DescribeUserConflicts("This server", names), /*is_problem=*/true);
    // A value that only CONFIG SET has given is no problem. StatusJson lists it elsewhere.
    const OptionMap flags = shard.stored_options.flags();
    auto stored = shard.stored_options.ValuesFrom(StoredOptions::Source::kRecord);
    std::erase_if(stored, [&](const OptionValue& option) { return !flags.contains(option.name); });
    if (const auto message = DescribeOverriddenFlags(OptionMapOf(stored), flags))
      add(*message, /*is_problem=*/false);
  }
  AddArchiveMessage(shard, messages);
  const bool is_healthy = messages.size() == advice_count;
  return {std::move(messages), is_healthy};
}

}  // namespace

std::vector<std::string> MessagesOf(const Service& service, const Stats& stats) {
  return DiagnoseNode(service, stats).all;
}

CommandCounts CommandCountsSinceReset(const Metrics& metrics, const CommandSpec& spec) {
  return AdjustedCommandCounts(metrics, spec, [&](const std::string& name, std::uint64_t value) {
    return value == 0 ? 0 : metrics.baseline.Since(name, value);
  });
}

void ResetInfoCounters(Service& service) {
  StatsBaseline::Counters counters;
  // Pass empty objects instead of the engine's statistics. CONFIG RESETSTAT resets none of
  // the engine's metrics, and collecting them would block the event loop for too long.
  for (const ExportedMetric& metric : CollectMetrics(service, Stats(), ValueStats())) {
    if (metric.is_reset_by_resetstat())
      counters[metric.name] = static_cast<std::uint64_t>(metric.value);
  }
  for (const CommandSpec& spec : service.commands.all()) {
    AdjustedCommandCounts(service.metrics, spec, [&](const std::string& name, std::uint64_t value) {
      return counters[name] = value;
    });
  }
  service.metrics.baseline.Reset(std::move(counters));
  service.metrics.info.Reset(service.clock.MonotonicNanos());
  service.slow_log.ResetTotals();
}

std::string MetricsText(Service& service) {
  const NodeStats node = StatsOfNode(service);
  const Stats& stats = node.engine;
  Exposition out;
  for (const ExportedMetric& metric : CollectMetrics(service, stats, node.values)) {
    out.Begin(metric.prometheus_name, metric.help);
    out.Add("", metric.value);
  }
  const auto by_command = [&](const char* metric, const char* help, auto count) {
    out.Begin(metric, help);
    for (const CommandSpec& spec : service.commands.all()) {
      const std::uint64_t value = count(service.metrics.Of(spec));
      if (value > 0) out.Add(fmt::format("{{verb=\"{}\"}}", spec.name), static_cast<double>(value));
    }
  };
  by_command("commands_total", "Number of commands that the server accepted, by command name.",
             [](const CommandMetrics& m) { return m.calls; });
  by_command("commands_failed_total",
             "Number of commands that were rejected before they ran or that failed while running, "
             "by command name.",
             [](const CommandMetrics& m) { return m.failed + m.rejected; });
  const auto by_level = [&](const char* metric, const char* help,
                            std::uint64_t LevelStats::*value) {
    out.Begin(metric, help);
    for (const LevelStats& level : stats.levels)
      out.Add(fmt::format("{{level=\"{}\"}}", level.level), static_cast<double>(level.*value));
  };
  by_level("level_files", "Number of table files in each level of the LSM tree.",
           &LevelStats::files);
  by_level("level_bytes", "Size of the table files in each level of the LSM tree, in bytes.",
           &LevelStats::bytes);
  AddLatencies(service.metrics, out);
  AddCertificateExpiry(service, out);
  AddFreeDiskSpace(service, out);
  if (service.cluster != nullptr)
    AddClusterFamilies(ClusterStatusOf(service), service.metrics, out);
  if (const auto sharding = ShardingStatusOf(service)) AddShardFamilies(*sharding, out);
  return out.text();
}

std::string StatusJson(Service& service) {
  const NodeStats node = StatsOfNode(service);
  const Stats& stats = node.engine;
  auto [messages, is_healthy] = DiagnoseNode(service, stats);
  if (messages.empty()) messages.emplace_back("all is well");
  for (std::string& message : messages) message = JsonText(message);
  JsonObject metrics;
  for (const ExportedMetric& metric : CollectMetrics(service, stats, node.values))
    metrics.Raw(metric.name, fmt::format("{}", metric.value));
  JsonObject status;
  status.Add("ready", service.ready())
      .Raw("messages", JsonArray(messages))
      .Add("healthy", is_healthy)
      .Add("version", Version())
      .Raw("options_differing_from_flags", DifferingOptionsJson(service))
      .Raw("figures", metrics.Text());
  if (service.cluster != nullptr)
    status.Raw("cluster",
               ClusterStatusJson(ClusterStatusOf(service), ShardingStatusOf(service).get()));
  return WithArchiveJson(service.shard(), status.Text());
}

}  // namespace beachdb::service
