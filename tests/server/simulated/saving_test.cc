// SAVE, BGSAVE, the save points and the save of a stop, as backup jobs use them.
#include <algorithm>
#include <cstdint>
#include <string>
#include <vector>

#include <fmt/format.h>

#include "daemon/saving/save_target.h"
#include "service/write/low_space.h"
#include "tests/server/simulated/scenario.h"
#include "tests/support/snapshot_file.h"
#include "types/snapshot_records.h"

namespace beachdb::server_test::saving_test {
namespace {

using namespace scenario;  // NOLINT(*-using-namespace)
using testing::Not;

constexpr const char* kStarted = "Background saving started";

bool WritesSnapshot(const FileCall& call) {
  return call.op == FileOp::kWrite && call.path.find(".rdb") != std::string::npos;
}

// Makes the writes of the snapshot hang while `passes` is false.
void HoldSaves(SimServer& sim, bool& passes) {
  passes = false;
  sim.fs.BeforeChanges([&sim, &passes](const FileCall& call) {
    if (WritesSnapshot(call)) sim.world.scheduler().WaitForFlag("the release of a save", passes);
  });
}

std::string Field(SimServer& sim, const std::string& name) {
  RespClient client = sim.Connect();
  return InfoField(client, name);
}

void AwaitSave(SimServer& sim) {
  for (int i = 0; i < 20 && Field(sim, "rdb_bgsave_in_progress") == "1"; ++i) sim.Pass(250);
}

// Stores a string that takes little space in the database, and `megabytes` in the snapshot.
void StoreZeros(SimServer& sim, const std::string& key, int megabytes) {
  sim.Ask(fmt::format("SETRANGE {} {} x", key, (megabytes << 20) - 1));
}

SIM_TEST(SavingTest, LastSaveAndInfoDescribeTheFileEvenAfterARestart) {
  const std::string at_start = Ask("LASTSAVE");
  Ask("MSET a 1 b 2\nSELECT 15\nRPUSH c 3");
  Pass(5000);
  EXPECT_EQ(Ask("WAITAOF 1 0 0\nLASTSAVE"), "[1 0], " + at_start);
  EXPECT_EQ(Field(*this, "rdb_changes_since_last_save"), "3");
  EXPECT_EQ(Ask("CONFIG GET dir dbfilename"), R"(["dbfilename" "dump.rdb" "dir" "/db"])");
  EXPECT_EQ(Ask("SAVE"), "OK");
  EXPECT_EQ(KeysOfSnapshot(fs), "0/a 0/b 15/c");
  const std::string saved_at = Ask("LASTSAVE");
  EXPECT_GT(saved_at, at_start);
  EXPECT_EQ(Field(*this, "rdb_changes_since_last_save") + Field(*this, "rdb_saves"), "01");
  Ask("SET d 4");
  Pass(5000);
  CutPower();
  EXPECT_EQ(Ask("LASTSAVE"), saved_at);
  EXPECT_EQ(Field(*this, "rdb_last_save_time"), saved_at);
  EXPECT_NE(Field(*this, "rdb_changes_since_last_save"), "0");
}

SIM_TEST(SavingTest, EachBackgroundSaveChangesLastSaveAndShowsAtOnce) {
  std::string keys;
  for (const std::string key : {"a", "b", "c"}) {
    const std::string before = Ask("LASTSAVE");
    EXPECT_THAT(Ask("SET " + key + " 1\nBGSAVE SCHEDULE\nINFO persistence"),
                testing::AllOf(HasSubstr(kStarted), HasSubstr("rdb_bgsave_in_progress:1")));
    AwaitSave(*this);
    EXPECT_GT(Ask("LASTSAVE"), before);
    EXPECT_LE(std::stoull(Ask("LASTSAVE")), world.clock().WallMicros() / 1'000'000);
    keys += (keys.empty() ? "0/" : " 0/") + key;
    EXPECT_EQ(KeysOfSnapshot(fs), keys);
  }
}

SIM_TEST(SavingTest, ASlowSaveReadsOneSnapshotAndDelaysOnlyItsClients) {
  StoreZeros(*this, "a", 1);
  Ask("SET z 1");
  bool passes = true;
  HoldSaves(*this, passes);
  std::vector<RespClient> savers;
  savers.reserve(5);
  savers.emplace_back(Connect()).Send("SAVE");
  Pass(10);
  EXPECT_EQ(Ask("DEL z\nSET later 1\nBGSAVE"), "1, OK, -ERR Background save already in progress");
  passes = true;
  EXPECT_EQ(savers[0].Read(), "OK");
  EXPECT_EQ(KeysOfSnapshot(fs), "0/a 0/z");

  passes = false;
  settings.deadline = service::kSecond;
  savers[0].Send("SAVE");
  Pass(10);
  Ask("SET last 1");
  for (int i = 0; i < 4; ++i) savers.emplace_back(Connect()).Send("SAVE");
  Pass(2000);
  EXPECT_EQ(Ask("BEACH.FLUSH"), "OK");
  passes = true;
  for (RespClient& saver : savers) EXPECT_EQ(saver.Read(), "OK");
  EXPECT_EQ(KeysOfSnapshot(fs), "0/a 0/last 0/later");
  EXPECT_EQ(Field(*this, "rdb_saves"), "3");
  fs.BeforeChanges(nullptr);
}

SIM_TEST(SavingTest, ARequestOvertakesTheSaveOfAPoint) {
  bool passes = true;
  HoldSaves(*this, passes);
  const std::string before = Ask("LASTSAVE");
  Ask("SET a 1\nCONFIG SET save \"1 1\"");
  Pass(3000);
  EXPECT_EQ(Field(*this, "rdb_bgsave_in_progress"), "1");
  EXPECT_EQ(Ask("SET b 1\nBGSAVE"), std::string("OK, ") + kStarted);
  passes = true;
  for (int i = 0; i < 1000 && Ask("LASTSAVE") == before; ++i) Pass();
  EXPECT_EQ(KeysOfSnapshot(fs), "0/a 0/b");
  EXPECT_EQ(Field(*this, "rdb_saves") + Field(*this, "rdb_last_bgsave_status"), "1ok");
  fs.BeforeChanges(nullptr);
}

SIM_TEST(SavingTest, TransactionsScriptsAndConfigCannotMisleadAJob) {
  EXPECT_EQ(Ask("MULTI\nBGSAVE\nSET a 1\nEXEC"),
            "OK, QUEUED, QUEUED, [Background saving scheduled OK]");
  AwaitSave(*this);
  EXPECT_EQ(KeysOfSnapshot(fs), "0/a");
  RespClient client = Connect();
  EXPECT_EQ(AskBrief(client, "MULTI\nSAVE\nEXEC"), "OK, -ERR, -EXECABORT");
  for (const char* line :
       {"EVAL \"return redis.call('save')\" 0", "EVAL \"return redis.call('bgsave')\" 0",
        "BGREWRITEAOF", "CONFIG SET dir /other", "CONFIG SET redis-dir /other",
        "CONFIG SET dbfilename CURRENT", "CONFIG SET save 60"})
    EXPECT_EQ(AskBrief(client, line), "-ERR") << line;
  EXPECT_EQ(client.Ask("CONFIG SET dir /db dbfilename dump.rdb"), "OK");
  EXPECT_EQ(Field(*this, "rdb_saves"), "1");
}

TEST(SavingTest, APowerCutAtAnyStepLeavesAWholeFileThatIsNotAheadOfTheDatabase) {
  for (const NameFate names : {NameFate::kLost, NameFate::kKept}) {
    bool is_acknowledged = false;
    for (std::uint64_t steps = 0; !is_acknowledged && !HasFailure(); ++steps) {
      SCOPED_TRACE(steps);
      OnNewServer([&](SimServer& sim) {
        ASSERT_EQ(sim.Ask("SET a 1\nSAVE\nBEACH.DURABILITY BUFFERED\nSET b 1"), "OK, OK, OK, OK");
        const std::vector<std::string> before = *sim.fs.List("/db");
        sim.fs.FreezeAfter(steps);
        is_acknowledged = sim.Ask("SAVE") == "OK";
        sim.fs.Freeze();
        sim.server.reset();
        sim.fs.Heal();
        sim.disk.CutPower({.names = names}, 1);
        sim.Start();
        const std::string keys = KeysOfSnapshot(sim.fs);
        EXPECT_THAT(keys, testing::AnyOf(is_acknowledged ? "0/a 0/b" : "0/a", "0/a 0/b"));
        EXPECT_TRUE(keys == "0/a" || sim.Ask("EXISTS b") == "1");
        const std::vector<std::string> after = *sim.fs.List("/db");
        for (const std::string& name : after) {
          EXPECT_TRUE(name.find(".rdb") == std::string::npos ||
                      std::ranges::count(before, name) > 0)
              << name << " is left over";
        }
      });
    }
  }
}

SIM_TEST(SavingTest, ASnapshotLeavesTheDatabaseItsReserveAndKeepsThePreviousFile) {
  settings.write_buffer = 1u << 20;
  settings.raft_log_size = 0;
  const std::uint64_t reserve = 3 * service::LowSpaceMark(settings);
  EXPECT_EQ(Ask("CONFIG SET job-queues q*"), "OK");
  EXPECT_EQ(Ask("SET a 1\nSAVE"), "OK, OK");
  const std::string saved_at = Ask("LASTSAVE");
  for (const char* key : {"b", "c", "d", "e"}) StoreZeros(*this, key, 1);
  Pass(2000);
  fs.LimitSpace(reserve + (3u << 20));
  std::uint64_t least_free = UINT64_MAX;
  fs.BeforeChanges([&](const FileCall& call) {
    if (WritesSnapshot(call)) least_free = std::min(least_free, *fs.FreeSpace("/db") - call.size);
  });
  EXPECT_THAT(Ask("SAVE"), HasSubstr("free disk space"));
  fs.BeforeChanges(nullptr);
  EXPECT_THAT(least_free, testing::AllOf(testing::Ge(reserve), testing::Lt(reserve + (2u << 20))));
  EXPECT_GT(*fs.FreeSpace("/db"), reserve + (2u << 20));
  EXPECT_EQ(Ask("BGSAVE"), kStarted);
  AwaitSave(*this);
  EXPECT_EQ(Field(*this, "rdb_last_bgsave_status") + Field(*this, "rdb_saves_consecutive_failures"),
            "err2");
  EXPECT_THAT(logged, HasSubstr("saving /db/dump.rdb has failed"));
  EXPECT_EQ(KeysOfSnapshot(fs), "0/a");
  EXPECT_EQ(Ask("SET f 1\nLASTSAVE"), "OK, " + saved_at);

  fs.LimitSpace(reserve / 2);
  EXPECT_EQ(Ask("DEL b c d e\nSAVE"), "4, OK") << "a small file fits below the reserve";
  EXPECT_EQ(Field(*this, "rdb_last_bgsave_status"), "ok");
  fs.LimitSpace(0);
  EXPECT_THAT(Ask("SAVE"), StartsWith("-ERR"));
  EXPECT_EQ(KeysOfSnapshot(fs), "0/a 0/f");
}

SIM_TEST(SavingTest, PointsNeedTimeAndChangesAndTakeATwentiethOfTheTime) {
  Ask("SET a 1");
  Pass(10'000);
  EXPECT_EQ(KeysOfSnapshot(fs), "(absent)");
  EXPECT_EQ(Ask("CONFIG SET save \"20 1 5 3\"\nCONFIG GET save"), R"(OK, ["save" "20 1 5 3"])");
  Pass(8000);
  EXPECT_EQ(KeysOfSnapshot(fs), "(absent)");
  Pass(4000);
  EXPECT_EQ(KeysOfSnapshot(fs), "0/a");
  Pass(60'000);
  EXPECT_EQ(Field(*this, "rdb_saves"), "1");

  fs.BeforeChanges([this](const FileCall& call) {
    if (WritesSnapshot(call)) Pass(2000);
  });
  Ask("CONFIG SET save \"1 1\"");
  for (int second = 0; second < 120; ++second, Pass(1000)) Ask("INCR a");
  EXPECT_THAT(Field(*this, "rdb_saves"), testing::AnyOf("3", "4"));
  Ask("CONFIG SET save \"\"");
  AwaitSave(*this);
  const std::string saves = Field(*this, "rdb_saves");
  Ask("INCR a");
  Pass(60'000);
  EXPECT_EQ(Field(*this, "rdb_saves"), saves);
}

SIM_TEST(SavingTest, OnASmallVolumeTheFileAndItsCopyMayTakeHalfOfTheFreeSpace) {
  StoreZeros(*this, "a", 3);
  fs.LimitSpace(5u << 20);
  EXPECT_THAT(Ask("SAVE"), HasSubstr("free disk space"));
  fs.LimitSpace(10u << 20);
  EXPECT_EQ(Ask("SAVE"), "OK");
  settings.starts_like_redis = true;
  settings.appendonly = service::kAppendOnlyYes;
  fs.LimitSpace(10u << 20);
  EXPECT_THAT(Ask("SAVE"), HasSubstr("free disk space"));
  fs.LimitSpace(14u << 20);
  EXPECT_EQ(Ask("SAVE"), "OK");
}

TEST(SavingTest, AStopSavesAsRedisWouldAndClosesTheConnectionOfShutdownAfterwards) {
  const struct {
    bool starts_like_redis;
    const char* points;
    service::AppendOnly appendonly;
    std::string command;  // empty for SIGTERM
    bool saves;
  } kCases[] = {{false, "", service::kAppendOnlyAuto, "", false},
                {false, "", service::kAppendOnlyYes, "SHUTDOWN", false},
                {false, "", service::kAppendOnlyAuto, "SHUTDOWN SAVE", true},
                {true, "3600 1", service::kAppendOnlyNo, "", true},
                {true, "3600 1", service::kAppendOnlyNo, "SHUTDOWN", true},
                {true, "3600 1", service::kAppendOnlyNo, "SHUTDOWN NOSAVE", false},
                {true, "", service::kAppendOnlyNo, "", false},
                {true, "", service::kAppendOnlyYes, "", true},
                {true, "", service::kAppendOnlyYes, "SHUTDOWN NOSAVE", true}};
  for (const auto& c : kCases) {
    SCOPED_TRACE(&c - kCases);
    SimServer sim;
    sim.settings.starts_like_redis = c.starts_like_redis;
    sim.settings.appendonly = c.appendonly;
    ASSERT_TRUE(sim.settings.save_points.Append(c.points).ok());
    sim.Run([&] {
      RespClient writer = sim.Connect(), admin = sim.Connect();
      std::string keys;
      const auto writing = sim.world.scheduler().Spawn("writer", [&] {
        for (int i = 1000; writer.Ask(fmt::format("SET {} 1", i)) == "OK"; ++i, sim.Pass())
          keys += fmt::format("{}0/{}", keys.empty() ? "" : " ", i);
      });
      sim.Pass(5);
      if (!c.command.empty()) admin.Send(c.command);
      sim.Pass(5);
      const auto stopping =
          sim.world.scheduler().Spawn("stop", [&] { EXPECT_TRUE(sim.server->Stop().ok()); });
      EXPECT_EQ(admin.Read(), RespClient::kClosed);
      const std::string at_close = KeysOfSnapshot(sim.fs);
      sim.world.scheduler().Join(stopping);
      sim.world.scheduler().Join(writing);
      EXPECT_EQ(c.command.empty() ? KeysOfSnapshot(sim.fs) : at_close, c.saves ? keys : "(absent)");
    });
  }
}

SIM_TEST(SavingTest, DataThatCannotGoBackFailsEachSaveButNotTheStop) {
  EXPECT_EQ(Ask("BF.ADD seen x\nSAVE"), "1, OK") << "this server has replaced no Redis";
  settings.starts_like_redis = true;
  Ask("SET a 1");
  EXPECT_THAT(Ask("SAVE"), HasSubstr("'seen' in database 0 is a Bloom filter"));
  SetShopRights(*this, {"a"}, {"a"});
  EXPECT_THAT(Ask("AUTH shop till\nSAVE"),
              testing::AllOf(HasSubstr("-ERR"), Not(HasSubstr("seen"))));
  RespClient admin = ConnectAfter(*this, "AUTH root");
  admin.Send("SHUTDOWN SAVE");
  Pass();
  EXPECT_TRUE(server->Stop().ok());
  EXPECT_THAT(admin.Read(), HasSubstr("has stopped, but its save has failed: 'seen'"));
  EXPECT_EQ(KeysOfSnapshot(fs), "0/seen");
}

SIM_TEST(SavingTest, TheFileSuitsTheProgramThatTheServerHasReplaced) {
  Ask("HSETEX ttls EX 900 FIELDS 1 f v\nXADD once IDMP p 1 * f v\nJSON.SET json $ 1\nBF.ADD bloom "
      "x");
  Connect().AskWords({"XADD", "long", "*", "f", std::string(16'378, 'x')});
  const struct {
    service::SaveFor save_for;
    bool has_valkey_name;
    const char* predecessor;
    const char* outcome;  // the product, and the keys that it cannot load
  } kCases[] = {{service::kSaveForAuto, false, "", "redis bloom"},
                {service::kSaveForAuto, false, "redis 7.2.4", "redis bloom long once ttls"},
                {service::kSaveForAuto, false, "redis 7.4.0", "redis bloom long once"},
                {service::kSaveForAuto, false, "redis 8.10.1", "redis bloom"},
                {service::kSaveForAuto, false, "valkey 8.1.0", "valkey bloom long once ttls"},
                {service::kSaveForAuto, false, "valkey 9.1.0", "valkey bloom once"},
                {service::kSaveForAuto, true, "redis 7.2.4", "valkey bloom once"},
                {service::kSaveForRedis, true, "valkey 8.1.0", "redis bloom"},
                {service::kSaveForBeachDb, true, "valkey 8.1.0", "redis"}};
  types::SnapshotRecords records(db());
  for (const auto& c : kCases) {
    server::SaveTarget target(
        {.save_for = c.save_for, .starts_like_redis = true, .has_valkey_name = c.has_valkey_name},
        c.predecessor);
    std::string outcome = target.product() == rdb::Product::kRedis ? "redis" : "valkey";
    for (const std::string key : {"bloom", "json", "long", "once", "ttls"}) {
      if (!target.CheckCollection(0, key, records.Open(key)->value()).ok()) outcome += " " + key;
    }
    EXPECT_EQ(outcome, c.outcome) << c.predecessor;
    EXPECT_EQ(target.warnings().contains("json"), c.save_for != service::kSaveForBeachDb);
  }
}

}  // namespace
}  // namespace beachdb::server_test::saving_test
