// Tests writes that were reported as failed although their bytes reached the disk. Such a write may
// reappear after a crash, but must never replace a later write that succeeded.
#include <cstddef>
#include <filesystem>
#include <functional>
#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "beachdb/db.h"
#include "sim/fault_file_system.h"
#include "tests/support/test_world.h"
#include "wal/log_format.h"

namespace beachdb::failed_write_test {
namespace {

constexpr WriteOptions kBuffered{.durability = Durability::kBuffered};

class FailedWriteTest : public testing::Test {
 protected:
  FailedWriteTest()
      : directory_(testing::TempDir() + "beachdb_failed_write_" +
                   testing::UnitTest::GetInstance()->current_test_info()->name()),
        fs_(PosixFileSystem()),
        world_(fs_) {
    std::filesystem::remove_all(directory_);
    std::filesystem::create_directory(directory_);
  }
  ~FailedWriteTest() override { std::filesystem::remove_all(directory_); }

  Db Open() {
    auto db = Db::Open(directory_ + "/db",
                       {.log = [](LogLevel, std::string_view) {}, .environment = &world_});
    if (!db.ok()) throw std::runtime_error(db.error().ToString());
    return std::move(db).value();
  }

  // Returns the number of file writes that a new WAL receives before its first record.
  std::uint64_t WritesBeforeTheFirst() {
    fs_.StartRecording();
    EXPECT_TRUE(Open().Put("any", "").ok());
    std::uint64_t writes = 0;
    std::uint64_t before = 0;
    for (const FileCall& call : fs_.StopRecording()) {
      if (call.op != FileOp::kWrite || !call.path.ends_with(".wal")) continue;
      if (call.offset == kLogDataStart) before = writes;
      ++writes;
    }
    EXPECT_GT(before, 0u);
    std::filesystem::remove_all(directory_ + "/db");
    return before;
  }

  // Writes a batch that fails after `skip` successful writes to the WAL. The batch has three
  // operations, so that its sequence numbers extend past those of the next write.
  void FailToWrite(Db& db, std::uint64_t skip) {
    WriteBatch batch;
    for (const char* key : {"conch", "limpet", "whelk"}) ASSERT_TRUE(batch.Put(key, "old").ok());
    fs_.Inject({.ops = {FileOp::kWrite},
                .name = ".wal",
                .skip = skip,
                .times = 1,
                .partial_bytes = 1u << 20});
    ASSERT_FALSE(db.Write(batch).ok());
  }

  // Fails a write, runs `after`, and simulates a crash. Then it passes the reopened database to
  // `expect`.
  void ExpectAfterACrash(const std::function<void(Db&)>& after,
                         const std::function<void(const Db&)>& expect) {
    const std::uint64_t writes_before = WritesBeforeTheFirst();
    for (const bool first : {true, false}) {
      SCOPED_TRACE(first ? "the first write of its log" : "a later one");
      std::filesystem::remove_all(directory_ + "/db");
      {
        Db db = Open();
        ASSERT_TRUE(first || db.Put("before", "there").ok());
        FailToWrite(db, first ? writes_before : 0);
        after(db);
        fs_.Freeze();
      }
      fs_.Heal();
      const Db db = Open();
      EXPECT_TRUE(first || *db.Get("before") == "there");
      expect(db);
      const auto report = db.Verify({.depth = VerifyDepth::kTree});
      ASSERT_TRUE(report.ok());
      EXPECT_EQ(report->problems, std::vector<std::string>());
    }
  }

  const std::string directory_;
  FaultFileSystem fs_;
  TestWorld world_;
};

void ExpectNothingOfIt(const Db& db) {
  for (const char* key : {"conch", "limpet", "whelk"}) EXPECT_EQ(*db.Get(key), std::nullopt) << key;
}

TEST_F(FailedWriteTest, DoesNotComeBackOverTablesThatWereIngested) {
  const std::string path = directory_ + "/new.sst";
  ExpectAfterACrash(
      [&](Db& db) {
        auto table = TableFileBuilder::Create(path);
        ASSERT_TRUE(table.ok() && table->Add("conch", "new").ok() && table->Finish().ok());
        const Status ingested = db.Ingest(std::vector<std::string>{path}, IngestMode::kMove);
        ASSERT_TRUE(ingested.ok()) << ingested.ToString();
      },
      [](const Db& db) {
        EXPECT_EQ(*db.Get("conch"), "new");
        EXPECT_EQ(*db.Get("whelk"), std::nullopt);
      });
}

TEST_F(FailedWriteTest, DoesNotComeBackOverABulkLoad) {
  ExpectAfterACrash(
      [](Db& db) {
        auto load = db.NewBulkLoad();
        ASSERT_TRUE(load.ok() && load->Add("conch", "new").ok());
        const Status committed = load->Commit();
        ASSERT_TRUE(committed.ok()) << committed.ToString();
      },
      [](const Db& db) {
        EXPECT_EQ(*db.Get("conch"), "new");
        EXPECT_EQ(*db.Get("whelk"), std::nullopt);
      });
}

TEST_F(FailedWriteTest, DoesNotComeBackOverAnotherWrite) {
  for (const WriteOptions& options : {WriteOptions(), kBuffered}) {
    ExpectAfterACrash([&](Db& db) { ASSERT_TRUE(db.Put("conch", "new", options).ok()); },
                      [](const Db& db) {
                        EXPECT_EQ(*db.Get("conch"), "new");
                        EXPECT_EQ(*db.Get("whelk"), std::nullopt);
                      });
  }
}

TEST_F(FailedWriteTest, IsGoneOnceAFlushHasSucceeded) {
  ExpectAfterACrash([](Db& db) { ASSERT_TRUE(db.Flush().ok()); }, ExpectNothingOfIt);
}

TEST_F(FailedWriteTest, IsGoneBehindAnIndexWithoutOperations) {
  ExpectAfterACrash(
      [](Db& db) {
        ASSERT_TRUE(
            db.Write(WriteBatch(), {.durability = Durability::kBuffered, .applied_index = 7}).ok());
      },
      [](const Db& db) {
        ExpectNothingOfIt(db);
        EXPECT_EQ(db.AppliedIndex(), 7u);
      });
}

TEST_F(FailedWriteTest, IsInNoCheckpoint) {
  const std::string copy = directory_ + "/checkpoint";
  ExpectAfterACrash(
      [&](Db& db) {
        std::filesystem::remove_all(copy);
        ASSERT_TRUE(db.Checkpoint(copy).ok());
        auto second = Db::Open(copy, {.log = [](LogLevel, std::string_view) {}});
        ASSERT_TRUE(second.ok());
        ExpectNothingOfIt(*second);
      },
      ExpectNothingOfIt);
}

}  // namespace
}  // namespace beachdb::failed_write_test
