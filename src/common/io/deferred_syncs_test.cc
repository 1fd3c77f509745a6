#include "io/deferred_syncs.h"

#include <memory>
#include <string>

#include <gtest/gtest.h>

#include "base/try.h"
#include "io/environment_over.h"
#include "sim/fault_file_system.h"
#include "sim/sim_disk.h"

namespace beachdb {
namespace {

Status RunInOrder(std::size_t count, const std::function<Status(std::size_t)>& step) {
  for (std::size_t i = 0; i < count; ++i) RETURN_IF_ERROR(step(i));
  return OkStatus();
}

class DeferredSyncsTest : public testing::Test {
 protected:
  // Fills the directory /2, whose name is durable.
  Status Fill(const std::function<Status()>& fill) {
    return environment_->FillDurably(
        "/2",
        [&]() -> Status {
          RETURN_IF_ERROR(fs_.CreateDirectory("/2"));
          RETURN_IF_ERROR(fs_.SyncDirectory("/"));
          return fill();
        },
        RunInOrder);
  }

  SimDisk disk_;
  EnvironmentOver<FaultFileSystem> base_{SystemEnvironment(), disk_};
  FaultFileSystem& faults_ = base_.files();
  std::unique_ptr<DeferringEnvironment> environment_ = DeferringEnvironment::Over(base_);
  FileSystem& fs_ = environment_->file_system();
};

TEST_F(DeferredSyncsTest, OnlyTheDirectoryDefersAndEverythingSurvivesAPowerCut) {
  std::unique_ptr<File> log;
  const auto fill = [&]() -> Status {
    RETURN_IF_ERROR(fs_.CreateDirectory("/2/raft"));
    ASSIGN_OR_RETURN(const auto view, fs_.Enter("/2"));
    RETURN_IF_ERROR(view->WriteFileSynced("/2/raft/VOTE", "vote"));
    RETURN_IF_ERROR(view->SyncDirectory("/2/raft"));
    EXPECT_EQ(faults_.Count(FileOp::kSync), 0u);
    EXPECT_EQ(faults_.Count(FileOp::kSyncDirectory), 1u);
    ASSIGN_OR_RETURN(log, fs_.Open("/2/log", OpenMode::kCreate));
    RETURN_IF_ERROR(fs_.WriteFileSynced("/20", "outside"));
    return fs_.SyncDirectory("/");
  };
  ASSERT_TRUE(Fill(fill).ok());
  ASSERT_TRUE(log->WriteAt(0, "later").ok() && log->Sync().ok());
  log.reset();
  disk_.CutPower({}, 1);
  EXPECT_EQ(disk_.Contents("/2/raft/VOTE"), "vote");
  EXPECT_EQ(disk_.Contents("/2/log"), "later");
  EXPECT_EQ(disk_.Contents("/20"), "outside");
}

TEST_F(DeferredSyncsTest, AFileThatIsRenamedAfterTheListingIsSyncedUnderItsNewName) {
  const auto rename = [this](const FileCall& call) {
    EXPECT_TRUE(disk_.Rename(call.path, "/2/new").ok());
  };
  faults_.Inject({.ops = {FileOp::kOpen}, .name = "old", .skip = 1, .times = 1, .then = rename});
  EXPECT_TRUE(Fill([&] { return fs_.WriteFileSynced("/2/old", "data"); }).ok());
  disk_.CutPower({}, 1);
  EXPECT_EQ(disk_.Contents("/2/new"), "data");
}

TEST_F(DeferredSyncsTest, AFileThatCannotBeOpenedOrSyncedFailsTheDirectory) {
  for (const FileOp op : {FileOp::kOpen, FileOp::kSync}) {
    const auto fill = [&] {
      Status written = fs_.WriteFileSynced("/2/file", "data");
      faults_.Inject({.ops = {op}, .times = 1});
      return written;
    };
    EXPECT_FALSE(Fill(fill).ok());
  }
}

TEST(DeferringEnvironmentTest, ReportsTheSizeOfTheRealDisk) {
  const auto environment = DeferringEnvironment::Over(SystemEnvironment());
  EXPECT_GT(*environment->file_system().TotalSpace(testing::TempDir()), 0u);
}

}  // namespace
}  // namespace beachdb
