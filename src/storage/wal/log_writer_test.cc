#include "wal/log_writer.h"

#include <algorithm>
#include <csignal>
#include <filesystem>
#include <optional>
#include <random>
#include <thread>

#include <gmock/gmock.h>

#include "sim/fault_file_system.h"
#include "wal/log_reader.h"
#include "wal/log_test_util.h"

namespace beachdb::log_writer_test {
namespace {

using ::testing::HasSubstr;

// These tests use the real file system, because they exercise memory mappings and threads.
class LogWriterTest : public ::testing::Test {
 protected:
  LogWriterTest() {
    const auto* test = ::testing::UnitTest::GetInstance()->current_test_info();
    directory_ = std::filesystem::temp_directory_path() /
                 fmt::format("beachdb-{}-{}", test->name(), std::random_device()());
    std::filesystem::create_directories(directory_);
  }
  ~LogWriterTest() override { std::filesystem::remove_all(directory_); }

  std::string Path(std::uint64_t number) const {
    return JoinPath(directory_.string(), LogName(number));
  }

  std::unique_ptr<LogWriter> Make(std::uint64_t number, LogSize size = {8 << 20}) {
    auto log = LogWriter::Create(faults_, Path(number), {kTestDatabase, number}, size, 1);
    EXPECT_TRUE(log.ok()) << log.error().ToString();
    return std::move(log).value();
  }

  static Status AppendOne(LogWriter& log, Seqno seqno, Seqno durable, LogPath how,
                          std::size_t value_size = 10) {
    const std::string batch = TestBatch(seqno, 1, value_size);
    const LogEntry entry{seqno, 0, batch};
    return log.Append(std::span(&entry, 1), durable, how);
  }

  // Returns the log's batches, read through a separate descriptor. This shows what the kernel has,
  // whether it was written or stored through the mapping.
  std::vector<std::string> Batches(std::uint64_t number) {
    auto reader = LogReader::Open(faults_, Path(number), {kTestDatabase, number}).value();
    std::vector<std::string> batches;
    LogRecord record;
    while (reader->Next(record).value()) batches.emplace_back(record.batch);
    EXPECT_TRUE(IsCleanEnd(reader->stop().fault)) << reader->stop().message;
    return batches;
  }

