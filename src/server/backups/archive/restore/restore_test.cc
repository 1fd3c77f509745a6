// Compares restores with a model, at every time and with faults of the store.
#include "archive/restore/restore.h"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <gtest/gtest.h>

#include "archive/restore/base_reader.h"
#include "archive/restore/request_window.h"
#include "archive/restore/site_test_util.h"
#include "raft_store/member_directory.h"
#include "tests/support/campaign_seeds.h"
#include "tests/support/sample_size.h"

namespace beachdb::archive::restore_test {
namespace {

constexpr LogId kLog{0xa1, 0};

void CheckEveryTime(RestoreSite& site) {
  const bool is_cluster = site.world.Seed() % 2 == 0;
  ModelLog model(site.world, site.store, "/db", kLog,
                 is_cluster ? SourceKind::kCluster : SourceKind::kServer);
  model.Wander(14);
  site.store.SetFaults({.latency_nanos = 1'000'000});
  for (std::uint64_t ms = ModelLog::kStartMs - 1; ms <= model.now_ms() + 2; ++ms) {
    if (model.CanRestore(ms)) {
      ASSERT_TRUE(site.Gives({.time_ms = ms}, model.StateAt(ms))) << ms;
    } else {
      ASSERT_TRUE(FailsWithText(site.StateOf({.time_ms = ms}), Code::kInvalidArgument, "restore"))
          << ms;
    }
  }
  const Result<RestoreReport> latest = site.Restore({}, "/latest");
  ASSERT_TRUE(latest.ok()) << latest.error().ToString();
  EXPECT_TRUE(StateOfDatabase(site.world, "/latest") == model.StateAt(model.latest_ms()));
  EXPECT_EQ(latest->warnings.empty(), model.CanRestore(model.now_ms()));
  const ArchiveCheckReport report = site.Verify("/");
  EXPECT_EQ(report.problems.empty(), model.CanRestore(model.now_ms()));
  EXPECT_EQ(report.restores.size(), 1u);
}

TEST(ArchiveRestoreTest, EveryTimeGivesTheStateOfTheModelOrIsRefused) {
  for (CampaignSeeds seeds(SampleSize(5, 1)); const auto seed = seeds.Next();)
    RestoreSite::Run(*seed, CheckEveryTime);
}

TEST(ArchiveRestoreTest, ALongReplayIsCompactedWithoutLosingExpiredKeys) {
  RestoreSite::Run(1, [](RestoreSite& site) {
    ModelLog model(site.world, site.store, "/db", kLog, SourceKind::kServer);
    const ModelState first = model.state();
    for (std::size_t i = 0; i < RequestWindow::kRequestsMax + 20; ++i) model.CommitAndUpload(8);
    EXPECT_TRUE(site.Gives({}, model.state()));
    EXPECT_TRUE(site.Gives({.base = 1}, first));
  });
}

TEST(ArchiveRestoreTest, ARestoredClusterStartsAsANewClusterOrAsAServer) {
  RestoreSite::Run(1, [](RestoreSite& site) {
    ModelLog model(site.world, site.store, "/db", kLog, SourceKind::kCluster);
    model.CommitAndUpload(5);
    ASSERT_TRUE(site.Restore({}, "/r").ok());
    const Options options = ModelDbOptions(site.world);
    {
      Db db = Db::Open("/r", options).value();
      EXPECT_EQ(cluster::ReadAppliedState(db).value().cluster, 0u);
      EXPECT_TRUE(db.Put("more", "1").ok());
    }
    const auto identity = cluster::InitCluster("/r", options, {"b:1", "b:2"});
    EXPECT_TRUE(identity.ok() && identity->cluster != kLog.timeline);
  });
}

TEST(ArchiveRestoreTest, EachFailedRequestFailsTheRestoreWhichCanBeRepeated) {
  RestoreSite::Run(1, [](RestoreSite& site) {
    ModelLog model(site.world, site.store, "/db", kLog, SourceKind::kServer);
    for (int i = 0; i < 3; ++i) model.CommitAndUpload(2);
    for (int failing = 0;; ++failing) {
      int seen = 0;
      site.store.BeforeRequest([&](const StoreRequest&) {
        return seen++ == failing ? Status(Error(Code::kIoError, "the store is down")) : OkStatus();
      });
      const Result<RestoreReport> report = site.Restore({}, "/r");
      site.store.BeforeRequest({});
      if (seen <= failing) break;
      ASSERT_TRUE(FailsWithText(report, Code::kIoError, "the store is down")) << failing;
      if (!site.world.file_system().Exists("/r").value()) continue;
      EXPECT_FALSE(Db::Open("/r", ModelDbOptions(site.world)).ok());
    }
    EXPECT_TRUE(StateOfDatabase(site.world, "/r") == model.state());
  });
}

TEST(ArchiveRestoreTest, ARepeatedRestoreDownloadsOnlyTheFilesThatItLacks) {
  RestoreSite::Run(1, [](RestoreSite& site) {
    const ModelLog model(site.world, site.store, "/db", kLog, SourceKind::kServer);
    const std::vector<BaseFile>& files = model.bases().back().files;
    site.store.BeforeRequest([&](const StoreRequest& request) {
      return request.name == PieceName(kLog, {1, 1}, files.back().name, 0)
                 ? Status(Error(Code::kIoError, "the store is down"))
                 : OkStatus();
    });
    ASSERT_FALSE(site.Restore({}, "/r").ok());
    site.store.BeforeRequest({});
    FileSystem& fs = site.world.file_system();
    ASSERT_TRUE(
        fs.Open("/r/RESTORING.work/CURRENT", OpenMode::kReadWrite).value()->WriteAt(0, "?").ok());
    EXPECT_EQ(site.Restore({.base = 1}, "/r").value().bytes,
              files.back().size + model.bases().back().Find("CURRENT")->size);
    EXPECT_TRUE(StateOfDatabase(site.world, "/r") == model.state());
  });
}

TEST(ArchiveRestoreTest, TheRemediesForAnObjectThatTheStoreCallsDamagedWork) {
  RestoreSite::Run(1, [](RestoreSite& site) {
    ModelLog model(site.world, site.store, "/db", kLog, SourceKind::kServer);
    model.Commit(2);
    model.Base(2);
    const ModelState before = model.state();
    const ArchivePosition position{kLog.timeline, {{1, model.position()}}};
    std::string damaged = SegmentName(kLog, model.position());
    model.CommitAndUpload(2);
    site.store.BeforeRequest([&](const StoreRequest& request) {
      return request.name == damaged ? Status(Error(Code::kCorruption, "a wrong tag")) : OkStatus();
    });
    EXPECT_TRUE(
        FailsWithText(site.StateOf({}), Code::kCorruption, "--at " + PositionText(position)));
    EXPECT_TRUE(site.Gives({.position = position}, before));
    damaged = PieceName(kLog, {2, 1}, "CURRENT", 0);
    EXPECT_TRUE(FailsWithText(site.StateOf({.position = position}), Code::kCorruption, "--id 1"));
    EXPECT_TRUE(site.Gives({.base = 1, .position = position}, before));
  });
}

TEST(ArchiveRestoreTest, ABaseThatIsPrunedMeanwhileIsNotCalledDamaged) {
  RestoreSite::Run(1, [](RestoreSite& site) {
    ModelLog model(site.world, site.store, "/db", kLog, SourceKind::kServer);
    model.Commit(2);
    model.Base();
    const std::string record = site.bucket.Get(BaseName(kLog, 1)).value();
    site.store.BeforeRequest([&](const StoreRequest& request) {
      if (ParsePieceName(kLog, request.name)) site.bucket.Remove(BaseName(kLog, 1));
      return OkStatus();
    });
    site.bucket.Remove(PieceName(kLog, {1, 1}, "CURRENT", 0));
    EXPECT_TRUE(FailsWithText(site.StateOf({.base = 1}), Code::kInvalidArgument, "was pruned"));
    site.bucket.Put(BaseName(kLog, 1), record);
    EXPECT_TRUE(site.Verify().problems.empty());
  });
}

// Returns a segment with the batches of `parts` that lie in (after, last].
std::string Recut(const std::vector<std::string>& parts, std::uint64_t after, std::uint64_t last) {
  SegmentBuilder builder(kLog, ModelLog::PointAt(after), 0);
  for (const std::string& part : parts) {
    SegmentDecoder decoder = SegmentDecoder::Open(part).value();
    for (BatchView batch; decoder.Next(batch);) {
      if (batch.position > after && batch.position <= last)
        builder.Add(batch.position, batch.time_ms, batch.bytes);
    }
  }
  return std::move(builder).Finish(ModelLog::PointAt(last)).bytes;
}

TEST(ArchiveRestoreTest, OverlappingSegmentsApplyEachBatchOnce) {
  RestoreSite::Run(1, [](RestoreSite& site) {
    ModelLog model(site.world, site.store, "/db", kLog, SourceKind::kCluster);
    std::vector<std::string> parts;
    std::vector<std::uint64_t> starts;
    for (int i = 0; i < 4; ++i) {
      model.CommitAndUpload(2);
      starts.push_back(model.segments().back().after.position);
      parts.push_back(site.bucket.Get(SegmentName(kLog, starts.back())).value());
    }
    // Other nodes have replaced the first two segments with longer ones.
    site.bucket.Put(SegmentName(kLog, starts[0]), Recut(parts, starts[0], starts[2]));
    site.bucket.Put(SegmentName(kLog, starts[1]), Recut(parts, starts[1], starts[3]));
    site.bucket.Remove(SegmentName(kLog, starts[2]));
    const Result<RestoreReport> report = site.Restore({}, "/r");
    ASSERT_TRUE(report.ok()) << report.error().ToString();
    EXPECT_EQ(report->batches, 8u);
    EXPECT_TRUE(StateOfDatabase(site.world, "/r") == model.state());
    EXPECT_TRUE(site.Verify().problems.empty());

    const SegmentHeader head = model.segments().back();
    const EncodedSegment foreign =
        SegmentBuilder(kLog, {head.last.position, head.last.history + 1}, head.last_time_ms)
            .Finish(ModelLog::PointAt(head.last.position + 1));
    site.bucket.Put(SegmentName(kLog, head.last.position), foreign.bytes);
    EXPECT_TRUE(FailsWithText(site.StateOf({}), Code::kCorruption, "another history"));
  });
}

TEST(ArchiveRestoreTest, EachTimelineAndEachBackupRestoresItsOwnState) {
  RestoreSite::Run(1, [](RestoreSite& site) {
    ModelLog backups(site.world, site.store, "/c", {0xc3, 0}, SourceKind::kBackups);
    const ModelState first_backup = backups.state();
    backups.Wait(10);
    backups.Commit(3);
    backups.Base();
    EXPECT_TRUE(site.Gives({}, backups.state()));
    EXPECT_TRUE(site.Gives({.time_ms = backups.now_ms() - 1}, first_backup));

    ModelLog old(site.world, site.store, "/a", kLog, SourceKind::kCluster);
    old.CommitAndUpload(5);
    const ModelLog copy(site.world, site.store, "/b", {0xb2, 0}, SourceKind::kServer,
                        old.now_ms() + 100);
    EXPECT_TRUE(site.Gives({}, copy.state()));
    EXPECT_TRUE(site.Gives({.time_ms = old.now_ms() + 50}, old.state()));
    EXPECT_TRUE(site.Gives({.timeline = kLog.timeline}, old.state()));
    EXPECT_TRUE(site.Gives({.base = 2}, backups.state()));
    EXPECT_EQ(site.Verify("/").restores.size(), 3u);
  });
}

TEST(ArchiveRestoreTest, AFileOfSeveralPiecesIsJoinedAndChecked) {
  RestoreSite::Run(1, [](RestoreSite& site) {
    const std::string bytes = std::string(kPieceBytes, 'a') + "tail";
    FileHasher hasher;
    hasher.Add(bytes);
    const BaseFile large{"large", bytes.size(), hasher.head_hash(), hasher.hash(), {1, 1}};
    const BaseFile empty{"empty", 0, FileHasher().head_hash(), FileHasher().hash(), {1, 1}};
    site.bucket.Put(PieceName(kLog, {1, 1}, "large", 0), bytes.substr(0, kPieceBytes));
    for (const std::string_view tail : {"tail", "fail", "tails"}) {
      site.bucket.Put(PieceName(kLog, {1, 1}, "large", 1), std::string(tail));
      BaseReader reader(LogCatalog(site.store, kLog), site.network, {empty, large});
      std::string joined;
      const auto join = [&](std::uint64_t offset, std::string_view piece) {
        EXPECT_EQ(offset, joined.size());
        joined += piece;
        return OkStatus();
      };
      EXPECT_TRUE(reader.ReadNextFile(join).value().empty());
      const std::vector<ObjectProblem> problems = reader.ReadNextFile(join).value();
      EXPECT_EQ(problems.empty(), joined == bytes);
      if (tail == "tail") continue;
      EXPECT_TRUE(problems.at(0).object.ends_with(tail == "fail" ? "large.*" : "large.1"));
    }
  });
}

TEST(RequestWindowTest, RequestsOverlapWithinTheLimitAndRepliesKeepTheirOrder) {
  RestoreSite::Run(1, [](RestoreSite& site) {
    RequestWindow window(site.network);
    std::vector<int> finished;
    int added = 0;
    for (; window.Accepts(RequestWindow::kBytesMax / 4); ++added) {
      const auto request = [&site, &finished, added]() -> RequestWindow::Reply {
        site.world.clock().SleepNanos(static_cast<std::uint64_t>(10 - added) * 1'000'000'000);
        finished.push_back(added);
        return std::optional(std::to_string(added));
      };
      ASSERT_TRUE(window.Add(RequestWindow::kBytesMax / 4, request).ok());
    }
    for (int i = 0; i < added; ++i) EXPECT_EQ(window.Take().value(), std::to_string(i));
    EXPECT_EQ(finished, (std::vector<int>{3, 2, 1, 0}));
    EXPECT_TRUE(window.Accepts(RequestWindow::kBytesMax + 1));
  });
}

}  // namespace
}  // namespace beachdb::archive::restore_test
