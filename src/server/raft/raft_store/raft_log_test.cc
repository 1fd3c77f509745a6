#include "raft_store/raft_log.h"

#include <memory>
#include <string>

#include <gmock/gmock.h>

#include "base/coding.h"
#include "base/crc32c.h"
#include "base/failpoint.h"
#include "io/environment_over.h"
#include "raft_store/log_end_file.h"
#include "raft_store/raft_files.h"
#include "sim/fault_file_system.h"
#include "sim/sim_disk.h"

namespace beachdb::cluster::raft_log_test {
namespace {

using ::testing::HasSubstr;

// An environment whose clock moves only when it is told to sleep.
class LogWorld final : public EnvironmentOver<FaultFileSystem>, public Clock {
 public:
  explicit LogWorld(SimDisk& disk) : EnvironmentOver(SystemEnvironment(), disk) {}
  Clock& clock() override { return *this; }
  std::uint64_t Seed() override { return 0x5eed; }
  std::uint64_t MonotonicNanos() override { return nanos_; }
  std::uint64_t WallMicros() override { return 0; }
  void SleepNanos(std::uint64_t nanos) override { nanos_ += nanos; }

 private:
  std::uint64_t nanos_ = 0;
};

class RaftLogTest : public ::testing::Test {
 protected:
  static constexpr std::size_t kFileBytes = 4096;
  static constexpr std::size_t kPayload = 968;  // A record has 1024 bytes, so a file holds three.

  void SetUp() override { ASSERT_EQ(Reopen(), "ok"); }

  static std::string Path(std::uint64_t number) { return RaftFilePath("/node/raft", number); }
  static LogEntry Make(std::uint64_t index, std::uint64_t term, std::size_t size = kPayload) {
    return {index, term, EntryKind::kData,
            std::make_shared<const std::string>(size, static_cast<char>('a' + index + term))};
  }

  std::string Reopen(GroupId group = {7, 1}) {
    log_.reset();
    auto log = RaftLog::Open(world_, "/node/raft", group, options_);
    if (!log.ok()) return log.error().ToString();
    log_ = *std::move(log);
    return "ok";
  }
  // Closes the log without any further write.
  void Crash() {
    faults_.Freeze();
    log_.reset();
    faults_.Heal();
  }
  void Write(std::uint64_t first, std::uint64_t last, std::uint64_t term = 1) {
    for (std::uint64_t index = first; index <= last; ++index) log_->Append(Make(index, term), 0);
    ASSERT_EQ(log_->Sync().ToString(), "ok");
  }
  void Flip(const std::string& path, std::size_t offset) {
    std::string bytes = disk_.Contents(path);
    bytes.at(offset) ^= 0x10;
    disk_.SetContents(path, bytes);
  }
  std::size_t FileCount() { return disk_.List("/node/raft")->size(); }
  void ExpectRefusal(const std::string& text) {
    const std::string error = Reopen();
    EXPECT_THAT(error, HasSubstr(text));
    EXPECT_THAT(error, HasSubstr("`beach cluster rejoin /node`"));
  }

