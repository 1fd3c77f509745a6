// Damages each object of an archive in turn, and compares what a check reports with what restores
// do. It also tests the removal of timelines and backups.
#include "archive/restore/verify.h"

#include <algorithm>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "archive/restore/removal.h"
#include "archive/restore/site_test_util.h"
#include "tests/support/campaign_seeds.h"
#include "tests/support/sample_size.h"

namespace beachdb::archive::verify_test {
namespace {

constexpr LogId kLog{0xa1, 0};

// Adds two ranges with two bases each. The times of their segments do not touch.
void AddTwoRanges(ModelLog& model) {
  const auto add_segment = [&] {
    model.Wait(2);
    model.CommitAndUpload(2);
  };
  for (int range = 0; range < 2; ++range) {
    add_segment();
    add_segment();
    model.Base();
    add_segment();
    if (range == 1) break;
    model.Gap();
    model.Base();
  }
}

// Returns whether nothing can tell that the object is gone, or whether no restore needs it.
bool MayGoUnnoticed(const ModelLog& model, const std::string& name, bool is_removed) {
  if (name == SegmentName(kLog, 0)) return true;
  if (!is_removed) return false;
  // A log without its oldest record looks pruned, and one without its newest objects looks older.
  return name == BaseName(kLog, 1) || name == BaseName(kLog, model.bases().size()) ||
         name == SegmentName(kLog, model.segments().back().after.position);
}

// Checks that the report names the object, and that a restore either gives the model's state or
// fails at a time that the report gives.
void CheckDamage(RestoreSite& site, const ModelLog& model, const std::string& name,
                 Random& random) {
  const ArchiveCheckReport report = site.Verify();
  ASSERT_FALSE(report.problems.empty());
  EXPECT_TRUE(std::any_of(report.problems.begin(), report.problems.end(),
                          [&](const ArchiveProblem& problem) { return problem.object == name; }))
      << report.problems.front().message;
  for (int i = 0; i < 3; ++i) {
    const std::uint64_t ms =
        ModelLog::kStartMs + random.Uniform(model.now_ms() - ModelLog::kStartMs + 1);
    const Result<ModelState> state = site.StateOf({.time_ms = ms});
    if (state.ok()) {
      EXPECT_TRUE(model.CanRestore(ms) && *state == model.StateAt(ms)) << ms;
    } else if (model.CanRestore(ms)) {
      const auto includes_time = [&](const ArchiveProblem& problem) {
        return problem.affects && problem.affects->from_ms <= ms && ms <= problem.affects->to_ms;
      };
      EXPECT_TRUE(std::any_of(report.problems.begin(), report.problems.end(), includes_time))
          << ms << ": " << state.error().message();
    }
  }
}

void DamageEachObject(RestoreSite& site) {
  ModelLog model(site.world, site.store, "/db", kLog, SourceKind::kCluster);
  AddTwoRanges(model);
  ASSERT_TRUE(site.Verify().problems.empty());
  Random random(site.world.Seed());
  const std::map<std::string, std::string> objects = site.bucket.Objects();
  for (const auto& [name, bytes] : objects) {
    for (const bool is_removed : {false, true}) {
      if ((bytes.empty() && !is_removed) || MayGoUnnoticed(model, name, is_removed)) continue;
      if (!random.OneIn(SampleSize(1, 5))) continue;
      SCOPED_TRACE(name + (is_removed ? " is removed" : " is damaged"));
      if (is_removed) {
        site.bucket.Remove(name);
      } else {
        std::string damaged = bytes;
        damaged[random.Uniform(bytes.size())] ^= 4;
        site.bucket.Put(name, damaged);
      }
      CheckDamage(site, model, name, random);
      site.bucket.Put(name, bytes);
    }
  }
}

TEST(ArchiveVerifyTest, EachDamagedOrMissingObjectIsNamedWithTheTimesThatItAffects) {
  for (CampaignSeeds seeds(1); const auto seed = seeds.Next();)
    RestoreSite::Run(*seed, DamageEachObject);
}

TEST(ArchiveVerifyTest, DamageAffectsOnlyTheTimesUpToTheNextBase) {
  RestoreSite::Run(1, [](RestoreSite& site) {
    ModelLog model(site.world, site.store, "/db", kLog, SourceKind::kServer);
    AddTwoRanges(model);
    const SegmentHeader lost = model.segments()[2];
    site.bucket.Remove(SegmentName(kLog, lost.after.position));
    const ArchiveCheckReport report = site.Verify("/");
    ASSERT_EQ(report.problems.size(), 1u);
    const TimeSpan wanted{lost.previous_time_ms, model.bases()[1].time_ms - 1};
    EXPECT_TRUE(report.problems[0].affects == wanted);
    EXPECT_EQ(report.restores.size(), 1u);
    EXPECT_TRUE(FailsWithText(site.StateOf({.time_ms = wanted.to_ms}), Code::kCorruption, "--at"));
    EXPECT_TRUE(site.Gives({.time_ms = wanted.from_ms - 1}, model.StateAt(wanted.from_ms - 1)));
  });
}

TEST(ArchiveVerifyTest, TheLatestStateMustHaveTheNewestKnownWrite) {
  RestoreSite::Run(1, [](RestoreSite& site) {
    const auto is_incomplete = [&](const std::string& cause) {
      const std::vector<ArchiveProblem> problems = site.Verify().problems;
      return problems.size() == 1 && problems[0].kind == ArchiveProblem::Kind::kIncomplete &&
             problems[0].message.find(cause) != std::string::npos;
    };
    ModelLog old(site.world, site.store, "/a", kLog, SourceKind::kServer);
    old.Gap();
    EXPECT_TRUE(is_incomplete("it has a gap"));
    old.Base();
    EXPECT_TRUE(site.Verify().problems.empty());

    ModelLog copy(site.world, site.store, "/b", {0xb2, 0}, SourceKind::kServer, old.now_ms() + 1);
    old.Wait(100);
    old.CommitAndUpload(1);
    EXPECT_TRUE(is_incomplete("several timelines"));
    site.bucket.Remove(BaseName(copy.id(), 1));
    EXPECT_TRUE(site.Verify().problems.empty()) << "the copy was abandoned";
    copy.Wait(200);
    copy.CommitAndUpload(1);
    EXPECT_TRUE(is_incomplete("it has no base"));
  });
}

TEST(ArchiveVerifyTest, ATrialRestoreFindsWhatTheHashesCannotAndLeavesNothing) {
  RestoreSite::Run(1, [](RestoreSite& site) {
    const ModelLog model(site.world, site.store, "/db", kLog, SourceKind::kServer);
    const std::vector<LogSurvey> logs = SurveyArchive(site.store).value();
    ArchiveCheck check{.restore = site.options(), .only = RestoreRequest(), .scratch = "/scratch"};
    check.check_database = [](const Db&) { return std::vector<std::string>{"a broken list"}; };
    const ArchiveCheckReport rejected = VerifyArchive(site.store, logs, check).value();
    EXPECT_TRUE(rejected.problems.at(0).message.ends_with("a broken list"));
    EXPECT_TRUE(rejected.restores.empty());

    // The table was already damaged when it was uploaded.
    BaseRecord record = model.bases()[0];
    BaseFile& table = record.files[0];
    const std::string piece = PieceName(kLog, table.folder, table.name, 0);
    std::string bytes = site.bucket.Get(piece).value();
    bytes[bytes.size() / 2] ^= 1;
    FileHasher hasher;
    hasher.Add(bytes);
    table.head_hash = hasher.head_hash();
    table.hash = hasher.hash();
    site.bucket.Put(piece, bytes);
    site.bucket.Put(BaseName(kLog, 1), EncodeBaseRecord(record));
    EXPECT_TRUE(site.Verify().problems.empty());
    EXPECT_FALSE(site.Verify("/scratch").problems.empty());
    EXPECT_TRUE(site.world.file_system().List("/scratch").value().empty());
  });
}

TEST(ArchiveRemovalTest, ATimelineThatEndsInTheFutureReplacesNoOther) {
  RestoreSite::Run(1, [](RestoreSite& site) {
    const ModelLog idle(site.world, site.store, "/a", kLog, SourceKind::kServer);
    const ModelLog fast(site.world, site.store, "/b", {0xb2, 0}, SourceKind::kServer,
                        RestoreSite::kNowMs + 3'600'000);
    const std::vector<LogSurvey> logs = SurveyArchive(site.store).value();
    EXPECT_TRUE(
        FailsWithText(RemoveTimeline(site.store, logs, 0xa1, RestoreSite::kNowMs, {&site.network}),
                      Code::kInvalidArgument, "no newer timeline"));
  });
}

TEST(ArchiveRemovalTest, OnlyAnEndedTimelineIsRemovedAndAnInterruptionBreaksNoBase) {
  RestoreSite::Run(1, [](RestoreSite& site) {
    ModelLog old(site.world, site.store, "/a", kLog, SourceKind::kServer);
    AddTwoRanges(old);
    const auto remove_at = [&](std::uint64_t timeline, std::uint64_t now_ms) -> Result<Removal> {
      ASSIGN_OR_RETURN(const std::vector<LogSurvey> logs, SurveyArchive(site.store));
      return RemoveTimeline(site.store, logs, timeline, now_ms, {&site.network});
    };
    const ModelLog backups(site.world, site.store, "/c", {0xc3, 0}, SourceKind::kBackups,
                           old.now_ms());
    const Code refused = Code::kInvalidArgument;
    EXPECT_TRUE(FailsWithText(remove_at(0xa1, RestoreSite::kNowMs), refused, "no newer timeline"));
    const ModelLog copy(site.world, site.store, "/b", {0xb2, 0}, SourceKind::kServer, old.now_ms());
    EXPECT_TRUE(FailsWithText(remove_at(0xb2, RestoreSite::kNowMs), refused, "no newer timeline"));
    EXPECT_TRUE(FailsWithText(remove_at(0xa1, old.now_ms() + 60'000), refused, "still be in use"));
    site.bucket.Put(LogFolder(kLog) + "notes", "foreign");
    for (int attempts = 0; site.bucket.Get(DescriptionName(kLog)); ++attempts) {
      ASSERT_LT(attempts, 100);
      int deletions = 0;
      site.store.BeforeRequest([&](const StoreRequest& request) {
        const bool fails = request.op == StoreOp::kDelete && ++deletions > 3;
        return fails ? Status(Error(Code::kIoError, "the store is down")) : OkStatus();
      });
      const bool is_done = remove_at(0xa1, RestoreSite::kNowMs).ok();
      site.store.BeforeRequest({});
      EXPECT_NE(is_done, site.bucket.Get(DescriptionName(kLog)).has_value());
      EXPECT_TRUE(site.Verify().problems.empty());
    }
    EXPECT_EQ(site.bucket.Names(LogFolder(kLog)).size(), 1u);
    EXPECT_TRUE(site.Gives({}, copy.state()));
  });
}

TEST(ArchiveRemovalTest, OldBackupsGoWithThePiecesThatOnlyTheyNeed) {
  RestoreSite::Run(1, [](RestoreSite& site) {
    ModelLog model(site.world, site.store, "/db", kLog, SourceKind::kBackups);
    for (int i = 0; i < 3; ++i) {
      model.Commit(3);
      model.Base();
    }
    const std::string running = PieceName(kLog, {5, 9}, "CURRENT", 0);
    const std::string abandoned = PieceName(kLog, {4, 9}, "CURRENT", 0);
    site.bucket.Put(running, "");
    site.bucket.Put(abandoned, "");
    const Removal removal = RemoveOldBackups(site.store, kLog, 2, {&site.network}).value();
    EXPECT_EQ(removal.bases, (std::vector<std::uint64_t>{1, 2}));
    EXPECT_TRUE(site.bucket.Get(running) && !site.bucket.Get(abandoned));
    EXPECT_FALSE(site.bucket.Get(PieceName(kLog, {1, 1}, "CURRENT", 0)).has_value());
    EXPECT_TRUE(site.Verify("/").problems.empty());
    site.bucket.Put(BaseName(kLog, 4), "damaged");
    EXPECT_TRUE(FailsWithText(RemoveOldBackups(site.store, kLog, 1, {&site.network}),
                              Code::kCorruption, "nothing is removed"));
  });
}

TEST(ArchiveRemovalTest, AMissingRecordCostsNoBackupThatMustStay) {
  RestoreSite::Run(1, [](RestoreSite& site) {
    ModelLog model(site.world, site.store, "/db", kLog, SourceKind::kBackups);
    for (int i = 0; i < 3; ++i) {
      model.Commit(3);
      model.Base();
    }
    const std::vector<std::string> names = site.bucket.Names();
    for (const std::uint64_t number : {1u, 3u}) {
      const std::string record = site.bucket.Get(BaseName(kLog, number)).value();
      site.bucket.Remove(BaseName(kLog, number));
      const Result<Removal> removal = RemoveOldBackups(site.store, kLog, 4, {&site.network});
      EXPECT_EQ(removal.ok(), number == 1);
      EXPECT_TRUE(removal.ok() || FailsWithText(removal, Code::kCorruption, "3.base is missing"));
      site.bucket.Put(BaseName(kLog, number), record);
      EXPECT_EQ(site.bucket.Names(), names);
    }
  });
}

}  // namespace
}  // namespace beachdb::archive::verify_test
