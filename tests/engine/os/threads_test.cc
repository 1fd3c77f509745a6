// Tests databases in a process that cannot create more threads, as under a container's task limit.
#include <sys/syscall.h>

#include <cerrno>
#include <filesystem>
#include <string>

#include <gtest/gtest.h>

#include "tests/support/child_process.h"
#include "tests/support/forbidden_calls.h"
#include "tests/support/small_database.h"

namespace beachdb::threads_test {
namespace {

constexpr char kNoFilter[] = "no filter of system calls can be set here";

bool ForbidThreads() { return ForbidCalls({SYS_clone, SYS_clone3}, EAGAIN); }

class ThreadsTest : public testing::Test {
 protected:
  ThreadsTest()
      : directory_(testing::TempDir() + "beachdb_threads_" +
                   testing::UnitTest::GetInstance()->current_test_info()->name()) {
    std::filesystem::remove_all(directory_);
  }
  ~ThreadsTest() override { std::filesystem::remove_all(directory_); }

  const std::string directory_;
};

TEST_F(ThreadsTest, WithoutAnyADatabaseDoesNotOpenAndSaysWhy) {
  const std::string outcome = InChild([&]() -> std::string {
    if (!ForbidThreads()) return kNoFilter;
    const auto db = Db::Open(directory_, SmallTables());
    return db.ok() ? "it opens" : db.error().ToString();
  });
  if (outcome == kNoFilter) GTEST_SKIP() << kNoFilter;
  EXPECT_NE(outcome.find("I/O error: opening " + directory_), std::string::npos) << outcome;
  EXPECT_NE(outcome.find("limit of tasks"), std::string::npos) << outcome;
}

TEST_F(ThreadsTest, OneIsEnoughForAllThatADatabaseDoes) {
  const std::string outcome = InChild([&]() -> std::string {
    auto db = Db::Open(directory_, SmallTables());
    if (!db.ok()) return db.error().ToString();
    if (!ForbidThreads()) return kNoFilter;
    for (int round = 0; round < 3; ++round) {
      for (int i = 0; i < 400; ++i) {
        const Status put =
            db->Put(SmallKey(i), SmallValue(i), {.durability = Durability::kBuffered});
        if (!put.ok()) return put.ToString();
      }
      if (const Status flushed = db->Flush(); !flushed.ok()) return flushed.ToString();
    }
    {
      auto load = db->NewBulkLoad();
      if (!load.ok()) return load.error().ToString();
      for (int i = 400; i < 800; ++i) {
        if (const Status added = load->Add(SmallKey(i), SmallValue(i)); !added.ok()) {
          return added.ToString();
        }
      }
      if (const Status committed = load->Commit(); !committed.ok()) return committed.ToString();
    }
    if (const Status merged = db->CompactRange(); !merged.ok()) return merged.ToString();
    std::string wrong = WhatIsMissing(*db, 800);
    if (!wrong.empty()) return wrong;
    const Status closed = db->Close();
    return closed.ok() ? "" : closed.ToString();
  });
  if (outcome == kNoFilter) GTEST_SKIP() << kNoFilter;
  EXPECT_EQ(outcome, "");
}

int ThreadsOfThisProcess() {
  const std::filesystem::directory_iterator all("/proc/self/task");
  return static_cast<int>(std::distance(begin(all), end(all)));
}

TEST_F(ThreadsTest, ADatabaseAtRestHasFewOfThem) {
  const int before = ThreadsOfThisProcess();
  std::vector<Db> databases;
  for (int i = 0; i < 10; ++i) {
    auto db = Db::Open(directory_ + "/" + std::to_string(i), SmallTables());
    ASSERT_TRUE(db.ok()) << db.error().ToString();
    ASSERT_TRUE(db->Put("key", "value").ok());
    databases.push_back(*std::move(db));
  }
  EXPECT_LE(ThreadsOfThisProcess() - before, 10);
}

}  // namespace
}  // namespace beachdb::threads_test
