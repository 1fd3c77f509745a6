// Tests the times of archived writes under restarts and wrong clocks.
#include <cstddef>
#include <cstdint>
#include <cstdio>
#include <string>
#include <vector>

#include "archive/clock_steps.h"
#include "archive/segment.h"
#include "base/random.h"
#include "tests/cluster/archive/archive_sim.h"
#include "tests/cluster/simulated/scenario_steps.h"
#include "tests/support/campaign_seeds.h"
#include "tests/support/sample_size.h"

namespace beachdb::cluster_test {
namespace {

// Expects that each step is archived, with a time between its request and its reply.
void ExpectDatesWithinRequests(ArchiveSim& sim, std::uint64_t slack_ms) {
  std::vector<std::uint64_t> dates_ms;
  for (const auto& [name, bytes] : sim.bucket.Objects()) {
    if (!name.ends_with(".segment")) continue;
    archive::SegmentDecoder segment = archive::SegmentDecoder::Open(bytes).value();
    for (archive::BatchView batch; segment.Next(batch);) {
      if (batch.bytes.find("steps") != std::string::npos) dates_ms.push_back(batch.time_ms);
    }
  }
  ASSERT_EQ(dates_ms.size(), sim.last_step());
  for (const ArchiveSim::Ack& ack : sim.acks) {
    ASSERT_GE(dates_ms[ack.number - 1] + slack_ms, ack.sent_ms) << "step " << ack.number;
    ASSERT_LE(dates_ms[ack.number - 1], ack.acked_ms + slack_ms) << "step " << ack.number;
  }
}

// Nodes restart, catch up slowly and take the lead, mostly while the store is away. The clients
// use node 0, whose clock is right.
void RunRestartsAndTransfers(ArchiveSim& sim, Random& random, bool has_wrong_clock) {
  constexpr std::int64_t kErrorsMs[] = {-3'600'000, -30'000, 5000, 691'200'000};
  sim.settings.archive_base_interval = 3 * kSecond;
  sim.StartCluster();
  for (int round = 0; round < 3; ++round) {
    const int restarted = 1 + static_cast<int>(random.Uniform(2));
    if (!random.OneIn(4)) sim.bucket.SetOutage(StoreOutage::kRefuses);
    if (sim.Leader() != restarted && !random.OneIn(4)) TransferTo(sim, restarted);
    sim.Stop(restarted);
    if (has_wrong_clock) sim.machine(1).SetClockError(kErrorsMs[random.Uniform(4)]);
    sim.blob_bytes = round == 0 ? 400'000 : 1000;  // The first catch-up takes several messages.
    sim.WriteSteps(0, 10);
    sim.blob_bytes = 1000;
    sim.Pass(random.Uniform(3000));
    const int leader = sim.Leader();
    sim.DelayLink(leader, restarted, random.Uniform(100));
    sim.Start(restarted);
    sim.AwaitVoters(3);
    sim.DelayLink(leader, restarted, 0);
    sim.Pass(1000);
    TransferTo(sim, restarted);
    sim.WriteSteps(0, 5);
    sim.bucket.SetOutage(StoreOutage::kNone);
    sim.AwaitRestorable(restarted, sim.acks.back().sent_ms - 50);
  }
}

TEST(ArchiveDatesTest, NeitherARestartNorOneWrongClockMisdatesAWrite) {
  CampaignSeeds seeds(SampleSize(4, 2));
  while (const auto seed = HasFailure() ? std::nullopt : seeds.Next()) {
    std::printf("BEACHDB_SEED=%lu\n", *seed);
    ArchiveSim sim(*seed);
    sim.Run([&] {
      Random random(*seed);
      RunRestartsAndTransfers(sim, random, *seed % 2 == 0);
      ExpectDatesWithinRequests(sim, 10);
      const archive::LogSurvey log = sim.Survey().at(0);
      for (const archive::BaseSummary& base : log.bases) EXPECT_LE(base.time_ms, sim.WallMs(0));
      for (const auto& object : sim.bucket.Objects())
        EXPECT_THAT(object.first, testing::Not(HasSubstr("-clock-")));
    });
  }
}

std::vector<archive::ClockStep> ClockStepsOf(ArchiveSim& sim) {
  SimStore store(sim.bucket, sim.machine(0));
  return archive::ReadClockSteps({store, sim.Survey().at(0).description.id}).value();
}

// The first step back stays after the latest write, so no batch's time shows it.
void ExpectEachJumpToBeAStep(ArchiveSim& sim) {
  std::vector<archive::ClockStep> wanted;
  sim.bucket.SetOutage(StoreOutage::kRefuses);
  for (const std::int64_t error_ms : {-2000, -2300, 86'400'000, -30'000}) {
    sim.WriteSteps(0, 3);
    sim.Pass(4000);
    const std::uint64_t from_ms = sim.WallMs(0);
    for (int i = 0; i < sim.size(); ++i) sim.machine(i).SetClockError(error_ms);
    wanted.push_back({.from_ms = from_ms, .to_ms = sim.WallMs(0)});
    sim.Pass(3000);
  }
  sim.bucket.SetOutage(StoreOutage::kNone);
  sim.Pass(8000);
  ExpectDatesWithinRequests(sim, 1);
  const std::vector<archive::ClockStep> steps = ClockStepsOf(sim);
  ASSERT_EQ(steps.size(), wanted.size());
  for (std::size_t i = 0; i < steps.size(); ++i) {
    EXPECT_LE(steps[i].from_ms - wanted[i].from_ms, 1100u) << i;
    EXPECT_LE(steps[i].to_ms + 1100 - wanted[i].to_ms, 2200u) << i;
  }
  EXPECT_EQ(sim.RestoredSteps(), sim.last_step());
}

ARCHIVE_TEST(ArchiveDatesTest, AnIdleServerRecordsEachJumpOfItsClock) {
  StartServer();
  ExpectEachJumpToBeAStep(*this);
}

ARCHIVE_TEST(ArchiveDatesTest, AnIdleClusterRecordsEachJumpOfItsClocks) {
  StartCluster();
  ExpectEachJumpToBeAStep(*this);
}

ARCHIVE_TEST(ArchiveDatesTest, AStepBackDuringARestartLosesNoWrite) {
  StartServer();
  WriteSteps(0, 3);
  Stop(0);
  machine(0).SetClockError(-30'000);
  Start(0);
  WriteSteps(0, 3);
  Pass(3000);
  ExpectDatesWithinRequests(*this, 0);
  EXPECT_EQ(ClockStepsOf(*this).size(), 1u);
}

ARCHIVE_TEST(ArchiveDatesTest, LeadersWhoseClocksDifferMakeNoStep) {
  StartCluster();
  machine(1).SetClockError(400);
  machine(2).SetClockError(-400);
  for (const int leader : {1, 2, 0, 2, 1, 0}) {
    TransferTo(*this, leader);
    WriteSteps(0, 3);
  }
  AwaitArchived(0);
  ExpectDatesWithinRequests(*this, 10);
  EXPECT_TRUE(ClockStepsOf(*this).empty());
}

}  // namespace
}  // namespace beachdb::cluster_test
