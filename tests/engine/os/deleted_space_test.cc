// Tests that the space of deleted and expired data is reclaimed without further writes or a manual
// compaction. The tests use the simulation, so that they know when all background work is done.
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <fmt/format.h>
#include <gtest/gtest.h>

#include "base/failpoint.h"
#include "beachdb/db.h"
#include "sim/sim_disk.h"
#include "sim/sim_world.h"

namespace beachdb::deleted_space_test {
namespace {

constexpr WriteOptions kBuffered{.durability = Durability::kBuffered};
constexpr int kKeys = 4000;

class DeletedSpaceTest : public testing::Test {
 protected:
  DeletedSpaceTest() { Open(); }
  ~DeletedSpaceTest() override { DisarmFailpoints(); }

  void Open() {
    Options options;
    options.write_buffer = options.table_size = 64u << 10;
    options.compression = options.bottom_compression = Compression::kNone;
    options.direct_writes = options.direct_reads = false;
    options.environment = &world_;
    options.log = [](LogLevel, std::string_view) {};
    db_.reset();
    auto opened = Db::Open("/db", options);
    ASSERT_TRUE(opened.ok()) << opened.error().ToString();
    db_.emplace(*std::move(opened));
    Succeed(db_->SetClock([this] { return now_; }));
  }
  static void Succeed(const Status& status) { ASSERT_TRUE(status.ok()) << status.ToString(); }
  static std::string Key(int i) { return fmt::format("key{:06}", i); }

  // Writes about 800 kB, which ends up in about a dozen tables of the deepest level.
  void Fill(std::uint64_t ends = 0) {
    for (int i = 0; i < kKeys; ++i) {
      const std::string value(200, 'v');
      Succeed(ends == 0 ? db_->Put(Key(i), value, kBuffered)
                        : db_->PutExpiring(Key(i), value, ends, kBuffered));
    }
    Succeed(db_->CompactRange());
    full_ = Bytes();
    ASSERT_GT(db_->GetStats().tables.size(), 10u);
  }
  std::uint64_t Bytes() {
    world_.RunTasks();
    std::uint64_t bytes = 0;
    for (const TableStats& table : db_->GetStats().tables) bytes += table.bytes;
    return bytes;
  }
  std::uint64_t BytesRead() const {
    std::uint64_t bytes = 0;
    for (const LevelStats& level : db_->GetStats().levels) bytes += level.bytes_read;
    return bytes;
  }

