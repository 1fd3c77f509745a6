// Tests that a restore keeps the remaining TTLs when the expiry clock differs from the system
// clock.
#include "archive/restore/expiry_clock.h"

#include <cstdint>
#include <string>
#include <string_view>

#include <fmt/format.h>

#include "beachdb/backup.h"
#include "service/notify/key_events.h"
#include "tests/cluster/archive/archive_sim.h"
#include "types/checker.h"
#include "types/snapshot_records.h"

namespace beachdb::cluster_test {
namespace {

constexpr std::int64_t kCorrectionMs = 3'600'000;

void CorrectAllClocks(ArchiveSim& sim, std::int64_t error_ms) {
  for (int i = 0; i < sim.size(); ++i) sim.machine(i).SetClockError(error_ms);
  sim.Pass(3000);
}

void EnableReceiptsAndEvents(ArchiveSim& sim) {
  sim.settings.job_queues = "key:queue";
  sim.settings.job_queues_hold = 10 * kSecond;
  sim.settings.keyspace_events = service::ParseEventClasses("Ex").value();
}

// Stores each kind of expiry time. The returned client has an open receipt.
RespClient WriteAllKindsOfTtl(ArchiveSim& sim) {
  RespClient client = sim.Connect(0);
  EXPECT_EQ(client.Ask("SET session v EX 1800\nSET brief v EX 25\nSET lasting v"), "OK, OK, OK");
  for (int n = 0; n < 80; ++n)
    EXPECT_EQ(client.Ask(fmt::format("HSET h {0} v\nHEXPIRE h {1} FIELDS 1 {0}", n, 1800 + n)),
              "1, [1]");
  EXPECT_EQ(client.Ask("EXPIRE h 1800\nLPUSH queue job\nEXPIRE queue 1800"), "1, 1, 1");
  EXPECT_EQ(client.Ask("RPOP queue"), "\"job\"");
  return client;
}

// Adds a machine for a standalone server without an archive, and returns its number.
int AddRestoreTarget(ArchiveSim& sim, std::int64_t error_ms) {
  const int i = sim.AddNode();
  sim.node(i).settings.cluster = service::kClusterOff;
  sim.node(i).settings.cluster_peers.clear();
  sim.node(i).settings.archive.clear();
  sim.machine(i).SetClockError(error_ms);
  return i;
}

void ExpectRemainingTtls(ArchiveSim& sim, int i) {
  sim.Start(i);
  RespClient events = sim.Connect(i);
  EXPECT_THAT(events.Ask("SUBSCRIBE __keyevent@0__:expired"), HasSubstr("subscribe"));
  EXPECT_EQ(sim.Ask(i, "EXISTS brief\nTTL lasting\nHLEN h"), "1, -1, 80");
  EXPECT_THAT(events.Read(), HasSubstr("brief"));
  for (const char* ttl : {"TTL session", "TTL h", "HTTL h FIELDS 1 0", "TTL queue"})
    EXPECT_THAT(sim.Ask(i, ttl), testing::MatchesRegex(".?177[3-6].?")) << ttl;
  types::SnapshotRecords records(*sim.ShardOf(i).db.Current());
  EXPECT_THAT(types::CheckAllCollections(records).value().problems, testing::IsEmpty());
}

TEST(ExpiryClockTest, ARestoreKeepsTheTtlsAfterACorrectionOfTheClocks) {
  struct Case {
    bool is_cluster;
    std::int64_t error_ms;
  };
  // The expiry clock of a standalone server follows a jump forward.
  for (const Case one :
       {Case{true, kCorrectionMs}, Case{true, -kCorrectionMs}, Case{false, -kCorrectionMs}}) {
    ArchiveSim sim;
    sim.Run([&] {
      EnableReceiptsAndEvents(sim);
      one.is_cluster ? sim.StartCluster() : sim.StartServer();
      const RespClient worker = WriteAllKindsOfTtl(sim);
      CorrectAllClocks(sim, one.error_ms);
      const int target = AddRestoreTarget(sim, one.error_ms);
      ASSERT_EQ(sim.RestoreTo(sim.machine(target), {}).ToString(), "ok");
      ExpectRemainingTtls(sim, target);
    });
  }
}

// Writes the TTLs, sets all clocks, and restores the state from before that change.
void ExpectTtlsFromBeforeCorrection(ArchiveSim& sim, std::int64_t error_ms) {
  const RespClient worker = WriteAllKindsOfTtl(sim);
  sim.Pass(2000);
  const archive::SegmentHeader head = sim.Survey().at(0).head.value();
  const archive::ArchivePosition position{head.log.timeline, {{kRootShard, head.last.position}}};
  CorrectAllClocks(sim, error_ms);
  const int target = AddRestoreTarget(sim, error_ms);
  ASSERT_EQ(sim.RestoreTo(sim.machine(target), {.position = position}).ToString(), "ok");
  ExpectRemainingTtls(sim, target);
}

ARCHIVE_TEST(ExpiryClockTest, AClockThatWasWrongForAWhileShortensNoTtl) {
  EnableReceiptsAndEvents(*this);
  StartServer();
  CorrectAllClocks(*this, -kCorrectionMs);
  ExpectTtlsFromBeforeCorrection(*this, 0);
}

ARCHIVE_TEST(ExpiryClockTest, ALaterStepForwardEndsNoTtlOfACluster) {
  EnableReceiptsAndEvents(*this);
  StartCluster();
  ExpectTtlsFromBeforeCorrection(*this, kCorrectionMs);
}

ARCHIVE_TEST(ExpiryClockTest, ABackupInARepositoryKeepsTheTtls) {
  EnableReceiptsAndEvents(*this);
  StartCluster();
  const RespClient worker = WriteAllKindsOfTtl(*this);
  CorrectAllClocks(*this, kCorrectionMs);
  BackupOptions backup;
  backup.environment = &machine(0);
  ASSERT_TRUE(CreateBackup(*ShardOf(0).db.Current(), "/backups", backup).ok());
  Options options;
  options.log = [](LogLevel, std::string_view) {};
  options.environment = &machine(0);
  const auto copy = [&](const std::string& folder) {
    return RestoreBackup("/backups", 0, folder, backup);
  };
  ASSERT_TRUE(archive::RestoreWithSystemClock("/restored", options, copy).ok());
  Stop(0);
  node(0).settings.dir = "/restored";
  node(0).settings.cluster = service::kClusterOff;
  node(0).settings.archive.clear();
  ExpectRemainingTtls(*this, 0);
}

}  // namespace
}  // namespace beachdb::cluster_test
