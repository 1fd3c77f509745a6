// Tests that a standalone server keeps its stored options, and how its flags change them.
#include <cstddef>
#include <string>
#include <string_view>

#include "daemon/flag_file.h"
#include "raft_store/member_directory.h"
#include "reports/metric_export.h"
#include "tests/server/simulated/sim_server.h"

namespace beachdb::server_test::stored_options_test {
namespace {

using service::OptionMap;

constexpr const char* kFlagFile = "/db/BEACHD-FLAGS";

OptionMap UnusualValues() {
  return {{"maxmemory", "1"},
          {"maxmemory-policy", "allkeys-lru"},
          {"maxmemory-databases", "1"},
          {"job-queues", "rq"},
          {"job-queues-hold", "1m"},
          {"job-queues-trust-close", "no"},
          {"notify-keyspace-events", "xE"},
          {"stream-idmp-duration", "7"},
          {"stream-idmp-maxsize", "8"}};
}

service::Settings SettingsWith(const OptionMap& flags) {
  service::Settings settings{.dir = "/db", .bind = "sim", .memory = 8u << 20, .read_threads = 2};
  for (const auto& [name, value] : flags)
    EXPECT_TRUE(service::FindSetting(name).value()->Set(settings, value).ok());
  return settings;
}

void RestartWith(SimServer& sim, const OptionMap& flags) {
  sim.settings = SettingsWith(flags);
  sim.CutPower();
}

std::string InForce(SimServer& sim, const std::string& name) {
  const std::string reply = sim.Ask("CONFIG GET " + name);
  const std::size_t begin = name.size() + std::string_view(R"(["" ")").size();
  return reply.substr(begin, reply.size() - begin - 2);
}

// Returns whether a string in database 0 survives the rounds of the evictor.
bool KeepsDurableKey(SimServer& sim) {
  sim.Ask("SET durable text");
  sim.Pass(2500);
  return sim.Ask("EXISTS durable") == "1";
}

SIM_TEST(StoredOptionsTest, ConfigSetSurvivesAPowerCutAndFlushAll) {
  for (const auto& [name, value] : UnusualValues()) {
    ASSERT_EQ(Connect().AskWords({"CONFIG", "SET", name, value}), "OK");
    CutPower();
  }
  Ask("FLUSHALL");
  CutPower();
  for (const auto& [name, value] : UnusualValues()) EXPECT_EQ(InForce(*this, name), value);
  EXPECT_TRUE(KeepsDurableKey(*this));
  EXPECT_THAT(Ask("XADD s IDMP p 1 * f v\nXINFO STREAM s"),
              HasSubstr(R"("idmp-duration" 7 "idmp-maxsize" 8)"));
}

SIM_TEST(StoredOptionsTest, EveryFormOfConfigSetIsStored) {
  EXPECT_EQ(Ask("CONFIG SET slow-request 1s MAXMEMORY_DATABASES 3"), "OK");
  EXPECT_EQ(Ask("MULTI\nCONFIG SET job-queues rq\nEXEC"), "OK, QUEUED, [OK]");
  EXPECT_THAT(Ask("CONFIG SET maxmemory-databases 4 slow-request x"), StartsWith("-ERR"));
  EXPECT_EQ(InForce(*this, "slow-request"), "1s");
  CutPower();
  EXPECT_EQ(InForce(*this, "maxmemory-databases"), "3");
  EXPECT_EQ(InForce(*this, "job-queues"), "rq");
}

SIM_TEST(StoredOptionsTest, OnlyAChangedFlagActsAndTheStatusNamesTheOthers) {
  OptionMap flags = UnusualValues();
  RestartWith(*this, flags);
  EXPECT_THAT(Ask("INFO"), testing::Not(HasSubstr("differ from the flags")));
  Ask("CONFIG SET maxmemory-databases 2 job-queues huey");
  flags["job-queues"] = "";
  RestartWith(*this, flags);
  EXPECT_EQ(InForce(*this, "job-queues"), "");
  const auto names_it = HasSubstr("maxmemory-databases is '2' (the flag is '1')");
  EXPECT_THAT(logged, names_it);
  EXPECT_THAT(Ask("INFO"), names_it);

  flags["maxmemory-databases"] = "3";
  ASSERT_TRUE(server->ReloadFlags(SettingsWith(flags)).ok());
  EXPECT_EQ(InForce(*this, "maxmemory-databases"), "3");
  Ask("CONFIG SET maxmemory-databases 4");
  RestartWith(*this, flags);
  EXPECT_EQ(InForce(*this, "maxmemory-databases"), "4") << "the reload was remembered";
}

SIM_TEST(StoredOptionsTest, RemovedFlagsTurnOffOnlyEvictionAndNotifications) {
  OptionMap flags = UnusualValues();
  RestartWith(*this, flags);
  flags.erase("maxmemory-databases");
  RestartWith(*this, flags);
  EXPECT_TRUE(KeepsDurableKey(*this));
  EXPECT_THAT(service::StatusJson(service()),
              HasSubstr(R"([{"name":"maxmemory-databases","stored":"1","flag":null}])"));
  RestartWith(*this, {});
  OptionMap expected = {
      {"maxmemory", "0"}, {"maxmemory-policy", "noeviction"}, {"notify-keyspace-events", ""}};
  expected.merge(UnusualValues());
  for (const auto& [name, value] : expected) EXPECT_EQ(InForce(*this, name), value);
}

// The file is missing after a restore, and belongs to another database after a join.
SIM_TEST(StoredOptionsTest, WithoutAUsableFileEvenTheStoredDefaultsOverrideTheFlags) {
  int limit = 0;
  const auto expect_no_effect = [&] {
    ASSERT_TRUE(fs.SyncDirectory("/db").ok());
    RestartWith(*this,
                {{"maxmemory", std::to_string(++limit)}, {"maxmemory-policy", "allkeys-lru"}});
    EXPECT_EQ(InForce(*this, "maxmemory"), "0");
    EXPECT_TRUE(KeepsDurableKey(*this));
  };
  ASSERT_TRUE(fs.RemoveFile(kFlagFile).ok());
  expect_no_effect();
  ASSERT_TRUE(server::WriteFlagFile(fs, "/db", {"another database", {}}).ok());
  expect_no_effect();
  ASSERT_TRUE(fs.WriteFileSynced(kFlagFile, "damaged").ok());
  expect_no_effect();
  EXPECT_THAT(logged, HasSubstr("BEACHD-FLAGS: the file is damaged"));
}

SIM_TEST(StoredOptionsTest, TheRecordsAreNoKeys) {
  EXPECT_EQ(Ask("DBSIZE\nKEYS *\nRANDOMKEY"), "0, [], nil");
  EXPECT_FALSE(cluster::HasUserKeys(db()).value());
}

SIM_TEST(StoredOptionsTest, AFlagThatTheDiskRefusesIsInForceAndIsStoredLater) {
  OptionMap flags = UnusualValues();
  flags["maxmemory-databases"] = "0,1";
  RestartWith(*this, flags);
  server.reset();
  settings = SettingsWith(UnusualValues());
  fs.Inject({.ops = {FileOp::kOpen, FileOp::kRename}, .name = ".wal", .code = Code::kNoSpace});
  Start();
  EXPECT_THAT(logged, HasSubstr("storing the flags has failed"));
  EXPECT_EQ(InForce(*this, "maxmemory-databases"), "1");
  fs.Heal();
  Pass(5000);
  EXPECT_EQ(db().Get(service::KeyOfStoredOption("maxmemory-databases")).value(), "1");
}

SIM_TEST(StoredOptionsTest, AFullDiskStoresTheOptionsAndRemembersTheFlags) {
  const std::string value(30'000, 'x');
  ASSERT_EQ(Ask("SET first 1\nBEACH.FLUSH\nSET large " + value), "OK, OK, OK");  // makes a reserve
  fs.LimitSpace(0);
  int keys = 0;
  while (Ask("SET k" + std::to_string(++keys) + " " + value) == "OK") ASSERT_LT(keys, 1000);
  ASSERT_TRUE(server->ReloadFlags(SettingsWith({{"job-queues", "rq"}})).ok());
  EXPECT_EQ(InForce(*this, "job-queues"), "rq");
  EXPECT_EQ(server::ReadFlagFile(fs, "/db").value()->flags, (OptionMap{{"job-queues", "rq"}}));
  EXPECT_EQ(Ask("CONFIG SET job-queues huey"), "OK");
}

TEST(FlagFileTest, EveryChangedOrMissingByteIsNoticed) {
  const server::RememberedFlags flags{"uuid", UnusualValues()};
  const std::string file = server::EncodeFlagFile(flags);
  EXPECT_EQ(server::DecodeFlagFile(file).value(), flags);
  for (std::size_t i = 0; i < file.size(); ++i) {
    std::string damaged = file;
    damaged[i] ^= 1;
    EXPECT_FALSE(server::DecodeFlagFile(damaged).ok()) << i;
    EXPECT_FALSE(server::DecodeFlagFile(file.substr(0, i)).ok()) << i;
  }
}

}  // namespace
}  // namespace beachdb::server_test::stored_options_test
