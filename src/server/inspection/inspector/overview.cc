// Implements the route `overview`: a verdict on the health of the database, its counters, and the
// state of its archive.
#include <algorithm>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include <fmt/format.h>

#include "base/json_object.h"
#include "base/strings.h"
#include "file_views/json_page.h"
#include "inspector/views.h"
#include "reports/cluster_diagnosis.h"
#include "reports/metric_export.h"
#include "reports/node_stats.h"
#include "service/service.h"
#include "service/time_units.h"

namespace beachdb::inspector {
namespace {

// The disk counts as nearly full below this much free space, or below a tenth of the tables' size.
constexpr std::uint64_t kFreeBytesMin = 256u << 20;
// Write stalls count as a problem if they took a tenth of this period.
constexpr std::uint64_t kStallPeriodMicros = 10'000'000;
constexpr const char* kGeneralRemedy = "See docs/operations/troubleshooting.md.";

struct Problem {
  bool is_error = false;
  std::string summary;
  std::string remedy;
};

std::string AsSentence(std::string text) {
  if (text.empty()) return text;
  if (text[0] >= 'a' && text[0] <= 'z' && !text.starts_with("beachd") &&
      !text.starts_with("client-"))
    text[0] = static_cast<char>(text[0] - 'a' + 'A');
  return text.ends_with('.') ? text : text + '.';
}

// Splits a message for operators, whose first sentence or clause states the problem.
Problem ProblemOf(const std::string& message, bool is_error) {
  const std::size_t end = std::min(message.find(". "), message.find("; "));
  if (end == std::string::npos) return {is_error, AsSentence(message), kGeneralRemedy};
  return {is_error, AsSentence(message.substr(0, end)), AsSentence(message.substr(end + 2))};
}

// The cluster's warnings name a member by its peer address. The page uses the client address.
std::string WithClientAddresses(std::string message, const service::Service& running) {
  if (running.cluster == nullptr) return message;
  const std::shared_ptr<const cluster::ClusterStatus> status = running.cluster->status();
  for (const cluster::MemberStatus& member : status->members) {
    const cluster::Addresses& addresses = service::AddressesOf(member);
    if (addresses.client.empty()) continue;
    const auto name_with = [&member](std::string_view address) {
      return fmt::format("{} ({})", cluster::IdText(member.member.id),
                         service::EscapePeerText(address));
    };
    const std::string from = name_with(addresses.peer), to = name_with(addresses.client);
    for (std::size_t at = 0; (at = message.find(from, at)) != std::string::npos; at += to.size())
      message.replace(at, from.size(), to);
  }
  return message;
}

void AddServerProblems(const service::Service& running, const Stats& stats,
                       std::vector<Problem>& problems) {
  const service::Shard& shard = running.shard();
  const bool failing = running.stopping || !stats.background_error.empty() ||
                       std::ranges::any_of(service::ShardsOfNode(running), [](const auto& each) {
                         return !each->health.writes_work();
                       });
  const bool is_ready = running.is_sharded() ? running.ready() : shard.log.ready();
  for (const std::string& message : service::MessagesOf(running, stats)) {
    problems.push_back(ProblemOf(WithClientAddresses(message, running),
                                 problems.empty() && (failing || !is_ready)));
  }
  if (is_ready || !problems.empty()) return;
  problems.push_back({false, "This node is not ready for clients yet.",
                      "Wait until it has caught up with the leader."});
}

void AddStallProblem(const Db& db, std::uint64_t now_micros, std::vector<Problem>& problems) {
  std::uint64_t micros = 0;
  for (const Event& event : db.RecentEvents()) {
    if (event.kind == EventKind::kStall && event.wall_micros + kStallPeriodMicros > now_micros)
      micros += event.micros;
  }
  if (micros < kStallPeriodMicros / 10) return;
  problems.push_back({false, "Writes are stalling, because flushes or compactions cannot keep up.",
                      "Write more slowly, use a faster disk, or see docs/operations/tuning.md."});
}

// Returns all problems, the most urgent first.
std::vector<Problem> FindProblems(const Subject& subject, const Stats& stats,
                                  std::uint64_t free_bytes, std::uint64_t table_bytes) {
  std::vector<Problem> problems;
  if (!subject.db.ok()) {
    const bool corrupt = subject.db.error().code() == Code::kCorruption;
    problems.push_back(
        {true, AsSentence("The database cannot be opened: " + subject.db.error().ToString()),
         corrupt ? "Restore a backup, or run `beach salvage`." : kGeneralRemedy});
  }
  if (!subject.writer_error.empty()) {
    problems.push_back(
        {true, AsSentence("The writer's background work is failing: " + subject.writer_error),
         kGeneralRemedy});
  }
  if (subject.service != nullptr) AddServerProblems(*subject.service, stats, problems);
  if (free_bytes < std::max(kFreeBytesMin, table_bytes / 10)) {
    problems.push_back({false,
                        fmt::format("The disk has only {} of free space.", FormatBytes(free_bytes)),
                        "Free or add disk space."});
  }
  if (subject.db.ok()) AddStallProblem(**subject.db, subject.clock.WallMicros(), problems);
  return problems;
}

void AddVerdict(const std::vector<Problem>& problems, JsonObject& json) {
  std::vector<std::string> all;
  all.reserve(problems.size());
  for (const Problem& problem : problems) {
    all.push_back(JsonObject()
                      .Add("level", problem.is_error ? "error" : "warning")
                      .Add("summary", problem.summary)
                      .Add("remedy", problem.remedy)
                      .Text());
  }
  json.Raw("verdict",
           all.empty() ? R"({"level":"ok","summary":"All is well.","remedy":null})" : all.front())
      .Raw("problems", JsonArray(all));
}

std::string EngineJson(const Stats& stats, const ValueStats& values,
                       const std::vector<MemTableStats>& memtables) {
  std::uint64_t entries = 0;
  for (const LevelStats& level : stats.levels) entries += level.entries;
  for (const MemTableStats& memtable : memtables) entries += memtable.entries;
  return JsonObject()
      .Add("tables", stats.tables.size() + values.tables.size())
      .Add("entries", entries)
      .Add("last_seqno", stats.last_seqno)
      .Add("compaction_debt_bytes", stats.pending_compaction_bytes)
      .Add("memtables_waiting", stats.memtables_waiting)
      .Text();
}

std::string CountersJson(service::Service& running, const Stats& stats) {
  service::Metrics& metrics = running.metrics;
  std::uint64_t commands = 0, reads = 0, writes = 0;
  for (const service::CommandSpec& spec : running.commands.all()) {
    const std::uint64_t calls = metrics.Of(spec).calls;
    commands += calls;
    if (spec.route == service::Route::kRead) reads += calls;
    if (spec.route == service::Route::kWrite) writes += calls;
  }
  return JsonObject()
      .Add("commands", commands)
      .Add("reads", reads)
      .Add("writes", writes)
      .Add("bytes_received", std::uint64_t{metrics.bytes_received})
      .Add("bytes_sent", std::uint64_t{metrics.bytes_sent})
      .Add("stalls", stats.stalls)
      .Add("stall_micros", stats.stall_micros)
      .Add("cache_hits", stats.block_cache_hits)
      .Add("cache_misses", stats.block_cache_misses)
      .Add("slow_requests", running.slow_log.count())
      .Text();
}

std::string LatencyJson(const service::Metrics& metrics) {
  using service::Latencies;
  std::vector<std::uint64_t> bounds(Latencies::kBuckets - 1);
  for (std::size_t i = 0; i < bounds.size(); ++i) bounds[i] = (Latencies::kFirstNanos << i) / 1000;
  const auto counts = [&](service::Route route) {
    const auto& buckets = metrics.latencies[static_cast<std::size_t>(route)].buckets;
    return std::vector<std::uint64_t>(buckets.begin(), buckets.end());
  };
  JsonObject by_kind;
  by_kind.Add("read", counts(service::Route::kRead))
      .Add("write", counts(service::Route::kWrite))
      .Add("scan", counts(service::Route::kScan));
  return JsonObject().Add("bounds_micros", bounds).Raw("counts", by_kind.Text()).Text();
}

std::string MemoryJson(const service::Service& running, const Stats& stats) {
  return JsonObject()
      .Add("budget_bytes", stats.memory_budget)
      .Add("memtable_bytes", stats.memtable_bytes)
      .Add("index_bytes", stats.table_memory_bytes)
      .Add("cache_bytes", stats.block_cache_bytes)
      .Add("client_bytes", running.memory.used())
      .Add("client_budget_bytes", std::uint64_t{running.settings.client_memory})
      .Add("resident_bytes", running.host.Usage().resident_bytes)
      .Text();
}

std::string ArchiveJson(const service::Service* running) {
  const ArchiveView* const archive = running != nullptr ? running->shard().archive : nullptr;
  if (archive == nullptr) return "null";
  const ArchiveStatus status = archive->status();
  return JsonObject()
      .Add("url", status.url)
      .Raw("problem", status.problem.empty() ? "null" : JsonText(status.problem))
      .Raw("timeline",
           status.timeline == 0 ? "null" : JsonQuote(fmt::format("{:016x}", status.timeline)))
      .Add("position", status.position)
      .Raw("restorable_from_ms", TimeOrNull(status.restorable_from_ms))
      .Raw("restorable_to_ms", TimeOrNull(status.restorable_to_ms))
      .Raw("oldest_unarchived_ms", TimeOrNull(status.oldest_unarchived_ms))
      .Raw("last_base_ms", TimeOrNull(status.last_base_ms))
      .Add("base_in_progress", status.uploads_base)
      .Add("segments", status.segments)
      .Add("bases", status.bases)
      .Add("gaps", status.gaps)
      .Add("uploaded_bytes", status.uploaded_bytes)
      .Add("requests", status.requests)
      .Add("failures", status.failures)
      .Text();
}

// The overview of a sharded node covers all of its replicas.
service::NodeStats StatsOf(const Subject& subject) {
  if (subject.service != nullptr) return service::StatsOfNode(*subject.service);
  if (!subject.db.ok()) return {};
  return {(*subject.db)->GetStats(), (*subject.db)->GetValueStats()};
}

// REQUIRES: subject.db.ok().
std::vector<MemTableStats> MemTablesOf(const Subject& subject) {
  if (subject.service == nullptr) return (*subject.db)->MemTables();
  std::vector<MemTableStats> all;
  for (const auto& shard : service::ShardsOfNode(*subject.service)) {
    for (const MemTableStats& memtable : shard->db.Current()->MemTables()) all.push_back(memtable);
  }
  return all;
}

std::uint64_t TableBytes(const Stats& stats, const ValueStats& values) {
  std::uint64_t bytes = values.bytes;
  for (const TableStats& table : stats.tables) bytes += table.bytes;
  return bytes;
}

}  // namespace

std::uint64_t UptimeMs(Clock& clock, std::uint64_t started) {
  return (clock.MonotonicNanos() - started) / service::kMillisecond;
}

std::string SampleJson(service::Service& running) {
  const service::NodeStats node = service::StatsOfNode(running);
  const Stats& stats = node.engine;
  JsonObject disk, engine;
  disk.Add("table_bytes", TableBytes(stats, node.values));
  engine.Add("last_seqno", stats.last_seqno)
      .Add("compaction_debt_bytes", stats.pending_compaction_bytes);
  return JsonObject()
      .Add("now_ms", running.clock.WallMicros() / 1000)
      .Add("uptime_ms", UptimeMs(running.clock, running.started))
      .Raw("disk", disk.Text())
      .Raw("engine", engine.Text())
      .Raw("counters", CountersJson(running, stats))
      .Add("connections", std::uint64_t{running.metrics.connections})
      .Add("blocked", std::uint64_t{running.blocked_clients})
      .Raw("latency", LatencyJson(running.metrics))
      .Raw("memory", MemoryJson(running, stats))
      .Text();
}

Reply OverviewView(const Call& call) {
  const Subject& subject = call.subject();
  const service::NodeStats node = StatsOf(subject);
  const Stats& stats = node.engine;
  const ValueStats& values = node.values;
  const std::uint64_t table_bytes = TableBytes(stats, values);
  // The overview must answer even if the disk does not, so an error counts as unknown free space.
  const Result<std::uint64_t> measured = subject.fs.FreeSpace(subject.directory);
  const std::uint64_t free_bytes = measured.ok() ? *measured : UINT64_MAX;
  JsonObject disk;
  disk.Raw("free_bytes", free_bytes == UINT64_MAX ? "null" : std::to_string(free_bytes))
      .Add("table_bytes", table_bytes);

  JsonObject json;
  json.Add("now_ms", subject.clock.WallMicros() / 1000)
      .Add("uptime_ms", UptimeMs(subject.clock, subject.started));
  AddVerdict(FindProblems(subject, stats, free_bytes, table_bytes), json);
  service::Service* const running = subject.service;
  json.Raw("disk", disk.Text())
      .Raw("engine", subject.db.ok() ? EngineJson(stats, values, MemTablesOf(subject)) : "null")
      .Raw("writer", JsonTextOrNull(subject.writer))
      .Raw("counters", running != nullptr ? CountersJson(*running, stats) : "null")
      .Add("stall_reason", stats.stall_reason)
      .Add("connections", running != nullptr ? std::uint64_t{running->metrics.connections} : 0)
      .Add("blocked", running != nullptr ? std::uint64_t{running->blocked_clients} : 0)
      .Raw("latency", running != nullptr ? LatencyJson(running->metrics) : "null")
      .Raw("memory", running != nullptr ? MemoryJson(*running, stats) : "null")
      .Raw("archive", ArchiveJson(running));
  return JsonReply(json);
}

}  // namespace beachdb::inspector
