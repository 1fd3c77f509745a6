#include <filesystem>
#include <fstream>
#include <map>
#include <set>

#include <fmt/format.h>

#include "base/strings.h"
#include "commands/table.h"
#include "tests/server/simulated/sim_server.h"
#include "tests/support/paths.h"

namespace beachdb::server_test {
namespace {

// Returns the lines of each script in tests/server/simulated/commands, by the name of its file.
std::map<std::string, std::vector<std::string>> CommandScripts() {
  std::map<std::string, std::vector<std::string>> scripts;
  for (const auto& entry :
       std::filesystem::directory_iterator(SourceDir() + "/tests/server/simulated/commands")) {
    std::ifstream file(entry.path());
    for (std::string line; std::getline(file, line);)
      scripts[entry.path().filename()].push_back(line);
  }
  return scripts;
}

// Runs the lines of a script in order on one connection. A line has the form COMMAND => REPLY, and
// a reply that ends with ... only has to match up to that point. A reply may write bytes as \xNN.
// "@ N" lets N milliseconds pass.
void RunCommandScript(SimServer& sim, const std::vector<std::string>& lines) {
  RespClient client = sim.Connect();
  for (const std::string& line : lines) {
    if (line.starts_with('@')) sim.Pass(std::stoul(line.substr(1)));
    const std::size_t arrow = line.find(" => ");
    if (arrow == std::string::npos || line.starts_with('#')) continue;
    const std::string reply = client.Ask(line.substr(0, arrow));
    const std::string want = line.substr(arrow + 4);
    EXPECT_TRUE(want.ends_with("...") ? reply.starts_with(want.substr(0, want.size() - 3))
                                      : reply == want || EscapeBytes(reply, 1000) == want)
        << line << "\nbut " << reply;
  }
}

TEST(CommandsTest, EachAnswersAsTheScriptsSay) {
  std::set<const service::CommandSpec*> used;
  for (const auto& script : CommandScripts()) {
    SCOPED_TRACE(script.first);
    SimServer sim;
    sim.Run([&] { RunCommandScript(sim, script.second); });
    for (const std::string& line : script.second)
      used.insert(service::BuiltinCommands().Find(line.substr(0, line.find(' '))));
  }
  for (const service::CommandSpec& spec : service::BuiltinCommands().all())
    EXPECT_TRUE(used.contains(&spec)) << spec.name;
}

SIM_TEST(CommandsTest, KeysStandInTheEngineAsTheyWereSentAndTheClustersAreOutOfReach) {
  ASSERT_TRUE(db().Put("\xff\xff"
                       "cluster",
                       "members")
                  .ok());
  EXPECT_EQ(Ask("FLUSHALL\nSET conch spiral PXAT 4000000000123\nKEYS *"), "OK, OK, [\"conch\"]");
  EXPECT_EQ(Ask(R"(BEACH.DELRANGE d "\xff\xff\xff")"), "OK");
  KeyLookup lookups[] = {{"conch"},
                         {"\xff\xff"
                          "cluster"}};
  db().LookupMany(lookups);
  EXPECT_EQ(lookups[0].value->view(), "spiral");
  EXPECT_EQ(lookups[0].expires_at_ms, 4000000000123u);
  EXPECT_TRUE(lookups[1].value);
}

SIM_TEST(CommandsTest, ACursorGoesOnFromAnyConnectionAndOneThatWasDroppedIsNoEnd) {
  const auto cursor_of = [](const std::string& reply) {
    return reply.substr(2, reply.find('"', 2) - 2);
  };
  EXPECT_EQ(Ask("MSET a 1 b 2 c 3"), "OK");
  const std::string cursor = cursor_of(Ask("SCAN 0 COUNT 2"));
  EXPECT_LT(std::stoull(cursor), std::uint64_t{1} << 53);
  EXPECT_EQ(Ask("SCAN " + cursor), R"(["0" ["c"]])");
  const std::string unused = cursor_of(Ask("SCAN 0 COUNT 2"));
  settings.client_memory = 1u << 20;
  RespClient other = Connect();
  for (int i = 0; i < 200; ++i) other.Ask("SCAN 0 COUNT 1");
  EXPECT_EQ(Ask("SCAN " + unused), R"(["0" ["a" "b" "c"]])");
}

SIM_TEST(CommandsTest, ManyKeysAreEstimatedWhateverWasOverwritten) {
  for (int round = 0; round < 3; ++round) {
    WriteBatch batch;
    for (int i = 0; i < 3000; ++i) ASSERT_TRUE(batch.Put(std::to_string(i), "x").ok());
    ASSERT_TRUE(db().Write(batch).ok() && db().Flush().ok());
  }
  EXPECT_NEAR(*shard().key_counts.Estimate(db(), 0, 500), 3000, 600);
  EXPECT_EQ(Ask("DBSIZE"), "3000");
}

SIM_TEST(CommandsTest, AMessageComesWhenWhatWasWrittenBeforeItIsThere) {
  RespClient listener = Connect(), speaker = Connect();
  listener.Ask("HELLO 3\nSUBSCRIBE tide\nPSUBSCRIBE t?de");
  log.HoldTurns();
  speaker.Send("MULTI\nSET tide low\nPUBLISH tide changed\nEXEC");
  Pass();
  EXPECT_FALSE(listener.HasReply());
  log.Release();
  EXPECT_EQ(listener.Read(2),
            R"(>["message" "tide" "changed"], >["pmessage" "t?de" "tide" "changed"])");
  EXPECT_EQ(listener.Ask("GET tide"), "\"low\"");
  EXPECT_EQ(speaker.Read(4), "OK, QUEUED, QUEUED, [OK 2]");
}

SIM_TEST(CommandsTest, PatternsThatWouldHoldUpWritersAreRefused) {
  RespClient client = Connect();
  const std::string tail(1000, 'a');
  for (const char* head : {"a*", "b*", "c*", "d*"}) client.Ask("PSUBSCRIBE " + (head + tail));
  EXPECT_THAT(client.Ask("PSUBSCRIBE e*" + tail), HasSubstr("the limit is 4 KiB"));
  EXPECT_THAT(client.Ask("PSUBSCRIBE " + tail + "*"), testing::EndsWith(" 5]"));
  client.Ask("PUNSUBSCRIBE a*" + tail);
  EXPECT_THAT(client.Ask("PSUBSCRIBE e*" + tail), testing::EndsWith(" 5]"));
}

SIM_TEST(CommandsTest, AScanHoldsNoValueBetweenItsPages) {
  RespClient client = Connect();
  client.Ask("MSET \"\" 0 a 1 b 2\nBEACH.OPEN \"\" \"\"\nBEACH.OPEN \"\" \"\" REV\nFLUSHDB");
  const std::string pages[] = {R"([["" "0" 0]])", R"([["a" "1" 0]])", R"([["b" "2" 0]])"};
  for (int i = 0; i < 3; ++i) {
    EXPECT_EQ(client.Ask("BEACH.NEXT 1 1"), pages[i]);
    EXPECT_EQ(client.Ask("BEACH.NEXT 2 1"), pages[2 - i]);
    EXPECT_EQ(db().GetStats().iterators, 0u);
  }
  EXPECT_EQ(client.Ask("BEACH.NEXT 1 1\nBEACH.NEXT 2 1"), "[], []");
  EXPECT_EQ(db().GetStats().snapshots, 0u);
}

SIM_TEST(CommandsTest, AColdReadGoesToThePoolAndTheSlowLogExplainsIt) {
  Ask("SET conch spiral\nBEACH.FLUSH");
  CutPower();
  Ask("SET warm 1\nCONFIG SET slow-request 0");
  EXPECT_EQ(Ask("GET warm\nGET conch"), "\"1\", \"spiral\"");
  EXPECT_EQ(service().metrics.reads_from_device, 1u);
  Ask("AUTH default secret");
  const std::string told = Ask("LATENCY DOCTOR");
  EXPECT_THAT(told, testing::AllOf(HasSubstr("GET conch"), HasSubstr(".sst"),
                                   testing::Not(HasSubstr("secret"))));
}

SIM_TEST(CommandsTest, ReadsThatWaitForTheDeviceTogetherGetEachItsOwn) {
  KeepStringsWhole();
  for (int i = 0; i < 24; ++i) Ask(fmt::format("SETRANGE k{} {} x", i, 4999 + i));
  Ask("BEACH.FLUSH");
  CutPower();  // A flush leaves its blocks in the cache.
  std::vector<RespClient> clients;
  for (int i = 0; i < 24; ++i) clients.emplace_back(Connect()).Ask("PING");
  for (int i = 0; i < 24; ++i) clients[i].Send(fmt::format("STRLEN k{0}\nEXISTS no k{0}", i));
  for (int i = 0; i < 24; ++i) EXPECT_EQ(clients[i].Read(2), fmt::format("{}, 1", 5000 + i));
  EXPECT_GT(service().metrics.reads_from_device, 1u);
}

SIM_TEST(CommandsTest, MemoryUsageSpreadsItsSamplesAndCountsEachElementOnce) {
  RespClient client = Connect();
  constexpr int kElements = 200, kSmall = 50, kLargeBytes = 2000;
  for (int i = 1; i <= kElements; ++i) {
    const std::string number = std::to_string(i);
    const std::string element = number + std::string(i > kSmall ? kLargeBytes : 0, 'v');
    client.AskWords({"RPUSH", "list", element});
    client.AskWords({"XADD", "stream", number + "-1", "f", element});
    client.AskWords({"XADD", "burst", "1-" + number, "f", element});
    client.AskWords({"ZADD", "zset", number, element});
    client.AskWords({"SADD", "set", element});
    client.AskWords({"HSET", "hash", number, element});
  }
  constexpr double kBytes = (kElements - kSmall) * kLargeBytes;
  for (const std::string key : {"list", "stream", "burst", "zset", "set", "hash"}) {
    SCOPED_TRACE(key);
    const auto usage = [&](const char* options) {
      return std::stod(client.Ask("MEMORY USAGE " + key + options));
    };
    EXPECT_NEAR(usage(" SAMPLES 0"), kBytes, 0.03 * kBytes);
    EXPECT_NEAR(usage(" SAMPLES 190"), kBytes, 0.08 * kBytes);
    EXPECT_NEAR(usage(""), kBytes, 0.6 * kBytes);
    EXPECT_NE(usage(" SAMPLES 1"), usage(" SAMPLES 0"));
  }
}

}  // namespace
}  // namespace beachdb::server_test
