// Keeps the continuous archive of a cluster while it is sharded, and restores it to several times.
#include <cstdint>
#include <iterator>
#include <map>
#include <string>
#include <vector>

#include "archive/restore/shard_events.h"
#include "archive/restore/shard_tree.h"
#include "archive/restore/time_search.h"
#include "tests/cluster/sharded/backup_cluster.h"
#include "tests/cluster/sharded/test_load.h"

namespace beachdb::cluster_test {
namespace {

struct ArchivedCluster : BackupCluster {
  explicit ArchivedCluster(SimBucket& objects) : BackupCluster(objects) {
    settings.archive = "sim://bucket";
  }

  ArchiveStatus ArchiveOf(int i) { return ShardOf(i).archive->status(); }
  void FormArchived(int nodes = 3) {
    Form(nodes);
    WaitUntil("there is a base", [this] { return ArchiveOf(0).restorable_from_ms != 0; });
  }
  // Notes a time that is far enough from all writes, because the shards' clocks differ a little.
  void Mark() {
    Pass(300);
    writes_by_time[machine(0).clock().WallMicros() / 1000] = writes;
    Pass(300);
  }
  // Waits until the archive has all writes.
  void AwaitArchived(int via) {
    const std::uint64_t segments = ArchiveOf(via).segments;
    Write(via, 8);
    Mark();
    WaitUntil("the archive has no lag", [&] {
      Pass(1000);
      const ArchiveStatus status = ArchiveOf(via);
      return status.segments > segments && status.oldest_unarchived_ms == 0;
    });
  }
  bool IsArchiveIdle() {
    for (int i = 0; i < size(); ++i) {
      const ArchiveStatus status = ArchiveOf(i);
      if (!status.problem.empty() || status.oldest_unarchived_ms != 0) return false;
    }
    return true;
  }
  // Restores each mark by its time, and by its position from the oldest bases.
  void ExpectMarks() {
    SimStore store(bucket, world);
    for (const auto& [time_ms, count] : writes_by_time) {
      EXPECT_EQ(RestoredWrites({.time_ms = time_ms}), count) << "at " << time_ms;
      const std::vector<archive::LogSurvey> logs = Survey();
      const archive::ShardTree tree(logs, logs.front().description.id.timeline);
      const auto positions =
          archive::PositionsAtTime(store, reader.network(), tree, time_ms).value();
      ASSERT_EQ(positions.size(), 1u);
      EXPECT_EQ(RestoredWrites({.base = 1, .position = positions[0]}), count) << "at " << time_ms;
    }
  }
  std::vector<archive::TimelineEvent> ListedEvents() {
    SimStore store(bucket, world);
    const std::vector<archive::LogSurvey> logs = Survey();
    const archive::ShardTree tree(logs, logs.front().description.id.timeline);
    return archive::ListTimelineEvents(store, reader.network(), tree, {}).value().events;
  }

