#include "archive/archiver.h"

#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "archive/admission.h"
#include "archive/model_site_test_util.h"
#include "tests/support/test_world.h"

namespace beachdb::archive::model::archiver_test {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;

// Runs `body` on a site whose nodes are not started, and whose store has no faults.
void OnSite(Shape shape, const std::function<void(ModelSite&, ModelNode&)>& body) {
  ModelSite site(SeedFromEnvironment(1), shape);
  site.schedule.base_interval_nanos = 600 * kSecond;
  site.Run([&] {
    site.SetFaults({.latency_nanos = 20'000'000});
    body(site, site.leader().node);
  });
}

void StartAndSettle(ModelSite& site) {
  site.StartAll();
  site.Pass(3, Load::kIdle);
}

void OnRunningSite(Shape shape, const std::function<void(ModelSite&, ModelNode&)>& body) {
  OnSite(shape, [&](ModelSite& site, ModelNode& node) {
    StartAndSettle(site);
    body(site, node);
  });
}

bool HasCheckpoint(ModelNode& node) { return *node.machine.disk().Exists(kCheckpointFolder); }

TEST(ArchiverTest, WriteIsArchivedAfterLittleMoreThanOneInterval) {
  OnRunningSite(Shape::kServer, [](ModelSite& site, ModelNode& node) {
    const std::uint64_t requests = site.bucket.requests();
    std::vector<std::uint64_t> positions;
    for (std::size_t tenth = 0; tenth < 200; ++tenth) {
      site.Commit(site.leader(), {{ChangeKind::kPut, "key", "value"}});
      positions.push_back(node.log->last());
      site.Sleep(kSecond / 10);
      if (tenth >= 10) {
        EXPECT_GE(node.archiver->status().position, positions[tenth - 10]);
      }
    }
    EXPECT_LE(site.bucket.requests() - requests, 21u) << "one request per interval";
  });
}

TEST(ArchiverTest, BacklogIsUploadedWithoutPauses) {
  OnRunningSite(Shape::kServer, [](ModelSite& site, ModelNode& node) {
    for (int i = 0; i < 100; ++i)
      site.Commit(site.leader(), {{ChangeKind::kPut, "key", std::string(300, 'v')}});
    site.Pass(3, Load::kIdle);
    EXPECT_GT(node.archiver->status().segments, 20u);
    EXPECT_EQ(node.archiver->status().oldest_unarchived_ms, 0u);
    site.CheckNothingIsMissing();
  });
}

TEST(ArchiverTest, TheLagCountsFromTheStartWhileTheStoreHasNeverAnswered) {
  OnSite(Shape::kServer, [](ModelSite& site, ModelNode& node) {
    site.SetOutage(StoreOutage::kHangs);
    const std::uint64_t start_ms = site.WallMs();
    StartAndSettle(site);
    EXPECT_LE(node.archiver->status().oldest_unarchived_ms - start_ms, 1u);
    site.Pass(100);
    EXPECT_LE(node.archiver->status().oldest_unarchived_ms - start_ms, 1u);
    EXPECT_THAT(node.archiver->status().problem, HasSubstr("timed out"));

    site.SetOutage(StoreOutage::kNone);
    site.Pass(10, Load::kIdle);
    const ArchiveStatus status = node.archiver->status();
    EXPECT_EQ(status.problem, "");
    EXPECT_EQ(status.oldest_unarchived_ms, 0u);
    EXPECT_EQ(status.restorable_from_ms, status.last_base_ms);
    EXPECT_GT(status.failures, 1u);
    EXPECT_EQ(node.CountLines("cannot store new writes"), 1u);
    EXPECT_EQ(node.CountLines("can store new writes again"), 1u);
    site.CheckNothingIsMissing();
  });
}

TEST(ArchiverTest, StopUploadsTheLastWritesEvenOnAFollower) {
  OnRunningSite(Shape::kCluster, [](ModelSite& site, ModelNode& /*leader*/) {
    site.Pass(12, Load::kIdle);
    ModelSite::SetOutage(site.leader(), StoreOutage::kRefuses);
    site.WriteAtRandom(site.leader());
    const std::uint64_t began = site.Nanos();
    site.Follower().node.archiver->Stop();
    EXPECT_LT(site.Nanos() - began, kSecond);
    site.CheckNothingIsMissing();
  });
}

TEST(ArchiverTest, HangingStoreDelaysStopBrieflyAndTheDestructorNotAtAll) {
  OnRunningSite(Shape::kServer, [](ModelSite& site, ModelNode& node) {
    site.SetOutage(StoreOutage::kHangs);
    site.WriteAtRandom(site.leader());
    std::uint64_t began = site.Nanos();
    node.archiver->Stop();
    EXPECT_LT(site.Nanos() - began, 4 * kSecond);
    EXPECT_EQ(node.CountLines("may lack the latest writes"), 1u);

    site.Start(site.leader());
    site.Pass(2);
    began = site.Nanos();
    node.archiver.reset();
    EXPECT_LT(site.Nanos() - began, kSecond / 10);
  });
}

TEST(ArchiverTest, ScheduleOfTheBasesSurvivesRestartsAndSkipsIdleTimes) {
  OnSite(Shape::kServer, [](ModelSite& site, ModelNode& /*node*/) {
    site.schedule = {kSecond, 50 * kSecond, 3600 * kSecond};
    for (int start = 0; start < 6; ++start) {
      site.StartAll();
      site.Pass(10);
    }
    site.WriteAtRandom(site.leader());
    EXPECT_EQ(site.Survey().bases.size(), 2u);
    site.Pass(200, Load::kIdle);
    EXPECT_EQ(site.Survey().bases.size(), 3u);
  });
}

TEST(ArchiverTest, FullStoreRecoversOnceBasesExpireEvenAfterARestart) {
  for (const bool restarts : {false, true}) {
    SCOPED_TRACE(restarts ? "with a restart" : "without a restart");
    OnSite(Shape::kServer, [&](ModelSite& site, ModelNode& node) {
      site.schedule = {kSecond, 10 * kSecond, 3600 * kSecond};
      site.StartAll();
      site.Pass(80);
      site.schedule.base_interval_nanos = 3600 * kSecond;
      site.Pass(3, Load::kIdle);
      const Contents before = site.bucket.Objects();
      site.bucket_bytes_max = site.bucket.bytes();
      if (restarts) site.StartAll();
      site.Pass(30);
      EXPECT_THAT(node.archiver->status().problem, HasSubstr("is full"));
      EXPECT_TRUE(site.bucket.Objects() == before) << "nothing has expired yet";

      site.schedule.keep_nanos = 30 * kSecond;
      site.Pass(40);
      site.Pass(30, Load::kIdle);
      EXPECT_EQ(node.archiver->status().problem, "");
      EXPECT_EQ(site.hazards["gaps"], 0u);
      site.CheckNothingIsMissing();
    });
  }
}

TEST(ArchiverTest, BaseThatDoesNotFitLeavesTheSpaceToTheSegments) {
  OnRunningSite(Shape::kServer, [](ModelSite& site, ModelNode& node) {
    std::string noise;
    while (noise.size() < 20'000) noise += std::to_string(site.random.Next());
    site.Commit(site.leader(), {{ChangeKind::kPut, "large", noise}});
    site.Pass(3, Load::kIdle);
    const std::vector<std::string> pieces = site.bucket.Names(PiecesFolder(node.log_id()));
    site.bucket_bytes_max = site.bucket.bytes() + 8000;
    site.schedule.base_interval_nanos = 5 * kSecond;
    site.Pass(20);
    site.Pass(3, Load::kIdle);
    EXPECT_THAT(node.archiver->status().problem, HasSubstr("cannot make a base"));
    EXPECT_EQ(site.Survey().bases.size(), 1u);
    EXPECT_EQ(site.bucket.Names(PiecesFolder(node.log_id())), pieces);
    site.CheckNothingIsMissing();
  });
}

TEST(ArchiverTest, ObjectsOfAnExpiredBaseRemainForOneIntervalEvenIfABaseFollows) {
  OnSite(Shape::kServer, [](ModelSite& site, ModelNode& node) {
    site.schedule = {kSecond, 20 * kSecond, 60 * kSecond};
    StartAndSettle(site);
    const std::string piece = site.bucket.Names(PiecesFolder(node.log_id())).front();
    const std::string record = BaseName(node.log_id(), 1);
    site.WriteAtRandom(site.leader());
    for (int i = 0; i < 100 && site.bucket.Get(record); ++i) site.Pass(1, Load::kIdle);
    EXPECT_FALSE(site.bucket.Get(record).has_value());
    site.WriteAtRandom(site.leader());
    site.Pass(17, Load::kIdle);
    EXPECT_EQ(node.archiver->status().bases, 3u);
    EXPECT_TRUE(site.bucket.Get(SegmentName(node.log_id(), 0)).has_value());
    EXPECT_TRUE(site.bucket.Get(piece).has_value());
    site.Pass(6, Load::kIdle);
    EXPECT_FALSE(site.bucket.Get(SegmentName(node.log_id(), 0)).has_value());
  });
}

// Restarts all nodes, and gives a cluster another leader.
void RestartSite(ModelSite& site) {
  site.StartAll();
  if (site.nodes.size() > 1) site.Elect(site.Follower());
}

TEST(ArchiverTest, NoJumpOfTheClockDeletesHistory) {
  constexpr std::int64_t kWeekMs = 7 * 86'400'000;
  // The clock has the first error at the start, and then each other one for a while.
  const std::vector<std::int64_t> stories[] = {{0, kWeekMs, 0},
                                               {0, kWeekMs, kWeekMs, 2 * kWeekMs},
                                               {-kWeekMs, 0, 0},
                                               {0, -kWeekMs, kWeekMs}};
  for (const Shape shape : {Shape::kServer, Shape::kCluster}) {
    for (const std::vector<std::int64_t>& errors_ms : stories) {
      SCOPED_TRACE(testing::PrintToString(errors_ms));
      OnSite(shape, [&](ModelSite& site, ModelNode& /*node*/) {
        site.schedule = {kSecond, 5 * kSecond, 3600 * kSecond};
        for (const std::int64_t error_ms : errors_ms) {
          site.SetClockError(error_ms);
          if (site.leader().node.runs()) site.Pass(12);
          RestartSite(site);
          site.Pass(12);
        }
        EXPECT_GT(site.Survey().bases.size(), 5u);
        for (const char* deleted : {"pruned_bases", "pruned_segments"})
          EXPECT_EQ(site.hazards[deleted], 0u) << deleted;
      });
    }
  }
}

TEST(ArchiverTest, BasesExpireAlthoughNoProcessRunsForThatLong) {
  for (const Shape shape : {Shape::kServer, Shape::kCluster}) {
    OnSite(shape, [](ModelSite& site, ModelNode& node) {
      site.schedule = {kSecond, 20 * kSecond, 100 * kSecond};
      for (int start = 0; start < 10; ++start) {
        RestartSite(site);
        site.Pass(25);
      }
      const LogSurvey survey = site.Survey();
      EXPECT_GT(survey.bases.front().number, 2u);
      EXPECT_LE(survey.bases.front().time_ms + 100'000, site.WallMs());
      EXPECT_LE(site.bucket.Names(AgesFolder(node.log_id())).size(), 2u);
    });
  }
}

TEST(ArchiverTest, AnIdleServerStoresTheAgesOncePerHour) {
  OnSite(Shape::kServer, [](ModelSite& site, ModelNode& /*node*/) {
    site.schedule = {kSecond, 5 * kSecond, 11'000 * kSecond};
    site.StartAll();
    site.Pass(20);
    site.Sleep(7200 * kSecond);  // The pauses double until they reach an hour.
    const std::uint64_t requests = site.bucket.requests();
    site.Sleep(3600 * kSecond);
    EXPECT_EQ(site.bucket.requests() - requests, 4u) << "a listing, a read, a creation, a deletion";
    site.StartAll();
    site.Sleep(3900 * kSecond);
    EXPECT_EQ(site.Survey().bases.size(), 1u);
  });
}

TEST(ArchiverTest, IdleTimeCountsInAProcessThatRunsForLessThanAnHour) {
  OnSite(Shape::kServer, [](ModelSite& site, ModelNode& /*node*/) {
    site.schedule = {kSecond, 5 * kSecond, 700 * kSecond};
    for (int start = 0; start < 2; ++start) {
      site.StartAll();
      site.Pass(20);
      site.Sleep(500 * kSecond);
    }
    EXPECT_GT(site.hazards["pruned_bases"], 0u);
  });
}

TEST(ArchiverTest, AStoreThatRefusesDeletionsGetsFewAgeListsAndFewRequests) {
  OnSite(Shape::kServer, [](ModelSite& site, ModelNode& node) {
    site.schedule = {kSecond, 5 * kSecond, 4000 * kSecond};
    site.StartAll();
    site.Pass(20);
    site.leader().lacks_delete_right = true;
    site.Pass(20);
    site.Sleep(400 * kSecond);
    const std::uint64_t requests = site.bucket.requests();
    site.Sleep(400 * kSecond);
    EXPECT_LE(site.bucket.requests() - requests, 6u) << "a listing, four reads and a deletion";
    EXPECT_EQ(site.bucket.Names(AgesFolder(node.log_id())).size(), 4u);
    site.leader().lacks_delete_right = false;
    site.Sleep(800 * kSecond);
    EXPECT_EQ(site.bucket.Names(AgesFolder(node.log_id())).size(), 1u);
  });
}

TEST(ArchiverTest, DamagedAgesOnlyDelayThePruning) {
  OnSite(Shape::kServer, [](ModelSite& site, ModelNode& node) {
    site.schedule = {kSecond, 10 * kSecond, 60 * kSecond};
    site.StartAll();
    site.Pass(55);
    ModelSite::Kill(site.leader());
    const std::vector<std::string> lists = site.bucket.Names(AgesFolder(node.log_id()));
    ASSERT_FALSE(lists.empty());
    for (const std::string& name : lists) site.bucket.Put(name, "damaged");
    site.StartAll();
    site.Pass(55);
    EXPECT_EQ(site.hazards["pruned_bases"], 0u);
    site.Pass(25);
    EXPECT_GT(site.hazards["pruned_bases"], 0u);
    EXPECT_FALSE(site.bucket.Get(lists.front()).has_value());
  });
}

TEST(ArchiverTest, SegmentHasOneEventOfEachKind) {
  OnRunningSite(Shape::kServer, [](ModelSite& site, ModelNode& node) {
    const Operation flush{ChangeKind::kDeleteRange, std::string(1, '\0'), "\xff\xff"};
    const Operation range{ChangeKind::kDeleteRange, "a", "b"};
    for (const Operation& operation : {range, flush, range, flush})
      site.Commit(site.leader(), {operation});
    site.Pass(2, Load::kIdle);
    const auto name = [&](std::uint64_t position, LogEventKind kind) {
      return EventName(node.log_id(), {node.log->At(position).time_ms, position, kind});
    };
    EXPECT_THAT(site.bucket.Names(EventsFolder(node.log_id())),
                ElementsAre(name(2, LogEventKind::kRangeDelete), name(3, LogEventKind::kFlushDb)));
  });
}

TEST(ArchiverTest, WrongClockMakesAStepAfterTheLastGoodWrite) {
  OnRunningSite(Shape::kServer, [](ModelSite& site, ModelNode& node) {
    for (int i = 0; i < 5; ++i) site.WriteAtRandom(site.leader());
    const std::uint64_t last_good = node.log->last();
    site.SetClockError(-3'600'000);
    for (int i = 0; i < 5; ++i) site.WriteAtRandom(site.leader());
    site.Pass(5, Load::kIdle);
    const LogSurvey survey = site.Survey();
    EXPECT_TRUE(survey.gaps.empty());
    std::vector<std::uint64_t> positions;
    for (const auto& object : site.bucket.Objects()) {
      if (const auto step = ParseClockStepName(node.log_id(), object.first))
        positions.push_back(step->position);
    }
    EXPECT_THAT(positions, ElementsAre(last_good));
    site.CheckNothingIsMissing();
  });
}

TEST(ArchiverTest, BatchWithoutATimeMakesNoGap) {
  OnRunningSite(Shape::kServer, [](ModelSite& site, ModelNode& node) {
    site.WriteAtRandom(site.leader());
    node.log->entries.back().time_ms = 0;
    site.Pass(2, Load::kIdle);
    EXPECT_EQ(node.archiver->status().gaps, 0u);
    site.CheckNothingIsMissing();
  });
}

TEST(ArchiverTest, CheckpointIsDroppedWhenItsUploadStallsOrSpaceRunsLow) {
  OnSite(Shape::kServer, [](ModelSite& site, ModelNode& node) {
    bool fails = true;
    site.StartAll();
    node.store->BeforeRequest([&](const StoreRequest& request) -> Status {
      if (!fails || !ParsePieceName(node.log_id(), request.name)) return OkStatus();
      return Error(Code::kIoError, "no pieces today");
    });
    site.Pass(5, Load::kIdle);
    EXPECT_TRUE(HasCheckpoint(node));
    EXPECT_NE(node.archiver->status().oldest_unarchived_ms, 0u) << "nothing can be restored yet";
    const std::uint64_t began = site.Nanos();
    while (HasCheckpoint(node) && site.Nanos() - began < 200 * kSecond) site.Sleep(kSecond / 4);
    EXPECT_LT(site.Nanos() - began, 130 * kSecond);

    site.Pass(5, Load::kIdle);
    EXPECT_TRUE(HasCheckpoint(node));
    node.machine.faults().LimitSpace(std::uint64_t{1} << 30);
    site.Pass(6, Load::kIdle);
    EXPECT_EQ(node.CountLines("checkpoint was dropped"), 1u);

    fails = false;
    site.Pass(15, Load::kIdle);
    EXPECT_EQ(node.archiver->status().problem, "");
    EXPECT_FALSE(HasCheckpoint(node));
    site.CheckNothingIsMissing();
    ModelSite::Kill(site.leader());
  });
}

TEST(ArchiverTest, CheckpointYieldsItsSpaceWhicheverRequestHangs) {
  // The store hangs after `answered` requests of the first base, until that number covers them all.
  std::uint64_t answered = 0;
  for (bool has_hung = true; has_hung && !HasFailure(); ++answered) {
    SCOPED_TRACE("answered requests: " + std::to_string(answered));
    has_hung = false;
    bool hangs = true;
    std::uint64_t seen = 0;
    OnSite(Shape::kServer, [&](ModelSite& site, ModelNode& node) {
      site.Commit(site.leader(), {{ChangeKind::kPut, "key", "value"}});
      site.StartAll();
      node.store->BeforeRequest([&](const StoreRequest& /*request*/) {
        if (!HasCheckpoint(node) || seen++ < answered) return OkStatus();
        has_hung = true;
        while (hangs) site.Sleep(kSecond / 10);
        return OkStatus();
      });
      site.Pass(5, Load::kIdle);
      EXPECT_EQ(HasCheckpoint(node), has_hung);
      node.machine.faults().LimitSpace(std::uint64_t{1} << 30);
      site.Pass(1, Load::kIdle);
      EXPECT_FALSE(HasCheckpoint(node));

      hangs = false;
      site.Pass(10, Load::kIdle);
      EXPECT_EQ(node.archiver->status().problem, "");
      EXPECT_EQ(node.CountLines("cannot make a base"), node.CountLines("checkpoint was dropped"));
      site.CheckNothingIsMissing();
      ModelSite::Kill(site.leader());
    });
  }
  EXPECT_GT(answered, 5u);
}

TEST(ArchiverTest, OldCheckpointIsRemovedAtTheStartEvenWithoutAStore) {
  OnSite(Shape::kServer, [](ModelSite& site, ModelNode& node) {
    ASSERT_TRUE(node.Checkpoint(kCheckpointFolder).ok());
    site.SetOutage(StoreOutage::kHangs);
    StartAndSettle(site);
    EXPECT_FALSE(HasCheckpoint(node));
  });
}

TEST(ArchiverTest, EmptiedArchiveGetsANewBase) {
  OnRunningSite(Shape::kServer, [](ModelSite& site, ModelNode& node) {
    for (const std::string& name : site.bucket.Names()) site.bucket.Remove(name);
    site.Pass(90);
    site.Pass(3, Load::kIdle);
    EXPECT_EQ(node.CountLines("has lost all its bases"), 1u);
    EXPECT_TRUE(site.Survey().problems.empty());
    site.CheckNothingIsMissing();
  });
}

// The removal of a directory can miss the segment that is created meanwhile.
TEST(ArchiverTest, DirectoryThatKeepsOnlyItsHeadGetsANewBase) {
  OnSite(Shape::kServer, [](ModelSite& site, ModelNode& node) {
    site.is_directory = true;
    StartAndSettle(site);
    const std::string head = site.bucket.Names(SegmentsFolder(node.log_id())).back();
    for (const std::string& name : site.bucket.Names()) {
      if (name != head) site.bucket.Remove(name);
    }
    site.Pass(90);
    site.Pass(3, Load::kIdle);
    EXPECT_TRUE(site.Survey().problems.empty());
    site.CheckNothingIsMissing();
  });
}

TEST(ArchiverTest, HeadThatIsAbsentForAFewRequestsCostsNoWrite) {
  for (int absent_for = 1; absent_for <= 12; ++absent_for) {
    SCOPED_TRACE(absent_for);
    int left = absent_for;
    OnSite(Shape::kServer, [&](ModelSite& site, ModelNode& node) {
      site.is_directory = true;
      StartAndSettle(site);
      site.Pass(10);
      site.Pass(3, Load::kIdle);
      const std::string head = site.bucket.Names(SegmentsFolder(node.log_id())).back();
      const std::string bytes = *site.bucket.Get(head);
      site.bucket.Remove(head);
      node.store->AfterRequest([&site, &left, head, bytes](const auto&) {
        if (--left == 0 && !site.bucket.Get(head)) site.bucket.Put(head, bytes);
        return OkStatus();
      });
      site.Pass(20);
      site.Pass(3, Load::kIdle);
      site.CheckNothingIsMissing();
    });
  }
}

// The last segments take the newest base's own segment with them.
TEST(ArchiverTest, DirectoryThatLosesItsLastSegmentsGetsANewBase) {
  for (const Shape shape : {Shape::kServer, Shape::kCluster}) {
    OnSite(shape, [](ModelSite& site, ModelNode& node) {
      site.is_directory = site.has_lost_objects = true;
      StartAndSettle(site);
      site.Pass(30);
      node.archiver->RequestCompleteBase();
      site.Pass(5);
      site.Pass(15, Load::kIdle);
      const std::vector<std::string> names = site.bucket.Names(SegmentsFolder(node.log_id()));
      for (std::size_t i = names.size() / 2; i < names.size(); ++i) site.bucket.Remove(names[i]);
      site.Pass(200, Load::kIdle);
      EXPECT_THAT(node.archiver->status().problem, HasSubstr("the next write lets"));
      site.Pass(200);
      site.Pass(3, Load::kIdle);
      EXPECT_EQ(node.archiver->status().problem, "");
      site.CheckNothingIsMissing();
    });
  }
}

// A mount during the first base leaves the pieces on one volume, and the record on the other.
TEST(ArchiverTest, DirectoryThatKeepsOnlyARecordGetsACompleteBase) {
  OnSite(Shape::kServer, [](ModelSite& site, ModelNode& node) {
    site.is_directory = site.has_lost_objects = true;
    StartAndSettle(site);
    for (const std::string& name : site.bucket.Names()) {
      if (name != BaseName(node.log_id(), 1)) site.bucket.Remove(name);
    }
    site.Pass(70, Load::kIdle);
    site.CheckNothingIsMissing();
  });
}

// Replaces all objects at once, as a mount does, and returns the earlier ones.
Contents Mount(ModelSite& site, const Contents& volume) {
  Contents hidden = site.bucket.Objects();
  for (const auto& object : hidden) site.bucket.Remove(object.first);
  for (const auto& object : volume) site.bucket.Put(object.first, object.second);
  return hidden;
}

void MountAfterTheStart(Shape shape, std::uint64_t seconds, Load load_after_mount) {
  OnSite(shape, [&](ModelSite& site, ModelNode& node) {
    site.is_directory = true;
    StartAndSettle(site);
    site.Pass(20);
    node.archiver->RequestCompleteBase();
    site.Pass(10);
    site.Pass(3, Load::kIdle);
    for (SiteNode& one : site.nodes) ModelSite::Kill(one);
    const Contents volume = Mount(site, {});
    site.WriteAtRandom(site.leader());
    site.StartAll();
    site.Pass(seconds);
    site.Pass(3, Load::kIdle);
    Mount(site, volume);
    std::uint64_t reports_without_base = 0;
    for (int second = 0; second < 200; ++second) {
      site.Pass(1, load_after_mount);
      for (SiteNode& one : site.nodes)
        reports_without_base += one.node.archiver->status().last_base_ms == 0 ? 1 : 0;
    }
    // A follower that has seen no base yet looks for one every ten seconds.
    EXPECT_LE(reports_without_base, 10 * site.nodes.size());
    site.Pass(70, Load::kIdle);

    site.CheckNothingIsMissing();
    for (int i = 0; i < 10; ++i) site.CheckRestores();
    EXPECT_EQ(node.CountLines("no longer has the last segment"), 1u);
    for (SiteNode& one : site.nodes) {
      const ArchiveStatus status = one.node.archiver->status();
      EXPECT_EQ(status.problem, "");
      EXPECT_EQ(status.oldest_unarchived_ms, 0u);
    }
  });
}

TEST(ArchiverTest, DirectoryThatIsMountedAfterTheStartGetsNoHole) {
  for (const Shape shape : {Shape::kServer, Shape::kCluster}) {
    for (const Load load : {Load::kWriting, Load::kIdle}) {
      // After the longer time, the nodes no longer have the writes that the volume lacks.
      for (const std::uint64_t seconds : {0u, 20u, 900u}) {
        SCOPED_TRACE(testing::Message()
                     << (shape == Shape::kServer ? "server, " : "cluster, ")
                     << (load == Load::kIdle ? "idle" : "busy") << ", after " << seconds << " s");
        MountAfterTheStart(shape, seconds, load);
      }
    }
  }
}

TEST(ArchiverTest, StopJustAfterAMountCompletesTheVolumeOrWarns) {
  for (const Shape shape : {Shape::kServer, Shape::kCluster}) {
    OnSite(shape, [](ModelSite& site, ModelNode& node) {
      site.is_directory = true;
      StartAndSettle(site);
      for (SiteNode& one : site.nodes) ModelSite::Kill(one);
      const Contents volume = Mount(site, {});
      site.WriteAtRandom(site.leader());
      StartAndSettle(site);
      Mount(site, volume);
      node.archiver->Stop();
      // A node that no longer has the writes cannot wait for the others before it records a gap.
      EXPECT_EQ(node.CountLines("may lack the latest writes"), node.id.is_cluster ? 1u : 0u);
      if (!node.id.is_cluster) site.CheckNothingIsMissing();
    });
  }
}

TEST(ArchiverTest, DamagedDescriptionStopsNeitherItsLogNorANewTimeline) {
  OnRunningSite(Shape::kServer, [](ModelSite& site, ModelNode& node) {
    const std::string name = DescriptionName(node.log_id());
    site.bucket.Put(name, "damaged");
    for (int start = 0; start < 2; ++start) {
      site.Pass(90);
      site.Pass(3, Load::kIdle);
      EXPECT_EQ(node.archiver->status().problem, "");
      EXPECT_EQ(node.archiver->status().position, node.log->last());
      site.StartAll();
    }
    EXPECT_THAT(site.Survey().problems.at(0).message, HasSubstr("delete that object"));
    SimStore store(site.bucket, node.machine);
    EXPECT_EQ(RegisterLog(store, {{7, 0}, SourceKind::kServer, node.id.database, 1}).ToString(),
              "ok");

    site.bucket.Remove(name);
    site.Pass(90);
    EXPECT_TRUE(site.Survey().problems.empty());
  });
}

TEST(ArchiverTest, ClusterFromOldCopiesNeverAppendsToTheTimeline) {
  OnRunningSite(Shape::kCluster, [](ModelSite& site, ModelNode& leader) {
    site.Pass(20);
    for (SiteNode& one : site.nodes) ModelSite::Kill(one);
    const Contents before = site.bucket.Objects();
    leader.log->entries.resize(1);
    for (SiteNode& one : site.nodes) one.node.floor = one.node.applied = 1;
    site.StartAll();
    site.Elect(site.leader());
    site.Pass(65, Load::kIdle);
    EXPECT_THAT(leader.archiver->status().problem, HasSubstr("another prefix"));
    // The log passes the head, and then no longer reaches back to it.
    site.Pass(100);
    site.buffer_entries = 3;
    site.Pass(100);
    EXPECT_THAT(leader.archiver->status().problem, HasSubstr("another prefix"));
    EXPECT_EQ(site.bucket.Objects(), before);
  });
}

TEST(ArchiverTest, StoreWithoutConditionalWritesIsRefused) {
  OnSite(Shape::kServer, [](ModelSite& site, ModelNode& node) {
    site.bucket.IgnoreConditions();
    StartAndSettle(site);
    EXPECT_THAT(node.archiver->status().problem, HasSubstr("conditional writes"));
    EXPECT_THAT(site.bucket.Names(), ElementsAre(DescriptionName(node.log_id())));
  });
}

TEST(ArchiverTest, BackupsOfAnotherDatabaseDoNotAdmitItsServer) {
  OnRunningSite(Shape::kServer, [](ModelSite& site, ModelNode& node) {
    SimStore store(site.bucket, node.machine);
    EXPECT_EQ(RegisterLog(store, {{7, 0}, SourceKind::kBackups, kOtherDatabase, 1}).ToString(),
              "ok");
    for (const SourceKind source : {SourceKind::kServer, SourceKind::kCluster}) {
      EXPECT_THAT(RegisterLog(store, {{8, 0}, source, kOtherDatabase, 2}).ToString(),
                  HasSubstr("the archive of another database"));
    }
  });
}

TEST(ArchiverTest, EmptyServerMayStartUntilTheArchiveHasABase) {
  OnSite(Shape::kServer, [](ModelSite& site, ModelNode& node) {
    SimStore store(site.bucket, node.machine);
    EXPECT_EQ(MayStartEmpty(store).ToString(), "ok");
    const LogDescription abandoned{{7, 0}, SourceKind::kServer, kOtherDatabase, 1};
    EXPECT_EQ(RegisterLog(store, abandoned).ToString(), "ok");
    EXPECT_EQ(MayStartEmpty(store).ToString(), "ok");
    StartAndSettle(site);
    const Status refused = MayStartEmpty(store);
    ASSERT_FALSE(refused.ok());
    EXPECT_EQ(refused.error().code(), Code::kConflict);
    EXPECT_THAT(refused.error().message(), HasSubstr("beach backup restore sim://bucket DIR"));
    site.bucket.Remove(DescriptionName(node.log_id()));
    EXPECT_FALSE(MayStartEmpty(store).ok()) << "a log without a description can be restored";
  });
}

}  // namespace
}  // namespace beachdb::archive::model::archiver_test