  SimDisk disk_;
  SimWorld world_{disk_, 1, SimWorld::Threads::kInline};
  std::optional<Db> db_;
  std::uint64_t now_ = 100;
  std::uint64_t full_ = 0;  // total size of the tables after Fill
};

TEST_F(DeletedSpaceTest, OneDeletedRangeIsEnoughAndNoTableIsRead) {
  Fill();
  const std::uint64_t read = BytesRead();
  Succeed(db_->DeleteRange("key", "kez", kBuffered));
  EXPECT_EQ(Bytes(), 0u) << "nor does the deletion have anything left to hide";
  EXPECT_EQ(BytesRead(), read);
  Succeed(db_->Put(Key(7), "again"));
  EXPECT_EQ(*db_->Get(Key(7)), "again");
}

TEST_F(DeletedSpaceTest, SoAreManySmallRangesTogether) {
  Fill();
  for (int i = 0; i < kKeys; i += 40) Succeed(db_->DeleteRange(Key(i), Key(i + 40), kBuffered));
  EXPECT_LT(Bytes(), full_ / 4) << "the last few wait for the next flush";
}

TEST_F(DeletedSpaceTest, ATableThatLostMostIsRewrittenWhereItIs) {
  Fill();
  const TableStats table = db_->GetStats().tables[3];
  const std::string begin = table.smallest_key + 'a';
  Succeed(db_->DeleteRange(begin, table.largest_key, kBuffered));
  Succeed(db_->Flush());
  EXPECT_LE(Bytes(), full_ - table.bytes / 4 * 3);
  EXPECT_TRUE(db_->Get(table.smallest_key)->has_value());
  EXPECT_TRUE(db_->Get(table.largest_key)->has_value());
  EXPECT_TRUE(db_->Verify({.depth = VerifyDepth::kTree})->problems.empty());
}

TEST_F(DeletedSpaceTest, WhatASnapshotSeesStaysUntilItGoes) {
  Fill();
  std::optional<Snapshot> before = db_->GetSnapshot();
  Succeed(db_->DeleteRange("key", "kez", kBuffered));
  const Snapshot after = db_->GetSnapshot();
  EXPECT_GE(Bytes(), full_);
  EXPECT_TRUE(db_->Get(Key(5), {.snapshot = &*before})->has_value());
  before.reset();
  EXPECT_EQ(Bytes(), 0u) << "the later snapshot sees nothing of it";
}

TEST_F(DeletedSpaceTest, WhatASnapshotHeldDownToTheDeepestLevelGoesWithIt) {
  Fill();
  std::optional<Snapshot> before = db_->GetSnapshot();
  Succeed(db_->DeleteRange("key", "kez", kBuffered));
  Succeed(db_->CompactRange());
  EXPECT_GE(Bytes(), full_ / 10 * 9);
  before.reset();
  EXPECT_LT(Bytes(), full_ / 10);
}

TEST_F(DeletedSpaceTest, ATableInTheHandsOfACompactionGoesWhenThatEnds) {
  Fill();
  // Create level 0 runs that span all keys. Their compaction is scheduled but has not started.
  for (int run = 0; run < 16; ++run) {
    for (int i = run; i < kKeys; i += 500) Succeed(db_->Put(Key(i), "new", kBuffered));
    Succeed(db_->Flush());
  }
  Succeed(db_->DeleteRange("key", "kez", kBuffered));
  EXPECT_EQ(Bytes(), 0u);
}

TEST_F(DeletedSpaceTest, ADeletionThatAnOpeningFindsDoesItsWorkThen) {
  Fill();
  // This range delete covers too little data to trigger a flush.
  Succeed(db_->DeleteRange(Key(0), Key(1000), kBuffered));
  Succeed(db_->Close());
  Open();
  EXPECT_LT(Bytes(), full_ / 10 * 8);
  EXPECT_FALSE(db_->Get(Key(999))->has_value());
  EXPECT_TRUE(db_->Get(Key(1000))->has_value());
}

TEST_F(DeletedSpaceTest, AFullDiskDoesNotKeepDeletedTables) {
  Fill();
  // Flush the range delete while a snapshot protects the data, and then make every new table file
  // fail.
  std::optional<Snapshot> before = db_->GetSnapshot();
  Succeed(db_->DeleteRange("key", "kez", kBuffered));
  world_.RunTasks();
  ASSERT_TRUE(ArmFailpoints("sst_create=error:enospc:0").ok());
  before.reset();
  EXPECT_EQ(Bytes(), 0u);
}

TEST_F(DeletedSpaceTest, ValuesThatHaveEndedGoOnceSomebodyAsksForTheTime) {
  Fill(/*ends=*/200);
  const std::uint64_t read = BytesRead();
  now_ = 199;
  EXPECT_EQ(Bytes(), full_);
  now_ = 200;
  EXPECT_FALSE(db_->Get(Key(1))->has_value());
  EXPECT_EQ(Bytes(), 0u);
  EXPECT_EQ(BytesRead(), read) << "all of them had ended: no table was read for it";
}

TEST_F(DeletedSpaceTest, ATableInWhichHalfHasEndedIsRewritten) {
  for (int i = 0; i < kKeys; ++i) {
    Succeed(
        db_->PutExpiring(Key(i), std::string(200, 'v'), i % 4 == 0 ? 1'000'000 : 200, kBuffered));
  }
  Succeed(db_->CompactRange());
  full_ = Bytes();
  now_ = 300;
  EXPECT_FALSE(db_->Get(Key(1))->has_value());
  EXPECT_LT(Bytes(), full_ / 3);
  EXPECT_TRUE(db_->Get(Key(4))->has_value());
}

TEST_F(DeletedSpaceTest, AnEndedValueStillHidesTheOlderOneBelowIt) {
  Fill();
  for (int i = 0; i < kKeys; ++i) Succeed(db_->PutExpiring(Key(i), "new", 200, kBuffered));
  Succeed(db_->Flush());
  now_ = 300;
  for (int round = 0; round < 3; ++round) {
    for (int i = 0; i < kKeys; i += 100) ASSERT_FALSE(db_->Get(Key(i))->has_value());
    world_.RunTasks();
  }
  Succeed(db_->CompactRange());
  EXPECT_EQ(Bytes(), 0u);
}

// A MANIFEST edit that is rejected as inconsistent indicates an engine bug. Nothing was written,
// however, so the database can stay writable.
TEST_F(DeletedSpaceTest, ARefusedEditLeavesTheDatabaseWritable) {
  Fill();
  Succeed(db_->Put(Key(3), "new"));
  ASSERT_TRUE(
      ArmFailpoint("compaction_publish_error",
                   {.action = FailpointAction::kError, .code = Code::kCorruption, .times = 1})
          .ok());
  const std::size_t files = disk_.List("/db")->size();
  const Status refused = db_->CompactRange();
  ASSERT_FALSE(refused.ok());
  EXPECT_EQ(refused.error().code(), Code::kCorruption);
  world_.RunTasks();
  EXPECT_LE(disk_.List("/db")->size(), files + 2) << "what the compaction made is gone";
  Succeed(db_->Put(Key(4), "newer"));
  Succeed(db_->CompactRange());
  EXPECT_EQ(*db_->Get(Key(3)), "new");
  EXPECT_EQ(db_->GetStats().background_error, "");
}

}  // namespace
}  // namespace beachdb::deleted_space_test
