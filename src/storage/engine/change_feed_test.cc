// Tests the change feed through the public API. change_feed_model_test.cc compares it with a model.
#include <filesystem>
#include <fstream>
#include <string>
#include <thread>

#include <gtest/gtest.h>

#include "beachdb/db.h"
#include "engine/db_test_util.h"
#include "engine/feed_test_util.h"
#include "sim/fault_file_system.h"
#include "sim/sim_disk.h"
#include "sim/sim_world.h"

namespace beachdb::test {
namespace {

class ChangeFeedTest : public DbTest {
 protected:
  ChangeFeedTest() { std::filesystem::remove_all(beside_); }
  ~ChangeFeedTest() override { std::filesystem::remove_all(beside_); }

  static ChangePosition TurnOn(Db& db) {
    EXPECT_TRUE(db.SetChangeRetention(1u << 20).ok());
    return *db.LatestChangePosition();
  }
  // Leaves a closed database with one retained batch, and returns the position before it.
  ChangePosition RetainOneBatch() {
    Db db = Open();
    const ChangePosition start = TurnOn(db);
    EXPECT_TRUE(db.Put("a", "1").ok());
    return start;
  }
  std::vector<std::filesystem::path> Logs() const {
    std::vector<std::filesystem::path> logs;
    for (const auto& entry : std::filesystem::directory_iterator(directory_)) {
      if (entry.path().extension() == ".wal") logs.push_back(entry.path());
    }
    return logs;
  }
  static void Damage(const std::filesystem::path& path, std::streamoff offset) {
    std::fstream(path, std::ios::in | std::ios::out).seekp(offset).put('#');
  }
  static bool Says(const std::string& text, const char* part) {
    return text.find(part) != std::string::npos;
  }