  SimMachine reader{world, lan};
  std::map<std::uint64_t, std::uint64_t> writes_by_time;
};

TEST(ShardedArchiveTest, SleepingShardsHaveNoLagAndRestoreEveryTime) {
  SimBucket bucket;
  ArchivedCluster sim(bucket);
  sim.RunChecked([&sim] {
    sim.FormArchived();
    sim.Shard();
    sim.AwaitBalanced();
    sim.AwaitArchived(0);
    sim.WaitUntil("all nodes know the archive's heads", [&] { return sim.IsArchiveIdle(); });
    sim.ExpectUndisturbedSleep(15'000);
    EXPECT_TRUE(sim.IsArchiveIdle());
    sim.Mark();
    sim.AwaitArchived(0);
    sim.ExpectMarks();
  });
}

TEST(ShardedArchiveTest, OneWrongClockMisdatesNothingThroughSplitsAndSleep) {
  SimBucket bucket;
  ArchivedCluster sim(bucket);
  sim.RunChecked([&sim] {
    sim.FormArchived();
    sim.machine(1).SetClockError(3'600'000);
    sim.Shard();
    sim.AwaitBalanced();
    sim.AwaitArchived(0);
    sim.Pass(3000);
    sim.machine(1).SetClockError(-3'600'000);
    sim.AwaitArchived(0);
    sim.ExpectMarks();
    for (const auto& object : sim.bucket.Objects())
      EXPECT_THAT(object.first, testing::Not(HasSubstr("-clock-")));
    const std::uint64_t before_ms = sim.machine(0).clock().WallMicros() / 1000;
    sim.BackUp(1);
    for (const archive::LogSurvey& log : sim.Survey()) {
      if (log.description.source != archive::SourceKind::kBackups) continue;
      EXPECT_LT(log.bases.at(0).time_ms + 100 - before_ms, 5000u);
    }
    sim.machine(1).SetClockError(0);
  });
}

TEST(ShardedArchiveTest, RestoredShardsKeepTheirTtlsAfterACorrectionOfTheClocks) {
  constexpr std::int64_t kHourMs = 3'600'000;
  SimBucket bucket;
  ArchivedCluster old(bucket);
  old.Run([&] {
    for (int i = 0; i < 3; ++i) old.machine(old.AddNode()).SetClockError(-2 * kHourMs);
    for (int i = 0; i < 3; ++i) old.Start(i);
    old.AwaitVoters(3);
    for (const std::string& tag : TagsOfShards(8))
      EXPECT_EQ(old.Ask(0, "SETEX " + tag + " 1850 v"), "OK");
    // The shards inherit the first correction, and are idle during the second.
    for (int i = 0; i < 3; ++i) old.machine(i).SetClockError(-kHourMs);
    old.Pass(2000);
    old.Shard();
    old.AwaitBalanced();
    for (int i = 0; i < 3; ++i) old.machine(i).SetClockError(0);
    old.Pass(3000);
  });
  RestoredCluster restored(bucket);
  restored.Run([&restored] {
    restored.Start(restored.AddPart(1, 1));
    restored.AwaitReplicas(0, 1);
    for (const std::string& tag : TagsOfShards(8))
      EXPECT_THAT(restored.Ask(0, "TTL " + tag), testing::MatchesRegex("18[45][0-9]"));
  });
}

TEST(ShardedArchiveTest, ThePositionsBeforeAMassDeletionAndAFlushAreRestoredInParts) {
  SimBucket bucket;
  ArchivedCluster old(bucket);
  std::vector<archive::TimelineEvent> events;
  old.RunChecked([&] {
    old.FormArchived();
    std::string fill = "MSET";
    for (int i = 0; i < 1600; ++i) fill += fmt::format(" key{} v", i);
    ASSERT_EQ(old.Ask(0, fill), "OK");
    old.Shard();  // The purges delete more keys than the clients, but are no event.
    old.AwaitBalanced();
    old.AwaitArchived(0);
    for (int i = 0; i < 1500; old.Pass(100)) {
      std::string command = "DEL";
      for (const int end = i + 50; i < end; ++i) command += fmt::format(" key{}", i);
      ASSERT_EQ(old.Ask(0, command), "50");
    }
    ASSERT_EQ(old.Ask(0, "FLUSHALL"), "OK");
    old.Pass(3000);
    events = old.ListedEvents();
  });
  ASSERT_EQ(events.size(), 2u);
  EXPECT_THAT(events[0].first.keys, testing::AllOf(testing::Ge(1200u), testing::Le(1500u)));
  for (const archive::TimelineEvent& event : events) {
    const archive::RestoreRequest request{
        .position = std::get<archive::ArchivePosition>(event.before.value())};
    RestoredCluster restored(bucket);
    restored.Run([&] {
      for (const std::uint32_t part : {1u, 2u}) restored.Start(restored.AddPart(part, 2, request));
      restored.AwaitReplicas(0, 1);
      EXPECT_EQ(restored.Ask(0, "DBSIZE"), event.first.keys > 0 ? "1608" : "108");
      EXPECT_FALSE(restored.TryToRestore(restored.AddNode(), {2, 2, restored.cluster_id}, {}).ok());
    });
  }
}

TEST(ShardedArchiveTest, EveryTimeIsRestoredThroughSplitsAMoveAndAFailover) {
  SimBucket bucket;
  ArchivedCluster old(bucket);
  old.RunChecked([&old] {
    using Writer = BackupCluster::Writer;
    old.FormArchived();
    WriteSample(old, 0);
    old.Write(0, 5);
    old.Mark();
    {
      const Writer writer(old, 0);
      old.Shard();
      old.AwaitBalanced();
    }
    old.Operate("BALANCE OFF");
    old.GrowTo(4);
    old.Mark();
    {
      const Writer writer(old, 0);
      old.Split(6);
      old.Move(4, old.LeaderOf(4), ShardedCluster::kOutsider);
    }
    old.Mark();
    old.Operate("TRANSFER " + SimCluster::PeerAddress(1) + " SHARD 5");
    old.Write(0, 8);
    old.Crash(1);
    old.Write(0, 11);
    old.Mark();
    old.Start(1);
    old.Operate("TRANSFER " + SimCluster::PeerAddress(0) + " SHARD 7");
    old.AwaitArchived(0);
    EXPECT_EQ(old.ArchiveOf(0).problem, "");

    const std::vector<archive::LogSurvey> logs = old.Survey();
    EXPECT_EQ(archive::SummarizeTimelines(logs).front().ranges.size(), 1u);
    for (const archive::LogSurvey& log : logs) {
      // A split uploads no copy of the data.
      ASSERT_EQ(log.bases.size(), 1u) << "log " << log.description.id.log;
      EXPECT_EQ(log.bases.front().is_inherited, log.description.id.log != 0);
    }
    old.ExpectMarks();
    EXPECT_THAT(old.Verify(), testing::IsEmpty());
  });
  ASSERT_EQ(old.writes_by_time.size(), 5u);

  // The restored cluster continues in the same archive, with a timeline of its own.
  const auto mark = *std::next(old.writes_by_time.begin(), 2);
  RestoredCluster sim(bucket);
  sim.settings.archive = "sim://bucket";
  sim.Run([&] {
    for (const std::uint32_t part : {1u, 2u}) sim.AddPart(part, 2, {.time_ms = mark.first});
    for (int i = 0; i < 2; ++i) sim.Start(i);
    sim.AwaitReplicas(1, 2);
    EXPECT_EQ(sim.WritesOn(1), mark.second);
    ExpectSampleEverywhere(sim);
    // A restored shard has no parent to inherit from, so its second base is the first usable one.
    for (const cluster::ShardingStatus::Shard& shard : std::vector(sim.ShardingOf(0)->shards)) {
      const std::string name = archive::BaseName({*sim.cluster_id, shard.number}, 2);
      sim.WaitUntil(
          name + " exists", [&] { return bucket.Get(name).has_value(); }, 10 * kSecond);
    }
  });
}

TEST(ShardedArchiveTest, AnOutageAtTheFirstSplitAndAGracefulStopLoseNothing) {
  SimBucket bucket;
  ArchivedCluster sim(bucket);
  sim.RunChecked([&] {
    sim.FormArchived();
    bucket.SetOutage(StoreOutage::kRefuses);
    sim.Write(0, 3);
    sim.Shard();
    bucket.SetOutage(StoreOutage::kNone);
    sim.AwaitBalanced();
    sim.WaitUntil("no node has a lag or a problem", [&] { return sim.IsArchiveIdle(); });
    sim.Write(0, 16);
    for (int i = 0; i < 3; ++i) sim.Stop(i);
    EXPECT_EQ(sim.RestoredWrites({}), 19u);
    for (int i = 0; i < 3; ++i) sim.Start(i);
  });
}

TEST(ShardedArchiveTest, AParentStaysUntilTheStoreHasItsSeal) {
  SimBucket bucket;
  ArchivedCluster sim(bucket);
  sim.RunChecked([&] {
    sim.FormArchived();
    sim.Shard();
    sim.AwaitBalanced();
    bucket.SetOutage(StoreOutage::kRefuses);
    sim.Write(0, 11);
    sim.Mark();
    sim.Split(5);
    sim.Write(0, 11);
    sim.Mark();
    sim.WaitUntil("the status names the problem",
                  [&] { return !sim.ArchiveOf(sim.LeaderOf(4)).problem.empty(); });
    EXPECT_THAT(sim.DirectoriesOf(0), testing::Contains(5));
    bucket.SetOutage(StoreOutage::kNone);
    sim.AwaitSettled();
    sim.AwaitArchived(sim.LeaderOf(4));
    sim.WaitUntil("no node has a lag or a problem", [&] { return sim.IsArchiveIdle(); });
    sim.ExpectMarks();
  });
}

TEST(ShardedArchiveTest, OnlyTimeThatHasPassedExpiresBasesAndParents) {
  SimBucket bucket;
  ArchivedCluster sim(bucket);
  sim.settings.archive_base_interval = 2 * kSecond;
  sim.RunChecked([&] {
    const auto write_for_seconds = [&](int seconds) {
      for (; seconds > 0; --seconds) {
        sim.Write(0, 8);
        sim.Pass(1000);
      }
    };
    const auto has_root = [&] {
      return bucket.Get(archive::DescriptionName({sim.StatusOf(0).cluster, 0})).has_value();
    };
    sim.FormArchived();
    sim.Write(0, 3);
    sim.Mark();
    sim.Shard();
    sim.AwaitBalanced();
    write_for_seconds(3);
    sim.Mark();
    for (int i = 0; i < 3; ++i) {
      sim.machine(i).SetClockError(8 * 86'400'000);
      write_for_seconds(5);
      sim.machine(i).SetClockError(0);
    }
    ASSERT_TRUE(has_root());
    for (const archive::LogSurvey& log : sim.Survey())
      EXPECT_EQ(log.bases.at(0).number, 1u) << "log " << log.description.id.log;
    sim.ExpectMarks();

    sim.ShardOf(0).archive->SetKeep(10 * kSecond);
    sim.WaitUntil("the root's log has expired", [&] { return !has_root(); });
  });
}

TEST(ShardedArchiveTest, ARecoveredShardContinuesWithANewBase) {
  SimBucket bucket;
  ArchivedCluster sim(bucket);
  sim.RunChecked([&] {
    sim.FormArchived();
    sim.Shard();
    sim.AwaitBalanced();
    sim.Write(0, 8);
    sim.Mark();
    sim.Write(0, 8);  // The gap begins at the last archived write.
    sim.WaitUntil("the writes wait for their upload", [&] { return !sim.IsArchiveIdle(); });
    sim.WaitUntil("no node has a lag or a problem", [&] { return sim.IsArchiveIdle(); });
    const std::vector<cluster::NodeId> lost = {sim.StatusOf(1).self, sim.StatusOf(2).self};
    const cluster::ClusterId id = sim.StatusOf(0).cluster;
    sim.Crash(1);
    sim.Crash(2);
    sim.Stop(0);
    sim.RecoverRootOn(0, lost);
    sim.RecoverShardsOn(0, sim.Leaves());
    sim.Start(0);
    sim.AwaitSettled();
    sim.Write(0, 8);
    for (const ShardNumber shard : sim.Leaves()) {
      const std::string name = archive::BaseName({id, shard}, 2);
      sim.WaitUntil(
          name + " exists", [&] { return bucket.Get(name).has_value(); }, 15 * kSecond);
    }
    sim.AwaitArchived(0);
    sim.ExpectMarks();
    EXPECT_EQ(sim.RestoredWrites({}), sim.writes);
  });
}

TEST(ShardedArchiveTest, AnIdleShardThatReplacesAllReplicasLeavesNoGap) {
  SimBucket bucket;
  ArchivedCluster sim(bucket);
  sim.RunChecked([&] {
    sim.FormArchived();
    sim.Shard();
    sim.AwaitBalanced();
    sim.Operate("BALANCE OFF");
    sim.GrowTo(6);
    sim.AwaitArchived(sim.LeaderOf(4));
    int newcomer = 3;
    for (const int from : {sim.FollowerOf(4), sim.FollowerOf(4, 1), sim.LeaderOf(4)})
      sim.Move(4, from, newcomer++);
    sim.Mark();
    sim.AwaitArchived(sim.LeaderOf(4));
    sim.ExpectMarks();
  });
}

TEST(ShardedArchiveTest, ARestoredClusterKeepsItsNumberOfReplicas) {
  SimBucket bucket;
  ArchivedCluster old(bucket);
  old.RunChecked([&] {
    old.FormArchived(5);
    old.Shard();
    old.Operate("BALANCE OFF");
    old.AwaitSettled();
    old.AwaitArchived(old.LeaderOf(old.Leaves().front()));
  });
  RestoredCluster sim(bucket);
  sim.Run([&] {
    sim.Start(sim.AddPart(1, 1));
    sim.AwaitReplicas(0, 1);
    EXPECT_EQ(sim.ShardingOf(0)->settings.replicas, 5u);
  });
}

}  // namespace
}  // namespace beachdb::cluster_test
