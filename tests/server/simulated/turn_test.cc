// Tests a turn of the sequencer whose batch is written, is refused, or has an unknown outcome.
#include <vector>

#include <fmt/format.h>

#include "tests/server/simulated/sim_server.h"

namespace beachdb::server_test {
namespace {

// Makes the commands run in one turn, in the given order. Returns the first word of each reply.
std::string InOneTurn(SimServer& sim, const std::vector<std::string>& commands,
                      const Fault* fault = nullptr) {
  sim.log.HoldTurns();
  RespClient before = sim.Connect();
  before.Send("DEL nothing");
  std::vector<RespClient> clients;
  for (const std::string& command : commands) {
    sim.Pass();
    clients.emplace_back(sim.Connect()).Send(command);
  }
  sim.Pass();
  if (fault != nullptr) sim.fs.Inject(*fault);
  sim.log.Release();
  std::string words;
  for (RespClient& client : clients) {
    const std::string reply = client.Read();
    words += (words.empty() ? "" : " ") + reply.substr(0, reply.find(' '));
  }
  return words;
}

// GETEX runs in the sequencer, like a GET that follows a write in the same pipeline.
const std::vector<std::string> kExample = {
    "INCR n", "INCR n", "SET lock c NX PX 30000", "SET lock d NX PX 30000", "GETEX n", "SET x 1"};
const Fault kFullDisk{.ops = {FileOp::kAllocate}, .name = "RESERVE", .code = Code::kNoSpace};

SIM_TEST(TurnTest, CommandsSeeThoseBeforeThemAndShareOneSync) {
  Ask("SET n 7");
  const std::uint64_t syncs = db().GetStats().wal_syncs;
  EXPECT_EQ(InOneTurn(*this, kExample), "8 9 OK nil \"9\" OK");
  EXPECT_EQ(db().GetStats().wal_syncs, syncs + 1);
  CutPower();
  EXPECT_EQ(Ask("MGET n lock x"), R"(["9" "c" "1"])");
}

SIM_TEST(TurnTest, OnAFullDiskWritesAreRefusedAndNobodyHasSeenThem) {
  Ask("MSET n 7 old 1\nBEACH.FLUSH");
  EXPECT_EQ(InOneTurn(*this, kExample, &kFullDisk),
            "-TRYAGAIN -TRYAGAIN -TRYAGAIN -TRYAGAIN \"7\" -TRYAGAIN");
  EXPECT_THAT(Ask("WATCH n\nMULTI\nINCR n\nEXEC"),
              StartsWith("OK, OK, QUEUED, -TRYAGAIN no space"));
  EXPECT_EQ(InOneTurn(*this, {"SET x 1", "DEL old", "GETEX x"}), "-TRYAGAIN 1 nil");
  EXPECT_THAT(Ask("BEACH.DELRANGE a b\nINFO engine"), HasSubstr("the disk is full"));
  EXPECT_TRUE(service().ready());
  fs.Heal();
  EXPECT_EQ(Ask("INCR n"), "8");
  EXPECT_TRUE(shard().health.Messages().empty());
}

SIM_TEST(TurnTest, AfterAFailedSyncWritersDoNotKnowAndReadsGoOn) {
  Ask("SET n 7 PX 99999");  // The first TTL starts a new log, which has a sync of its own.
  const Fault failed{.ops = {FileOp::kSync}, .name = ".wal", .times = 1};
  EXPECT_EQ(InOneTurn(*this, kExample, &failed),
            "-UNKNOWN -UNKNOWN -UNKNOWN -TRYAGAIN -TRYAGAIN -UNKNOWN");
  EXPECT_THAT(Ask("INCR n"), StartsWith("-TRYAGAIN shut down: beachd needs a restart"));
  EXPECT_THAT(Ask("DEL x"), StartsWith("-TRYAGAIN")) << "a restart may bring the key back";
  EXPECT_EQ(Ask("GET n"), "\"7\"");
  EXPECT_FALSE(service().ready());
  EXPECT_THAT(logged, HasSubstr("needs a restart"));
}

SIM_TEST(TurnTest, AFailedAppendIsUnknownAndGotOver) {
  Ask("SET n 7");
  const Fault failed{.ops = {FileOp::kWrite}, .name = ".wal", .times = 1, .code = Code::kNoSpace};
  EXPECT_EQ(InOneTurn(*this, {"INCR n"}, &failed), "-UNKNOWN");
  EXPECT_EQ(Ask("INCR n"), "8");
}

SIM_TEST(TurnTest, ATransactionThatOnlyReadsNeverHasAnUnknownOutcome) {
  for (const auto& [second, error] : {std::pair("GET b", "-TRYAGAIN"), {"INCR b", "-UNKNOWN"}}) {
    log.HoldTurns();
    EXPECT_THAT(Ask(fmt::format("BEACH.DEADLINE 10\nMULTI\nGET a\n{}\nEXEC", second)),
                HasSubstr(fmt::format("QUEUED, QUEUED, {}", error)));
    log.Release();
    Pass();
  }
}

SIM_TEST(TurnTest, ADamagedBlockFailsItsCommandAlone) {
  Ask("MSET a " + std::string(5000, 'a') + " m " + std::string(5000, 'm') + " z 1\nBEACH.FLUSH");
  CutPower();  // A flush may leave its blocks in the cache.
  const std::string table = fmt::format("/db/{:06}.sst", db().GetStats().tables.at(0).number);
  std::string bytes = disk.Contents(table);
  bytes[bytes.find("mmmm") + 100] = '!';
  disk.SetContents(table, bytes);
  EXPECT_EQ(InOneTurn(*this, {"APPEND a b", "DEL z m", "INCR z"}), "5001 -ERR 2");
  EXPECT_THAT(Ask("GET m"), HasSubstr(table));
}

SIM_TEST(TurnTest, NobodySeesOrWaitsForAWriteButWhoSentIt) {
  RespClient writer = Connect();
  log.HoldTurns();
  writer.Send("SET a 1\nGET a\nSET a 2\nGET a\nKEYS *\nDEL a");
  Pass();
  EXPECT_EQ(Ask("GET a\nDBSIZE"), "nil, 0");
  EXPECT_FALSE(writer.HasReply());
  log.Release();
  EXPECT_EQ(writer.Read(6), R"(OK, "1", OK, "2", ["a"], 1)");
}

SIM_TEST(TurnTest, WhoAsksForLessGetsNoSyncUntilSomebodyWantsOne) {
  RespClient hasty = Connect();
  const std::uint64_t syncs = db().GetStats().wal_syncs;
  EXPECT_EQ(hasty.Ask("BEACH.DURABILITY BUFFERED\nSET kept 1"), "OK, OK");
  EXPECT_EQ(db().GetStats().wal_syncs, syncs);
  EXPECT_EQ(hasty.Ask("WAITAOF 1 0 0"), "[1 0]");
  EXPECT_EQ(hasty.Ask("SET lost 1"), "OK");
  EXPECT_EQ(Ask("GET lost"), "\"1\"");
  CutPower();
  EXPECT_EQ(Ask("MGET kept lost"), "[\"1\" nil]");
}

SIM_TEST(TurnTest, ADeadlineRefusesWhatWasNotTakenAndIsUnknownAfterwards) {
  RespClient first = Connect(), second = Connect(), watcher = Connect();
  log.HoldTurns();
  first.Send("SET taken 1");
  Pass();
  EXPECT_EQ(second.Ask("BEACH.DEADLINE 50\nSET withdrawn 1"),
            "OK, -TRYAGAIN the deadline has passed");
  EXPECT_THAT(watcher.Ask("WATCH a"), StartsWith("-TRYAGAIN"));
  EXPECT_THAT(first.Read(), StartsWith("-UNKNOWN"));
  log.Release();
  EXPECT_EQ(watcher.Ask("MULTI\nSET a 1\nEXEC"), "OK, QUEUED, nil") << "it has watched nothing";
  EXPECT_EQ(first.Ask("MGET taken withdrawn"), "[\"1\" nil]");
}

SIM_TEST(TurnTest, ABatchThatFailsBeforeTheWalGetsOneMoreAttempt) {
  Ask("SET n 7");
  FailBatches(1);
  EXPECT_EQ(Ask("INCR n\nINCR n"), "8, 9");
  EXPECT_EQ(failed_batches, 1u);
  FailBatches(2);
  EXPECT_THAT(Ask("INCR n\nGET n"), testing::MatchesRegex("-TRYAGAIN .*, \"9\""));
  EXPECT_EQ(Ask("INCR n"), "10");
}

SIM_TEST(TurnTest, AStopLeavesTheBalancerAnswersWhatIsUnderWayAndSyncs) {
  settings.drain_time = service::kSecond;
  RespClient slow = Connect(), late = Connect(), idle = Connect();
  const auto stopper = world.scheduler().Spawn("stop", [&] { EXPECT_TRUE(server->Stop().ok()); });
  Pass();
  EXPECT_FALSE(service().ready());
  EXPECT_EQ(Ask("INCR n"), "1");
  log.HoldTurns();
  slow.Send("BEACH.DURABILITY BUFFERED\nINCR n");
  Pass(1050);
  EXPECT_EQ(late.Ask("INCR n"), RespClient::kClosed);
  EXPECT_EQ(Ask("PING") + idle.Read(), "(closed)(closed)");
  Pass(10'000);
  log.Release();
  EXPECT_EQ(slow.Read(3), "OK, 2, (closed)");
  world.scheduler().Join(stopper);
  CutPower();
  EXPECT_EQ(Ask("GET n"), "\"2\"");
}

SIM_TEST(TurnTest, TheDatabaseIsReplacedUnderAScan) {
  RespClient reader = Connect();
  EXPECT_EQ(reader.Ask("SET a new\nBEACH.CHECKPOINT /db/next\nSET a old\nBEACH.OPEN a b"),
            "OK, OK, OK, 1");
  EXPECT_FALSE(shard().db.Replace("nothing").ok());
  ASSERT_TRUE(shard().db.Replace("next").ok());
  EXPECT_EQ(reader.Ask("GET a\nBEACH.NEXT 1 9"), R"("new", [["a" "old" 0]])");
  CutPower();
  EXPECT_EQ(Ask("GET a"), "\"new\"");
}

SIM_TEST(TurnTest, ATurnEndsWhenItHasReadEnough) {
  KeepStringsWhole();
  Ask("SETRANGE large 900000 x");
  const auto syncs_beside = [&](const std::string& read) {
    const std::uint64_t before = db().GetStats().wal_syncs;
    InOneTurn(*this, {"INCR n", read, read, read, read, read, "INCR n"});
    return db().GetStats().wal_syncs - before;
  };
  EXPECT_EQ(syncs_beside("SETNX n 1"), 1u);
  EXPECT_EQ(syncs_beside("SET large 1 IFEQ 2"), 2u);
}

SIM_TEST(TurnTest, ADurableWriteThatChangesNothingSyncsTheWritesBeforeIt) {
  Ask("SET token secret\nBEACH.DURABILITY BUFFERED\nDEL token");
  EXPECT_EQ(Ask("DEL token"), "0");
  const std::uint64_t syncs = db().GetStats().wal_syncs;
  EXPECT_EQ(Ask("DEL token"), "0");
  EXPECT_EQ(db().GetStats().wal_syncs, syncs) << "nothing was left to sync";
  CutPower();
  EXPECT_EQ(Ask("GET token"), "nil");
}

}  // namespace
}  // namespace beachdb::server_test
