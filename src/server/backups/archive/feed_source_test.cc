#include "archive/feed_source.h"

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <gtest/gtest.h>

#include "archive/source_support.h"
#include "server_base/time_stamp.h"
#include "sim/fault_file_system.h"
#include "sim/sim_disk.h"
#include "sim/sim_world.h"

namespace beachdb::archive::feed_source_test {
namespace {

using Outcome = SourceRead::Outcome;

class FeedSourceTest : public testing::Test {
 protected:
  static constexpr std::uint64_t kAmple = 1u << 30;

  FeedSourceTest() { Restart(); }

  void Reopen() {
    source_.reset();
    Options options;
    options.write_buffer = 64u << 10;
    options.log = [](LogLevel, std::string_view) {};
    options.environment = &world_;
    served_.emplace(fs_, "/db", options, [](Db& /*db*/) { return OkStatus(); });
    EXPECT_EQ(served_->Open().ToString(), "ok");
  }
  void Restart(std::uint64_t buffer_bytes = kAmple) {
    Reopen();
    source_.emplace(*served_, "/db", world_, logger_);
    EXPECT_EQ(source_->Maintain(buffer_bytes, 0).ToString(), "ok");
  }
  Db& db() { return *served_->Current(); }
  // Commits the batch with a time stamp, as the sequencer does, and returns it as it is archived.
  TimedBatch Commit(BatchBuilder batch, std::uint64_t time_ms) {
    const std::string bytes(batch.batch().bytes());
    batch.Delete(TimeStampKey(time_ms));
    EXPECT_TRUE(batch.WriteTo(db(), {.durability = Durability::kBuffered}).ok());
    return {db().GetSnapshot().seqno(), time_ms, bytes};
  }
  Point CommitAndFlush() {
    Commit(BatchBuilder().Put("key", "value"), 1);
    EXPECT_TRUE(db().Flush().ok());
    return *source_->Latest();
  }
  Outcome OutcomeAfter(Point point) { return source_->Read(point, kAmple)->outcome; }

