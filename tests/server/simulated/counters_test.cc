// Each event moves its own counters by the exact amount, and leaves the other counters alone.
#include <cstddef>
#include <functional>
#include <map>
#include <sstream>
#include <string>
#include <utility>

#include "tests/server/simulated/scenario.h"
#include "tests/server/simulated/sim_http.h"

namespace beachdb::server_test::counters_test {
namespace {

using namespace scenario;  // NOLINT(*-using-namespace)
using Counts = std::map<std::string, int>;

// Returns the counter beachd_NAME_total from the text of /metrics.
int Counter(const std::string& metrics, const std::string& name) {
  const std::string start = "\nbeachd_" + name + "_total ";
  const std::size_t at = metrics.find(start);
  EXPECT_NE(at, std::string::npos) << name;
  return at == std::string::npos ? 0 : std::stoi(metrics.substr(at + start.size(), 20));
}

// Runs `event`, and returns the change of each event counter that has changed.
Counts ChangesBy(SimHttp& http, const std::function<void()>& event) {
  const std::string before = http.Get("/metrics");
  event();
  http.sim.Pass();
  const std::string after = http.Get("/metrics");
  Counts changes;
  for (const char* name :
       {"keys_found", "keys_missed", "keys_expired_by_commands", "writes_refused", "writes_unknown",
        "deadlines_passed", "refused_for_memory", "refused_for_size", "connections_refused",
        "connections_stalled", "connections_idle", "scans_timed_out", "protocol_errors",
        "logins_failed"}) {
    if (const int change = Counter(after, name) - Counter(before, name); change != 0)
      changes[name] = change;
  }
  return changes;
}

SIM_TEST(CountersTest, AKeyCountsOnceEvenIfItsCommandHasToRunAgain) {
  KeepStringsWhole();
  Ask("SET cold 1\nBEACH.FLUSH");
  Restart(*this);
  SimHttp http(*this);
  RespClient client = ConnectAfter(*this, "SET warm 1\nSETRANGE large 600000 x");
  const std::pair<std::string, Counts> rows[] = {
      {"MGET warm none cold", {{"keys_found", 2}, {"keys_missed", 1}}},
      {"EXISTS none warm large large large", {{"keys_found", 4}, {"keys_missed", 1}}},
      {"MULTI\nGET none\nGETRANGE large 0 -1\nGETRANGE large 0 -1\nTYPE large\nEXEC",
       {{"keys_found", 3}, {"keys_missed", 1}}},
      {"GETSET warm 2\nSET warm 3 GET\nGETDEL none\nCOPY warm b",
       {{"keys_found", 3}, {"keys_missed", 1}}},
      {"INCR warm\nDEL none\nSETNX warm 1\nKEYS *\nBEACH.COUNT", {}},
      {"EXPIRE b -1\nEXPIRE none -1", {{"keys_expired_by_commands", 1}}}};
  for (const auto& row : rows)
    EXPECT_EQ(ChangesBy(http, [&] { client.Ask(row.first); }), row.second) << row.first;
}

SIM_TEST(CountersTest, EachFailureMovesOnlyItsOwnCounters) {
  SimHttp http(*this);
  Ask("SETRANGE large 100000 x");
  const auto expect = [&](const Counts& expected, const std::function<void()>& event) {
    const service::Settings before = settings;
    const auto restore = [&](auto... options) { ((settings.*options = before.*options), ...); };
    using service::Settings;
    const auto event_with_its_own_settings = [&] {
      event();
      restore(&Settings::max_value_size, &Settings::max_request_size, &Settings::client_memory,
              &Settings::max_connections, &Settings::stall_timeout, &Settings::idle_timeout,
              &Settings::scan_timeout);
      log.Release();
    };
    EXPECT_EQ(ChangesBy(http, event_with_its_own_settings), expected);
  };
  expect({}, [&] { Ask("NOSUCH\nGET\nINCR large"); });
  expect({{"protocol_errors", 1}}, [&] { Ask("*x"); });
  expect({{"refused_for_size", 1}}, [&] {
    settings.max_value_size = 1024;
    Ask("SET a " + std::string(1025, 'x'));
  });
  expect({{"refused_for_size", 1}}, [&] {
    settings.max_request_size = 20'000;
    Ask("BEACH.RANGE a z");
  });
  expect({{"refused_for_memory", 1}}, [&] {
    settings.client_memory = 1;
    Ask("BEACH.RANGE a z");
  });
  expect({{"connections_refused", 1}}, [&] {
    settings.max_connections = 1;
    const RespClient first = ConnectAfter(*this, "PING");
    Connect().Read();
  });
  expect({{"connections_stalled", 1}}, [&] {
    settings.stall_timeout = service::kSecond;
    Connect().SendBytes("PI").Read();
  });
  expect({{"connections_idle", 1}}, [&] {
    settings.idle_timeout = service::kSecond;
    Connect().Read();
  });
  expect({{"scans_timed_out", 2}}, [&] {
    settings.scan_timeout = service::kSecond;
    const RespClient client = ConnectAfter(*this, "BEACH.OPEN a b\nBEACH.OPEN a b");
    Pass(3000);
  });
  expect({{"deadlines_passed", 2}, {"writes_unknown", 1}}, [&] {
    log.HoldTurns();
    for (int i = 0; i < 2; ++i) Ask("BEACH.DEADLINE 10\nSET a 1");
  });
  expect({{"deadlines_passed", 1}}, [&] {
    log.HoldBarriers();
    Ask("BEACH.DEADLINE 10\nGET a");
  });
  expect({{"writes_unknown", 1}}, [&] {
    fs.Inject({.ops = {FileOp::kWrite}, .name = ".wal", .times = 1});
    Ask("SET a 1");
  });
}

SIM_TEST(CountersTest, TrafficIsCountedExactly) {
  SimHttp http(*this);
  RespClient client = Connect();
  for (const char* line : {"PING", "SET a 1", "GET a"}) client.Ask(line);
  const std::string metrics = http.Get("/metrics");
  for (const auto& [name, count] : Counts{{"connections_accepted", 1},
                                          {"requests", 3},
                                          {"turns", 1},
                                          {"received_bytes", 19},
                                          {"sent_bytes", 19}})
    EXPECT_EQ(Counter(metrics, name), count) << name;
}

SIM_TEST(CountersTest, ResetstatClearsInfoButNotTheMetrics) {
  SimHttp http(*this);
  RespClient client = Connect();
  client.Ask("SET a x\nGET a\nGET b\nINCR a\nSTRLEN\nEXPIRE a -1");
  Ask("*x");
  EXPECT_THAT(InfoField(client, "cmdstat_incr"),
              testing::MatchesRegex("calls=1,.*rejected_calls=0,failed_calls=1"));
  EXPECT_THAT(InfoField(client, "cmdstat_strlen"),
              testing::MatchesRegex("calls=0,.*rejected_calls=1,failed_calls=0"));
  EXPECT_EQ(ChangesBy(http, [&] { client.Ask("CONFIG RESETSTAT"); }), Counts());
  std::istringstream lines(client.Ask("INFO stats commandstats"));
  for (std::string line; std::getline(lines, line);) {
    if (line.find(':') == std::string::npos || line.ends_with(":0\r")) continue;
    // Only CONFIG RESETSTAT and INFO themselves have run since the reset.
    EXPECT_THAT(
        line,
        testing::ContainsRegex(
            "^(instantaneous|total_net|total_.*_processed|avg_pipeline|cmdstat_info)|:0\\.00"));
  }
  client.Ask("GET b");
  EXPECT_EQ(InfoField(client, "keyspace_misses"), "1");
  EXPECT_THAT(InfoField(client, "cmdstat_get"), StartsWith("calls=1,"));
}

SIM_TEST(CountersTest, AKeyThatIsFoundExpiredCountsOnce) {
  RespClient client = Connect();
  client.Ask("SET a 1 PX 50\nSET b 1 PX 50\nHSET c f 1\nPEXPIRE c 50\nSET d 1 PX 50\nDEL d");
  client.Ask("BEACH.FLUSH\nSET e 1 PX 50\nMGET a b d e");
  EXPECT_EQ(InfoField(client, "expired_keys"), "0");
  Pass(100);
  client.Ask("GET a\nMGET a b d e\nINCR b\nHLEN c\nEXISTS a c e");
  EXPECT_EQ(InfoField(client, "expired_keys"), "4");
  client.Ask("CONFIG SET notify-keyspace-events Ex\nSET a 2 PX 50");
  Pass(2000);
  EXPECT_EQ(InfoField(client, "expired_keys"), "5");
}

SIM_TEST(CountersTest, RemovingOrExtendingATtlExpiresNothing) {
  RespClient client = Connect();
  for (const char* command : {"GETEX k PERSIST", "PERSIST k", "GETEX k EX 9", "EXPIRE k 9"}) {
    EXPECT_EQ(client.Ask("SET k v EX 100"), "OK");
    client.Ask(command);
    EXPECT_EQ(InfoField(client, "expired_keys"), "0") << command;
  }
}

SIM_TEST(CountersTest, ACommandCountsAsFailedWhetherItIsRejectedOrFailsWhileItRuns) {
  SimHttp http(*this);
  Ask("SET a x\nINCR a\nINCR\nINCR\nINCR n");
  const std::string metrics = http.Get("/metrics");
  EXPECT_THAT(metrics, HasSubstr("\nbeachd_commands_failed_total{verb=\"incr\"} 3\n"));
  EXPECT_THAT(metrics, HasSubstr("\nbeachd_commands_total{verb=\"incr\"} 2\n"));
}

}  // namespace
}  // namespace beachdb::server_test::counters_test
