// Tests the work that a database does while there are no writes (see tree/idle_timer.h), in
// simulated time.
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include <gtest/gtest.h>

#include "beachdb/db.h"
#include "sim/fault_file_system.h"
#include "sim/sim_disk.h"
#include "sim/sim_world.h"

namespace beachdb::idle_test {
namespace {

class IdleTest : public testing::Test {
 protected:
  void Run(const std::function<void()>& body) {
    world_.Run([&] {
      Reopen();
      body();
      db_.reset();
    });
  }
  void Reopen() {
    db_.reset();
    db_.emplace(*Db::Open("/db", {.write_buffer = 1u << 20,
                                  .table_size = 64u << 10,
                                  .bottom_compression = Compression::kNone,
                                  .log = [](LogLevel, std::string_view) {},
                                  .environment = &world_}));
  }
  // A marked put keeps its large value in the levels, so that a few keys make a large table.
  void PutLarge(const std::string& key, std::size_t size) {
    ASSERT_TRUE(BatchBuilder().PutMarked(key, std::string(size, 'v'), 0).WriteTo(*db_).ok());
  }
  // Writes `count` level 0 tables of 32 KB each, which all span the whole key range.
  void WriteRuns(int count) {
    for (; count > 0; --count) {
      for (const char* key : {"a", "z"}) PutLarge(key + std::to_string(++keys_), 16'000);
      ASSERT_TRUE(db_->Flush().ok());
    }
  }
  void WriteLargeLevelBelow() {
    PutLarge("middle", 1'800'000);
    ASSERT_TRUE(db_->CompactRange().ok());
  }
  std::uint64_t RunsAfter(std::uint64_t milliseconds) {
    world_.clock().SleepNanos(milliseconds * 1'000'000);
    return db_->GetStats().levels[0].files;
  }
  // Leaves one table in level 0 that is as large as several flushed ones.
  void WriteLargeRun() {
    for (int version = 0; version < 2; ++version) {
      ASSERT_TRUE(db_->CompactRange().ok());
      PutLarge("below", 3u << 20);
    }
    ASSERT_TRUE(db_->Flush().ok());
    EXPECT_EQ(RunsAfter(200), 1u);
  }
  std::uint64_t RunsAfterSeeks(int seeks) {
    Iterator it = db_->NewIterator();
    for (; seeks > 0; --seeks) it.Seek("below");
    return RunsAfter(200);
  }

  SimDisk disk_;
  FaultFileSystem fs_{disk_};
  SimWorld world_{fs_, 1, SimWorld::Threads::kInterleaved};
  std::optional<Db> db_;
  std::uint64_t keys_ = 0;
};

TEST_F(IdleTest, Level0BecomesOneRunATenthOfASecondAfterTheLastWrite) {
  Run([&] {
    WriteLargeLevelBelow();
    for (std::uint64_t runs = 1; runs <= 12; ++runs) {
      WriteRuns(1);
      EXPECT_EQ(RunsAfter(95), runs);
    }
    EXPECT_EQ(RunsAfter(60), 1u);
    EXPECT_EQ(db_->ExplainScan()->records, keys_ + 1);
  });
}

TEST_F(IdleTest, Level0JoinsALevelOfUpToThreeTimesItsSize) {
  Run([&] {
    PutLarge("middle", 1'100'000);
    ASSERT_TRUE(db_->CompactRange().ok());
    WriteRuns(12);
    PutLarge("last", 200'000);
    Reopen();
    EXPECT_EQ(RunsAfter(200), 0u);
  });
}

TEST_F(IdleTest, OnlyTheFlushedRunsAreMergedIfTheWholeCompactionWouldTakeLong) {
  Run([&] {
    PutLarge("middle", 3u << 20);
    ASSERT_TRUE(db_->CompactRange().ok());
    PutLarge("large", 2u << 20);
    ASSERT_TRUE(db_->Flush().ok());
    WriteRuns(12);
    const std::uint64_t flushed = db_->GetStats().levels[0].bytes_written;
    EXPECT_EQ(RunsAfter(200), 2u);
    EXPECT_LT(db_->GetStats().levels[0].bytes_written - flushed, 1u << 20);
  });
}

TEST_F(IdleTest, ALargeLevel0WithNothingBelowGoesDownAtOnce) {
  Run([&] {
    for (int run = 0; run < 8; ++run) {
      PutLarge("a", 600'000);
      ASSERT_TRUE(db_->Flush().ok());
    }
    EXPECT_EQ(RunsAfter(200), 0u);
  });
}

TEST_F(IdleTest, APauseCachesNothingInAProcessThatOnlyWrites) {
  Run([&] {
    WriteRuns(12);
    EXPECT_EQ(RunsAfter(200), 0u);
    EXPECT_EQ(db_->GetStats().block_cache_bytes, 0u);
  });
}

TEST_F(IdleTest, ReadersGetALargeRunMergedAsSoonAsTheRunsThatItWas) {
  Run([&] {
    WriteLargeRun();
    EXPECT_EQ(RunsAfterSeeks(10'000), 0u);  // these add up to a sixth of a compaction's cost
  });
}

TEST_F(IdleTest, TheMemTableGoesWithTheRuns) {
  Run([&] {
    WriteRuns(4);
    ASSERT_TRUE(db_->Put("conch", "spiral").ok());
    world_.Pause();
    Reopen();
    EXPECT_EQ(RunsAfter(1), 0u);
  });
}

TEST_F(IdleTest, CloseLeavesTheRunsToThePauseBehindTheNextOpening) {
  Run([&] {
    WriteRuns(12);
    Reopen();
    EXPECT_EQ(RunsAfter(95), 12u);
    EXPECT_EQ(RunsAfter(10), 0u) << "nothing lay below them";
  });
}

TEST_F(IdleTest, APauseBehindEveryRunDoesNotRewriteAllOfThemEachTime) {
  Run([&] {
    WriteLargeLevelBelow();
    for (int run = 0; run < 16; ++run) {
      WriteRuns(1);
      EXPECT_LE(RunsAfter(200), 6u);
    }
    EXPECT_LE(db_->GetStats().levels[0].bytes_written, 1'800'000 + 3u * 16 * 33'000);
  });
}

TEST_F(IdleTest, AMergeThatFindsNoRoomWaitsForTheNextPause) {
  Run([&] {
    WriteRuns(12);
    fs_.Inject({.ops = {FileOp::kWrite}, .name = ".sst", .code = Code::kNoSpace});
    EXPECT_EQ(RunsAfter(1000), 12u);
    EXPECT_EQ(db_->GetStats().background_error, "");
    fs_.Heal();
    EXPECT_EQ(RunsAfter(1000), 12u);
    WriteRuns(1);
    EXPECT_EQ(RunsAfter(1000), 0u);
  });
}

TEST_F(IdleTest, AMemTableIsFlushedIfMostOfItIsTombstones) {
  Run([&] {
    WriteBatch puts;
    WriteBatch deletes;
    for (int i = 0; i < 3000; ++i) {
      ASSERT_TRUE(puts.Put(std::to_string(i), "shell").ok());
      ASSERT_TRUE(deletes.Delete(std::to_string(i)).ok());
    }
    ASSERT_TRUE(db_->Write(puts).ok());
    EXPECT_EQ(RunsAfter(200), 0u);
    ASSERT_TRUE(db_->Flush().ok());
    ASSERT_TRUE(db_->Write(deletes).ok());
    world_.Pause();
    EXPECT_TRUE(db_->GetStats().tables.empty());
    EXPECT_EQ(db_->ExplainScan()->tombstones, 0u);
  });
}

}  // namespace
}  // namespace beachdb::idle_test