  std::filesystem::path directory_;
  FaultFileSystem faults_{PosixFileSystem()};
};

TEST_F(LogWriterTest, AppendsOfBothPathsAreVisibleAtOnceToOtherDescriptors) {
  auto log = Make(3);
  std::vector<std::string> want;
  for (Seqno seqno = 1; seqno <= 200; ++seqno) {
    want.push_back(TestBatch(seqno, 1, seqno * 3));
    const LogPath how = seqno % 3 == 0 ? LogPath::kWritten : LogPath::kStaged;
    ASSERT_TRUE(AppendOne(*log, seqno, 0, how, seqno * 3).ok());
    if (seqno % 50 != 0) continue;
    ASSERT_EQ(Batches(3), want) << "the writer is still open";
  }
  log.reset();
  EXPECT_EQ(Batches(3), want);
}

TEST_F(LogWriterTest, AGroupIsOneWriteOfOneRecordPerEntry) {
  auto log = Make(3);
  const std::string a = TestBatch(1);
  const std::string b = TestBatch(2, 5);
  const LogEntry group[] = {{1, 0, a}, {2, 9, b}};
  const std::uint64_t writes = faults_.Count(FileOp::kWrite);
  ASSERT_TRUE(log->Append(group, 0, LogPath::kWritten).ok());
  EXPECT_EQ(faults_.Count(FileOp::kWrite), writes + 1);
  EXPECT_EQ(Batches(3), (std::vector<std::string>{a, b}));
}

TEST_F(LogWriterTest, StagedAppendsMakeOneWriteOfManyWhenTheStageIsFull) {
  auto log = Make(3);
  const std::uint64_t writes = faults_.Count(FileOp::kWrite);
  std::vector<std::string> want;
  const auto append = [&](std::size_t value_size, LogPath how) {
    want.push_back(TestBatch(want.size() + 1, 1, value_size));
    const LogEntry entry{want.size(), 0, want.back()};
    ASSERT_TRUE(log->Append(std::span(&entry, 1), 0, how).ok());
  };
  while (faults_.Count(FileOp::kWrite) == writes) append(100, LogPath::kStaged);
  EXPECT_GT(log->bytes_appended(), LogStage::kCapacity);
  EXPECT_LT(log->bytes_appended(), LogStage::kCapacity + 400);
  EXPECT_EQ(faults_.Count(FileOp::kWrite), writes + 1);
  EXPECT_EQ(Batches(3), want) << "what the write had no room for is staged";
  append(100, LogPath::kWritten);
  EXPECT_EQ(faults_.Count(FileOp::kWrite), writes + 3) << "first what was staged before it";
  append(LogStage::kCapacity, LogPath::kStaged);
  EXPECT_EQ(faults_.Count(FileOp::kWrite), writes + 4) << "too large to be staged";
  append(100, LogPath::kStaged);
  EXPECT_EQ(Batches(3), want);
  ASSERT_TRUE(log->WriteStaged().ok());
  EXPECT_EQ(faults_.Count(FileOp::kWrite), writes + 5);
  ASSERT_TRUE(log->WriteStaged().ok());
  EXPECT_EQ(faults_.Count(FileOp::kWrite), writes + 5) << "nothing is staged";
  EXPECT_EQ(Batches(3), want);
}

// A partial write to an uncached page of a recycled log would make the kernel read that page first.
TEST_F(LogWriterTest, TheFirstWriteIntoAPageTakesAllOfIt) {
  auto log = Make(3);
  faults_.StartRecording();
  for (Seqno seqno = 1; seqno <= 600; ++seqno) {
    const LogPath how = seqno % 200 < 10 ? LogPath::kWritten : LogPath::kStaged;
    ASSERT_TRUE(AppendOne(*log, seqno, 0, how, seqno).ok());
  }
  std::uint64_t entered = kLogDataStart;
  for (const FileCall& call : faults_.StopRecording()) {
    const std::uint64_t end = call.offset + call.size;
    if (call.op != FileOp::kWrite || end <= entered) continue;
    EXPECT_EQ(end % kLogPage, 0) << call.ToString();
    entered = end;
  }
  EXPECT_GT(entered, kLogDataStart + 10 * kLogPage);
  EXPECT_EQ(Batches(3).size(), 600);
}

TEST_F(LogWriterTest, WhatCannotBeWrittenToItsPlaceStaysInTheStage) {
  auto log = Make(3);
  ASSERT_TRUE(AppendOne(*log, 1, 0, LogPath::kStaged).ok());
  ASSERT_TRUE(AppendOne(*log, 2, 0, LogPath::kStaged).ok());
  faults_.Inject({.ops = {FileOp::kWrite}, .times = 1, .partial_bytes = 70});
  EXPECT_FALSE(log->WriteStaged().ok());
  EXPECT_FALSE(AppendOne(*log, 3, 0, LogPath::kStaged).ok()) << "it would be in front of a gap";
  EXPECT_TRUE(log->Sync().ok());
  EXPECT_EQ(Batches(3), (std::vector<std::string>{TestBatch(1), TestBatch(2)}));
}

TEST_F(LogWriterTest, AHugeGroupIsWrittenWithoutACopy) {
  auto log = Make(3, {32 << 20});
  const std::vector<std::string> want = {TestBatch(1, 1, 5 << 20), TestBatch(2), TestBatch(3, 1, 7),
                                         TestBatch(4, 1, (1 << 20) + 3), TestBatch(5)};
  const LogEntry group[] = {{1, 0, want[0]}, {2, 0, want[1]}, {3, 0, want[2]}, {4, 0, want[3]}};
  ASSERT_TRUE(log->Append(group, 0, LogPath::kStaged).ok());
  ASSERT_TRUE(AppendOne(*log, 5, 0, LogPath::kWritten).ok());
  EXPECT_TRUE(Batches(3) == want);
}

TEST_F(LogWriterTest, RoomIsExactEnoughThatALogMadeForAnEntryHoldsIt) {
  for (const std::size_t size : {0, 1, 5000, 1 << 20, 6 << 20}) {
    const std::string batch = TestBatch(1, 1, size);
    auto log = Make(size + 1, {LogWriter::CapacityFor(batch.size(), 1)});
    EXPECT_TRUE(log->HasRoom(batch.size(), 1));
    EXPECT_FALSE(log->HasRoom(batch.size() + 8192, 1));
    const LogEntry entry{1, 0, batch};
    ASSERT_TRUE(log->Append(std::span(&entry, 1), 0, LogPath::kWritten).ok());
    EXPECT_EQ(Batches(size + 1), std::vector<std::string>{batch});
  }
}

TEST_F(LogWriterTest, ALogFilledToTheBrimHoldsEverything) {
  auto log = Make(3, {128 << 10});
  std::vector<std::string> want;
  for (Seqno seqno = 1; log->HasRoom(TestBatch(seqno).size(), 1); ++seqno) {
    want.push_back(TestBatch(seqno));
    ASSERT_TRUE(
        AppendOne(*log, seqno, 0, seqno % 2 == 0 ? LogPath::kStaged : LogPath::kWritten).ok());
  }
  EXPECT_GT(want.size(), 800u);
  EXPECT_LE(log->end_offset(), log->capacity());
  EXPECT_EQ(Batches(3), want);
}

TEST_F(LogWriterTest, ARecycledLogShowsNothingOfItsFormerLife) {
  auto log = Make(3);
  for (Seqno seqno = 1; seqno <= 100; ++seqno) {
    ASSERT_TRUE(AppendOne(*log, seqno, 0, LogPath::kWritten).ok());
  }
  const std::uint64_t record = log->bytes_appended() / 100;
  const ReusableLog old = log->Finish();
  const std::uint64_t capacity = log->capacity();
  log.reset();
  auto again =
      LogWriter::Recycle(faults_, Path(3), Path(9), {kTestDatabase, 9}, {capacity}, old, 2);
  ASSERT_TRUE(again.ok());
  EXPECT_FALSE(faults_.Exists(Path(3)).value());
  EXPECT_TRUE(Batches(9).empty());
  std::vector<std::string> want;
  for (Seqno seqno = 101; seqno <= 150; ++seqno) {
    // The new records have the same offsets as the old ones, so each new record is directly
    // followed by a stale one.
    want.push_back(TestBatch(seqno));
    ASSERT_TRUE(AppendOne(**again, seqno, 100, LogPath::kStaged).ok());
    ASSERT_EQ((*again)->bytes_appended(), want.size() * record);
    ASSERT_EQ(Batches(9), want);
  }
}

TEST_F(LogWriterTest, ARecycledLogThatWasSyncedNeedsNoPrewriting) {
  auto log = Make(3, {2 << 20});
  for (Seqno seqno = 1; log->HasRoom(1100, 1); ++seqno) {
    ASSERT_TRUE(AppendOne(*log, seqno, 0, LogPath::kWritten, 1000).ok());
  }
  ASSERT_TRUE(log->Sync().ok());
  const ReusableLog old = log->Finish();
  log.reset();
  auto again =
      LogWriter::Recycle(faults_, Path(3), Path(9), {kTestDatabase, 9}, {2 << 20}, old, 2).value();
  ASSERT_TRUE(again->Sync().ok());
  EXPECT_FALSE(again->needs_prewrite());
}

TEST_F(LogWriterTest, WhatNobodySyncedIsNotWrittenToTheDeviceForTheNextLife) {
  const auto syncs_of_recycling = [this](bool synced_before) {
    auto log = Make(3, {4 << 20});
    for (Seqno seqno = 1; seqno <= 3000; ++seqno) {
      EXPECT_TRUE(AppendOne(*log, seqno, 0, LogPath::kStaged, 1000).ok());
    }
    EXPECT_GT(log->bytes_appended(), 2 * LogWriter::kPrewriteBytes);
    EXPECT_TRUE(!synced_before || log->Sync().ok());
    const ReusableLog old = log->Finish();
    log.reset();
    EXPECT_EQ(old.synced, synced_before);
    EXPECT_EQ(old.written_through > LogWriter::kPrewriteBytes, synced_before);
    faults_.StartRecording();
    auto again =
        LogWriter::Recycle(faults_, Path(3), Path(9), {kTestDatabase, 9}, {4 << 20}, old, 2)
            .value();
    std::vector<std::string> syncs;
    for (const FileCall& call : faults_.StopRecording()) {
      if (call.op == FileOp::kSync) syncs.push_back(call.ToString());
    }
    EXPECT_TRUE(AppendOne(*again, 4000, 0, LogPath::kWritten, 1 << 20).ok());
    EXPECT_TRUE(again->Sync().ok());
    EXPECT_EQ(again->needs_prewrite(), !synced_before) << "its blocks are not on the device";
    again.reset();
    EXPECT_TRUE(faults_.RemoveFile(Path(9)).ok());
    return syncs;
  };
  EXPECT_THAT(syncs_of_recycling(true), testing::ElementsAre("sync 000009.wal"));
  EXPECT_THAT(syncs_of_recycling(false), testing::ElementsAre("sync 000009.wal 0+4096"));
}

TEST_F(LogWriterTest, PrewritingStaysAheadOfSyncedAppendsOnly) {
  auto log = Make(3, {16 << 20});
  ASSERT_TRUE(AppendOne(*log, 1, 0, LogPath::kWritten, LogWriter::kPrewriteAhead).ok());
  EXPECT_FALSE(log->needs_prewrite()) << "nobody waits for a sync";
  ASSERT_TRUE(log->Sync().ok());
  EXPECT_TRUE(log->needs_prewrite());
  ASSERT_TRUE(log->PrewriteAhead().ok());
  EXPECT_FALSE(log->needs_prewrite());
  const std::uint64_t written = log->Finish().written_through;
  EXPECT_GE(written, log->end_offset() + LogWriter::kPrewriteAhead);
  EXPECT_LT(written, log->end_offset() + 2 * LogWriter::kPrewriteAhead);
  EXPECT_EQ(Batches(3).size(), 1u);
}

TEST_F(LogWriterTest, ALogGrowsWithWhatIsWritten) {
  constexpr std::uint64_t kAtFirst = 128 << 10;
  auto log = Make(3, {8 << 20, kAtFirst});
  std::vector<std::string> want;
  std::vector<std::uint64_t> sizes = {log->allocated()};
  for (Seqno seqno = 1; log->HasRoom(1100, 1); ++seqno) {
    want.push_back(TestBatch(seqno, 1, 1000));
    ASSERT_TRUE(log->Reserve(want.back().size(), 1).ok());
    const LogPath how = seqno % 9 == 0 ? LogPath::kWritten : LogPath::kStaged;
    ASSERT_TRUE(AppendOne(*log, seqno, 0, how, 1000).ok());
    ASSERT_TRUE(seqno % 100 != 0 || (log->WriteStaged().ok() && log->Sync().ok()));
    ASSERT_TRUE(!log->needs_prewrite() || log->PrewriteAhead().ok());
    ASSERT_LE(log->allocated(), std::max(kAtFirst, 4 * log->end_offset()));
    if (log->allocated() != sizes.back()) sizes.push_back(log->allocated());
  }
  EXPECT_EQ(sizes.back(), log->capacity());
  EXPECT_LT(sizes.size(), 20u) << "in large steps";
  EXPECT_EQ(Batches(3), want);
}

TEST_F(LogWriterTest, AFullDiskIsMetBeforeAnAppendAndLeavesTheLogAsItWas) {
  auto log = Make(3, {8 << 20, 128 << 10});
  faults_.LimitSpace(20 << 10);
  std::vector<std::string> want;
  const auto put = [&] {
    const Status reserved = log->Reserve(TestBatch(1, 1, 1000).size(), 1);
    if (!reserved.ok()) return reserved;
    want.push_back(TestBatch(want.size() + 1, 1, 1000));
    return AppendOne(*log, want.size(), 0, LogPath::kStaged, 1000);
  };
  Status status;
  while (status.ok()) status = put();
  EXPECT_EQ(status.error().code(), Code::kNoSpace);
  EXPECT_EQ(log->allocated(), 148u << 10) << "what there was is used";
  EXPECT_EQ(put().error().code(), Code::kNoSpace);
  faults_.AddSpace(1 << 20);
  EXPECT_TRUE(put().ok());
  EXPECT_EQ(Batches(3), want);
}

// Provides a stage with guarded stores, on a file for which the test can make stores fail.
class GuardedStageTest : public LogWriterTest {
 protected:
  GuardedStageTest() {
    file_ = faults_.Open(Path(3), OpenMode::kCreate, IoMode::kBuffered).value();
    EXPECT_TRUE(file_->Allocate(kLogDataStart).ok());
    stage_.emplace(*file_, file_->Map(kLogDataStart).value(), LogStage::Stores::kGuarded);
  }
  // Stages `size` more bytes.
  Status Add(std::uint64_t size) {
    std::fill_n(stage_->Next(), size, 'r');
    const std::uint64_t place = kLogDataStart + added_;
    added_ += size;
    return stage_->Add(place, size);
  }
  std::string Staged() {
    return faults_.ReadFile(Path(3), 1u << 20).value().substr(kLogStageStart + 8, added_);
  }

