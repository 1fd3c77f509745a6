// Tests when the extra cost of reads triggers a level 0 compaction or a flush (see
// tree/read_debt.h). The times in the comments are the cost model's estimates.
#include <filesystem>
#include <functional>
#include <span>
#include <string>
#include <string_view>
#include <utility>

#include <gtest/gtest.h>

#include "base/random.h"
#include "engine/db_test_util.h"

namespace beachdb::reads_pay_test {
namespace {

class ReadsPayTest : public test::DbTest {
 protected:
  static void SeekOften(Db& db, int seeks, std::string_view target) {
    Iterator it = db.NewIterator();
    for (int i = 0; i < seeks; ++i) it.Seek(target);
    ASSERT_TRUE(it.Valid());
  }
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
    without_timers_.AwaitIdle();
    return db.GetStats().levels[0].files;
  };
  // Level 0 adds 160 microseconds to each scan, and the compaction costs just over 10 milliseconds.
  EXPECT_EQ(runs_after_scans(55), 2u);
  EXPECT_EQ(runs_after_scans(25), 0u);
}

TEST_F(ReadsPayTest, OnlyGetsThatSearchTablesPayForAMerge) {
  Db db = Open();
  for (int run = 0; run < 2; ++run) {
    ASSERT_TRUE(db.Put("flushed", "x", {Durability::kBuffered}).ok());
    ASSERT_TRUE(db.Flush().ok());
  }
  ASSERT_TRUE(db.Put("recent", "x", {Durability::kBuffered}).ok());
  const auto runs_after_gets = [&](std::string_view key) {
    for (int i = 0; i < 150'000; ++i) {
      KeyLookup lookups[] = {{key}, {key}};
      db.LookupMany(std::span(lookups).first(1 + i % 2));
      EXPECT_TRUE(lookups[0].value.has_value());
    }
    without_timers_.AwaitIdle();
    return db.GetStats().levels[0].files;
  };
  // Searching two tables costs 18 milliseconds in these gets, and the compaction costs 10.
  EXPECT_EQ(runs_after_gets("recent"), 2u);
  EXPECT_EQ(runs_after_gets("flushed"), 0u);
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
    without_timers_.AwaitIdle();
    return db.GetStats().tables.size();
  };
  // Each scan skips 2000 entries, which costs 120 microseconds. The compaction costs 10
  // milliseconds.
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
    without_timers_.AwaitIdle();
    return db.GetStats().levels[0].files;
  };
  // Level 0 adds 80 nanoseconds to each get, and the compaction costs 10 milliseconds.
  EXPECT_EQ(runs_after_gets(120'000), 2u);
  EXPECT_EQ(runs_after_gets(20'000), 0u);
}

TEST_F(ReadsPayTest, Level0IsMergedAtFourRunsBesideManyReadsAndAtEighteenWithout) {
  for (const bool reads : {false, true}) {
    SCOPED_TRACE(reads ? "beside reads" : "without");
    std::filesystem::remove_all(directory_);
    Db db = Open();
    const auto runs_after_flush = [&] {
      EXPECT_TRUE(db.Put("conch", "spiral", {Durability::kBuffered}).ok());
      EXPECT_TRUE(db.Flush().ok());
      without_timers_.AwaitIdle();
      return db.GetStats().levels[0].files;
    };
    for (std::uint64_t run = 1; run <= 3; ++run) EXPECT_EQ(runs_after_flush(), run);
    // These gets cost 2.4 milliseconds, a quarter of the compaction, so they do not trigger it
    // alone.
    for (int i = 0; reads && i < 20'000; ++i) ASSERT_TRUE(db.Get("conch").ok());
    EXPECT_EQ(runs_after_flush(), reads ? 0u : 4u);
    if (reads) continue;
    for (std::uint64_t run = 5; run <= 17; ++run) EXPECT_EQ(runs_after_flush(), run);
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
  // These gets cost 5.6 milliseconds, which is half the cost of the compaction.
  for (int i = 0; i < 20'000; ++i) ASSERT_TRUE(db.Get("conch").ok());
  without_timers_.AwaitIdle();
  EXPECT_EQ(db.GetStats().levels[0].files, 0u);
}

TEST_F(ReadsPayTest, ASmallRunIsNotSoonWorthARewriteOfTheLevelBelow) {
  // The compaction costs 13 milliseconds. The small table adds 62 nanoseconds to each seek, whereas
  // a large one would add 250.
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
    without_timers_.AwaitIdle();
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
  // The second table hides part of the first. The third hides part of both, and of the level below.
  for (int run = 0; run < 3; ++run) {
    for (int i = 100 * run; i < 300; ++i) {
      const WriteOptions write{Durability::kBuffered};
      ASSERT_TRUE((run == 2 ? db.Delete(key(i), write) : db.Put(key(i), "new", write)).ok());
    }
    ASSERT_TRUE(db.Flush().ok());
  }
  // The three tables add 190 nanoseconds to each seek. Compacting them with each other costs 10
  // milliseconds, and compacting them into the level below costs 23.
  SeekOften(db, 70'000, "1");
  without_timers_.AwaitIdle();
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
  // Each scan skips 40,000 dead entries, which costs 2.4 milliseconds. Flushing a full memtable
  // costs 28 milliseconds.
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
    // If the scans cost enough, this write starts a new memtable, and Flush writes both memtables.
    ASSERT_TRUE(db.Put("zebra", "stripes", {Durability::kBuffered}).ok());
    ASSERT_TRUE(db.Flush().ok());
    EXPECT_EQ(db.GetStats().flushes, flushes);
  }
}

TEST_F(ReadsPayTest, AMergeIsDueLaterWhereItHasManyEntriesOrCompresses) {
  struct Case {
    const char* what;
    Compression compression;
    int entries;  // entries in each of the two tables
    std::size_t value_bytes;
    std::uint64_t runs_left;
  };
  // The test's 60,000 seeks cost 30 milliseconds. Each case names the cost of its compaction.
  const Case cases[] = {
      {"few and large: 20 ms", Compression::kNone, 2500, 2000, 0},
      {"the same, compressed: 50 ms", Compression::kLz4, 2500, 2000, 2},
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
    without_timers_.AwaitIdle();
    EXPECT_EQ(db.GetStats().levels[0].files, c.runs_left);
  }
}

}  // namespace
}  // namespace beachdb::reads_pay_test
