#include "service/metric_export.h"

#include <iterator>
#include <string_view>
#include <utility>

#include <fmt/format.h>

#include "base/json_object.h"
#include "service/time_units.h"

namespace beachdb::service {
namespace {

constexpr const char* kRouteNames[kRoutes] = {"read",  "write",    "walk",
                                              "chore", "password", "session"};

class Exposition {
 public:
  void Begin(std::string_view metric, std::string_view help, std::string_view type = {}) {
    metric_ = fmt::format("beachd_{}", metric);
    if (type.empty()) type = metric.ends_with("_total") ? "counter" : "gauge";
    text_ += fmt::format("# HELP {0} {1}\n# TYPE {0} {2}\n", metric_, help, type);
  }
  // `rest`: a suffix, labels, or both.
  void Add(std::string_view rest, double value) {
    text_ += fmt::format("{}{} {}\n", metric_, rest, value);
  }
  const std::string& text() const { return text_; }

 private:
  std::string metric_;
  std::string text_;
};

void AddLatencies(const Metrics& metrics, Exposition& out) {
  out.Begin("request_duration_seconds", "from reading a request, or a pipeline, to its reply",
            "histogram");
  for (std::size_t route = 0; route < kRoutes; ++route) {
    const std::string label = fmt::format("route=\"{}\"", kRouteNames[route]);
    const Latencies& latencies = metrics.latencies[route];
    double count = 0;
    for (std::size_t i = 0; i < Latencies::kBuckets; ++i) {
      const double end = static_cast<double>(Latencies::kFirstNanos << i) / kSecond;
      const std::string le = i + 1 < Latencies::kBuckets ? fmt::format("{}", end) : "+Inf";
      out.Add(fmt::format("_bucket{{{},le=\"{}\"}}", label, le),
              count += static_cast<double>(latencies.buckets[i]));
    }
    out.Add("_sum{" + label + "}", static_cast<double>(latencies.sum_nanos) / kSecond);
    out.Add("_count{" + label + "}", count);
  }
}

// Passes each counter of a command, with its name in the baseline, through `adjust`.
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

}  // namespace

std::vector<ExportedMetric> CollectMetrics(Service& service, const Stats& stats) {
  const Metrics& m = service.metrics;
  const ProcessUsage process = service.host.Usage();
  std::uint64_t commands = 0;
  for (const CommandMetrics& spec : m.commands) commands += spec.calls;
  std::uint64_t table_bytes = 0;
  for (const LevelStats& level : stats.levels) table_bytes += level.bytes;
  const std::uint64_t engine_memory =
      stats.memtable_bytes + stats.table_memory_bytes + stats.block_cache_bytes;
  const std::uint64_t used_memory = engine_memory + service.memory.used();
  const auto seconds = [](std::uint64_t micros) { return static_cast<double>(micros) / 1e6; };

  std::vector<ExportedMetric> all;
  const char* section = "Server";
  const auto add = [&](const char* name, const char* metric, auto value, const char* help) {
    all.push_back({section, name, metric, static_cast<double>(value), help});
  };
  // clang-format off
  add("uptime_in_seconds", "uptime_seconds", (service.clock.MonotonicNanos() - service.started) / kSecond, "since the start");
  add("ready", "ready", service.health.ready(), "0: it is stopping, or needs a restart");
  section = "Clients";
  add("connected_clients", "connections", m.connections, "that are open");
  add("maxclients", "connections_max", service.ConnectionsMax(), "by max-connections and the limit of open files");
  section = "Memory";
  add("used_memory", "memory_bytes", used_memory, "of the engine and of clients");
  add("used_memory_peak", "memory_peak_bytes", service.metrics.baseline.NoteMemory(used_memory), "The largest value of memory_bytes that was reported.");
  add("used_memory_rss", "resident_bytes", process.resident_bytes, "of the process, without pages of mapped files");
  add("engine_memory", "engine_memory_bytes", engine_memory, "memtables, cache, indexes and filters");
  add("engine_memory_max", "engine_memory_max_bytes", stats.memory_budget, "the option memory");
  add("client_memory", "client_memory_bytes", service.memory.used(), "requests, replies, watches and scans");
  add("client_memory_max", "client_memory_max_bytes", service.settings.client_memory, "the option client-memory");
  section = "Stats";
  add("total_connections_received", "connections_accepted_total", m.connections_accepted, "that were accepted");
  add("rejected_connections", "connections_refused_total", m.connections_refused, "beyond max-connections");
  add("total_commands_processed", "requests_total", commands, "commands of all doors");
  add("total_net_input_bytes", "received_bytes_total", m.bytes_received, "of requests");
  add("total_net_output_bytes", "sent_bytes_total", m.bytes_sent, "of replies");
  add("keyspace_hits", "keys_found_total", m.keyspace_hits, "Keys that commands read and found.");
  add("keyspace_misses", "keys_missed_total", m.keyspace_misses, "Keys that commands read and did not find.");
  add("expired_keys", "keys_expired_by_commands_total", m.keys_expired_by_commands, "Keys that EXPIRE or GETEX deleted with a time in the past.");
  add("pubsub_channels", "pubsub_channels", service.channels.CountDistinct(/*patterns=*/false), "Channels that have a subscriber.");
  add("pubsub_patterns", "pubsub_patterns", service.channels.CountDistinct(/*patterns=*/true), "Patterns that have a subscriber.");
  add("reads_from_device", "reads_from_device_total", m.reads_from_device, "that a reactor handed to the pool");
  add("turns", "turns_total", m.turns, "of the sequencer");
  add("writes_refused", "writes_refused_total", m.writes_refused, "for a full or failed disk");
  add("writes_unknown", "writes_unknown_total", m.writes_unknown, "whose client heard UNKNOWN");
  add("deadlines_passed", "deadlines_passed_total", m.deadlines_passed, "commands that took longer than their deadline");
  add("refused_for_memory", "refused_for_memory_total", service.memory.refusals(), "beyond client-memory");
  add("refused_for_size", "refused_for_size_total", m.too_large, "beyond max-value-size or max-request-size");
  add("clients_paused", "connections_paused_total", m.paused, "that left connection-window unread");
  add("clients_stalled", "connections_stalled_total", m.dropped_stalled, "dropped after stall-timeout, or as slow subscribers");
  add("clients_idle", "connections_idle_total", m.dropped_idle, "dropped after idle-timeout");
  add("scans_timed_out", "scans_timed_out_total", m.scans_timed_out, "closed after scan-timeout");
  add("protocol_errors", "protocol_errors_total", m.protocol_errors, "connections that sent what is no request");
  add("acl_access_denied_auth", "logins_failed_total", m.logins_failed, "wrong passwords");
  add("slow_requests", "slow_requests_total", service.slow_log.count(), "beyond slow-request");
  section = "CPU";
  add("used_cpu_user", "cpu_user_seconds_total", seconds(process.user_micros), "processor time in the program");
  add("used_cpu_sys", "cpu_system_seconds_total", seconds(process.system_micros), "processor time in the kernel");
  section = "Engine";
  add("table_bytes", "table_bytes", table_bytes, "on disk");
  add("compaction_debt_bytes", "compaction_debt_bytes", stats.pending_compaction_bytes, "that compactions are behind");
  add("write_stalls", "write_stalls_total", stats.stalls, "times that the engine slowed the sequencer down");
  add("write_stall_seconds", "write_stall_seconds_total", seconds(stats.stall_micros), "for how long");
  add("wal_syncs", "wal_syncs_total", stats.wal_syncs, "of the write-ahead log");
  add("wal_sync_p99_seconds", "wal_sync_p99_seconds", seconds(stats.wal_sync_micros_p99), "since the start");
  add("block_cache_hits", "block_cache_hits_total", stats.block_cache_hits, "blocks found in the cache");
  add("block_cache_misses", "block_cache_misses_total", stats.block_cache_misses, "blocks not found there");
  add("write_amplification", "write_amplification", stats.write_amplification, "bytes of tables for each byte written");
  // clang-format on
  return all;
}

std::vector<std::string> MessagesOf(const Service& service, const Stats& stats) {
  std::vector<std::string> messages = service.health.Messages();
  if (!stats.background_error.empty() && service.health.halted().ok()) {
    messages.push_back("a flush or a compaction has failed, and is tried again: " +
                       stats.background_error);
  }
  if (service.memory.left() == 0)
    messages.emplace_back("clients hold all of client-memory: large requests are refused");
  if (service.metrics.connections >= service.ConnectionsMax()) {
    messages.emplace_back("new connections are refused: raise max-connections, or ulimit -n");
  }
  return messages;
}

CommandCounts CommandCountsSinceReset(const Metrics& metrics, const CommandSpec& spec) {
  return AdjustedCommandCounts(metrics, spec, [&](const std::string& name, std::uint64_t value) {
    return value == 0 ? 0 : metrics.baseline.Since(name, value);
  });
}

void ResetInfoCounters(Service& service) {
  StatsBaseline::Counters counters;
  // No counter that is reset comes from Stats, which would take too long to collect on a reactor.
  for (const ExportedMetric& metric : CollectMetrics(service, Stats())) {
    if (metric.is_reset_by_resetstat())
      counters[metric.name] = static_cast<std::uint64_t>(metric.value);
  }
  for (const CommandSpec& spec : service.commands.all()) {
    AdjustedCommandCounts(service.metrics, spec, [&](const std::string& name, std::uint64_t value) {
      return counters[name] = value;
    });
  }
  service.metrics.baseline.Reset(std::move(counters));
}

std::string MetricsText(Service& service) {
  const Stats stats = service.db.Current()->GetStats();
  Exposition out;
  for (const ExportedMetric& metric : CollectMetrics(service, stats)) {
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
  by_command("commands_total", "by verb", [](const CommandMetrics& m) { return m.calls; });
  by_command("commands_failed_total", "by verb",
             [](const CommandMetrics& m) { return m.failed + m.rejected; });
  const auto by_level = [&](const char* metric, std::uint64_t LevelStats::*value) {
    out.Begin(metric, "of each level of the tree");
    for (const LevelStats& level : stats.levels)
      out.Add(fmt::format("{{level=\"{}\"}}", level.level), static_cast<double>(level.*value));
  };
  by_level("level_files", &LevelStats::files);
  by_level("level_bytes", &LevelStats::bytes);
  AddLatencies(service.metrics, out);
  return out.text();
}

std::string StatusJson(Service& service) {
  const Stats stats = service.db.Current()->GetStats();
  std::vector<std::string> messages = MessagesOf(service, stats);
  if (messages.empty()) messages.emplace_back("all is well");
  for (std::string& message : messages) message = JsonText(message);
  JsonObject metrics;
  for (const ExportedMetric& metric : CollectMetrics(service, stats))
    metrics.Raw(metric.name, fmt::format("{}", metric.value));
  return JsonObject()
      .Add("ready", service.health.ready())
      .Raw("messages", JsonArray(messages))
      .Add("version", Version())
      .Raw("figures", metrics.Text())
      .Text();
}

}  // namespace beachdb::service