  const std::string beside_ = directory_ + "_beside";
};

TEST_F(ChangeFeedTest, APositionSurvivesItsTextAndOtherTextIsRefused) {
  const ChangePosition position{.history = 0xab, .seqno = 42};
  EXPECT_EQ(position.ToString(), "00000000000000ab-42");
  EXPECT_TRUE(*ChangePosition::FromString(position.ToString()) == position);
  for (const char* text : {"", "42", "00000000000000ab", "00000000000000ab-", "00000000000000ab-4x",
                           "00000000000000ag-42", "00000000000000ab-99999999999999999999"}) {
    EXPECT_FALSE(ChangePosition::FromString(text).ok()) << text;
  }
}

TEST_F(ChangeFeedTest, AConsumerBesideAWriterGetsEveryBatchAndCanBeCancelled) {
  Options options = Quiet();
  options.write_buffer = 64u << 10;
  Db db = Open(options);
  ASSERT_TRUE(db.SetChangeRetention(64u << 20).ok());
  {
    ChangeFeed feed = *db.NewChangeFeed(*db.LatestChangePosition());
    EXPECT_EQ(NextOf(feed, 2), "none");
    const std::string value(500, 'v');
    constexpr int kWrites = 500;
    std::thread writer([&] {
      for (int i = 0; i < kWrites; ++i)
        EXPECT_TRUE(db.Put(std::to_string(i), value, kUnsynced).ok());
    });
    for (int i = 0; i < kWrites; ++i) {
      EXPECT_EQ(NextOf(feed, ChangeFeed::kForever), "put " + std::to_string(i) + "=" + value + ";");
    }
    writer.join();
    std::thread canceller([&] { feed.Cancel(); });
    EXPECT_EQ(NextOf(feed, ChangeFeed::kForever), "shut down: the change feed was cancelled");
    canceller.join();
    EXPECT_EQ(db.GetChangeFeedStats().feeds, 1u);
    EXPECT_EQ(CodeOf(db.Close()), Code::kBusy);
  }
  EXPECT_TRUE(db.Close().ok());
}

TEST_F(ChangeFeedTest, ACopyThatReusesSeqnosRefusesThePositionsOfTheOriginal) {
  const ChangePosition start = RetainOneBatch();
  std::filesystem::copy(directory_, beside_);
  Db original = Open();
  Db copy = *Db::Open(beside_, Quiet());
  ASSERT_TRUE(original.Put("b", "original").ok() && copy.Put("b", "copy").ok());
  EXPECT_EQ(FirstAfter(copy, start), "put a=1;");
  EXPECT_PRED2(Says, FirstAfter(copy, *original.LatestChangePosition()), "another history");
  EXPECT_FALSE(copy.ChangePositionOf(original.GetSnapshot()).ok());
}

TEST_F(ChangeFeedTest, TheStatisticsMatchTheFilesAndTurningOffRemovesThem) {
  const ChangePosition start = RetainOneBatch();
  ASSERT_EQ(Logs().size(), 1u);
  const Status refused = Db::OpenReadOnly(directory_, Quiet())->SetChangeRetention(1);
  EXPECT_NE(refused.ToString().find("use the change feed of the handle that"), std::string::npos);
  EXPECT_EQ(Db::OpenReadOnly(directory_, Quiet())->GetChangeFeedStats().ToJson(),
            R"({"retention_bytes":1048576,"retained_bytes":)" +
                std::to_string(std::filesystem::file_size(Logs()[0])) +
                R"(,"retained_files":1,"oldest_seqno":0,"latest_seqno":1,"feeds":0})");
  Db db = Open();
  EXPECT_TRUE(*db.OldestChangePosition() == start);
  ASSERT_TRUE(db.SetChangeRetention(0).ok());
  EXPECT_TRUE(Logs().empty());
  EXPECT_FALSE(std::filesystem::exists(directory_ + "/CHANGE_FEED"));
}

TEST_F(ChangeFeedTest, AReleaseGivesUpOnlyTheFilesBeforeThePosition) {
  const ChangePosition start = RetainOneBatch();
  Db db = Open();
  ASSERT_TRUE(db.Put("b", "2").ok());
  const ChangePosition middle = *db.LatestChangePosition();
  ASSERT_TRUE(db.Put("c", "3").ok() && db.Flush().ok());
  ASSERT_EQ(db.GetChangeFeedStats().retained_files, 2u);

  ASSERT_EQ(db.ReleaseChanges(middle).ToString(), "ok");
  EXPECT_EQ(db.GetChangeFeedStats().retained_files, 1u);
  EXPECT_EQ(FirstAfter(db, middle), "put c=3;");
  EXPECT_PRED2(Says, FirstAfter(db, start), "no longer retained");
  EXPECT_EQ(db.ReleaseChanges(start).ToString(), "ok");
  EXPECT_EQ(CodeOf(db.ReleaseChanges({middle.history + 1, 3})), Code::kNotRetained);
  EXPECT_EQ(FirstAfter(db, middle), "put c=3;");
}

TEST_F(ChangeFeedTest, WritesWithoutAWalAreAGap) {
  const ChangePosition start = RetainOneBatch();
  {
    Options options = Quiet();
    options.log_owner = LogOwner::kCaller;
    Db db = Open(options);
    EXPECT_PRED2(Says, FirstAfter(db, start), "LogOwner::kCaller");
    ASSERT_TRUE(db.Put("b", "2").ok());
  }
  Db db = Open();
  ChangeFeed feed = *db.NewChangeFeed(start);
  EXPECT_EQ(NextOf(feed), "put a=1;");
  EXPECT_PRED2(Says, NextOf(feed), "not retained: the change feed has a gap from seqno 2 to 2");
}

// A release without the change feed deletes the retained files, and leaves CHANGE_FEED alone.
TEST_F(ChangeFeedTest, DeletedFilesAreNoLongerRetained) {
  const ChangePosition start = RetainOneBatch();
  std::filesystem::remove(Logs().at(0));
  Db db = Open();
  EXPECT_PRED2(Says, FirstAfter(db, start), "no longer retained");
  EXPECT_TRUE(db.Verify()->problems.empty());
}

TEST_F(ChangeFeedTest, DamageIsReportedAndAffectsOnlyTheFeed) {
  const ChangePosition start = RetainOneBatch();
  Damage(Logs().at(0), (64 << 10) + 20);
  {
    Db db = Open();
    EXPECT_PRED2(Says, FirstAfter(db, start), "corruption: ");
    EXPECT_PRED2(Says, db.Verify()->problems.at(0), ".wal");
  }
  Damage(directory_ + "/CHANGE_FEED", 80);
  Db db = Open();
  EXPECT_EQ(*db.Get("a"), "1");
  EXPECT_PRED2(Says, FirstAfter(db, start), "the change feed is off");
  EXPECT_PRED2(Says, db.Verify()->problems.at(0), "CHANGE_FEED");
  TurnOn(db);
  EXPECT_TRUE(db.Verify()->problems.empty());
}

TEST_F(ChangeFeedTest, AForeignFileWithTheSameNameIsLeftAlone) {
  std::filesystem::create_directories(directory_);
  std::ofstream(directory_ + "/CHANGE_FEED") << "notes";
  std::string logged;
  Options options;
  options.log = [&logged](LogLevel, std::string_view message) { logged += message; };
  Db db = Open(options);
  EXPECT_PRED2(Says, logged, "CHANGE_FEED is damaged or is not a database file");
  EXPECT_EQ(CodeOf(db.SetChangeRetention(1u << 20)), Code::kInvalidArgument);
  EXPECT_EQ(db.GetChangeFeedStats().retention_bytes, 0u);
  EXPECT_EQ(std::filesystem::file_size(directory_ + "/CHANGE_FEED"), 5u);
}

class ChangeFeedFaultTest : public ChangeFeedTest {
 protected:
  Db OpenSimulated() {
    Options options = Quiet();
    options.write_buffer = 64u << 10;
    options.environment = &world_;
    return *Db::Open("/db", options);
  }

