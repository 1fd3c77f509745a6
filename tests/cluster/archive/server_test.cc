// Tests the archive of a standalone server.
#include <cstdint>
#include <string>
#include <vector>

#include "archive/catalog.h"
#include "archive/mass_deletions.h"
#include "archive/survey.h"
#include "reports/metric_export.h"
#include "tests/cluster/archive/archive_sim.h"
#include "tests/cluster/simulated/scenario_steps.h"

namespace beachdb::cluster_test {
namespace {

Db& ServerDb(ArchiveSim& sim) { return *sim.ShardOf(0).db.Current(); }
std::uint64_t RetainedBytes(ArchiveSim& sim) {
  return ServerDb(sim).GetChangeFeedStats().retained_bytes;
}

void WipeServer(ArchiveSim& sim) {
  sim.Wipe(0);
  sim.node(0).settings.cluster = service::kClusterOff;
}

// Starts a server, and flushes for ten seconds on a disk that has space for small writes, but less
// than the two write buffers that the archive leaves free.
ArchiveStatus WriteOnANearlyFullDisk(ArchiveSim& sim) {
  sim.settings.memory = 16u << 20;
  sim.settings.write_buffer = 4u << 20;
  sim.StartServer();
  for (int flush = 0; flush < 20; ++flush) {
    sim.machine(0).faults().LimitSpace(6u << 20);
    sim.WriteSteps(0, 4);
    EXPECT_TRUE(sim.TryStep(0));
    EXPECT_EQ(ServerDb(sim).Flush().ToString(), "ok");
    sim.Pass(100);
  }
  return sim.ArchiveOf(0);
}

ARCHIVE_TEST(ServerArchiveTest, EveryMomentIsRestoredAcrossBasesAndFlushes) {
  settings.archive_base_interval = 3 * kSecond;
  blob_bytes = 10'000;
  StartServer();
  WriteSteps(0, 80);
  Pass(2000);
  EXPECT_EQ(RestoredSteps(), last_step());
  ExpectOneTimeline(1);
  EXPECT_GE(ArchiveOf(0).bases, 3u);
  EXPECT_EQ(RetainedBytes(*this), 0u);

  Pass(15'000);
  const std::uint64_t requests = ArchiveOf(0).requests;
  Pass(30'000);
  EXPECT_EQ(ArchiveOf(0).requests, requests) << "an idle server has sent a request";
}

ARCHIVE_TEST(ServerArchiveTest, TheMomentBeforeAFlushIsListedAndRestored) {
  StartServer();
  WriteSteps(0, 12);
  ASSERT_EQ(Ask(0, "FLUSHALL"), "OK");
  Restart(0);  // A server without keys still has its database, so it may start.
  ASSERT_TRUE(IsRunning(0));

  SimStore store(bucket, world);
  const archive::LogCatalog catalog(store, Survey().at(0).description.id);
  const std::vector<archive::LogEvent> events = archive::NewestEvents(catalog, 10)->events;
  ASSERT_EQ(events.size(), 1u);
  EXPECT_EQ(archive::EventKindText(events[0]), "flushall");
  EXPECT_EQ(RestoredSteps({.time_ms = events[0].time_ms - 1}), last_step());
  EXPECT_EQ(RestoredSteps(), 0u);
}

ARCHIVE_TEST(ServerArchiveTest, ExpiredAndEvictedKeysAreNoMassDeletion) {
  StartServer();
  ASSERT_EQ(Ask(0, "CONFIG SET notify-keyspace-events Ex"), "OK");
  std::string sets = "PING";
  std::string deletes = "DEL";
  for (int i = 0; i < 600; ++i) {
    sets += fmt::format("\nSET brief{0} v PX 500\nSET lasting{0} v EX 900", i);
    deletes += fmt::format(" lasting{}", i);
  }
  Ask(0, sets);
  Pass(5000);
  std::string cached = "SELECT 1\nMSET";
  for (int i = 0; i < 600; ++i) cached += fmt::format(" cached{} v", i);
  Ask(0, cached + "\nCONFIG SET maxmemory 1 maxmemory-policy allkeys-lru maxmemory-databases 1");
  Pass(100);
  ASSERT_EQ(Ask(0, "SELECT 1\nDBSIZE"), "OK, 0");
  ASSERT_EQ(Ask(0, deletes), "600");
  Pass(2000);
  SimStore store(bucket, world);
  const auto bursts = archive::ReadDeletionBursts({store, Survey().at(0).description.id}).value();
  ASSERT_EQ(bursts.size(), 1u);
  EXPECT_EQ(bursts[0].keys, 600u);
}

ARCHIVE_TEST(ServerArchiveTest, TimeStampsShowNowhere) {
  StartServer();
  const auto seqno = [this] { return ServerDb(*this).GetSnapshot().seqno(); };
  const std::uint64_t before = seqno();
  EXPECT_EQ(Ask(0, "GET a\nDEL a\nPUBLISH c m"), "nil, 0, 0");
  EXPECT_EQ(seqno(), before) << "a turn without writes was stamped";
  EXPECT_EQ(Ask(0, "BEACH.DURABILITY BUFFERED\nSET a 1"), "OK, OK");
  EXPECT_EQ(seqno(), before + 2);
  EXPECT_THAT(Ask(0, "INFO persistence"), HasSubstr("rdb_changes_since_last_save:1\r"));
  EXPECT_EQ(Ask(0, "DBSIZE\nKEYS *"), "1, [\"a\"]");
  {
    Iterator all = ServerDb(*this).NewIterator();
    all.SeekToLast();
    while (all.Valid() && IsStoredOptionKey(all.key())) all.Prev();
    EXPECT_TRUE(all.Valid() && all.key() == "a");
  }

  RespClient subscriber = Connect(0, kSecond);
  EXPECT_EQ(Ask(0, "CONFIG SET notify-keyspace-events KA"), "OK");
  EXPECT_THAT(subscriber.Ask("PSUBSCRIBE *"), HasSubstr("psubscribe"));
  EXPECT_EQ(Ask(0, "SET b 1"), "OK");
  EXPECT_THAT(subscriber.Read(), HasSubstr("__keyspace@0__:b"));
  EXPECT_EQ(subscriber.Read(), RespClient::kSilent);
}

ARCHIVE_TEST(ServerArchiveTest, TimeStampsDoNotChangeTheEstimateOfTheKeys) {
  StartServer();
  RespClient client = Connect(0);
  for (int i = 0; i < 400; ++i) {
    ASSERT_EQ(client.Ask("SET key" + std::to_string(i) + " v"), "OK");
    Pass(1);
  }
  const auto estimate = [this] {
    return static_cast<double>(*ShardOf(0).key_counts.Estimate(ServerDb(*this), 0, 1));
  };
  EXPECT_NEAR(estimate(), 400, 40);
  ASSERT_TRUE(ServerDb(*this).Flush().ok());
  EXPECT_NEAR(estimate(), 400, 40);
}

ARCHIVE_TEST(ServerArchiveTest, AnArchivedBufferedWriteSurvivesAPowerCut) {
  StartServer();
  EXPECT_EQ(Ask(0, "BEACH.DURABILITY BUFFERED\nSET a 1"), "OK, OK");
  Pass(2000);
  CutPower(0);
  Start(0);
  EXPECT_EQ(Ask(0, "GETDEL a"), "\"1\"");
  AwaitArchived(0);
  ExpectOneTimeline(1);
}

ARCHIVE_TEST(ServerArchiveTest, AGracefulStopUploadsTheLastWrites) {
  settings.archive_interval = 3600 * kSecond;
  StartServer();
  WriteSteps(0, 20);
  Stop(0);
  EXPECT_EQ(RestoredSteps(), last_step());
}

ARCHIVE_TEST(ServerArchiveTest, AnOutageWithinTheBufferLeavesNoGapEvenWithCrashes) {
  blob_bytes = 20'000;
  StartServer();
  bucket.SetOutage(StoreOutage::kHangs);
  WriteSteps(0, 50);
  EXPECT_LE(ArchiveOf(0).oldest_unarchived_ms - acks.front().sent_ms, 100u);
  EXPECT_THAT(service::MetricsText(ServiceOf(0)),
              testing::ContainsRegex("archive_lag_seconds [56]"));
  EXPECT_GT(RetainedBytes(*this), 500'000u);
  CutPower(0);
  Start(0);
  WriteSteps(0, 10);
  const std::uint64_t began = NowMs();
  Restart(0);
  EXPECT_LT(NowMs() - began, 4000u) << "the store has delayed a stop or a start";
  WriteSteps(0, 10);

  bucket.SetOutage(StoreOutage::kNone);
  AwaitArchived(0);
  ExpectOneTimeline(1);
  WaitUntil("the WAL files are released", [this] { return RetainedBytes(*this) == 0; });
}

ARCHIVE_TEST(ServerArchiveTest, AnOutageBeyondTheBufferLeavesAGapAndThenABase) {
  settings.archive_buffer = 2u << 20;
  blob_bytes = 60'000;
  StartServer();
  WriteSteps(0, 5);
  AwaitArchived(0);
  bucket.SetOutage(StoreOutage::kRefuses);
  WriteSteps(0, 30);
  const std::uint64_t lost_ms = WallMs(0);
  WriteSteps(0, 50);
  EXPECT_LE(RetainedBytes(*this), 2u << 20);
  EXPECT_THAT(Ask(0, "BEACH.STATS"), HasSubstr("\nproblem: the archive cannot store new writes"));
  EXPECT_THAT(service::StatusJson(ServiceOf(0)),
              testing::AllOf(StartsWith(R"({"ready":true,"messages":["the archive cannot)"),
                             HasSubstr(R"("archive_failing":1)"),
                             HasSubstr(R"("archive":{"url":"sim://bucket","timeline":")")));

  bucket.SetOutage(StoreOutage::kNone);
  AwaitArchived(0);
  EXPECT_THAT(Ask(0, "INFO persistence"), HasSubstr("archive_gaps:1\r"));
  ExpectOneTimeline(2);
  EXPECT_THAT(RestoreTo(machine(AddNode()), {.time_ms = lost_ms}).ToString(), HasSubstr("gap"));
}

ARCHIVE_TEST(ServerArchiveTest, ByDefaultOnlyTheFreeSpaceLimitsTheBacklog) {
  StartServer();
  machine(0).faults().LimitSpace(std::uint64_t{400} << 30);
  Pass(1000);
  const std::uint64_t limit_gib = ServerDb(*this).GetChangeFeedStats().retention_bytes >> 30;
  EXPECT_THAT(limit_gib, testing::AllOf(testing::Ge(85u), testing::Le(115u)));
}

ARCHIVE_TEST(ServerArchiveTest, ASmallBufferStillKeepsWholeWalFiles) {
  settings.memory = 64u << 20;
  settings.write_buffer = 16u << 20;
  settings.archive_buffer = 2u << 20;
  settings.archive_interval = 30 * kSecond;
  blob_bytes = 60'000;
  StartServer();
  WriteSteps(0, 80);
  ASSERT_EQ(ServerDb(*this).Flush().ToString(), "ok");
  EXPECT_GT(RetainedBytes(*this), settings.archive_buffer);
  Pass(31'000);
  EXPECT_EQ(ArchiveOf(0).gaps, 0u);
  EXPECT_EQ(RestoredSteps(), last_step());
}

ARCHIVE_TEST(ServerArchiveTest, AnAbsentStoreDoesNotFillTheDisk) {
  blob_bytes = 100'000;
  StartServer();
  machine(0).faults().LimitSpace(12u << 20);
  bucket.SetOutage(StoreOutage::kHangs);
  WriteSteps(0, 150);
  EXPECT_LT(RetainedBytes(*this), 4u << 20);
  bucket.SetOutage(StoreOutage::kNone);
  AwaitArchived(0);
  ExpectOneTimeline(2);
}

ARCHIVE_TEST(ServerArchiveTest, ABurstOnASmallDiskLeavesNoGapWhileTheStoreWorks) {
  settings.write_buffer = 1u << 20;
  StartServer();
  machine(0).faults().LimitSpace(32u << 20);
  Pass(2000);
  // Each half of these writes exceeds a quarter of the disk, and all take less than a second.
  RespClient client = Connect(0);
  for (int i = 0; i < 80; ++i) {
    ASSERT_EQ(client.AskWords({"SET", "blob", std::string(256u << 10, 'x')}), "OK");
    Pass(10);
  }
  Pass(3000);
  EXPECT_EQ(ArchiveOf(0).gaps, 0u);
}

ARCHIVE_TEST(ServerArchiveTest, ANearlyFullDiskLeavesOneGapAndOneNewBase) {
  settings.archive_base_interval = 5 * kSecond;
  const ArchiveStatus paused = WriteOnANearlyFullDisk(*this);
  EXPECT_THAT(paused.problem, HasSubstr("is too full to keep the WAL"));
  EXPECT_NE(paused.oldest_unarchived_ms, 0u);
  EXPECT_FALSE(paused.uploads_base);
  EXPECT_EQ(paused.bases, 1u);

  machine(0).faults().Heal();
  AwaitRestorable(0, acks.back().acked_ms);
  EXPECT_EQ(ArchiveOf(0).gaps, 1u);
  EXPECT_EQ(ArchiveOf(0).bases, 2u);
  AwaitArchived(0);
  ExpectOneTimeline(2);
}

ARCHIVE_TEST(ServerArchiveTest, ARestartOnALargerDiskContinuesTheTimeline) {
  ASSERT_NE(WriteOnANearlyFullDisk(*this).problem, "");
  Stop(0);
  machine(0).faults().Heal();
  Start(0);
  AwaitArchived(0);
  ExpectOneTimeline(2);
}

ARCHIVE_TEST(ServerArchiveTest, AStampedDeletionWorksOnAFullDisk) {
  blob_bytes = 50'000;
  StartServer();
  WriteSteps(0, 10);
  RespClient filler = Connect(0);
  ASSERT_EQ(filler.Ask("SELECT 5\nSET first x"), "OK, OK");
  machine(0).faults().LimitSpace(0);
  std::string reply = "OK";
  for (std::uint64_t i = 0; i < 200 && reply == "OK"; ++i)
    reply = filler.AskWords({"SET", std::to_string(i), RandomLetters(50'000, i)});
  ASSERT_THAT(reply, StartsWith("-"));
  EXPECT_EQ(filler.Ask("DEL first"), "1");
  machine(0).faults().Heal();
  WaitUntil("writes work again", [this] { return TryStep(0); });
  AwaitArchived(0);
  Pass(2000);
  EXPECT_EQ(Survey().size(), 1u);
  EXPECT_EQ(RestoredSteps(), last_step());
}

ARCHIVE_TEST(ServerArchiveTest, AnEmptyServerMustBeRestoredAndThenStartsATimeline) {
  StartServer();
  WriteSteps(0, 10);
  Stop(0);
  WipeServer(*this);
  node(0).may_fail = true;
  Start(0);
  AwaitEnd(0);
  ASSERT_TRUE(node(0).error.has_value());
  EXPECT_EQ(node(0).error->code(), Code::kInvalidArgument);
  EXPECT_THAT(node(0).error->message(), HasSubstr("beach backup restore sim://bucket"));

  machine(0).Boot();
  ASSERT_EQ(RestoreTo(machine(0), {}).ToString(), "ok");
  Start(0);
  AwaitRestorable(0);
  WriteSteps(0, 5);
  Stop(0);
  EXPECT_EQ(Survey().size(), 2u);
  EXPECT_EQ(RestoredSteps(), 15u);
}

ARCHIVE_TEST(ServerArchiveTest, AStoreThatDeniesAccessStopsOnlyAnEmptyServer) {
  StartServer();
  WriteSteps(0, 3);
  bucket.SetOutage(StoreOutage::kDenies);
  Restart(0);
  EXPECT_TRUE(TryStep(0));

  Stop(0);
  WipeServer(*this);
  node(0).may_fail = true;
  Start(0);
  AwaitEnd(0);
  ASSERT_TRUE(node(0).error.has_value());
  EXPECT_EQ(node(0).error->code(), Code::kInvalidArgument);
  EXPECT_THAT(node(0).error->message(), HasSubstr("access is denied"));
}

ARCHIVE_TEST(ServerArchiveTest, AStartWithoutTheArchiveFreesItsFiles) {
  blob_bytes = 50'000;
  StartServer();
  bucket.SetOutage(StoreOutage::kRefuses);
  WriteSteps(0, 10);
  Crash(0);
  FileSystem& fs = machine(0).file_system();
  ASSERT_TRUE(fs.CreateDirectory("/db/archive-base.tmp").ok());
  node(0).settings.archive.clear();
  Start(0);
  for (const char* name : {"/db/TIMELINE", "/db/CHANGE_FEED", "/db/archive-base.tmp"})
    EXPECT_FALSE(*fs.Exists(name)) << name;
  const std::uint64_t before = ServerDb(*this).GetSnapshot().seqno();
  EXPECT_EQ(Ask(0, "SET a 1"), "OK");
  EXPECT_EQ(ServerDb(*this).GetSnapshot().seqno(), before + 1);
  EXPECT_THAT(Ask(0, "INFO"), testing::Not(HasSubstr("archive")));
}

}  // namespace
}  // namespace beachdb::cluster_test
