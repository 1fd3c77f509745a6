// Tests that the library works in applications that block signals or wait for them.
#include <unistd.h>

#include <csignal>
#include <ctime>
#include <filesystem>
#include <string>

#include <gtest/gtest.h>

#include "tests/support/child_process.h"
#include "tests/support/small_database.h"

namespace beachdb::signals_test {
namespace {

constexpr int kRecords = 3200;  // 13 MB, three times the memory budget

void Block(int signal) {
  sigset_t set;
  sigfillset(&set);
  if (signal != 0) {
    sigemptyset(&set);
    sigaddset(&set, signal);
  }
  ::pthread_sigmask(SIG_BLOCK, &set, nullptr);
}

class SignalsTest : public testing::Test {
 protected:
  SignalsTest()
      : directory_(testing::TempDir() + "beachdb_signals_" +
                   testing::UnitTest::GetInstance()->current_test_info()->name()) {
    std::filesystem::remove_all(directory_);
  }
  ~SignalsTest() override { std::filesystem::remove_all(directory_); }

  // Truncates the table files to imitate bad sectors. Accessing their mapped pages then raises
  // SIGBUS.
  void CutTables() {
    for (const auto& entry : std::filesystem::directory_iterator(directory_)) {
      if (entry.path().extension() == ".sst") std::filesystem::resize_file(entry.path(), 8192);
    }
  }

  const std::string directory_;
};

TEST_F(SignalsTest, AThreadThatBlocksAllOfThemReadsPastBadSectors) {
  ASSERT_TRUE(FillTables(directory_, kRecords).ok());
  for (const bool has_read_before : {true, false}) {
    const std::string outcome = InChild([&]() -> std::string {
      const auto db = Db::Open(directory_, SmallTables());
      if (!db.ok()) return db.error().ToString();
      if (!has_read_before) Block(0);
      for (int round = 0; round < 2; ++round) {
        std::string wrong = WhatIsMissing(*db, kRecords);
        if (!wrong.empty()) return wrong;
      }
      Block(0);
      CutTables();
      int failed = 0;
      for (int i = 0; i < kRecords; ++i) failed += db->Get(SmallKey(i)).ok() ? 0 : 1;
      return failed > kRecords / 2 ? "" : "reads find what the disk has lost";
    });
    EXPECT_EQ(outcome, "");
    if (has_read_before) {
      std::filesystem::remove_all(directory_);
      ASSERT_TRUE(FillTables(directory_, kRecords).ok());
    }
  }
}

// The application blocks SIGTERM after opening the database, in order to wait for it. A background
// thread of the library must not receive the signal instead.
TEST_F(SignalsTest, WhoeverWaitsForASignalGetsItAndNotAThreadOfOurs) {
  const std::string outcome = InChild([&]() -> std::string {
    auto db = Db::Open(directory_, SmallTables());
    if (!db.ok()) return db.error().ToString();
    for (int i = 0; i < 200; ++i) {
      if (const Status put = db->Put(SmallKey(i), SmallValue(i)); !put.ok()) return put.ToString();
    }
    if (const Status merged = db->CompactRange(); !merged.ok()) return merged.ToString();
    Block(SIGTERM);
    ::kill(::getpid(), SIGTERM);
    sigset_t wanted;
    sigemptyset(&wanted);
    sigaddset(&wanted, SIGTERM);
    const timespec longest{.tv_sec = 10, .tv_nsec = 0};
    return ::sigtimedwait(&wanted, nullptr, &longest) == SIGTERM ? "" : "no signal has come";
  });
  EXPECT_EQ(outcome, "");
}

}  // namespace
}  // namespace beachdb::signals_test