  std::unique_ptr<File> file_;
  std::optional<LogStage> stage_;
  std::uint64_t added_ = 0;
};

// Truncating the file makes stores to the mapping fail, as they do on a full copy-on-write file
// system.
TEST_F(GuardedStageTest, AStoreThatFindsNoRoomIsAnErrorAndNoSignal) {
  std::filesystem::resize_file(Path(3), kLogStageStart + 4096);
  faults_.Inject({.ops = {FileOp::kWrite}, .code = Code::kNoSpace});
  ASSERT_TRUE(Add(4000).ok());
  EXPECT_EQ(Add(4000).error().code(), Code::kNoSpace);
}

// A failed store raises a signal, so a thread that blocks that signal must not store to the mapping
// (io/guarded_copy.h).
TEST_F(GuardedStageTest, WhereAStoreIsRefusedACallDoesTheSame) {
  std::thread([&] {
    sigset_t all;
    sigfillset(&all);
    ::pthread_sigmask(SIG_BLOCK, &all, nullptr);
    for (int i = 0; i < 50; ++i) ASSERT_TRUE(Add(1000).ok());
  }).join();
  EXPECT_EQ(faults_.Count(FileOp::kWrite), 50u);
  EXPECT_EQ(Staged(), std::string(added_, 'r'));
}

TEST_F(LogWriterTest, AFailedSyncIsTheAnswerForEver) {
  auto log = Make(3);
  ASSERT_TRUE(AppendOne(*log, 1, 0, LogPath::kWritten).ok());
  faults_.Inject({.ops = {FileOp::kSync}, .times = 1});
  const Status failed = log->Sync();
  ASSERT_FALSE(failed.ok());
  const std::uint64_t syncs = faults_.Count(FileOp::kSync);
  EXPECT_EQ(log->Sync().ToString(), failed.ToString());
  EXPECT_EQ(AppendOne(*log, 2, 0, LogPath::kStaged).ToString(), failed.ToString());
  EXPECT_EQ(faults_.Count(FileOp::kSync), syncs) << "and it is never tried again";
}

TEST_F(LogWriterTest, AFailedWriteEndsTheLogWhereItWas) {
  auto log = Make(3);
  ASSERT_TRUE(AppendOne(*log, 1, 0, LogPath::kWritten).ok());
  const std::uint64_t end = log->end_offset();
  faults_.Inject({.ops = {FileOp::kWrite}, .times = 1, .partial_bytes = 20});
  EXPECT_FALSE(AppendOne(*log, 2, 0, LogPath::kWritten).ok());
  EXPECT_FALSE(AppendOne(*log, 2, 0, LogPath::kStaged).ok());
  EXPECT_EQ(log->end_offset(), end);
  EXPECT_TRUE(log->Sync().ok()) << "what was appended before is none the worse for it";
}

TEST_F(LogWriterTest, AFailedPrewriteLeavesTheLogUsable) {
  auto log = Make(3);
  ASSERT_TRUE(AppendOne(*log, 1, 0, LogPath::kWritten, 1 << 20).ok());
  faults_.Inject({.ops = {FileOp::kWrite}, .times = 1, .code = Code::kNoSpace});
  EXPECT_FALSE(log->PrewriteAhead().ok());
  EXPECT_TRUE(AppendOne(*log, 2, 0, LogPath::kWritten).ok());
  EXPECT_TRUE(log->Sync().ok());
  EXPECT_FALSE(log->needs_prewrite()) << "tried once, not for ever";
}

TEST_F(LogWriterTest, WhereFilesCannotBeMappedTheyAreWritten) {
  faults_.Inject({.ops = {FileOp::kMap}, .code = Code::kNotSupported});
  auto log = Make(3);
  ASSERT_TRUE(AppendOne(*log, 1, 0, LogPath::kStaged).ok());
  ASSERT_TRUE(AppendOne(*log, 2, 0, LogPath::kStaged, 5 << 20).ok());
  EXPECT_EQ(Batches(3).size(), 2u);
  EXPECT_TRUE(log->WriteStaged().ok());
}

TEST_F(LogWriterTest, AFailedCreationLeavesNoFile) {
  const std::uint64_t before = faults_.ChangeCount();
  Make(2).reset();
  const std::uint64_t changes = faults_.ChangeCount() - before;
  ASSERT_GE(changes, 5u);
  for (std::uint64_t step = 0; step + 1 < changes; ++step) {
    const auto fault = faults_.Inject({.ops = {FileOp::kAllocate, FileOp::kWrite, FileOp::kSync},
                                       .skip = step,
                                       .times = 1,
                                       .code = Code::kNoSpace});
    const auto log = LogWriter::Create(faults_, Path(3), {kTestDatabase, 3}, {1 << 20}, 1);
    faults_.Remove(fault);
    if (log.ok()) break;
    EXPECT_EQ(log.error().code(), Code::kNoSpace);
    EXPECT_FALSE(faults_.Exists(Path(3)).value()) << "after step " << step;
  }
}

// One thread appends by both methods, two threads sync, and one prewrites. Zeros must never
// overwrite appended data, and every record must be intact. The batches are built in advance, so
// that the appends repeatedly catch up with the prewriting. ThreadSanitizer checks for data races.
TEST_F(LogWriterTest, AppendSyncAndPrewriteRunBesideEachOther) {
  constexpr std::size_t kValue = 12000;
  std::vector<std::string> batches;
  for (Seqno seqno = 1; seqno <= 26; ++seqno) batches.push_back(TestBatch(seqno, 1, kValue));
  for (std::uint64_t number = 3; number < 6; ++number) {
    auto log = Make(number, {32 << 20});
    std::atomic<bool> done{false};
    std::vector<std::thread> threads;
    for (int i = 0; i < 2; ++i) {
      threads.emplace_back([&] {
        while (!done.load()) ASSERT_TRUE(log->Sync().ok());
      });
    }
    threads.emplace_back([&] {
      while (!done.load()) ASSERT_TRUE(log->PrewriteAhead().ok());
    });
    std::vector<std::string> want;
    for (Seqno seqno = 1; log->HasRoom(kValue + 100, 1); ++seqno) {
      want.push_back(batches[seqno % batches.size()]);
      const LogEntry entry{seqno, 0, want.back()};
      const LogPath how = seqno % 7 == 0 ? LogPath::kWritten : LogPath::kStaged;
      ASSERT_TRUE(log->Append(std::span(&entry, 1), 0, how).ok());
    }
    done.store(true);
    for (std::thread& thread : threads) thread.join();
    const std::vector<std::string> found = Batches(number);
    ASSERT_EQ(found.size(), want.size());
    ASSERT_TRUE(found == want);
  }
}

}  // namespace
}  // namespace beachdb::log_writer_test
