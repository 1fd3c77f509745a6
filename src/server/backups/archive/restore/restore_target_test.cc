// Interrupts a restore at every step, and tests which directories it accepts.
#include "archive/restore/restore_target.h"

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "archive/restore/site_test_util.h"
#include "base/failpoint.h"
#include "raft_store/member_directory.h"
#include "sim/power_cut.h"
#include "tests/support/sample_size.h"

namespace beachdb::archive::restore_target_test {
namespace {

const char* const kTarget = "/data/r";

// Writes a small archive with a base and later batches, and returns its latest state.
ModelState FillBucket(SimBucket& bucket) {
  ModelState state;
  SimDisk disk;
  RestoreSite::Run(disk, bucket, 1, [&](RestoreSite& site) {
    ModelLog model(site.world, site.store, "/db", {0xa1, 0}, SourceKind::kCluster);
    model.CommitAndUpload(6);
    state = model.state();
  });
  return state;
}

// Examines the directory after an interruption, and returns what is wrong with it. It must hold
// the whole state, or nothing may open it and another restore must succeed.
std::string FaultAfterInterruption(RestoreSite& site, const ModelState& wanted) {
  FileSystem& fs = site.world.file_system();
  const Options options = ModelDbOptions(site.world);
  if (!fs.Exists(JoinPath(kTarget, kCurrentName)).value()) {
    std::vector<std::string> names;
    if (fs.Exists(kTarget).value()) names = fs.List(kTarget).value();
    std::erase(names, "LOCK");
    if (!names.empty() &&
        (Db::Open(kTarget, options).ok() || cluster::HoldsKeys(kTarget, options).ok() ||
         cluster::InitCluster(kTarget, options, {"a:1", "a:2"}).ok() ||
         cluster::PrepareToJoin(kTarget, options).ok())) {
      return "an unfinished restore was opened";
    }
    const Result<RestoreReport> again = site.Restore({}, kTarget);
    if (!again.ok()) return "the next restore failed: " + again.error().message();
  }
  return StateOfDatabase(site.world, kTarget) == wanted ? "" : "the state is wrong";
}

// Restores without the sync `skipped`, if one is named. Cuts the power before each sync ends and
// after the restore has returned, and returns the first fault.
std::string FaultAfterPowerCuts(const std::string& skipped) {
  SimBucket bucket;
  const ModelState wanted = FillBucket(bucket);
  SimDisk disk;
  EXPECT_TRUE(skipped.empty() || ArmFailpoint(skipped, {.action = FailpointAction::kSkip}).ok());
  RestoreSite::Run(disk, bucket, 1,
                   [](RestoreSite& site) { EXPECT_TRUE(site.Restore({}, kTarget).ok()); });
  DisarmFailpoints();
  const std::size_t end = disk.Mark();
  const DiskJournal journal = disk.TakeJournal();
  DiskHistory history(journal);
  std::string fault;
  std::uint64_t cuts = SampleSize(3, 1);
  for (std::size_t position = 0; position <= end; ++position) {
    const DiskEvent& event = journal.events[position];
    // Few of the cuts at the last step keep the rename and lose an earlier change.
    if (event.target == JoinPath(kTarget, kCurrentName)) cuts = 24;
    if (position != end && event.op != DiskOp::kSyncEnd) continue;
    history.AdvanceTo(position);
    for (std::uint64_t cut = 0; cut < cuts; ++cut) {
      const CutPolicy policy{cut % 2 == 0 ? DataFate::kLost : DataFate::kSectors,
                             position == end && cut == 0 ? NameFate::kLost : NameFate::kSubset};
      SimDisk after(history.Cut(policy, position * 100 + cut));
      if (position == end && !after.Has(JoinPath(kTarget, kCurrentName)))
        return "a restore that had returned is gone";
      RestoreSite::Run(after, bucket, cut,
                       [&](RestoreSite& site) { fault = FaultAfterInterruption(site, wanted); });
      if (!fault.empty()) return fault.append(", after a cut before ").append(event.ToString());
    }
  }
  return fault;
}

TEST(RestoreTargetTest, APowerCutLeavesTheWholeDatabaseOrOneThatNothingOpens) {
  EXPECT_EQ(FaultAfterPowerCuts(""), "");
}

TEST(RestoreTargetTest, EachSyncIsNeeded) {
  if (SampleSize(1, 0) == 0) GTEST_SKIP() << "a sanitizer adds nothing to this test";
  for (const char* name :
       {"archive_restore_parent_sync", "archive_restore_marker_sync", "archive_restore_file_sync",
        "archive_restore_link_sync", "archive_restore_rename_sync"}) {
    EXPECT_NE(FaultAfterPowerCuts(name), "") << name;
  }
}

TEST(RestoreTargetTest, AKillAfterAnyChangeLeavesTheWholeDatabaseOrOneThatNothingOpens) {
  SimBucket bucket;
  const ModelState wanted = FillBucket(bucket);
  bool has_finished = false;
  for (std::uint64_t changes = 0; !has_finished && !HasFailure(); changes += SampleSize(1, 7)) {
    SimDisk disk;
    RestoreSite::Run(disk, bucket, changes, [&](RestoreSite& site) {
      site.faulty.faults().FreezeAfter(changes);
      has_finished = site.Restore({}, kTarget).ok();
      site.faulty.faults().Heal();
      EXPECT_EQ(FaultAfterInterruption(site, wanted), "") << changes;
    });
  }
}

TEST(RestoreTargetTest, OnlyAnUnusedDirectoryWithEnoughSpaceIsAccepted) {
  SimBucket bucket;
  const ModelState wanted = FillBucket(bucket);
  SimDisk disk;
  RestoreSite::Run(disk, bucket, 1, [&](RestoreSite& site) {
    ASSERT_TRUE(disk.CreateDirectory("/used").ok());
    ASSERT_TRUE(disk.WriteFileSynced("/used/000007.sst", "precious").ok());
    EXPECT_TRUE(FailsWithText(site.Restore({}, "/used"), Code::kInvalidArgument, "is not empty"));
    EXPECT_EQ(disk.List("/used").value(), std::vector<std::string>{"000007.sst"});

    ASSERT_TRUE(disk.CreateDirectory("/mount/lost+found").ok());
    site.faulty.faults().LimitSpace(kRestoreSpareBytes);
    EXPECT_TRUE(FailsWithText(site.Restore({}, "/mount"), Code::kNoSpace, "needs at least"));
    site.faulty.faults().Heal();
    {
      RestoreTarget other(disk, "/mount");
      ASSERT_TRUE(other.Begin().ok());
      EXPECT_TRUE(FailsWithText(site.Restore({}, "/mount"), Code::kBusy, ""));
      EXPECT_TRUE(disk.Exists(other.work()).value());
    }
    ASSERT_TRUE(site.Restore({}, "/mount").ok());
    EXPECT_TRUE(disk.Exists("/mount/lost+found").value());
    EXPECT_FALSE(disk.Exists("/mount/RESTORING.tmp").value());
    EXPECT_TRUE(FailsWithText(site.Restore({}, "/mount"), Code::kInvalidArgument, "a database"));
    EXPECT_TRUE(StateOfDatabase(site.world, "/mount") == wanted);
  });
}

}  // namespace
}  // namespace beachdb::archive::restore_target_test
