#include "raft_store/vote_file.h"

#include <string>

#include <gmock/gmock.h>

#include "sim/fault_file_system.h"
#include "sim/sim_disk.h"

namespace beachdb::cluster::vote_file_test {
namespace {

using ::testing::HasSubstr;

class VoteFileTest : public ::testing::Test {
 protected:
  void SetUp() override {
    const auto file = VoteFile::Open(faults_, "/node/raft", {7, 1});
    ASSERT_EQ((*file)->vote(), Vote());
    ASSERT_TRUE((*file)->Store({1, 11}).ok());
    faults_.LimitSpace(0);
    const std::uint64_t changes = faults_.ChangeCount();
    ASSERT_TRUE((*file)->Store({2, 22}).ok());
    ASSERT_EQ(faults_.ChangeCount() - changes, 2u) << "one write and one sync";
  }
  void Flip(std::size_t offset) {
    std::string bytes = disk_.Contents("/node/raft/VOTE");
    bytes.at(offset) ^= 1;
    disk_.SetContents("/node/raft/VOTE", bytes);
  }
  std::string Reopen(GroupId group = {7, 1}) {
    const auto file = VoteFile::Open(faults_, "/node/raft", group);
    if (!file.ok()) return file.error().message();
    return fmt::format("term {}, node {}", (*file)->vote().term, (*file)->vote().node);
  }

  SimDisk disk_;
  FaultFileSystem faults_{disk_};
};

TEST_F(VoteFileTest, DamageToOneCopyIsRepaired) {
  const std::string good = disk_.Contents("/node/raft/VOTE");
  for (std::size_t copy = 0; copy < 4; ++copy) {
    for (std::size_t byte = 0; byte < 28; byte += 3) {
      Flip(VoteCopies::OffsetOf(copy) + byte);
      ASSERT_EQ(Reopen(), "term 2, node 22");
      ASSERT_TRUE(disk_.Contents("/node/raft/VOTE") == good);
    }
  }
}

TEST_F(VoteFileTest, ALostSlotIsReportedInsteadOfAnOlderVote) {
  Flip(12288);
  Flip(16384);
  EXPECT_THAT(Reopen(), HasSubstr("/node/raft/VOTE at offset 12288: both copies"));
  EXPECT_THAT(Reopen(), HasSubstr("`beach cluster rejoin /node`"));
}

TEST_F(VoteFileTest, AFileGetsItsOwnerOnceThereIsSpaceAndKeepsItsVoteInAPowerCut) {
  const auto open_as = [this](std::uint64_t owner) {
    const auto file = VoteFile::Open(faults_, "/node/raft", {7, 1}, owner);
    return file.ok() ? fmt::format("term {}", (*file)->vote().term) : file.error().message();
  };
  EXPECT_EQ(open_as(5), "term 2");
  EXPECT_EQ(ReadVoteCopies(disk_, "/node/raft/VOTE")->owner, 0u);
  faults_.Heal();
  faults_.LimitSpace(1u << 20);
  ASSERT_TRUE(disk_.SyncDirectory("/").ok());
  const std::size_t begin = disk_.Mark();
  EXPECT_EQ(open_as(6), "term 2");
  const std::size_t end = disk_.Mark();
  EXPECT_THAT(open_as(5), HasSubstr("the vote is that of another member"));
  EXPECT_EQ(Reopen(), "term 2, node 22");

  const DiskJournal journal = disk_.TakeJournal();
  DiskHistory history(journal);
  for (std::size_t position = begin; position <= end; ++position) {
    history.AdvanceTo(position);
    SimDisk after(history.Cut({DataFate::kSectors, NameFate::kSubset}, position));
    const auto file = VoteFile::Open(after, "/node/raft", {7, 1}, 6);
    ASSERT_TRUE(file.ok() && (*file)->vote() == (Vote{2, 22})) << "a cut at " << position;
  }
}

TEST_F(VoteFileTest, AForeignOrDamagedHeaderIsRefused) {
  EXPECT_THAT(Reopen({8, 1}), HasSubstr("belongs to cluster 0000000000000007"));
  Flip(30);
  EXPECT_THAT(Reopen(), HasSubstr("at offset 0: file header: checksum mismatch"));
}

}  // namespace
}  // namespace beachdb::cluster::vote_file_test
