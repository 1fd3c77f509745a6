// Tests that the space of unreachable bodies comes back, and the keyspace notifications that depend
// on the sweeper.
#include <algorithm>

#include <fmt/format.h>

#include "tests/server/simulated/collection_checks.h"

namespace beachdb::server_test {
namespace {

int CountRecordsBesideOptions(const Db& db) {
  return CountRecords(db, "\xff\xff") - CountRecords(db, kStoredOptionPrefix);
}

SIM_TEST(SweeperTest, EveryWayToLoseAHeadGivesItsBodyBack) {
  for (const char* name : {"kept", "expired", "overwritten", "renamed", "in-range", "deleted"})
    Ask(fmt::format("SADD {}{}", name, Numbers(200)));
  Ask("SELECT 1\nSADD flushed" + Numbers(300) + "\nFLUSHDB");
  Ask("PEXPIRE expired 10\nSET overwritten 1\nMOVE renamed 2\nBEACH.DELRANGE in io\nDEL deleted");
  Pass(20);
  EXPECT_EQ(ExpectSoundCollections(db()).unreachable_bodies, 4u);
  RespClient watcher = Connect();
  watcher.Ask("WATCH expired");
  Pass(2100);
  EXPECT_EQ(service().metrics.bodies_swept, 4u);
  EXPECT_EQ(ExpectSoundCollections(db()).unreachable_bodies, 0u);
  EXPECT_EQ(CountRecords(db(), types::kBodyPrefix), 400);
  EXPECT_EQ(watcher.Ask("MULTI\nGET overwritten\nEXEC"), R"(OK, QUEUED, ["1"])");

  Ask("FLUSHALL");
  EXPECT_EQ(CountRecordsBesideOptions(db()), 1) << "only the counter of IDs stays";
}

SIM_TEST(SweeperTest, ASweepChecksAgainAndCoversMoreBodiesThanOneRound) {
  std::string commands = "CONFIG SET inline-elements 0";
  for (int i = 0; i < 600; ++i) commands += fmt::format("\nSADD s{} x", i);
  for (int i = 0; i < 600; i += 100) commands += fmt::format("\nSET s{} x", i + 99);
  Ask(commands);
  EXPECT_EQ(Ask("BEACH.SWEEP BODIES 0"), "OK");
  EXPECT_EQ(service().metrics.bodies_swept, 2u);
  Pass(4000);
  EXPECT_EQ(ExpectSoundCollections(db()).collections, 594u);
  EXPECT_EQ(CountRecords(db(), types::kOwnerPrefix), 594);
}

SIM_TEST(SweeperTest, ManyLiveBodiesDoNotDelayTheReturnOfSpace) {
  // The walk over all bodies does not get past these hashes within the test.
  Connect().AskWords(
      {"EVAL", "for i = 1, 6000 do redis.call('hsetex', i, 'ex', 9999, 'fields', 1, 'f', 1) end",
       "0"});
  const std::string small = Numbers(200), large = Numbers(300);
  Ask("SADD lost" + small + "\nSADD old" + large + "\nSET lost 1");
  CutPower();
  Pass(3000);
  EXPECT_EQ(service().metrics.bodies_swept, 1u) << "lost before the restart";
  for (const std::string& loss :
       {"SELECT 1\nSADD flushed" + small + "\nFLUSHDB",
        "SADD in-range" + small + "\nBEACH.DELRANGE in io",
        "SADD expired" + small + "\nEXPIRE expired 9999\nPEXPIRE expired 500",
        "SADD extended" + small + "\nPEXPIRE extended 100\nPEXPIRE extended 1500",
        "SADD overwritten" + large + "\nSET overwritten 1", std::string("SET old 1")}) {
    const std::uint64_t swept = service().metrics.bodies_swept;
    Ask(loss);
    Pass(3000);
    EXPECT_EQ(service().metrics.bodies_swept, swept + 1) << loss.substr(0, 24);
  }
}

SIM_TEST(SweeperTest, LargeStringsUnderFormerNamesCostASweepNothing) {
  Ask("CONFIG SET inline-elements 0\nSADD a x\nSADD b x");
  const std::string large(3u << 20, 'v');
  Connect().AskWords({"MSET", "a", large, "b", large});
  EXPECT_EQ(Ask("BEACH.SWEEP BODIES 0"), "OK");
  EXPECT_EQ(service().metrics.bodies_swept, 2u);
}

SIM_TEST(SweeperTest, DeletingAFewLargeElementsDoesNotReadThem) {
  Connect().AskWords({"HSET", "h", "field", std::string(2u << 20, 'v')});
  Ask("BEACH.FLUSH");
  CutPower();
  EXPECT_EQ(Ask("DEL h"), "1");
  EXPECT_EQ(service().metrics.writes_deferred, 0u);
  EXPECT_EQ(CountRecords(db(), types::kBodyPrefix), 0);
}

SIM_TEST(SweeperTest, ASmallValueLimitDoesNotKeepACollectionInItsHead) {
  Ask("CONFIG SET max-value-size 1kb");
  RespClient client = Connect();
  EXPECT_EQ(client.AskWords({"HSET", "h", "a", std::string(3000, 'v')}), "1");
  EXPECT_EQ(client.AskWords({"HSET", "h", "b", std::string(3000, 'v')}), "1");
  EXPECT_THAT(client.AskWords({"HSET", "h", "c", std::string(40'000, 'v')}),
              HasSubstr("max-value-size"));
}

SIM_TEST(SweeperTest, AnUnreadableHeadKeepsItsBodyAndDoesNotStopTheSweep) {
  // EXPIRE moves the head of `a` to the newest table, which holds nothing else.
  Ask("CONFIG SET inline-elements 0\nSADD a x\nBEACH.FLUSH\nEXPIRE a 9999\nBEACH.FLUSH");
  CutPower();
  const auto names = fs.List("/db");
  std::string newest;
  for (const std::string& name : *names) {
    if (name.ends_with(".sst")) newest = std::max(newest, name);
  }
  fs.Inject({.ops = {FileOp::kRead}, .name = newest});
  ASSERT_THAT(Ask("SCARD a"), StartsWith("-ERR"));
  EXPECT_EQ(Ask("SADD b x\nSET b 1"), "1, OK");
  Pass(4000);
  EXPECT_EQ(service().metrics.bodies_swept, 1u);
  EXPECT_THAT(logged, HasSubstr("the sweeper cannot read"));
  EXPECT_EQ(logged.find("the sweeper cannot read"), logged.rfind("the sweeper cannot read"));
  fs.Heal();
  EXPECT_EQ(Ask("SMEMBERS a"), R"(["x"])");
}

SIM_TEST(SweeperTest, TheCheckerFindsDamagedOwnersAndCounts) {
  Ask("CONFIG SET inline-elements 0\nSADD s x y");
  const auto problems_after = [&](const BatchBuilder& damage) {
    EXPECT_TRUE(damage.WriteTo(db()).ok());
    return Ask("BEACH.VERIFY");
  };
  EXPECT_THAT(problems_after({}), HasSubstr("\"problems\" []"));
  EXPECT_THAT(problems_after(BatchBuilder().Put(types::BodyKey(7) + "m", "")),
              HasSubstr("body 7 has no owner"));
  EXPECT_THAT(problems_after(BatchBuilder().Put(types::OwnerKey(7), "s")),
              HasSubstr("beyond the counter"));
  EXPECT_THAT(problems_after(BatchBuilder().DeleteRange(types::BodyKey(1), types::BodyKey(2))),
              HasSubstr("the set 's' is damaged"));
  EXPECT_THAT(problems_after(BatchBuilder().Put(types::OwnerKey(1), "t")),
              HasSubstr("does not name it"));
}

// Returns the events that have arrived, as "event key" separated by commas.
std::string TakeKeyEvents(RespClient& subscriber) {
  std::string events;
  while (subscriber.HasReply()) {
    std::string event = subscriber.Read();
    std::erase(event, '"');
    const std::size_t name = event.rfind("__:") + 3;
    events += (events.empty() ? "" : ", ") + event.substr(name, event.size() - name - 1);
  }
  return events;
}

SIM_TEST(KeyEventsTest, OnlyKeysThatReachTheirExpiryAreAnnouncedAndEachOnce) {
  Ask("SET older 1 PX 5000");
  RespClient subscriber = Connect();
  subscriber.Ask("PSUBSCRIBE __keyevent*");
  Ask("CONFIG SET notify-keyspace-events Ex");
  for (const char* key : {"due", "deleted", "persisted", "replaced", "extended", "renamed"})
    Ask(fmt::format("SET {} 1 PX 100", key));
  Ask("DEL deleted\nPERSIST persisted\nSET replaced 2\nPEXPIRE extended 300\nRENAME renamed name");
  Ask("PEXPIRE name 200\nSELECT 3\nSET flushed 1 PX 100\nFLUSHDB\nRPUSH list x\nPEXPIRE list 400");
  Pass(6000);
  EXPECT_EQ(TakeKeyEvents(subscriber),
            "expired due, expired name, expired extended, expired list, expired older");
  EXPECT_EQ(CountRecords(db(), "\xff\xffx") + CountRecords(db(), "\xff\xffy"), 0);

  Ask("SET later 1 PX 99999\nCONFIG SET notify-keyspace-events \"\"");
  Pass(200);
  EXPECT_EQ(CountRecordsBesideOptions(db()), 0) << "the index goes when the events are off";
}

SIM_TEST(KeyEventsTest, AKeyThatAnotherOneReplacesIsNew) {
  RespClient subscriber = Connect();
  Ask("MSET a 1 b 2 c 3 d 4\nSADD e x\nSADD f x\nCONFIG SET notify-keyspace-events En");
  subscriber.Ask("PSUBSCRIBE __keyevent*");
  Ask("RENAME a b\nCOPY b c REPLACE\nCOPY e d REPLACE\nSET b 5");
  Connect().AskWords({"EVAL", R"lua(
    for _, key in ipairs{'c', 'f'} do
      redis.call('RESTORE', key, 0, redis.call('DUMP', 'b'), 'REPLACE')
    end)lua",
                      "0"});
  Pass();
  EXPECT_EQ(TakeKeyEvents(subscriber), "new b, new c, new d, new c, new f");
}

SIM_TEST(KeyEventsTest, AnIndexingThatFailsReleasesItsSnapshotAndStartsAgain) {
  Ask("EVAL \"for n = 1, 60000 do redis.call('SET', 'cache:' .. n, 1, 'EX', 3600) end\" 0");
  Ask("CONFIG SET notify-keyspace-events Ex");
  Pass(1100);
  const std::uint64_t began_ms = shard().indexing_pass.began_ms();
  ASSERT_NE(began_ms, 0u);
  FailBatches(1000);
  Pass(5000);
  EXPECT_NE(shard().indexing_pass.began_ms(), began_ms);
  fs.Heal();
  Pass(60'000);
  EXPECT_EQ(CountRecords(db(), types::kExpiryByKeyPrefix), 60'000);
  EXPECT_EQ(db().GetStats().snapshots, 0u);
}

SIM_TEST(KeyEventsTest, AKeyThatExpiresBeforeItIsIndexedIsAnnouncedOnce) {
  Ask("EVAL \"for n = 1, 60000 do redis.call('SET', 'cache:' .. n, 1, 'EX', 3600) end\" 0");
  for (const char* key : {"untouched", "deleted", "rewritten", "persisted"})
    Ask(fmt::format("SET session:{} 1 PX 100", key));
  Ask("SET session:earlier 1 PX 1");
  Pass(2);
  RespClient subscriber = Connect();
  subscriber.Ask("PSUBSCRIBE __keyevent*");
  Ask("CONFIG SET notify-keyspace-events Ex\nDEL session:deleted\nPERSIST session:persisted");
  Pass(1100);
  ASSERT_NE(shard().indexing_pass.began_ms(), 0u);
  Ask("BEACH.COMPACT\nSET session:rewritten 2\nSET session:rewritten 3");
  Pass(5000);
  EXPECT_EQ(TakeKeyEvents(subscriber), "expired session:rewritten, expired session:untouched");
  EXPECT_EQ(db().GetStats().snapshots, 0u);
  // The server must also be able to close its database during a pass.
  Ask("CONFIG SET notify-keyspace-events \"\"\nCONFIG SET notify-keyspace-events Ex");
}

SIM_TEST(KeyEventsTest, AnExpiryIsAnnouncedBeforeTheKeyIsWrittenAgainAndAfterARestart) {
  RespClient subscriber = Connect();
  subscriber.Ask("PSUBSCRIBE __keyevent*");
  Ask("CONFIG SET notify-keyspace-events E$xn\nSET k 1 PX 1");
  Pass(2);
  Ask("SET k 2 PX 500");
  Pass(2);
  EXPECT_EQ(TakeKeyEvents(subscriber), "new k, set k, expired k, new k, set k");
  CutPower();
  RespClient again = Connect();
  again.Ask("PSUBSCRIBE __keyevent*");
  Pass(600);
  EXPECT_EQ(TakeKeyEvents(again), "expired k");
}

// Returns the events of `command` when the key k holds nothing, a string and a list.
std::string EventsForEachOldValue(SimServer& sim, const std::string& command) {
  std::string events;
  for (const char* old : {"DEL k", "SET k 1 PXAT 4000000000000", "RPUSH k 1"}) {
    sim.Ask(fmt::format("FLUSHALL\nSET s 1\nRPUSH l 1\nSADD t 1\nGEOADD z 1 1 a\n{}", old));
    RespClient subscriber = sim.Connect();
    subscriber.Ask("PSUBSCRIBE __keyevent*");
    sim.Ask(command);
    sim.Pass();
    events += "[" + TakeKeyEvents(subscriber) + "]";
  }
  return events;
}

SIM_TEST(KeyEventsTest, WritesThatChangeNoBitAndNoTimeHaveTheEventsOfRedis) {
  Ask("CONFIG SET notify-keyspace-events EA");
  EXPECT_EQ(EventsForEachOldValue(*this, "GETEX k PXAT 4000000000000"), "[][expire k][]");
  EXPECT_EQ(EventsForEachOldValue(*this, "GETEX s PERSIST"), "[][][]");
  EXPECT_EQ(EventsForEachOldValue(*this, "BITFIELD k OVERFLOW FAIL SET u2 80 9 GET u2 0"),
            "[][][]");
  EXPECT_EQ(EventsForEachOldValue(*this, "BITFIELD k INCRBY u8 0 0"), "[setbit k][][]");
}

SIM_TEST(KeyEventsTest, ReplacingAWholeValueIsAnnouncedWithAnyChangeOfItsType) {
  EXPECT_EQ(Ask("CONFIG SET notify-keyspace-events Eco"), "OK");
  const auto expect = [&](const std::string& events, const std::vector<std::string>& commands) {
    for (const std::string& command : commands)
      EXPECT_EQ(EventsForEachOldValue(*this, command), events) << command;
  };
  const auto restore = [](const char* key) {
    return fmt::format(
        R"lua(EVAL "redis.call('restore', 'k', 0, redis.call('dump', '{}'), 'replace')" 0)lua",
        key);
  };
  const std::string same = "[overwritten k]", other = "[overwritten k, type_changed k]";
  expect("[]" + same + other, {"SET k v", "SETEX k 9 v", "MSET k v", "BITOP OR k s", "RENAME s k",
                               "COPY s k REPLACE", restore("s")});
  expect("[]" + other + same, {"SORT l STORE k", "RENAME l k", "COPY l k REPLACE", restore("l")});
  expect("[]" + other + other,
         {"SUNIONSTORE k t", "ZRANGESTORE k z 0 -1", "GEORADIUS z 1 1 9 km STORE k"});
  expect("[][][]", {"INCR k", "APPEND k x", "RPUSH k x", "SET k v NX", "SET k v PXAT 1",
                    "RENAME k k", "COPY s k", "SUNIONSTORE k none"});
  EXPECT_EQ(Ask("SET k old\nGETSET k new"), R"(OK, "old")");
}

}  // namespace
}  // namespace beachdb::server_test
