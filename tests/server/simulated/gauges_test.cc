// Each gauge shows its own quantity, and INFO, /metrics and /status agree about it.
#include <cstdint>
#include <map>
#include <string>
#include <utility>

#include "reports/metric_export.h"
#include "tests/server/simulated/scenario.h"

namespace beachdb::server_test::gauges_test {
namespace {

using namespace scenario;  // NOLINT(*-using-namespace)

// Returns the number that follows `label` in `text`, or -1 if the label is absent.
double After(const std::string& text, const std::string& label) {
  const std::size_t at = text.find(label);
  return at == std::string::npos ? -1 : std::stod(text.substr(at + label.size(), 30));
}

double Series(SimServer& sim, const std::string& name) {
  return After(service::MetricsText(sim.service()), "\nbeachd_" + name + " ");
}

SIM_TEST(GaugesTest, EachMetricShowsItsOwnSource) {
  const std::uint64_t started_at = world.clock().WallMicros() / 1'000'000;
  server.emplace(settings,
                 server::ServerContext{world,
                                       network,
                                       log,
                                       {},
                                       [] {},
                                       [] {
                                         return service::ProcessUsage{1, 2, 3'500'000, 4'250'000};
                                       }});
  ASSERT_TRUE(server->Start(access).ok());
  settings.max_connections = 77;
  settings.client_memory = 5'000'000;
  Pass(6500);
  service::Charge clients(service().memory);
  clients.Set(1'000'000);
  Stats stats;
  stats.memtable_bytes = 100;
  stats.table_memory_bytes = 20;
  stats.block_cache_bytes = 3;
  stats.memory_budget = 11;
  stats.pending_compaction_bytes = 12;
  stats.stalls = 13;
  stats.stall_micros = 14'000'000;
  stats.wal_syncs = 15;
  stats.wal_sync_micros_p99 = 16'000'000;
  stats.block_cache_hits = 17;
  stats.block_cache_misses = 18;
  stats.write_amplification = 1.5;
  for (const std::uint64_t bytes : {400, 50}) stats.levels.emplace_back().bytes = bytes;
  const ValueStats large{.tables = {{}, {}},
                         .bytes = 7000,
                         .live_bytes = 19,
                         .dead_bytes = 20,
                         .collections = 21,
                         .bytes_copied = 22};
  const auto nonzero = [&] {
    std::map<std::string, double> values;
    for (const service::ExportedMetric& metric : service::CollectMetrics(service(), stats, large)) {
      if (metric.value != 0) values[metric.prometheus_name] = metric.value;
    }
    return values;
  };
  // clang-format off
  std::map<std::string, double> expected = {
      {"uptime_seconds", 6}, {"ready", 1}, {"connections_max", 77}, {"resident_bytes", 2},
      {"memory_bytes", 1'000'123}, {"memory_peak_bytes", 1'000'123}, {"engine_memory_bytes", 123},
      {"engine_memory_max_bytes", 11}, {"client_memory_bytes", 1'000'000},
      {"client_memory_max_bytes", 5'000'000}, {"cpu_user_seconds_total", 3.5},
      {"cpu_system_seconds_total", 4.25}, {"table_bytes", 7450}, {"compaction_debt_bytes", 12},
      {"write_stalls_total", 13}, {"write_stall_seconds_total", 14}, {"wal_syncs_total", 15},
      {"wal_sync_p99_seconds", 16}, {"block_cache_hits_total", 17},
      {"block_cache_misses_total", 18}, {"write_amplification", 1.5}, {"value_table_files", 2},
      {"value_table_bytes", 7000}, {"value_live_bytes", 19}, {"value_dead_bytes", 20},
      {"value_collections_total", 21}, {"value_copied_bytes_total", 22}};
  // clang-format on
  expected["last_save_timestamp_seconds"] = static_cast<double>(started_at);
  EXPECT_EQ(nonzero(), expected);
  clients.Set(1000);
  expected["client_memory_bytes"] = 1000;
  expected["memory_bytes"] = 1123;
  EXPECT_EQ(nonzero(), expected) << "the peak stays";
}

SIM_TEST(GaugesTest, AllThreeFormatsAgreeAndResetstatKeepsTheGauges) {
  RespClient client = ConnectAfter(*this, "SET a 1\nBEACH.FLUSH\nGET a\nGET b");
  const RespClient listener = ConnectAfter(*this, "SUBSCRIBE a\nSUBSCRIBE b\nPSUBSCRIBE c*");
  Pass();
  const std::string text = service::MetricsText(service());
  const std::string status = service::StatusJson(service());
  const std::string json = status.substr(status.find("\"figures\":"));
  for (const service::ExportedMetric& metric :
       service::CollectMetrics(service(), db().GetStats(), db().GetValueStats())) {
    EXPECT_EQ(After(text, std::string("\nbeachd_") + metric.prometheus_name + " "), metric.value)
        << metric.name;
    EXPECT_EQ(After(json, std::string("\"") + metric.name + "\":"), metric.value) << metric.name;
  }
  EXPECT_EQ(After(text, "beachd_level_files{level=\"0\"} "), db().GetStats().levels.at(0).files);
  EXPECT_EQ(After(text, "beachd_level_bytes{level=\"0\"} "), db().GetStats().levels.at(0).bytes);
  const std::string info = client.Ask("CONFIG RESETSTAT\nINFO");
  for (const std::string name : {"connected_clients", "maxclients", "pubsub_channels",
                                 "pubsub_patterns", "table_bytes", "wal_syncs", "ready"}) {
    EXPECT_GT(After(info, "\n" + name + ":"), 0) << name;
    EXPECT_EQ(After(info, "\n" + name + ":"), After(json, "\"" + name + "\":")) << name;
  }
}

SIM_TEST(GaugesTest, ALatencyCountsInItsRouteAndInEveryBucketAboveIt) {
  RespClient client = Connect();
  for (const std::uint64_t ms : {3, 20'000}) {
    BlockWrites(*this, client);
    Pass(ms - 1);
    log.Release();
    client.Read();
  }
  const std::string text = service::MetricsText(service());
  for (const auto& [bound, count] :
       {std::pair{"0.002048", 0}, {"0.004096", 1}, {"8.388608", 1}, {"+Inf", 2}})
    EXPECT_EQ(After(text, std::string("{route=\"write\",le=\"") + bound + "\"} "), count) << bound;
  EXPECT_NEAR(After(text, "_sum{route=\"write\"} "), 20.003, 0.002);
  client.Ask("KEYS *\nBEACH.FLUSH\nAUTH a b\nGET a");
  for (const auto& [route, count] :
       {std::pair{"write", 2}, {"walk", 1}, {"chore", 1}, {"password", 1}, {"read", 1}}) {
    EXPECT_EQ(Series(*this, std::string("request_duration_seconds_count{route=\"") + route + "\"}"),
              count)
        << route;
  }
}

SIM_TEST(GaugesTest, AMessageAppearsExactlyWhileItsLimitIsReached) {
  const RespClient client = ConnectAfter(*this, "PING");
  Pass();
  const auto messages = [&] { return service::MessagesOf(service(), Stats()); };
  settings.max_connections = 1;
  EXPECT_THAT(messages(), testing::ElementsAre(HasSubstr("the connection limit is reached")));
  settings.max_connections = 2;
  settings.client_memory = service().memory.used();
  EXPECT_THAT(messages(), testing::ElementsAre(HasSubstr("client-memory is used up")));
  settings.client_memory = service().memory.used() + 1;
  EXPECT_THAT(messages(), testing::IsEmpty());

  Stats failing;
  failing.background_error = "no space";
  EXPECT_THAT(service::MessagesOf(service(), failing),
              testing::ElementsAre(HasSubstr("will be retried: no space")));
  shard().health.Halt({Code::kShutDown, "a sync has failed"});
  EXPECT_THAT(service::MessagesOf(service(), failing),
              testing::ElementsAre(HasSubstr("needs a restart")));
  EXPECT_EQ(Series(*this, "ready"), 0);
  EXPECT_THAT(service::StatusJson(service()), StartsWith("{\"ready\":false"));
}

SIM_TEST(GaugesTest, TheFreeSpaceIsThatOfTheDataDirectory) {
  fs.LimitSpace(700'000'000);
  EXPECT_EQ(Series(*this, "disk_free_bytes"), 700'000'000);
}

SIM_TEST(GaugesTest, OnlyACompletedBackupCounts) {
  Pass(5000);
  EXPECT_THAT(Ask("BEACH.BACKUP /db"), StartsWith("-"));
  EXPECT_EQ(Series(*this, "last_backup_timestamp_seconds"), 0);
  Ask("BEACH.BACKUP /backups");
  const std::uint64_t made = world.clock().WallMicros() / 1'000'000;
  Pass(5000);
  EXPECT_NEAR(Series(*this, "last_backup_timestamp_seconds"), made, 1);
}

SIM_TEST(GaugesTest, AFailingFlushShowsUntilItsRetrySucceeds) {
  Ask("SET a 1");
  fs.Inject({.ops = {FileOp::kWrite}, .name = ".sst"});
  EXPECT_FALSE(db().Flush().ok());
  EXPECT_EQ(Series(*this, "compaction_failing"), 1);
  fs.Heal();
  Pass(20'000);
  EXPECT_EQ(Series(*this, "compaction_failing"), 0);
}

SIM_TEST(GaugesTest, InfoShowsExactlyTheRequestedSections) {
  const std::string usual =
      "Server Clients Memory Persistence Stats Replication CPU Engine Modules ";
  const std::pair<std::string, std::string> rows[] = {
      {"", usual + "Errorstats Cluster Keyspace "},
      {"default", usual + "Errorstats Cluster Keyspace "},
      {"ALL", usual + "Commandstats Errorstats Cluster Keyspace "},
      {"everything", usual + "Commandstats Errorstats Cluster Keyspace "},
      {"commandstats default", usual + "Commandstats Errorstats Cluster Keyspace "},
      {"cpu Clients cpu", "Clients CPU "},
      {"nothing", ""}};
  for (const auto& [arguments, expected] : rows) {
    const std::string info = Ask("INFO " + arguments);
    std::string sections;
    for (std::size_t at = info.find("# "); at != std::string::npos; at = info.find("# ", at + 1))
      sections += info.substr(at + 2, info.find('\r', at) - at - 2) + " ";
    EXPECT_EQ(sections, expected) << arguments;
  }
}

}  // namespace
}  // namespace beachdb::server_test::gauges_test