  SimDisk disk_;
  FaultFileSystem fs_{disk_};
  SimWorld world_{fs_, 1, SimWorld::Threads::kInline};
  const Logger logger_{[](LogLevel, std::string_view) {}};
  std::optional<ServedDb> served_;
  std::optional<FeedSource> source_;
};

TEST_F(FeedSourceTest, BatchesComeBackWithTheirTimesAndWithoutTheirStamps) {
  const Point start = *source_->Latest();
  ASSERT_GT(start.position, 0u);
  std::vector<TimedBatch> want;
  want.push_back(Commit(BatchBuilder().Put("a", "").Delete("b").DeleteRange("c", "d"), 1000));
  want.push_back(Commit(
      BatchBuilder().PutExpiringMs("e", "1", 7001).PutMarked("f", "2", 0).PutMarked("g", "3", 7002),
      2000));
  Commit(BatchBuilder(), 2500);
  const BatchBuilder unstamped = BatchBuilder().Delete("offline");
  ASSERT_TRUE(unstamped.WriteTo(db()).ok());
  want.push_back({db().GetSnapshot().seqno(), 0, std::string(unstamped.batch().bytes())});

  const SourceRead all = *source_->Read(start, kAmple);
  EXPECT_TRUE(all.batches == want);
  EXPECT_TRUE(all.last == *source_->Latest());
  const SourceRead first = *source_->Read(start, 1);
  EXPECT_TRUE(first.batches == std::vector<TimedBatch>(1, want[0]));
  EXPECT_EQ(source_->Read(first.last, kAmple)->batches.size(), 2u);
  EXPECT_TRUE(source_->Read(all.last, kAmple)->last == all.last);
}

TEST_F(FeedSourceTest, ReadingABacklogBesideABufferedWriterTakesOneSync) {
  Point at = *source_->Latest();
  for (int i = 0; i < 10; ++i) Commit(BatchBuilder().Put("a", "1"), 1);
  const std::uint64_t syncs = db().GetStats().wal_syncs;
  for (int i = 0; i < 10; ++i) {
    at = source_->Read(at, 1)->last;
    Commit(BatchBuilder().Put("a", "2"), 2);
  }
  EXPECT_EQ(db().GetStats().wal_syncs, syncs + 1);
}

TEST_F(FeedSourceTest, AReleasedHeadAndTheTimelineSurviveARestart) {
  const std::uint64_t timeline = source_->identity()->timeline;
  const Point head = CommitAndFlush();
  source_->Release(head);
  EXPECT_EQ(db().GetChangeFeedStats().retained_files, 0u);
  Restart();
  EXPECT_EQ(source_->identity()->timeline, timeline);
  CommitAndFlush();
  EXPECT_EQ(source_->Read(head, kAmple)->batches.size(), 1u);

  ASSERT_TRUE(source_->StartNewTimeline().ok());
  const std::uint64_t next = source_->identity()->timeline;
  Restart();
  EXPECT_TRUE(next != timeline && source_->identity()->timeline == next);
}

TEST_F(FeedSourceTest, OnlyAHeadThatThisProcessHasSeenCanGetAGap) {
  const Point head = CommitAndFlush();
  EXPECT_EQ(OutcomeAfter({head.position, head.history + 1}), Outcome::kOtherHistory);
  EXPECT_EQ(OutcomeAfter({head.position + 2, head.history}), Outcome::kOtherHistory);

  Restart(/*buffer_bytes=*/1);
  CommitAndFlush();
  EXPECT_EQ(OutcomeAfter(head), Outcome::kNotRetained);
  // The original of a copied directory may have continued the old history.
  EXPECT_EQ(OutcomeAfter({head.position + 1, head.history}), Outcome::kOtherHistory);
  Restart();
  EXPECT_EQ(OutcomeAfter(head), Outcome::kOtherHistory);
}

TEST_F(FeedSourceTest, TheRetainedFilesYieldToTheFreeSpace) {
  const Point head = *source_->Latest();
  for (int i = 0; i < 4; ++i) CommitAndFlush();
  fs_.LimitSpace(8u << 20);
  ASSERT_TRUE(source_->Maintain(kAmple, 1u << 20).ok());
  EXPECT_EQ(db().GetChangeFeedStats().retained_files, 4u);
  ASSERT_TRUE(source_->Maintain(kAmple, 9u << 20).ok());
  EXPECT_EQ(db().GetChangeFeedStats().retained_files, 0u);
  EXPECT_EQ(OutcomeAfter(head), Outcome::kNotRetained);

  fs_.Heal();
  ASSERT_TRUE(source_->Maintain(kAmple, 9u << 20).ok());
  EXPECT_EQ(db().GetChangeFeedStats().retention_bytes, kAmple);
}

TEST_F(FeedSourceTest, AfterALossWithoutAnyFileTheSourceWaitsForSpaceForTwo) {
  constexpr std::uint64_t kReserve = 8u << 20;
  const auto may_continue_with = [this](std::uint64_t free_bytes) {
    fs_.LimitSpace(free_bytes);
    EXPECT_TRUE(source_->Maintain(kAmple, kReserve).ok());
    CommitAndFlush();
    return source_->CheckSpaceAfterLoss().ok();
  };
  EXPECT_TRUE(may_continue_with(4 * kReserve)) << "a file was kept";
  EXPECT_FALSE(may_continue_with(kReserve / 2));
  EXPECT_FALSE(may_continue_with(4 * kReserve));
  EXPECT_TRUE(may_continue_with(6 * kReserve));
  EXPECT_TRUE(may_continue_with(4 * kReserve));
}

TEST_F(FeedSourceTest, ACheckpointEndsAtItsPosition) {
  const TimedBatch last = Commit(BatchBuilder().Put("a", "1"), 1);
  EXPECT_EQ(*source_->Checkpoint("/db/base"), last.position);
  EXPECT_FALSE(*fs_.Exists("/db/base/TIMELINE"));
}

TEST_F(FeedSourceTest, RetiringTurnsOffOnlyAFeedThatTheSourceHasTurnedOn) {
  CommitAndFlush();
  Reopen();
  ASSERT_TRUE(RetireFeedSource(*served_, "/db").ok());
  EXPECT_EQ(db().GetChangeFeedStats().retention_bytes, 0u);
  ASSERT_TRUE(db().SetChangeRetention(kAmple).ok());
  ASSERT_TRUE(RetireFeedSource(*served_, "/db").ok());
  EXPECT_EQ(db().GetChangeFeedStats().retention_bytes, kAmple);
}

TEST(UnarchivedBytesTest, TheLimitIsTheBufferOrAQuarterOfTheSpareSpace) {
  EXPECT_EQ(UnarchivedBytesMax(100, {UINT64_MAX, 50, 10}), 100u);
  EXPECT_EQ(UnarchivedBytesMax(100, {200, 50, 10}), 60u);
  EXPECT_EQ(UnarchivedBytesMax(100, {5, 4, 10}), 0u);
  EXPECT_EQ(UnarchivedBytesMax(100, {FreeBytesToKeep(60, 10), 0, 10}), 60u);
}

}  // namespace
}  // namespace beachdb::archive::feed_source_test