  SimDisk disk_;
  LogWorld world_{disk_};
  FaultFileSystem& faults_ = world_.files();
  RaftLogOptions options_{.file_bytes = kFileBytes, .cache_bytes = 2500, .piece_bytes = 8192};
  std::unique_ptr<RaftLog> log_;
};

TEST_F(RaftLogTest, ACommitIsOneWriteAndOneSync) {
  faults_.StartRecording();
  ASSERT_TRUE(log_->Reserve(2, 2 * kPayload).ok());
  Write(1, 2);
  ASSERT_TRUE(log_->Sync().ok());
  const std::vector<FileCall> calls = faults_.StopRecording();
  ASSERT_EQ(calls.size(), 2u);
  EXPECT_EQ(calls[0].ToString(), "write 000001.raft 128+2048");
  EXPECT_EQ(calls[1].op, FileOp::kSync);
}

TEST_F(RaftLogTest, TheCacheSharesTheNewestPayloadsAndReleasesTheOthers) {
  const LogEntry entry = Make(1, 1);
  log_->Append(entry, 9);
  EXPECT_EQ(log_->commit(), 1u);
  Write(2, 2);
  EXPECT_EQ(log_->Read(1)->payload, entry.payload);
  Write(3, 3);
  EXPECT_EQ(entry.payload.use_count(), 1);
  EXPECT_EQ(*log_->Read(1)->payload, *entry.payload);
}

TEST_F(RaftLogTest, AnEntryLargerThanAFileIsWrittenInPieces) {
  const LogEntry entry = Make(1, 1, 200'000);
  log_->Append(entry, 0);
  const std::uint64_t syncs = faults_.Count(FileOp::kSync);
  std::uint64_t pauses = 0;
  ASSERT_TRUE(log_->Sync([&] { ++pauses; }).ok());
  EXPECT_GE(pauses, 24u);
  EXPECT_GE(faults_.Count(FileOp::kSync) - syncs, 25u);
  Write(2, 2);
  ASSERT_EQ(Reopen(), "ok");
  EXPECT_TRUE(*log_->Read(1)->payload == *entry.payload);
  ASSERT_TRUE(log_->DropThrough(1).ok());
  EXPECT_EQ(log_->base(), (LogPosition{1, 1}));
}

TEST_F(RaftLogTest, AReplacementAcrossFilesSurvivesTheDropOfTheOlderFile) {
  Write(1, 1, 1);
  Write(2, 4, 2);
  log_->Append(Make(2, 3), 0);
  ASSERT_TRUE(log_->DropThrough(3).ok());
  EXPECT_EQ(log_->base().index, 0u) << "the replacement is not durable yet";
  ASSERT_TRUE(log_->Sync().ok());
  ASSERT_TRUE(log_->DropThrough(1).ok());
  ASSERT_FALSE(disk_.Has(Path(1)));
  ASSERT_EQ(Reopen(), "ok");
  EXPECT_EQ(log_->base(), (LogPosition{1, 1}));
  EXPECT_EQ(log_->TermAt(2), 3u);
  EXPECT_EQ(log_->TermAt(3), std::nullopt);
}

TEST_F(RaftLogTest, ARecordAfterATornOneStaysLostWhenTheSameEntryIsWrittenAgain) {
  Write(1, 2);
  Crash();
  const std::string first_life = disk_.Contents(Path(1));
  Flip(Path(1), 500);
  ASSERT_EQ(Reopen(), "ok");
  ASSERT_EQ(log_->last_index(), 0u);
  Write(1, 1);
  Crash();
  ASSERT_EQ(disk_.Contents(Path(1)).substr(1152), first_life.substr(1152));
  ASSERT_EQ(Reopen(), "ok");
  EXPECT_EQ(log_->last_index(), 1u);
}

TEST_F(RaftLogTest, NoFlippedByteIsReturnedAsData) {
  options_.cache_bytes = 0;
  ASSERT_EQ(Reopen(), "ok");
  for (std::uint64_t index = 1; index <= 2; ++index) log_->Append(Make(index, 1, 8), 0);
  ASSERT_TRUE(log_->Sync().ok());
  log_.reset();
  const std::string good = disk_.Contents(Path(1));
  for (std::size_t offset = 0; offset < 256; ++offset) {
    SCOPED_TRACE(offset);
    ASSERT_EQ(Reopen(), "ok");
    Flip(Path(1), offset);
    const Result<LogEntry> read = log_->Read(offset < 192 ? 1 : 2);
    ASSERT_FALSE(read.ok());
    EXPECT_EQ(read.error().code(), Code::kCorruption);
    ExpectRefusal(fmt::format("000001.raft at offset {}:", offset < 128 ? 0 : offset / 64 * 64));
    disk_.SetContents(Path(1), good);
  }
}

TEST_F(RaftLogTest, ALaterWriteOrFileProvesThatADamagedRecordWasSynced) {
  Write(1, 4);
  Write(5, 5);
  Crash();
  Flip(Path(2), 500);
  ExpectRefusal("000002.raft at offset 128: the record after entry 3 is damaged");
  Flip(Path(1), 2500);
  ExpectRefusal("000001.raft at offset 2176: the record after entry 2 is damaged");
}

TEST_F(RaftLogTest, ADamagedLastWriteIsReportedOnceItIsMarked) {
  ASSERT_TRUE(disk_.SyncDirectory("/").ok());
  for (const bool cuts_power : {false, true}) {
    log_->StateEnds();
    Write(1, 2);
    ASSERT_TRUE((cuts_power ? log_->Settle() : log_->MarkDurable()).ok());
    Crash();
    if (cuts_power) disk_.CutPower({}, 1);
    const std::string good = disk_.Contents(Path(1));
    // The damage is a bit, or a run of zeros that takes the following bytes along.
    for (std::size_t offset = good.rfind(*Make(2, 1).payload); offset < 2176; offset += 57) {
      Flip(Path(1), offset);
      ExpectRefusal("000001.raft at offset 1152: the record after entry 1 is damaged");
      disk_.SetContents(Path(1), std::string(good).replace(offset, 512, 512, '\0'));
      ExpectRefusal("000001.raft at offset 1152: the record after entry 1 is damaged");
      disk_.SetContents(Path(1), good);
    }
    disk_.SetContents(Path(1), good.substr(0, 128) + std::string(kFileBytes - 128, '\0'));
    ASSERT_TRUE(RemoveLogEnd(disk_, "/node/raft").ok());
    ASSERT_EQ(Reopen(), "ok");
  }
}

TEST_F(RaftLogTest, AFileThatIsZeroedThroughItsEndMarkIsReported) {
  ASSERT_TRUE(disk_.SyncDirectory("/").ok());
  log_->StateEnds();
  Write(1, 2);
  // An idle leader's log never comes to rest, and relies on these two calls.
  ASSERT_TRUE(log_->MarkDurable().ok() && log_->PrepareSpace().ok());
  Crash();
  disk_.CutPower({}, 1);
  disk_.SetContents(Path(1),
                    disk_.Contents(Path(1)).substr(0, 1152) + std::string(kFileBytes - 1152, '\0'));
  ExpectRefusal("000001.raft at offset 1152: the file is damaged or an older copy");
}

TEST_F(RaftLogTest, AnOlderCopyOfTheFolderIsReported) {
  Write(1, 1);
  const std::string older = disk_.Contents(Path(1));
  log_->StateEnds();
  Write(2, 4);
  log_.reset();
  disk_.SetContents(Path(1), older);
  ASSERT_TRUE(disk_.RemoveFile(Path(2)).ok());
  ExpectRefusal("000002.raft at offset 0: the file is missing, but /node/raft.end shows");
}

TEST_F(RaftLogTest, ADamagedOrFormerEndFileRefusesNoLog) {
  log_->StateEnds();
  Write(1, 4);
  log_.reset();
  const std::string good = disk_.Contents("/node/raft.end");
  for (std::size_t offset = 0; offset < good.size(); ++offset) {
    Flip("/node/raft.end", offset);
    ASSERT_EQ(Reopen(), "ok") << offset;
    disk_.SetContents("/node/raft.end", good.substr(0, offset));
    ASSERT_EQ(Reopen(), "ok") << offset;
    disk_.SetContents("/node/raft.end", good);
  }
  log_.reset();
  ASSERT_TRUE(RemoveTree(disk_, "/node/raft").ok());
  ASSERT_EQ(Reopen(), "ok");
  EXPECT_EQ(Reopen(), "ok");
}

TEST_F(RaftLogTest, TheEndFileWaitsForSpace) {
  log_->StateEnds();
  Write(1, 1);
  faults_.LimitSpace(0);
  ASSERT_EQ(log_->Settle().ToString(), "ok");
  EXPECT_FALSE(log_->is_settled());
  faults_.Heal();
  ASSERT_EQ(log_->Settle().ToString(), "ok");
  EXPECT_TRUE(log_->is_settled());
}

TEST_F(RaftLogTest, NoEndIsStatedBeforeTheClusterVersionAllowsIt) {
  Write(1, 1);
  ASSERT_TRUE(log_->MarkDurable().ok() && log_->Settle().ok());
  log_.reset();
  EXPECT_EQ(disk_.Contents(Path(1)).substr(kFileBytes - kRaftRecordHeaderSize),
            std::string(kRaftRecordHeaderSize, '\0'));
  EXPECT_FALSE(disk_.Has("/node/raft.end"));
}

TEST_F(RaftLogTest, ALogAtRestIsMarkedAndSettledOnce) {
  log_->StateEnds();
  Write(1, 1);
  ASSERT_TRUE(log_->Settle().ok());
  faults_.StartRecording();
  ASSERT_TRUE(log_->MarkDurable().ok() && log_->Settle().ok());
  EXPECT_TRUE(faults_.StopRecording().empty());
}

TEST_F(RaftLogTest, ASalvageHasTheEntriesBeforeTheDamage) {
  Write(1, 8);
  log_.reset();
  const auto salvaged = [this](std::uint64_t applied) {
    const auto log = *RaftLog::Salvage(world_, "/node/raft", {7, 1}, applied);
    if (log == nullptr) return std::uint64_t{0};
    for (std::uint64_t index = applied + 1; index <= log->last_index(); ++index)
      EXPECT_EQ(*log->Read(index)->payload, *Make(index, 1).payload);
    return log->last_index();
  };
  disk_.SetContents(Path(3), disk_.Contents(Path(3)).substr(0, 1500));
  EXPECT_EQ(salvaged(0), 7u);
  ASSERT_TRUE(disk_.RemoveFile(Path(3)).ok());
  EXPECT_EQ(salvaged(0), 6u);
  Flip(Path(1), 1500);
  EXPECT_EQ(salvaged(0), 1u);
  EXPECT_EQ(salvaged(3), 6u) << "the database has the damaged entry";
  Flip(Path(1), 70);
  EXPECT_EQ(salvaged(0), 0u);
}

TEST_F(RaftLogTest, AMissingOrShortenedFileIsReported) {
  Write(1, 9);
  log_.reset();
  for (const std::uint64_t number : {2u, 3u}) {
    ASSERT_TRUE(disk_.Rename(Path(number), "/node/raft/aside").ok());
    ExpectRefusal(Path(number) + " at offset 0: the file is missing");
    ASSERT_TRUE(disk_.Rename("/node/raft/aside", Path(number)).ok());
  }
  disk_.SetContents(Path(3), disk_.Contents(Path(3)).substr(0, 1152));
  ExpectRefusal("000003.raft at offset 1152: the file is cut short");
}

TEST_F(RaftLogTest, AMissingNewestFileIsReportedAfterAPowerCut) {
  ASSERT_TRUE(disk_.SyncDirectory("/").ok());
  for (const bool syncs : {false, true}) {
    ASSERT_TRUE(log_->Reset({}).ok());
    if (!syncs) {
      ASSERT_TRUE(ArmFailpoints("continued_mark_sync=skip").ok());
    }
    Write(1, 4);
    DisarmFailpoints();
    Crash();
    disk_.CutPower({}, 1);
    ASSERT_TRUE(disk_.RemoveFile(Path(ListRaftFiles(disk_, "/node/raft")->back())).ok());
    EXPECT_EQ(Reopen().find("the file is missing") != std::string::npos, syncs);
  }
}

TEST_F(RaftLogTest, AStartCompletesTheMarkThatACrashHasLeftOut) {
  ASSERT_TRUE(disk_.SyncDirectory("/").ok());
  ASSERT_TRUE(ArmFailpoints("continued_mark_sync=skip").ok());
  Write(1, 4);
  DisarmFailpoints();
  Crash();
  disk_.CutPower({}, 1);
  const std::string unmarked = disk_.Contents(Path(1));
  ASSERT_EQ(Reopen(), "ok");
  Crash();
  disk_.CutPower({}, 1);
  ASSERT_TRUE(disk_.Rename(Path(2), "/node/raft/aside").ok());
  ExpectRefusal(Path(2) + " at offset 0: the file is missing");

  // Without the mark, the log continues in the first file, and the second must not cut that off.
  disk_.SetContents(Path(1), unmarked);
  ASSERT_EQ(Reopen(), "ok");
  log_->Append(Make(4, 2, 8), 0);
  ASSERT_TRUE(log_->Sync().ok());
  log_.reset();
  ASSERT_TRUE(disk_.Rename("/node/raft/aside", Path(2)).ok());
  ExpectRefusal("the file does not continue");
}

TEST_F(RaftLogTest, AnOldFileThatReturnsIsDroppedOnlyIfTheDatabaseHasItsEntries) {
  Write(1, 9);
  const std::string oldest = disk_.Contents(Path(1));
  ASSERT_TRUE(log_->DropThrough(6).ok());
  ASSERT_TRUE(disk_.WriteFileSynced(Path(1), oldest).ok());
  options_.applied_index = 5;
  ExpectRefusal(Path(2) + " at offset 0: the file is missing");
  EXPECT_TRUE(disk_.Has(Path(1)));
  options_.applied_index = 6;
  ASSERT_EQ(Reopen(), "ok");
  EXPECT_EQ(log_->last_index(), 9u);
  EXPECT_FALSE(disk_.Has(Path(1)));
}

TEST_F(RaftLogTest, AFileOfAnEarlierLogDoesNotReplaceTheLogByItsHigherNumber) {
  for (int resets = 0; resets < 3; ++resets) ASSERT_TRUE(log_->Reset({5, 1}).ok());
  log_.reset();
  ASSERT_TRUE(disk_.Rename(Path(4), "/node/raft/aside").ok());
  ASSERT_EQ(Reopen(), "ok");
  ASSERT_TRUE(log_->Reset({20, 2}).ok());
  ASSERT_TRUE(disk_.Rename("/node/raft/aside", Path(4)).ok());
  options_.applied_index = 20;
  ExpectRefusal("has older entries than " + Path(2));
  EXPECT_TRUE(disk_.Has(Path(2)));
}

TEST_F(RaftLogTest, AForeignOrNewerFileIsRefused) {
  EXPECT_THAT(Reopen({8, 1}), HasSubstr("belongs to cluster 0000000000000007, group 1, but"));
  EXPECT_THAT(Reopen({7, 2}), HasSubstr("cluster 0000000000000007, group 2"));
  std::string bytes = disk_.Contents(Path(1));
  StoreFixed32(&bytes[8], 2);
  StoreFixed32(&bytes[60], crc32c::Value(bytes.substr(0, 60)));
  disk_.SetContents(Path(1), bytes);
  ExpectRefusal("000001.raft at offset 0: file header: format version 2");
}

TEST_F(RaftLogTest, AFullDiskRefusesAReservationAndHonorsAnEarlierOne) {
  ASSERT_TRUE(log_->Reserve(20, 20 * kPayload).ok());
  faults_.LimitSpace(0);
  EXPECT_EQ(log_->Reserve(40, 40 * kPayload).error().code(), Code::kNoSpace);
  for (std::uint64_t index = 1; index <= 20; ++index) Write(index, index);
  EXPECT_EQ(log_->Reserve(9, 9 * kPayload).error().code(), Code::kNoSpace);
  EXPECT_EQ(log_->PrepareSpace().error().code(), Code::kNoSpace);
  EXPECT_EQ(FileCount(), 2u);
  ASSERT_EQ(Reopen(), "ok");
  EXPECT_EQ(log_->last_index(), 20u);
  ASSERT_TRUE(log_->DropThrough(20).ok());
  ASSERT_TRUE(log_->Reserve(3, 3 * kPayload).ok()) << "the dropped file is reused";
  Write(21, 23);
}

TEST_F(RaftLogTest, ABusyLogRecyclesItsFilesAndAnIdleLogKeepsTwo) {
  Write(1, 12);
  ASSERT_TRUE(log_->PrepareSpace().ok());
  ASSERT_TRUE(log_->DropThrough(12).ok());
  ASSERT_TRUE(log_->PrepareSpace().ok());
  const std::uint64_t allocations = faults_.Count(FileOp::kAllocate);
  Write(13, 22);
  EXPECT_EQ(faults_.Count(FileOp::kAllocate), allocations);
  ASSERT_TRUE(log_->DropThrough(22).ok());
  world_.SleepNanos(11'000'000'000);
  ASSERT_TRUE(log_->PrepareSpace().ok());
  EXPECT_EQ(FileCount(), 2u);
  Crash();
  ASSERT_EQ(Reopen(), "ok");
  EXPECT_EQ(log_->last_index(), 22u) << "the old records of a recycled file are ignored";
  Write(23, 40);
  ASSERT_TRUE(log_->DropThrough(40).ok());
  EXPECT_EQ(FileCount(), 2u) << "without PrepareSpace, the log deletes the files itself";
}

}  // namespace
}  // namespace beachdb::cluster::raft_log_test
