// Tests the cost of seeking to the head of a queue whose consumed entries were deleted (see
// tree/empty_ranges.h). Race conditions are tested in tests/engine/concurrency/queue_test.cc.
#include <cstdint>
#include <string>
#include <utility>

#include <fmt/format.h>
#include <gtest/gtest.h>

#include "beachdb/bulk_load.h"
#include "beachdb/db.h"
#include "sim/sim_disk.h"
#include "sim/sim_world.h"

namespace beachdb::empty_ranges_test {
namespace {

class EmptyRangesTest : public testing::Test {
 protected:
  static std::string Job(int number, int queue = 0) {
    return fmt::format("{:03}/{:05}", queue, number);
  }
  void Put(const std::string& key) { ASSERT_TRUE(db_.Put(key, "", {Durability::kBuffered}).ok()); }
  void Delete(int from, int to, int queue = 0) {
    WriteBatch batch;
    for (int i = from; i < to; ++i) ASSERT_TRUE(batch.Delete(Job(i, queue)).ok());
    ASSERT_TRUE(db_.Write(batch, {Durability::kBuffered}).ok());
  }
  static std::string First(Iterator it) {
    it.SeekToFirst();
    return it.Valid() ? std::string(it.key()) : "none";
  }
  std::string First() { return First(db_.NewIterator()); }
  // Returns the number of tombstones that a scan passes before it finds the first record.
  static std::uint64_t PassedBy(const Db& db, int queue = 0) {
    return db.ExplainScan({.lower = Job(0, queue)}, ScanOrder::kForward, 1)->tombstones;
  }
  std::uint64_t Passed(int queue = 0) { return PassedBy(db_, queue); }
  Db OpenReader() { return *Db::OpenReadOnly("/db", {.environment = &world_}); }
  static const Db& Refreshed(Db& reader) {
    EXPECT_TRUE(reader.Refresh().ok());
    return reader;
  }

  std::uint64_t now_ = 100;
  SimDisk disk_;
  SimWorld world_{disk_, 1, SimWorld::Threads::kInline};
  Db db_ = *Db::Open("/db", {.environment = &world_});
};

TEST_F(EmptyRangesTest, TheHeadsOfQueuesCostTheSameHoweverMuchWasTaken) {
  for (int head = 0; head < 500; ++head) {
    for (int queue = 0; queue < 3; ++queue) {
      Put(Job(head, queue));
      ASSERT_LE(Passed(queue), head <= 128 ? 128u : 4u) << head;
      Delete(head, head + 1, queue);
    }
  }
  EXPECT_EQ(db_.GetStats().flushes, 0u);
}

TEST_F(EmptyRangesTest, ANoteHoldsUpToWhatWasPutSinceItsIteratorBegan) {
  Delete(0, 1000);
  Iterator early = db_.NewIterator();
  Put(Job(900));
  EXPECT_EQ(First(std::move(early)), "none");
  Put("other");
  EXPECT_EQ(Passed(), 0u);
  EXPECT_EQ(First(), Job(900));
}

TEST_F(EmptyRangesTest, AJobThatIsPutBackIsFoundAndLeavesTheRestKnown) {
  Delete(0, 1000);
  EXPECT_EQ(First(), "none");
  Put(Job(500));
  EXPECT_EQ(First(), Job(500));
  Delete(500, 501);
  EXPECT_LE(Passed(), 32u);
}

TEST_F(EmptyRangesTest, AnOlderSnapshotSeesWhatWasTakenSince) {
  Put(Job(500));
  const Snapshot before = db_.GetSnapshot();
  Delete(0, 1000);
  EXPECT_EQ(First(), "none");
  Put("other");
  EXPECT_EQ(First(db_.NewIterator({.snapshot = &before})), Job(500));
}

TEST_F(EmptyRangesTest, WhatHasExpiredComesBackWithTheClock) {
  ASSERT_TRUE(db_.SetClock([this] { return now_; }).ok());
  Delete(0, 1000);
  WriteBatch batch;
  ASSERT_TRUE(batch.PutExpiring(Job(500), "", 50).ok());
  ASSERT_TRUE(db_.Write(batch).ok());
  EXPECT_EQ(First(), "none");
  db_.NewIterator().SeekToLast();
  Put("other");
  now_ = 10;
  EXPECT_EQ(First(), Job(500));
}

TEST_F(EmptyRangesTest, EachOfManyQueuesIsKnown) {
  for (int queue = 0; queue < 140; ++queue) {
    Delete(0, 128, queue);
    EXPECT_EQ(Passed(queue), 128u);
    Put(Job(128, queue));
  }
  for (int queue = 0; queue < 140; ++queue) EXPECT_EQ(Passed(queue), 0u) << queue;
}

TEST_F(EmptyRangesTest, AReaderFindsTheHeadAtTheSameCostHoweverMuchWasTaken) {
  Db reader = OpenReader();
  for (int head = 0; head < 500; ++head) {
    Put(Job(head));
    ASSERT_LE(PassedBy(Refreshed(reader)), head <= 32 ? 32u : 4u) << head;
    ASSERT_EQ(First(reader.NewIterator()), Job(head));
    Delete(head, head + 1);
  }
}

TEST_F(EmptyRangesTest, AReaderNeedsNoFurtherWriteToSkipARange) {
  Delete(0, 1000);
  Db reader = OpenReader();
  EXPECT_EQ(PassedBy(reader), 1000u);
  EXPECT_EQ(PassedBy(Refreshed(reader)), 0u);
}

TEST_F(EmptyRangesTest, AReaderFindsWhatWasPutOrLoadedIntoARange) {
  Db reader = OpenReader();
  Delete(0, 1000);
  EXPECT_EQ(PassedBy(Refreshed(reader)), 1000u);
  Put(Job(900));  // before the reader has adopted the range
  EXPECT_EQ(First(Refreshed(reader).NewIterator()), Job(900));
  Put(Job(800));
  EXPECT_EQ(First(Refreshed(reader).NewIterator()), Job(800));
  EXPECT_EQ(PassedBy(reader), 0u);
  BulkLoad load = *db_.NewBulkLoad();
  ASSERT_TRUE(load.Add(Job(700), "").ok() && load.Commit().ok());
  EXPECT_EQ(First(Refreshed(reader).NewIterator()), Job(700));
}

}  // namespace
}  // namespace beachdb::empty_ranges_test