  SimDisk disk_;
  FaultFileSystem fs_{disk_};
  SimWorld world_{fs_, 1, SimWorld::Threads::kInline};
};

TEST_F(ChangeFeedFaultTest, TheRecordsOfAFailedAppendAreNotDelivered) {
  Db db = OpenSimulated();
  const ChangePosition start = TurnOn(db);
  ASSERT_TRUE(db.Put("a", "1").ok());
  Fault fault;
  fault.ops = {FileOp::kWrite};
  fault.name = ".wal";
  fault.times = 1;
  fault.partial_bytes = 4096;
  fs_.Inject(fault);
  ASSERT_FALSE(db.Put("b", "failed").ok());
  ASSERT_TRUE(db.Put("c", "3").ok());
  ChangeFeed feed = *db.NewChangeFeed(start);
  EXPECT_EQ(NextOf(feed), "put a=1;");
  EXPECT_EQ(NextOf(feed), "put c=3;");
}

TEST_F(ChangeFeedFaultTest, AFailedSyncOfAFlushedLogLeavesAGapButFailsNoWrite) {
  Db db = OpenSimulated();
  const ChangePosition start = TurnOn(db);
  ASSERT_TRUE(db.Put("a", "1").ok());
  ASSERT_TRUE(db.Put("b", "2", kUnsynced).ok());
  Fault fault;
  fault.ops = {FileOp::kSync};
  fault.name = ".wal";
  fault.times = 1;
  fs_.Inject(fault);
  ASSERT_EQ(db.Flush().ToString(), "ok");
  EXPECT_EQ(db.Put("c", "3").ToString(), "ok");
  EXPECT_EQ(*db.Get("b"), "2");
  EXPECT_PRED2(Says, FirstAfter(db, start), "not retained");
}

TEST_F(ChangeFeedFaultTest, ReleasedFilesAreRecycled) {
  Db db = OpenSimulated();
  TurnOn(db);
  const auto write_and_release = [&db] {
    ASSERT_TRUE(db.Put("a", "1").ok() && db.Flush().ok());
    ASSERT_TRUE(db.ReleaseChanges(*db.LatestChangePosition()).ok());
  };
  for (int i = 0; i < 3; ++i) write_and_release();
  fs_.StartRecording();
  for (int i = 0; i < 5; ++i) write_and_release();
  int recycled = 0;
  for (const FileCall& call : fs_.StopRecording()) {
    if (!call.path.ends_with(".wal")) continue;
    EXPECT_NE(call.op, FileOp::kRemove) << call.ToString();
    recycled += call.op == FileOp::kRename ? 1 : 0;
  }
  EXPECT_GE(recycled, 4);
  EXPECT_EQ(db.GetChangeFeedStats().retained_files, 0u);
}

TEST_F(ChangeFeedFaultTest, RetentionDoesNotKeepDeletionsFromFreeingAFullDisk) {
  Db db = OpenSimulated();
  ASSERT_TRUE(db.SetChangeRetention(1u << 30).ok());
  fs_.LimitSpace(2u << 20);
  const std::string value(1500, 'v');
  Status written;
  for (int i = 0; written.ok(); ++i) written = db.Put("k" + std::to_string(i), value, kUnsynced);
  ASSERT_EQ(CodeOf(written), Code::kNoSpace);
  ASSERT_EQ(db.DeleteRange("k", "l").ToString(), "ok");
  ASSERT_EQ(db.CompactRange().ToString(), "ok");
  ASSERT_EQ(db.SetChangeRetention(1).ToString(), "ok");
  world_.RunTasks();
  EXPECT_EQ(db.Put("k", value).ToString(), "ok");
}

}  // namespace
}  // namespace beachdb::test
