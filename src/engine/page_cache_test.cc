// Which tables come into the kernel's page cache, and when (tree/table_fetcher.h). The files are
// real, time and threads are simulated.
#include <fcntl.h>
#include <unistd.h>

#include <cstdint>
#include <optional>
#include <string>

#include <gtest/gtest.h>

#include "engine/db_test_util.h"
#include "format/file_names.h"
#include "sim/sim_world.h"

namespace beachdb::page_cache_test {
namespace {

class PageCacheTest : public test::DbTest {
 protected:
  void SetUp() override {
    DbTest::SetUp();
    Reopen(Quiet());
    first_ = WriteTable('a');
    if (IsCached(first_)) GTEST_SKIP() << "this file system writes through the page cache";
  }
  void TearDown() override {
    db_.reset();
    DbTest::TearDown();
  }
  void Reopen(Options options) {
    options.environment = &world_;
    db_.reset();
    db_.emplace(Open(options));
  }

  static std::string Key(char table, int i) { return table + std::to_string(1000 + i); }
  // Of 4 MB; returns its path.
  std::string WriteTable(char name) {
    for (int i = 0; i < 1000; ++i) {
      EXPECT_TRUE(db_->Put(Key(name, i), std::string(4000, 'v'), {Durability::kBuffered}).ok());
    }
    EXPECT_TRUE(db_->Flush().ok());
    return JoinPath(directory_, TableName(db_->GetStats().tables.front().number));
  }
  // From the back, so that the kernel does not read ahead.
  void Read(char table, int times) {
    for (int i = 0; i < times; ++i) ASSERT_TRUE(db_->Get(Key(table, 900 - i % 20 * 32)).ok());
    world_.RunTasks();
  }
  static bool IsCached(const std::string& path) {
    return PosixFileSystem().Open(path, OpenMode::kRead).value()->IsMostlyCached();
  }

  SimWorld world_{PosixFileSystem(), 1, SimWorld::Threads::kInline};
  std::optional<Db> db_;
  std::string first_;
};

TEST_F(PageCacheTest, ATableIsFetchedAfterManySingleReads) {
  Read('a', 3);
  EXPECT_FALSE(IsCached(first_));
  Read('a', 20);
  EXPECT_TRUE(IsCached(first_));
}

TEST_F(PageCacheTest, TablesGoThroughItWhileSomebodyReads) {
  Read('a', 300);
  EXPECT_TRUE(IsCached(WriteTable('b')));
  EXPECT_FALSE(IsCached(WriteTable('c')));
}

TEST_F(PageCacheTest, APauseFetchesUntilTheKernelDropsWhatWasFetched) {
  world_.Pause();
  EXPECT_TRUE(IsCached(first_));
  const int fd = ::open(first_.c_str(), O_RDONLY);
  ::posix_fadvise(fd, 0, 0, POSIX_FADV_DONTNEED);
  ::close(fd);
  const std::string second = WriteTable('b');
  world_.Pause();
  EXPECT_FALSE(IsCached(first_));
  EXPECT_FALSE(IsCached(second));
}

TEST_F(PageCacheTest, WithDirectReadsNothingComesIntoIt) {
  Options options = Quiet();
  options.direct_reads = true;
  Reopen(options);
  Read('a', 300);
  const std::string second = WriteTable('b');
  world_.Pause();
  EXPECT_FALSE(IsCached(first_));
  EXPECT_FALSE(IsCached(second));
}

}  // namespace
}  // namespace beachdb::page_cache_test
