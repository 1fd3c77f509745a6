#include "reports/node_stats.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <initializer_list>

#include <fmt/format.h>

#include "reports/archive_report.h"
#include "reports/spared_data.h"

namespace beachdb::service {
namespace {

using CounterFields = std::vector<std::uint64_t*>;

CounterFields CounterFieldsOf(NodeStats& stats) {
  Stats& engine = stats.engine;
  return {&engine.stalls,
          &engine.stall_micros,
          &engine.wal_syncs,
          &engine.block_cache_hits,
          &engine.block_cache_misses,
          &stats.values.collections,
          &stats.values.bytes_copied};
}

CounterFields CounterFieldsOf(cluster::ClusterCounters& counters) {
  return {&counters.elections,      &counters.leader_changes,
          &counters.snapshots_sent, &counters.snapshots_installed,
          &counters.log_syncs,      &counters.log_sync_nanos,
          &counters.forwards};
}

// Records the counters of one source, and stores the totals of all sources in `sums`.
void NoteCounters(LastingTotals& totals, const std::shared_ptr<const void>& source,
                  const CounterFields& fields, const CounterFields& sums) {
  LastingTotals::Counters counters;
  counters.reserve(fields.size());
  for (const std::uint64_t* field : fields) counters.push_back(*field);
  counters = totals.Note(source, counters);
  for (std::size_t i = 0; i < sums.size(); ++i) *sums[i] = counters[i];
}

void AddEngineGauges(const Stats& stats, Stats& sum) {
  for (std::uint64_t Stats::*field :
       {&Stats::last_seqno, &Stats::memtable_bytes, &Stats::memtables_waiting,
        &Stats::table_memory_bytes, &Stats::block_cache_bytes, &Stats::memory_budget,
        &Stats::pending_compaction_bytes, &Stats::user_bytes_written})
    sum.*field += stats.*field;
  sum.levels.resize(std::max(sum.levels.size(), stats.levels.size()));
  for (std::size_t i = 0; i < stats.levels.size(); ++i) {
    const LevelStats& level = stats.levels[i];
    LevelStats& total = sum.levels[i];
    total.level = level.level;
    total.files += level.files;
    total.bytes += level.bytes;
    total.entries += level.entries;
    total.score = std::max(total.score, level.score);
  }
  sum.tables.insert(sum.tables.end(), stats.tables.begin(), stats.tables.end());
  sum.wal_sync_micros_p99 = std::max(sum.wal_sync_micros_p99, stats.wal_sync_micros_p99);
  if (stats.user_bytes_written > 0) {
    sum.write_amplification += (stats.write_amplification - sum.write_amplification) *
                               static_cast<double>(stats.user_bytes_written) /
                               static_cast<double>(sum.user_bytes_written);
  }
  if (sum.stall_reason.empty()) sum.stall_reason = stats.stall_reason;
}

void AddValueGauges(const ValueStats& values, ValueStats& sum) {
  sum.tables.insert(sum.tables.end(), values.tables.begin(), values.tables.end());
  sum.bytes += values.bytes;
  sum.live_bytes += values.live_bytes;
  sum.dead_bytes += values.dead_bytes;
}

}  // namespace

std::vector<std::shared_ptr<Shard>> ShardsOfNode(const Service& service) {
  std::vector<std::shared_ptr<Shard>> shards = {service.shard().shared_from_this()};
  if (const std::shared_ptr<const ShardView> view = service.shard_view()) {
    for (const ShardRoute& route : view->shards) {
      if (route.replica != nullptr) shards.push_back(route.replica);
    }
  }
  return shards;
}

NodeStats StatsOfNode(Service& service) {
  NodeStats sum;
  for (const std::shared_ptr<Shard>& shard : ShardsOfNode(service)) {
    const std::shared_ptr<Db> db = shard->db.Current();
    NodeStats stats{db->GetStats(), db->GetValueStats()};
    if (!service.is_sharded()) return stats;
    AddEngineGauges(stats.engine, sum.engine);
    AddValueGauges(stats.values, sum.values);
    if (sum.engine.background_error.empty() && !stats.engine.background_error.empty()) {
      sum.engine.background_error =
          fmt::format("shard {}: {}", shard->number, stats.engine.background_error);
    }
    NoteCounters(service.metrics.engine_totals, db, CounterFieldsOf(stats), CounterFieldsOf(sum));
  }
  return sum;
}

cluster::ClusterStatus ClusterStatusOf(const Service& service) {
  cluster::ClusterStatus status = *service.cluster->status();
  if (const auto spared = ReportSparedData(service))
    (spared->is_problem ? status.problems : status.advice).push_back(spared->text);
  AddStoppedArchives(service.shard(), status);
  const std::shared_ptr<const ShardView> view = service.shard_view();
  if (view == nullptr) return status;
  std::int64_t lead_ms = 0;
  for (const ShardRoute& route : view->shards) {
    const std::int64_t own_ms = route.observer->log.ClockLeadMs();
    if (std::abs(own_ms) > std::abs(lead_ms)) lead_ms = own_ms;
  }
  for (cluster::MemberStatus& member : status.members) {
    if (member.report) member.clock_offset_ms += status.clock_lead_ms - lead_ms;
  }
  status.clock_lead_ms = lead_ms;
  return status;
}

cluster::ClusterStatus ClusterStatusOfNode(Service& service) {
  cluster::ClusterStatus sum = ClusterStatusOf(service);
  if (!service.is_sharded()) return sum;
  sum.log_bytes = 0;
  for (const std::shared_ptr<Shard>& shard : ShardsOfNode(service)) {
    const std::shared_ptr<const cluster::ClusterStatus> status = shard->group->status();
    cluster::ClusterCounters counters = status->counters;
    sum.log_bytes += status->log_bytes;
    NoteCounters(service.metrics.raft_totals, shard, CounterFieldsOf(counters),
                 CounterFieldsOf(sum.counters));
  }
  return sum;
}

}  // namespace beachdb::service
