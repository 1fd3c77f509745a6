// Tests that databases respect the limit on open files, which they share with each other and with
// the application in the same process.
#include <fcntl.h>
#include <sys/resource.h>
#include <unistd.h>

#include <filesystem>
#include <future>
#include <string>
#include <thread>
#include <vector>

#include <gtest/gtest.h>

#include "base/epoch.h"
#include "base/shared_atomic.h"
#include "tests/support/child_process.h"
#include "tests/support/small_database.h"

namespace beachdb::open_files_test {
namespace {

constexpr int kRecords = 1600;  // fills 100 tables

void LimitFiles(rlim_t files) {
  rlimit limit{};
  ::getrlimit(RLIMIT_NOFILE, &limit);
  limit.rlim_cur = files;
  ::setrlimit(RLIMIT_NOFILE, &limit);
}

std::vector<int> TakeAllDescriptors() {
  std::vector<int> taken;
  for (int fd = 0; (fd = ::open("/dev/null", O_RDONLY | O_CLOEXEC)) >= 0;) taken.push_back(fd);
  return taken;
}

// Acts as a reader that the kernel has preempted, which keeps every closed table from releasing its
// descriptor. The reader finishes once the thread that created it waits for it.
class PreemptedReader final : public MeetingHook {
 public:
  PreemptedReader() {
    begun_.get_future().wait();
    meeting_hook = this;
  }
  ~PreemptedReader() { GiveWay(); }

  void GiveWay() override {
    if (!thread_.joinable()) return;
    meeting_hook = nullptr;
    awaited_.set_value();
    thread_.join();
  }
  void Point() override {}
  void Sleep(const std::atomic<std::uint32_t>&, std::uint32_t) override {}
  void Woken(const std::atomic<std::uint32_t>&) override {}

 private:
  std::promise<void> begun_;
  std::promise<void> awaited_;
  std::thread thread_{[this] {
    const EpochGuard guard;
    begun_.set_value();
    awaited_.get_future().wait();
  }};
};

class OpenFilesTest : public testing::Test {
 protected:
  OpenFilesTest()
      : root_(testing::TempDir() + "beachdb_open_files_" +
              testing::UnitTest::GetInstance()->current_test_info()->name()) {
    std::filesystem::remove_all(root_);
  }
  ~OpenFilesTest() override { std::filesystem::remove_all(root_); }

  void SetUp() override {
#if defined(__SANITIZE_ADDRESS__)
    GTEST_SKIP() << "the sanitizer probes memory through a pipe, so it needs descriptors itself";
#endif
  }

