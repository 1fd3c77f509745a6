// When reads have level 0 merged, or the memtable retired: tree/read_debt.h through Db's calls.
#include <filesystem>
#include <functional>
#include <string>
#include <string_view>
#include <utility>

#include <gtest/gtest.h>

#include "base/random.h"
#include "engine/db_test_util.h"
#include "tests/support/idle_world.h"

namespace beachdb::reads_pay_test {
namespace {

class ReadsPayTest : public test::DbTest {
 protected:
  Db Open(Options options = Quiet()) {
    options.environment = &world_;
    return DbTest::Open(std::move(options));
  }
  static void SeekOften(Db& db, int seeks, std::string_view target) {
    Iterator it = db.NewIterator();
    for (int i = 0; i < seeks; ++i) it.Seek(target);
    ASSERT_TRUE(it.Valid());
  }

  IdleWorld world_;  // what reads have asked for is done once it is idle
};

TEST_F(ReadsPayTest, ScansThatHavePaidEnoughGetLevel0Merged) {
  Db db = Open();
  for (int run = 0; run < 2; ++run) {
    for (int i = 0; i < 1000; ++i) {
      ASSERT_TRUE(db.Put("key" + std::to_string(i), std::string(100, 'x'),
                         {.durability = Durability::kBuffered})
                      .ok());
    }
    ASSERT_TRUE(db.Flush().ok());
  }
  const auto runs_after_scans = [&](int scans) {
    for (int scan = 0; scan < scans; ++scan) {
      auto rows = db.NewIterator();
      int count = 0;
      for (rows.SeekToFirst(); rows.Valid(); rows.Next()) ++count;
      EXPECT_EQ(count, 1000);
    }
    world_.AwaitIdle();
    return db.GetStats().levels[0].files;
  };
  // A scan costs 160 microseconds more, the merge 10 milliseconds and a little.
  EXPECT_EQ(runs_after_scans(55), 2u);
  EXPECT_EQ(runs_after_scans(25), 0u);
}

TEST_F(ReadsPayTest, ScansOverDeletedKeysPayForTheMergeThatDropsThem) {
  Db db = Open();
  const auto write_all = [&](const std::function<Status(const std::string& key)>& write) {
    for (int i = 0; i < 1000; ++i) ASSERT_TRUE(write("key" + std::to_string(i)).ok());
    ASSERT_TRUE(db.Flush().ok());
  };
  write_all([&](const std::string& key) { return db.Put(key, "x", {Durability::kBuffered}); });
  ASSERT_TRUE(db.CompactRange().ok());
  write_all([&](const std::string& key) { return db.Delete(key, {Durability::kBuffered}); });
  const auto tables_after_scans = [&](int scans) {
    for (int scan = 0; scan < scans; ++scan) {
      auto rows = db.NewIterator();
      rows.SeekToFirst();
      EXPECT_FALSE(rows.Valid());
      EXPECT_TRUE(rows.status().ok());
    }
    world_.AwaitIdle();
    return db.GetStats().tables.size();
  };
  // A scan steps over 2000 entries, which costs 120 microseconds, the merge 10 milliseconds.
  EXPECT_EQ(tables_after_scans(60), 2u);
  EXPECT_EQ(tables_after_scans(45), 0u);
}

TEST_F(ReadsPayTest, GetsThatHavePaidEnoughGetLevel0Merged) {
  Db db = Open();
  for (int run = 0; run < 2; ++run) {
    for (int i = 0; i < 100; ++i) {
      ASSERT_TRUE(db.Put("key" + std::to_string(i), "value", {Durability::kBuffered}).ok());
    }
    ASSERT_TRUE(db.Flush().ok());
  }
  const auto runs_after_gets = [&](int gets) {
    for (int i = 0; i < gets; ++i) EXPECT_TRUE(db.Get("key" + std::to_string(i % 100)).ok());
    world_.AwaitIdle();
    return db.GetStats().levels[0].files;
  };
  // A get costs 80 nanoseconds more, the merge 10 milliseconds.
  EXPECT_EQ(runs_after_gets(120'000), 2u);
  EXPECT_EQ(runs_after_gets(20'000), 0u);
}

TEST_F(ReadsPayTest, Level0IsMergedAtFourRunsBesideManyReadsAndAtSixteenWithout) {
  for (const bool reads : {false, true}) {
    SCOPED_TRACE(reads ? "beside reads" : "without");
    std::filesystem::remove_all(directory_);
    Db db = Open();
    const auto runs_after_flush = [&] {
      EXPECT_TRUE(db.Put("conch", "spiral", {Durability::kBuffered}).ok());
      EXPECT_TRUE(db.Flush().ok());
      world_.AwaitIdle();
      return db.GetStats().levels[0].files;
    };
    for (std::uint64_t run = 1; run <= 3; ++run) EXPECT_EQ(runs_after_flush(), run);
    // 2.4 milliseconds: a quarter of what the merge costs, so by themselves they do not cause it.
    for (int i = 0; reads && i < 20'000; ++i) ASSERT_TRUE(db.Get("conch").ok());
    EXPECT_EQ(runs_after_flush(), reads ? 0u : 4u);
    if (reads) continue;
    for (std::uint64_t run = 5; run <= 15; ++run) EXPECT_EQ(runs_after_flush(), run);
    EXPECT_EQ(runs_after_flush(), 0u);
  }
}

TEST_F(ReadsPayTest, RunsThatAWriterLeftAreMergedForWhoReadsAfterIt) {
  Db db = Open();
  for (int run = 0; run < 7; ++run) {
    ASSERT_TRUE(db.Put("conch", "spiral", {Durability::kBuffered}).ok());
    ASSERT_TRUE(db.Flush().ok());
  }
  ASSERT_EQ(db.GetStats().levels[0].files, 7u);
  // 5.6 milliseconds: half of what the merge costs.
  for (int i = 0; i < 20'000; ++i) ASSERT_TRUE(db.Get("conch").ok());
  world_.AwaitIdle();
  EXPECT_EQ(db.GetStats().levels[0].files, 0u);
}

TEST_F(ReadsPayTest, ASmallRunIsNotSoonWorthARewriteOfTheLevelBelow) {
  // The merge costs 13 milliseconds; a seek pays 62 nanoseconds, of a large run it would be 250.
  for (const auto& [seeks, runs_left] : {std::pair(100'000, 1u), std::pair(300'000, 0u)}) {
    SCOPED_TRACE(seeks);
    std::filesystem::remove_all(directory_);
    Options options = Quiet();
    options.compression = options.bottom_compression = Compression::kNone;
    Db db = Open(options);
    const auto write = [&db](int entries, const std::string& value) {
      for (int i = 0; i < entries; ++i) {
        ASSERT_TRUE(db.Put(std::to_string(i), value, {Durability::kBuffered}).ok());
      }
    };
    write(10'000, std::string(100, 'v'));
    ASSERT_TRUE(db.CompactRange().ok());
    write(100, "small");
    ASSERT_TRUE(db.Flush().ok());
    SeekOften(db, seeks, "5");
    world_.AwaitIdle();
    EXPECT_EQ(db.GetStats().levels[0].files, runs_left);
  }
}

TEST_F(ReadsPayTest, SmallRunsBecomeOneLongBeforeTheLevelBelowIsRewritten) {
  Options options = Quiet();
  options.compression = options.bottom_compression = Compression::kNone;
  Db db = Open(options);
  const auto key = [](int i) { return std::to_string(100'000 + i); };
  for (int i = 0; i < 50'000; ++i) {
    ASSERT_TRUE(db.Put(key(i), std::string(100, 'v'), {Durability::kBuffered}).ok());
  }
  ASSERT_TRUE(db.CompactRange().ok());
  // The second run hides part of the first, the third part of both and of the level below.
  for (int run = 0; run < 3; ++run) {
    for (int i = 100 * run; i < 300; ++i) {
      const WriteOptions write{Durability::kBuffered};
      ASSERT_TRUE((run == 2 ? db.Delete(key(i), write) : db.Put(key(i), "new", write)).ok());
    }
    ASSERT_TRUE(db.Flush().ok());
  }
  // What the three cost a seek is 190 nanoseconds; their merge costs 10 milliseconds, that with the
  // level below 23.
  SeekOften(db, 70'000, "1");
  world_.AwaitIdle();
  EXPECT_EQ(db.GetStats().levels[0].files, 1u);
  EXPECT_EQ(db.Get(key(0)).value(), "new");
  EXPECT_FALSE(db.Get(key(200)).value().has_value())
      << "its tombstone still has the level below to hide";
  EXPECT_EQ(db.Get(key(300)).value(), std::string(100, 'v'));
  EXPECT_TRUE(db.Verify().ok());
}

TEST_F(ReadsPayTest, WhatWasJustDeletedGoesToATableOnceScansHavePaidForIt) {
  constexpr int kDeleted = 20'000;
  const auto key = [](int i) { return std::to_string(100'000 + i); };
  // A scan passes 40,000 dead entries, 2.4 milliseconds; a table of a full memtable costs 28.
  for (const auto& [scans, flushes] : {std::pair(6, 1u), std::pair(18, 2u)}) {
    SCOPED_TRACE(scans);
    std::filesystem::remove_all(directory_);
    Db db = Open();
    for (int i = 0; i <= kDeleted; ++i) {
      ASSERT_TRUE(db.Put(key(i), "shell", {Durability::kBuffered}).ok());
      if (i == kDeleted) break;
      ASSERT_TRUE(db.Delete(key(i), {Durability::kBuffered}).ok());
    }
    for (int i = 0; i < scans; ++i) {
      Iterator it = db.NewIterator();
      it.SeekToFirst();
      ASSERT_TRUE(it.Valid());
      EXPECT_EQ(it.key(), key(kDeleted));
    }
    // The next write begins a new memtable; Flush makes a table of that, too.
    ASSERT_TRUE(db.Put("zebra", "stripes", {Durability::kBuffered}).ok());
    ASSERT_TRUE(db.Flush().ok());
    EXPECT_EQ(db.GetStats().flushes, flushes);
  }
}

TEST_F(ReadsPayTest, AMergeIsDueLaterWhereItHasManyEntriesOrCompresses) {
  struct Case {
    const char* what;
    Compression compression;
    int entries;  // of each of two runs
    std::size_t value_bytes;
    std::uint64_t runs_left;
  };
  // 60,000 seeks have paid 30 milliseconds.
  const Case cases[] = {
      {"few and large: 20 ms", Compression::kNone, 1000, 5000, 0},
      {"the same, compressed: 50 ms", Compression::kLz4, 1000, 5000, 2},
      {"many and small: more than 38 ms", Compression::kNone, 100'000, 10, 2},
  };
  Random random(7);
  for (const Case& c : cases) {
    SCOPED_TRACE(c.what);
    std::filesystem::remove_all(directory_);
    Options options = Quiet();
    options.compression = options.bottom_compression = c.compression;
    Db db = Open(options);
    for (int run = 0; run < 2; ++run) {
      for (int i = 0; i < c.entries; ++i) {
        std::string value(c.value_bytes, '\0');
        for (char& byte : value) byte = static_cast<char>(random.Uniform(256));
        ASSERT_TRUE(
            db.Put(std::to_string(2 * i + run), value, {.durability = Durability::kBuffered}).ok());
      }
      ASSERT_TRUE(db.Flush().ok());
    }
    SeekOften(db, 60'000, "1");
    world_.AwaitIdle();
    EXPECT_EQ(db.GetStats().levels[0].files, c.runs_left);
  }
}

}  // namespace
}  // namespace beachdb::reads_pay_test
