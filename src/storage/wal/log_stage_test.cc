#include "wal/log_stage.h"

#include <gmock/gmock.h>

#include "base/coding.h"
#include "record/record_writer.h"
#include "tests/support/test_world.h"
#include "wal/log_test_util.h"

namespace beachdb::log_stage_test {
namespace {

using ::testing::HasSubstr;
using ::testing::SizeIs;

constexpr FileIdentity kIdentity{kTestDatabase, 3};

class LogStageTest : public ::testing::Test {
 protected:
  // Appends `count` batches to the log, and leaves the last `staged` of them in the stage.
  void AppendStaged(TestLog& log, int count, int staged) {
    for (int i = 0; i < count - staged; ++i) log.Append(0, 1, 0, LogPath::kStaged);
    ASSERT_TRUE(log.log().WriteStaged().ok());
    for (int i = 0; i < staged; ++i) log.Append(0, 1, 0, LogPath::kStaged);
  }
  std::unique_ptr<UnstagedLog> Open(const FileIdentity& identity = kIdentity) {
    return UnstagedLog::Open(fs_.Open(kPath, OpenMode::kRead, IoMode::kBuffered).value(), identity)
        .value();
  }
  std::string& Bytes() { return fs_.Bytes(kPath); }

  const std::string kPath = TestLogPath(3);
  MemoryFileSystem fs_;
};

TEST_F(LogStageTest, AReaderSeesWhatIsStagedInItsPlace) {
  TestLog log(fs_, 3, 1);
  AppendStaged(log, 5, 2);
  const auto seen = Open();
  EXPECT_EQ(seen->place() + seen->staged().size(), log.end());
  std::string expected = Bytes();
  expected.replace(seen->place(), seen->staged().size(), seen->staged());
  for (const std::uint64_t from :
       {std::uint64_t{0}, seen->place() - 3, seen->place() + 3, log.end() - 1, log.end()}) {
    for (const std::size_t size : {1, 9, 100'000}) {
      std::string out(size, '?');
      out.resize(seen->ReadAt(from, out).value());
      EXPECT_EQ(out, expected.substr(from, size)) << from << "+" << size;
    }
  }
  ASSERT_TRUE(log.log().WriteStaged().ok());
  EXPECT_TRUE(Bytes().substr(kLogDataStart) == expected.substr(kLogDataStart));
  EXPECT_THAT(Open()->staged(), SizeIs(0));
}

TEST_F(LogStageTest, WhatIsStagedIsNotSkippedAsUnwritten) {
  TestLog log(fs_, 3, 1);
  AppendStaged(log, 2, 2);
  const auto seen = Open();
  EXPECT_EQ(seen->SkipUnwritten(kLogDataStart), kLogDataStart);
  EXPECT_EQ(seen->SkipUnwritten(kLogDataStart + 9), kLogDataStart + 9);
  EXPECT_EQ(seen->SkipUnwritten(log.end()), Bytes().size());
}

TEST_F(LogStageTest, NothingOfAnotherFillingOrAnotherLogCounts) {
  TestLog log(fs_, 3, 1);
  AppendStaged(log, 9, 1);  // older staged records remain after the one new record
  EXPECT_EQ(Open()->staged().size(), log.end() - Open()->place());
  FileIdentity former = kIdentity;
  former.number = 2;
  EXPECT_THAT(Open(former)->staged(), SizeIs(0));
}

// A stage is torn if the process crashes while storing a record, or if the power fails between
// writing two of its pages.
TEST_F(LogStageTest, OfATornStageTheWholeRecordsInFrontCount) {
  TestLog log(fs_, 3, 1);
  AppendStaged(log, 4, 4);
  const std::string whole = Bytes();
  const std::uint64_t record = log.log().bytes_appended() / 4;
  for (std::uint64_t at = 0; at < 4 * record; ++at) {
    Bytes() = whole;
    Bytes()[kLogStageStart + 8 + at] ^= 0x10;
    ASSERT_EQ(Open()->staged().size(), at / record * record) << at;
    ASSERT_EQ(Recover(fs_, {3}).last(), at / record) << at;
  }
}

TEST_F(LogStageTest, APlaceThatCannotBeIsNone) {
  TestLog log(fs_, 3, 1);
  AppendStaged(log, 1, 1);
  for (const std::uint64_t place :
       {std::uint64_t{0}, std::uint64_t{8}, kLogDataStart - 8, kLogDataStart + 1, kLogDataStart + 8,
        std::uint64_t{Bytes().size()}, ~std::uint64_t{0}, ~std::uint64_t{7}}) {
    StoreFixed64(Bytes().data() + kLogStageStart, place);
    EXPECT_THAT(Open()->staged(), SizeIs(0)) << place;
    EXPECT_EQ(Recover(fs_, {3}).last(), 0u) << place;
  }
  Bytes().resize(kLogStageStart + 5);
  EXPECT_THAT(Open()->staged(), SizeIs(0));
}

// If such a log were accepted, its records would be lost silently.
TEST_F(LogStageTest, ALogFromBeforeThereWereStagesIsRefused) {
  const TestLog log(fs_, 3, 1);
  std::string record(kLogEntryHeaderSize, '\0');
  StoreLogEntryHeader(record.data(), 1, 0, 0);
  std::string bytes;
  RecordWriter(kIdentity).AppendTo(bytes, kLogStageStart, RecordType::kBatch,
                                   record + TestBatch(1));
  Bytes().replace(kLogStageStart, bytes.size(), bytes);
  const RecoveryRun run = Recover(fs_, {3});
  ASSERT_FALSE(run.report.ok());
  EXPECT_EQ(run.report.error().code(), Code::kNotSupported);
  EXPECT_THAT(run.error(), HasSubstr("000003.wal: the log has an older format"));
}

// A sync makes all records of a log durable, even if the last ones are still in the stage.
TEST_F(LogStageTest, ASyncMakesTheStageOfARetiredLogDurable) {
  const std::uint64_t seed = SeedFromEnvironment(1);
  SCOPED_TRACE(fmt::format("BEACHDB_SEED={}", seed));
  Random random(seed);
  for (int i = 0; i < 50; ++i) {
    MemoryFileSystem fs;
    {
      TestLog log(fs, 3, 1);
      for (int j = 0; j < 20; ++j) log.Append(0, 1, 0, LogPath::kStaged);
      ASSERT_TRUE(log.log().Sync().ok());
    }
    fs.CutPower(MemoryFileSystem::Unsynced::kTorn, random);
    ASSERT_EQ(Recover(fs, {3}).last(), 20u);
  }
}

}  // namespace
}  // namespace beachdb::log_stage_test
