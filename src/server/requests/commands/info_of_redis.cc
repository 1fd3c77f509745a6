#include "commands/info_of_redis.h"

#include <algorithm>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include <fmt/format.h>

#include "base/strings.h"
#include "rdb_keys/stored_libraries.h"
#include "reports/node_stats.h"
#include "service/saving/saves.h"
#include "service/time_units.h"

namespace beachdb::service {
namespace {

// Returns ",bind=HOST" for each host in the option `bind`.
std::string BindItems(std::string_view list) {
  std::string items;
  while (!list.empty()) {
    const std::string_view host = list.substr(0, list.find_first_of(", \t\n"));
    if (!host.empty()) items += ",bind=" + EscapeBytes(host);
    list.remove_prefix(std::min(host.size() + 1, list.size()));
  }
  return items;
}

void AddServerFields(const Call& call, const ProcessUsage& process, InfoLines& lines) {
  constexpr std::size_t kPathMax = 4096;
  lines.Add("os", process.os);
  lines.Add("monotonic_clock", "POSIX clock_gettime");
  lines.Add("multiplexing_api", "epoll");
  lines.Add("gcc_version", fmt::format("{}.{}.{}", __GNUC__, __GNUC_MINOR__, __GNUC_PATCHLEVEL__));
  lines.Add("process_supervised", process.is_supervised ? "systemd" : "no");
  // Like CONFIG GET, INFO shows paths only to an admin.
  const auto path = [&call](std::string_view text) {
    return call.user().admin ? EscapeBytes(text, kPathMax) : "";
  };
  lines.Add("executable", path(process.executable));
  const Settings& settings = call.service.settings;
  lines.Add("config_file", path(settings.config_file));

  // Redis numbers the kinds of listener in this order, and omits those that it does not use.
  const std::string hosts = BindItems(settings.bind);
  const bool has_tls = !settings.tls_cert.empty();
  const std::uint64_t tcp_port = has_tls ? settings.plain_port : settings.port;
  if (tcp_port != kPortOff)
    lines.Add("listener0", fmt::format("name=tcp{},port={}", hosts, tcp_port));
  if (!settings.unix_socket.empty())
    lines.Add("listener1", "name=unix,bind=" + path(settings.unix_socket));
  if (const std::uint64_t port = settings.port; has_tls && port != kPortOff)
    lines.Add("listener2", fmt::format("name=tls{},port={}", hosts, port));
}

void AddClientFields(Service& service, InfoLines& lines) {
  const Clients::Totals totals = service.clients.TotalsAt(service.clock.MonotonicNanos());
  lines.Add("client_recent_max_input_buffer", totals.input_bytes_max);
  lines.Add("client_recent_max_output_buffer", totals.output_bytes_max);
  lines.Add("pubsub_clients", totals.subscribers);
  lines.Add("clients_in_timeout_table", totals.timed_waiters);
  std::uint64_t watches = 0, watched_keys = 0, awaited_keys = 0, keys_awaiting_removal = 0;
  for (const std::shared_ptr<Shard>& shard : ShardsOfNode(service)) {
    watches += shard->watches.open();
    watched_keys += shard->watches.keys();
    awaited_keys += shard->waiters.awaited_keys();
    keys_awaiting_removal += shard->waiters.keys_awaiting_removal();
  }
  lines.Add("watching_clients", watches);
  lines.Add("total_watched_keys", watched_keys);
  lines.Add("total_blocking_keys", awaited_keys);
  lines.Add("total_blocking_keys_on_nokey", keys_awaiting_removal);
  lines.AddZeros({"cluster_connections"});
}

// Returns nullopt if the records are too many or unreadable, because INFO must stay cheap, and must
// work on a damaged disk.
std::optional<std::uint64_t> CountScriptRecords(const Db& db, std::string_view prefix) {
  constexpr std::uint64_t kRecordsMax = 10'000;
  const KeyRange range = KeyRange::OfPrefix(prefix);
  Iterator at = db.NewIterator({.lower = range.from, .upper = range.to});
  at.SkipValues();
  std::uint64_t count = 0;
  for (at.SeekToFirst(); at.Valid() && count < kRecordsMax; at.Next()) ++count;
  return at.Valid() || !at.status().ok() ? std::nullopt : std::optional(count);
}

// Each shard has its own scripts, and writers must not wait for these reads.
void AddScriptCounts(const Call& call, InfoLines& lines) {
  if (call.service.is_sharded() || call.in_turn()) return;
  const auto scripts = CountScriptRecords(*call.db(), "\xff\xffsk");
  const auto libraries = CountScriptRecords(*call.db(), rdb_keys::kLibraryTextPrefix);
  const auto functions =
      CountScriptRecords(*call.db(), std::string(rdb_keys::kLibraryIndexBegin) + "f");
  if (scripts) lines.Add("number_of_cached_scripts", *scripts);
  if (libraries) lines.Add("number_of_libraries", *libraries);
  // Every library has a function, unless a load has deleted the index and no call has rebuilt it.
  if (functions && functions >= libraries) lines.Add("number_of_functions", *functions);
}

void AddMemoryFields(const Call& call, const ProcessUsage& process,
                     std::span<const ExportedMetric> metrics, InfoLines& lines) {
  Service& service = call.service;
  const auto value_of = [metrics](std::string_view name) {
    return std::ranges::find_if(
               metrics, [name](const ExportedMetric& metric) { return metric.name == name; })
        ->value;
  };
  const double used = value_of("used_memory"), resident = value_of("used_memory_rss");
  lines.Add("used_memory_peak_time", service.metrics.baseline.memory_peak_second());
  lines.Add("used_memory_peak_perc",
            fmt::format("{:.2f}%", 100 * used / std::max(1.0, value_of("used_memory_peak"))));
  lines.AddSize("total_system_memory", process.machine_bytes);
  lines.AddSize("used_memory_lua", service.script_bytes);
  lines.AddSize("used_memory_vm_total", service.script_bytes);
  AddScriptCounts(call, lines);
  lines.Add("mem_fragmentation_ratio", fmt::format("{:.2f}", resident / std::max(1.0, used)));
  lines.Add("mem_fragmentation_bytes", static_cast<std::int64_t>(resident - used));
  lines.Add("mem_clients_normal", service.memory.used());
  lines.Add("mem_allocator", "libc");
  lines.AddZeros({"mem_replication_backlog", "mem_total_replication_buffers",
                  "mem_replica_full_sync_buffer", "mem_clients_slaves", "active_defrag_running"});
}

void AddPersistenceFields(const Service& service, InfoLines& lines) {
  lines.Add("rdb_saves", service.metrics.info.Of(InfoCounters::Name::kSaves));
  lines.Add("rdb_last_load_keys_loaded", std::uint64_t{service.metrics.info.keys_loaded});
  lines.Add("rdb_last_load_keys_expired", std::uint64_t{service.metrics.info.keys_expired_at_load});
  const bool has_rewrites = service.saves->rewrites_append_only_files();
  const Saves::Report saves = service.saves->report();
  const Saves::Report rewrites = has_rewrites ? saves : Saves::Report();
  const auto add_seconds = [&lines](const char* name, std::optional<std::uint64_t> seconds) {
    lines.Add(name, seconds ? static_cast<std::int64_t>(*seconds) : -1);
  };
  add_seconds("rdb_last_bgsave_time_sec", saves.last_seconds);
  add_seconds("rdb_current_bgsave_time_sec", saves.current_seconds);
  add_seconds("aof_last_rewrite_time_sec", rewrites.last_seconds);
  add_seconds("aof_current_rewrite_time_sec", rewrites.current_seconds);
  lines.Add("aof_last_bgrewrite_status", rewrites.consecutive_failures == 0 ? "ok" : "err");
  lines.Add("aof_rewrites_consecutive_failures", rewrites.consecutive_failures);
  lines.Add("aof_rewrites", has_rewrites ? service.metrics.info.Of(InfoCounters::Name::kSaves) : 0);
  lines.AddZeros({"current_cow_peak", "current_cow_size", "current_cow_size_age",
                  "current_fork_perc", "current_save_keys_processed", "current_save_keys_total",
                  "rdb_last_cow_size", "aof_last_cow_size", "module_fork_in_progress",
                  "module_fork_last_cow_size"});
}

void AddStatsFields(const Service& service, InfoLines& lines) {
  using enum InfoCounters::Name;
  const InfoCounters& counters = service.metrics.info;
  lines.Add("total_reads_processed", counters.Of(kReads));
  lines.Add("total_writes_processed", counters.Of(kWrites));
  lines.Add("total_error_replies", counters.Of(kErrors));
  lines.Add("expired_subkeys", counters.Of(kExpiredFields));
  lines.Add("evicted_scripts", counters.Of(kEvictedScripts));
  lines.Add("client_query_buffer_limit_disconnections", counters.Of(kClosedForInput));
  lines.Add("client_output_buffer_limit_disconnections", counters.Of(kClosedForOutput));
  lines.Add("acl_access_denied_cmd", counters.Of(kDeniedCommands));
  lines.Add("acl_access_denied_key", counters.Of(kDeniedKeys));
  lines.Add("acl_access_denied_channel", counters.Of(kDeniedChannels));
  const std::uint64_t pipelines = counters.Of(kPipelines),
                      requests = counters.Of(kPipelinedRequests);
  lines.Add("avg_pipeline_length_sum", requests);
  lines.Add("avg_pipeline_length_cnt", pipelines);
  lines.Add("avg_pipeline_length",
            fmt::format("{:.2f}", static_cast<double>(requests) /
                                      std::max(1.0, static_cast<double>(pipelines))));
  const ExcessTime::Durations excess = counters.cache_excess.Until(service.clock.MonotonicNanos());
  lines.Add("total_eviction_exceeded_time", excess.total / kMillisecond);
  lines.Add("current_eviction_exceeded_time", excess.current / kMillisecond);
  const SlowLog::Totals slow = service.slow_log.totals();
  const auto ms = [](std::int64_t micros) {
    return fmt::format("{:.2f}", static_cast<double>(micros) / 1000);
  };
  lines.Add("slowlog_commands_count", slow.count);
  lines.Add("slowlog_commands_time_ms_max", ms(slow.micros_max));
  lines.Add("slowlog_commands_time_ms_sum", ms(slow.micros_sum));
  lines.AddZeros({"total_net_repl_input_bytes",
                  "total_net_repl_output_bytes",
                  "instantaneous_input_repl_kbps",
                  "instantaneous_output_repl_kbps",
                  "sync_full",
                  "sync_partial_ok",
                  "sync_partial_err",
                  "evicted_clients",
                  "latest_fork_usec",
                  "total_forks",
                  "migrate_cached_sockets",
                  "slave_expires_tracked_keys",
                  "active_defrag_hits",
                  "active_defrag_misses",
                  "active_defrag_key_hits",
                  "active_defrag_key_misses",
                  "total_active_defrag_time",
                  "current_active_defrag_time",
                  "unexpected_error_replies",
                  "acl_access_denied_tls_cert"});
}

void AddReplicationFields(const Service& service, InfoLines& lines) {
  lines.Add("master_failover_state", "no-failover");
  lines.Add("master_replid", fmt::format("{:040x}", service.run_id));
  lines.Add("master_replid2", std::string(40, '0'));
  lines.Add("second_repl_offset", -1);
  lines.AddZeros({"repl_backlog_active", "repl_backlog_size", "repl_backlog_first_byte_offset",
                  "repl_backlog_histlen"});
}

}  // namespace

void AddFieldsOfRedis(std::string_view section, const Call& call, const ProcessUsage& process,
                      std::span<const ExportedMetric> metrics, InfoLines& lines) {
  if (section == "Server") AddServerFields(call, process, lines);
  if (section == "Clients") AddClientFields(call.service, lines);
  if (section == "Memory") AddMemoryFields(call, process, metrics, lines);
  if (section == "Persistence") AddPersistenceFields(call.service, lines);
  if (section == "Stats") AddStatsFields(call.service, lines);
  if (section == "Replication") AddReplicationFields(call.service, lines);
  if (section == "CPU") lines.AddZeros({"used_cpu_sys_children", "used_cpu_user_children"});
  if (section == "Errorstats") {
    for (const auto& [word, count] : call.service.metrics.info.errors())
      lines.Add("errorstat_" + word, fmt::format("count={}", count));
  }
}

}  // namespace beachdb::service
