// Tests Db::Add and Db::Append, and how Db::WriteMixed divides them into commit groups.
#include <atomic>
#include <cstdint>
#include <string>
#include <thread>
#include <vector>

#include <gtest/gtest.h>

#include "beachdb/db.h"
#include "engine/db_test_util.h"
#include "sim/fault_file_system.h"
#include "sim/sim_disk.h"
#include "sim/sim_world.h"

namespace beachdb::value_update_test {
namespace {

using ValueUpdateTest = test::DbTest;

TEST_F(ValueUpdateTest, AddAcceptsOnlyTheShortestDecimalTextAndNeverOverflows) {
  const struct {
    const char* stored;
    std::int64_t delta;
    const char* sum;  // nullptr if the call must fail
  } cases[] = {{"0", -5, "-5"},
               {"-5", 5, "0"},
               {"9223372036854775806", 1, "9223372036854775807"},
               {"-9223372036854775808", INT64_MAX, "-1"},
               {"9223372036854775807", 1, nullptr},
               {"-1", INT64_MIN, nullptr},
               {"9223372036854775808", -1, nullptr},
               {"", 1, nullptr},
               {"-", 1, nullptr},
               {"-0", 1, nullptr},
               {"01", 1, nullptr},
               {"+1", 1, nullptr},
               {" 1", 1, nullptr},
               {"1.0", 1, nullptr}};
  Db db = Db::OpenInMemory(Quiet()).value();
  for (const auto& c : cases) {
    SCOPED_TRACE(c.stored);
    ASSERT_TRUE(db.Put("n", c.stored).ok());
    const Result<std::int64_t> sum = db.Add("n", c.delta);
    EXPECT_EQ(sum.ok() ? std::to_string(*sum) : CodeName(sum.error().code()),
              c.sum != nullptr ? c.sum : CodeName(Code::kInvalidArgument));
    EXPECT_EQ(db.Get("n").value(), c.sum != nullptr ? c.sum : c.stored);
  }
  EXPECT_EQ(db.Add("missing", 7).value(), 7);
  EXPECT_FALSE(db.Add("", 1).ok());
}

TEST_F(ValueUpdateTest, TheTtlStaysUntilItExpires) {
  std::atomic<std::uint64_t> now = 100'000;
  Db db = Open();
  ASSERT_TRUE(db.SetClockMs([&now] { return now.load(); }).ok());
  const auto expiry_of = [&](const char* key) {
    KeyLookup lookup{key};
    db.LookupMany({&lookup, 1});
    return lookup.expires_at_ms;
  };
  const std::string large(100'000, 'x');
  ASSERT_TRUE(db.PutExpiring("n", "1", 200).ok() && db.PutExpiringMs("s", large, 199'999).ok());
  ASSERT_TRUE(db.Flush().ok());
  EXPECT_EQ(db.Add("n", 1).value(), 2);
  EXPECT_EQ(db.Append("s", "y").value(), large.size() + 1);
  EXPECT_EQ(db.Get("s").value(), large + "y");
  EXPECT_EQ(expiry_of("n"), 200'000u);
  EXPECT_EQ(expiry_of("s"), 199'999u);
  now = 200'000;
  EXPECT_EQ(db.Add("n", 1).value(), 1);
  EXPECT_EQ(db.Append("s", "z").value(), 1u);
  EXPECT_EQ(expiry_of("n") + expiry_of("s"), 0u);
}

TEST_F(ValueUpdateTest, AMarkedValueIsRefused) {
  Db db = Open();
  ASSERT_TRUE(BatchBuilder().PutMarked("m", "1", 0).WriteTo(db).ok());
  EXPECT_FALSE(db.Add("m", 1).ok() || db.Append("m", "1").ok());
}

TEST_F(ValueUpdateTest, UpdatesSeeTheirGroupAndReachTheFeedAsPuts) {
  Db db = Open();
  ASSERT_TRUE(db.SetChangeRetention(1u << 20).ok() && db.Put("n", "10").ok());
  ChangeFeed feed = db.NewChangeFeed(db.LatestChangePosition().value()).value();
  WriteBatch clear;
  ASSERT_TRUE(clear.DeleteRange("a", "z").ok());
  WriteRequest requests[] = {{.kind = RequestKind::kAdd, .key = "n", .delta = 1},
                             {.kind = RequestKind::kAppend, .key = "n", .suffix = "x"},
                             {.kind = RequestKind::kAdd, .key = "n", .delta = 1},
                             {.batch = &clear},
                             {.kind = RequestKind::kAdd, .key = "n", .delta = -4}};
  const std::uint64_t syncs = db.GetStats().wal_syncs;
  db.WriteMixed(requests);
  EXPECT_EQ(db.GetStats().wal_syncs, syncs + 1);
  std::string results;
  for (const WriteRequest& request : requests) {
    results += request.result.ok() ? std::to_string(request.number) + " " : "error ";
  }
  EXPECT_EQ(results, "11 3 error 0 -4 ");
  std::string changes;
  while (feed.Next().value()) changes.append(feed.changes().front().value).append(" ");
  EXPECT_EQ(changes, "11 11x z -4 ");
}

TEST_F(ValueUpdateTest, RepeatedAppendsToALargeValueAreSplitIntoGroups) {
  Db db = Open();
  const std::string large(1u << 20, 'x');
  ASSERT_TRUE(db.Put("log", large).ok() && db.Put("m", "1").ok());
  // The last group must notice that the first one has deleted the range of this scan.
  Transaction txn = db.BeginTransaction();
  txn.NewIterator({.prefix = "m"}).SeekToFirst();
  ASSERT_TRUE(txn.Put("result", "").ok());
  WriteBatch clear;
  ASSERT_TRUE(clear.DeleteRange("lz", "n").ok());
  std::vector<WriteRequest> requests(
      22, WriteRequest{.kind = RequestKind::kAppend, .key = "log", .suffix = "y"});
  requests.front() = {.batch = &clear};
  requests.back() = {.kind = RequestKind::kCommit, .transaction = &txn};
  const std::uint64_t groups = db.GetStats().commit_groups;
  db.WriteMixed(requests);
  EXPECT_EQ(db.GetStats().commit_groups, groups + 2);
  for (std::size_t i = 1; i <= 20; ++i) {
    EXPECT_EQ(requests[i].number, static_cast<std::int64_t>(large.size() + i));
  }
  EXPECT_EQ(CodeOf(requests.back().result), Code::kConflict);
  EXPECT_TRUE(db.Get("log").value() == large + std::string(20, 'y'));
}

// Each of these keys has a value of 4 MiB, so four Appends fill a commit group.
constexpr const char* kLargeKeys[] = {"a", "b", "c", "d", "e", "f", "g", "h", "i"};
constexpr std::int64_t kLargeBytes = 4 << 20;

void PutLargeValues(Db& db) {
  const std::string value(kLargeBytes, 'x');
  for (const char* key : kLargeKeys) ASSERT_TRUE(db.Put(key, value, {Durability::kBuffered}).ok());
}

std::vector<WriteRequest> AppendToLargeValues() {
  std::vector<WriteRequest> requests;
  for (const char* key : kLargeKeys) {
    requests.push_back({.kind = RequestKind::kAppend, .key = key, .suffix = "y"});
  }
  return requests;
}

TEST_F(ValueUpdateTest, AppendsToDifferentKeysAreSplitIntoGroupsThatKeepTheRuleForIndexes) {
  SimDisk disk;
  FaultFileSystem faults(disk);
  SimWorld world(faults, 1, SimWorld::Threads::kInline);
  Options options = Quiet();
  options.write_buffer = 256u << 20;
  options.memory_budget = 1u << 30;
  options.environment = &world;
  Db db = Db::Open("/db", options).value();
  PutLargeValues(db);
  std::vector<WriteRequest> requests = AppendToLargeValues();
  requests[0].options.applied_index = 1;
  const std::uint64_t groups = db.GetStats().commit_groups;
  db.WriteMixed(requests);
  EXPECT_EQ(db.GetStats().commit_groups, groups + 3);
  for (const WriteRequest& request : requests) EXPECT_EQ(request.number, kLargeBytes + 1);

  // Only the first group fails.
  faults.Inject({.ops = {FileOp::kWrite}, .name = ".wal", .times = 1});
  requests.resize(6);
  requests[0].options.applied_index = 2;
  requests[4].options.applied_index = 3;
  db.WriteMixed(requests);
  EXPECT_FALSE(requests[0].result.ok() || requests[4].result.ok());
  EXPECT_EQ(requests[5].number, kLargeBytes + 2);
  EXPECT_EQ(db.AppliedIndex(), 1u);
}

TEST_F(ValueUpdateTest, SplitCallsOfSeveralThreadsPerformEachRequestOnceAndInOrder) {
  constexpr int kThreads = 3;
  constexpr int kAppends = 6;
  Db db = Db::OpenInMemory(Quiet()).value();
  ASSERT_TRUE(db.Put("log", std::string(kLargeBytes, 'x')).ok());
  const auto append = [&db] {
    std::vector<WriteRequest> requests(
        kAppends, WriteRequest{.kind = RequestKind::kAppend, .key = "log", .suffix = "y"});
    db.WriteMixed(requests);
    std::int64_t length = kLargeBytes;
    for (const WriteRequest& request : requests) {
      EXPECT_GT(request.number, length) << request.result.ToString();
      length = request.number;
    }
  };
  std::thread threads[kThreads];
  for (std::thread& thread : threads) thread = std::thread(append);
  for (std::thread& thread : threads) thread.join();
  EXPECT_EQ(db.Append("log", "").value(),
            std::uint64_t{kLargeBytes + std::int64_t{kThreads} * kAppends});
}

}  // namespace
}  // namespace beachdb::value_update_test