  const std::string root_;
};

TEST_F(OpenFilesTest, DatabasesOfOneProcessShareItsLimit) {
  std::vector<std::string> names;
  for (const char* name : {"/a", "/b", "/c", "/d"}) {
    names.push_back(root_ + name);
    ASSERT_TRUE(FillTables(names.back(), kRecords).ok());
  }
  const std::string outcome = InChild([&]() -> std::string {
    LimitFiles(128);
    std::vector<Db> databases;
    for (const std::string& name : names) {
      auto db = Db::Open(name, SmallTables());
      if (!db.ok()) return db.error().ToString();
      databases.push_back(*std::move(db));
    }
    for (int round = 0; round < 3; ++round) {
      for (const Db& db : databases) {
        std::string wrong = WhatIsMissing(db, kRecords, 7);
        if (!wrong.empty()) return wrong;
      }
    }
    return "";
  });
  EXPECT_EQ(outcome, "");
}

TEST_F(OpenFilesTest, WhatTheProgramTakesForItselfTheDatabaseGivesBack) {
  ASSERT_TRUE(FillTables(root_, kRecords).ok());
  const std::string outcome = InChild([&]() -> std::string {
    LimitFiles(128);
    auto db = Db::Open(root_, SmallTables());
    if (!db.ok()) return db.error().ToString();
    std::string wrong = WhatIsMissing(*db, kRecords, 16);
    if (!wrong.empty()) return wrong;
    if (TakeAllDescriptors().size() < 16) return "the database has taken nearly all";
    wrong = WhatIsMissing(*db, kRecords, 7);  // this has to reopen tables that were closed
    if (!wrong.empty()) return wrong;
    if (const Status put = db->Put("new", "value"); !put.ok()) return put.ToString();
    const Status flushed = db->Flush();
    return flushed.ok() ? "" : flushed.ToString();
  });
  EXPECT_EQ(outcome, "");
}

TEST_F(OpenFilesTest, AReadWaitsForTheDescriptorsOfTablesThatAreBeingClosed) {
  ASSERT_TRUE(FillTables(root_, kRecords).ok());
  // The program leaves ever fewer descriptors, so that they run out at each stage of the closing.
  for (int left = 48; left >= 8; --left) {
    const std::string outcome = InChild([&]() -> std::string {
      LimitFiles(64);
      auto db = Db::Open(root_, SmallTables());
      if (!db.ok()) return db.error().ToString();
      std::vector<int> taken = TakeAllDescriptors();
      for (int i = 0; i < left && !taken.empty(); ++i, taken.pop_back()) ::close(taken.back());
      PreemptedReader reader;
      return WhatIsMissing(*db, kRecords, 16);
    });
    EXPECT_EQ(outcome, "") << left << " descriptors were left";
  }
}

TEST_F(OpenFilesTest, AReadFindsTheIdleTablesAmongManyThatIteratorsKeepOpen) {
  ASSERT_TRUE(FillTables(root_, kRecords).ok());
  const std::string outcome = InChild([&]() -> std::string {
    LimitFiles(128);
    auto db = Db::Open(root_, SmallTables());
    if (!db.ok()) return db.error().ToString();
    std::vector<Iterator> iterators;
    for (int i = 0; i < 40 * 16; i += 16)
      iterators.emplace_back(db->NewIterator()).Seek(SmallKey(i));
    std::string wrong = WhatIsMissing(*db, 50 * 16, 16);
    if (!wrong.empty()) return wrong;
    TakeAllDescriptors();
    return WhatIsMissing(*db, kRecords, 16);
  });
  EXPECT_EQ(outcome, "");
}

TEST_F(OpenFilesTest, IteratorsMayStandInMoreTablesThanThereAreDescriptors) {
  ASSERT_TRUE(FillTables(root_, kRecords).ok());
  const std::string outcome = InChild([&]() -> std::string {
    LimitFiles(64);
    auto db = Db::Open(root_, SmallTables());
    if (!db.ok()) return db.error().ToString();
    std::vector<Iterator> iterators;
    for (int i = 0; i < kRecords; i += 16) {
      Iterator& it = iterators.emplace_back(db->NewIterator());
      it.Seek(SmallKey(i));
      if (!it.Valid()) return it.status().ToString();
    }
    for (std::size_t i = 0; i < iterators.size(); ++i) {
      Iterator& it = iterators[i];
      for (int step = 0; step < 16; ++step, it.Next()) {
        if (!it.Valid()) return it.status().ToString();
        const int at = static_cast<int>(i) * 16 + step;
        if (it.key() != SmallKey(at) || it.value() != SmallValue(at)) return "a wrong record";
      }
    }
    return "";
  });
  EXPECT_EQ(outcome, "");
}

TEST_F(OpenFilesTest, AReaderKeepsMoreTablesThanTheLimitAfterTheirWriterHasRemovedThem) {
  ASSERT_TRUE(FillTables(root_, kRecords).ok());
  const std::string outcome = InChild([&]() -> std::string {
    auto writer = Db::Open(root_, SmallTables());
    if (!writer.ok()) return writer.error().ToString();
    LimitFiles(64);
    auto reader = Db::OpenReadOnly(root_, SmallTables());
    if (!reader.ok()) return reader.error().ToString();
    if (const Status gone = writer->DeleteRange(SmallKey(0), "z"); !gone.ok())
      return gone.ToString();
    if (const Status merged = writer->CompactRange(); !merged.ok()) return merged.ToString();
    if (!writer->GetStats().tables.empty()) return "the writer still has tables";
    std::string wrong = WhatIsMissing(*reader, kRecords);
    if (!wrong.empty()) return wrong;
    std::vector<std::string> keys;
    for (int i = 0; i < kRecords; i += 10) keys.push_back(SmallKey(i));
    const auto values = reader->MultiGet(std::vector<std::string_view>(keys.begin(), keys.end()));
    if (!values.ok()) return values.error().ToString();
    for (std::size_t i = 0; i < keys.size(); ++i) {
      if ((*values)[i] != SmallValue(static_cast<int>(i) * 10)) return "MultiGet finds less";
    }
    return "";
  });
  EXPECT_EQ(outcome, "");
}

}  // namespace
}  // namespace beachdb::open_files_test
