// Tests which tables are loaded into the kernel's page cache, and when (see tree/table_cache.h).
// The files are real, but time and threads are simulated.
#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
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
    first_ = Drop(WriteTable('a'));
    if (IsCached(first_)) GTEST_SKIP() << "this file system lives in the page cache";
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
  // Writes a 5 MB table, regardless of the write buffer's size, and returns its path. Marked puts
  // keep their values in that table.
  std::string WriteTable(char name) {
    WriteBatch batch;
    for (int i = 0; i < 1250; ++i) {
      EXPECT_TRUE(batch.PutMarked(Key(name, i), std::string(4000, 'v'), 0).ok());
    }
    EXPECT_TRUE(db_->Write(batch).ok());
    EXPECT_TRUE(db_->Flush().ok());
    std::uint64_t newest = 0;
    for (const auto& table : db_->GetStats().tables) newest = std::max(newest, table.number);
    return JoinPath(directory_, TableName(newest));
  }
  std::string WriteValueTable(const std::string& key) {
    EXPECT_TRUE(db_->Put(key, std::string(5'000'000, 'v')).ok());
    EXPECT_TRUE(db_->Flush().ok());
    return JoinPath(directory_, TableName(db_->GetValueStats().tables.back().number));
  }
  static std::string Drop(const std::string& path) {
    const int fd = ::open(path.c_str(), O_RDONLY);
    ::posix_fadvise(fd, 0, 0, POSIX_FADV_DONTNEED);
    ::close(fd);
    return path;
  }
  // Reads keys in descending order, so that the kernel does not read ahead.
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

TEST_F(PageCacheTest, TheTopOfTheTreeGoesThroughIt) { EXPECT_TRUE(IsCached(WriteTable('b'))); }

TEST_F(PageCacheTest, TablesBeyondTheTopGoThroughItOnlyWhileSomebodyReads) {
  Options options = Quiet();
  options.write_buffer = options.table_size = 128u << 10;  // the upper levels then hold 4 MiB
  options.compression = options.bottom_compression = Compression::kNone;
  Reopen(options);
  Read('a', 300);
  EXPECT_TRUE(IsCached(WriteTable('b')));
  EXPECT_FALSE(IsCached(WriteTable('c')));
}

TEST_F(PageCacheTest, APauseFetchesUntilTheKernelDropsWhatWasFetched) {
  world_.Pause();
  EXPECT_TRUE(IsCached(first_));
  Drop(first_);
  const std::string second = Drop(WriteTable('b'));
  world_.Pause();
  EXPECT_FALSE(IsCached(first_));
  EXPECT_FALSE(IsCached(second));
  EXPECT_FALSE(IsCached(WriteTable('c')));
}

TEST_F(PageCacheTest, AValueTableGoesThroughItAndIsFetchedInAPause) {
  Options options = Quiet();
  options.compression = Compression::kNone;
  Reopen(options);
  const std::string path = WriteValueTable("large");
  EXPECT_TRUE(IsCached(path));
  Drop(path);
  world_.Pause();
  EXPECT_TRUE(IsCached(path));
}

TEST_F(PageCacheTest, ValueTablesGoPastItOnceTheyAreTooManyToStay) {
  Options options = Quiet();
  options.write_buffer = options.table_size = 128u << 10;  // the limit is then 16 MiB
  options.compression = Compression::kNone;
  Reopen(options);
  for (const char* key : {"k", "l", "m", "n"}) EXPECT_TRUE(IsCached(WriteValueTable(key))) << key;
  EXPECT_FALSE(IsCached(WriteValueTable("o")));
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
