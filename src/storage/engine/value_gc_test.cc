// Tests that collections free the space of dead values, and never that of a live one.
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include <gtest/gtest.h>

#include "base/random.h"
#include "beachdb/db.h"
#include "tests/support/value_db.h"

namespace beachdb::value_gc_test {
namespace {

class ValueGcTest : public testing::Test, protected ValueDb {
 protected:
  static constexpr int kKeys = 200;

  // Writes kKeys values, of which all but every fourth expire at `expires_at`.
  void FillAndSettle(std::uint64_t expires_at = 0) {
    for (int i = 0; i < kKeys; ++i) Put(i, kLarge, i % 4 == 0 ? 0 : expires_at);
    Succeed(db->CompactRange());
    ASSERT_GT(values().tables.size(), 8u);
  }
  // Checks the size of all tables after a short pause and after a long one, without any read.
  void ExpectSpaceToComeBack() {
    std::uint64_t live = 0;
    for (const auto& [key, value] : model) live += value.size();
    const auto table_bytes = [this] {
      std::uint64_t bytes = values().bytes;
      for (const TableStats& table : db->GetStats().tables) bytes += table.bytes;
      return bytes;
    };
    Wait(4);
    EXPECT_LE(table_bytes(), live * 16 / 10);
    Wait(15);
    EXPECT_LE(table_bytes(), live * 13 / 10);
    const std::uint64_t collections = values().collections;
    Wait(30);
    EXPECT_EQ(values().collections, collections) << "collections must come to an end";
    ExpectIntact();
  }
  void DeleteThreeQuarters(int keys = kKeys) {
    for (int i = 0; i < keys; ++i) {
      if (i % 4 != 0) Delete(i);
    }
  }
};

TEST_F(ValueGcTest, SpaceComesBackAfterDeletes) {
  FillAndSettle();
  DeleteThreeQuarters();
  ExpectSpaceToComeBack();
}

TEST_F(ValueGcTest, SpaceComesBackAfterOverwrites) {
  FillAndSettle();
  for (int i = 0; i < kKeys; ++i) {
    if (i % 4 != 0) Put(i);
  }
  ExpectSpaceToComeBack();
}

TEST_F(ValueGcTest, AShortPauseLeavesAtMostTwoSeventhsDead) {
  FillAndSettle();
  for (int i = 0; i < kKeys; ++i) {
    if (i % 25 < 12) Put(i);
  }
  Succeed(db->Flush());
  world.Pause();
  EXPECT_EQ(values().live_bytes, kKeys * kLarge);
  EXPECT_LE(values().dead_bytes, kKeys * kLarge * 4 / 10);
  ExpectIntact();
}

TEST_F(ValueGcTest, SpaceComesBackAfterRangeDeletes) {
  FillAndSettle();
  for (int i = 0; i < kKeys; i += 4) DeleteRange(i + 1, i + 4);
  ExpectSpaceToComeBack();
}

TEST_F(ValueGcTest, SpaceComesBackAfterExpiry) {
  FillAndSettle(/*expires_at=*/200);
  Wait(2);
  now = 200;
  for (int i = 0; i < kKeys; ++i) {
    if (i % 4 != 0) model.erase(Key(i));
  }
  ExpectSpaceToComeBack();
}

TEST_F(ValueGcTest, SpaceComesBackOnAFullDisk) {
  FillAndSettle();
  Wait(2);
  fs.LimitSpace(0);
  DeleteThreeQuarters();
  Wait(4);
  ExpectSpaceToComeBack();
  Put(1);
  Succeed(db->Flush());
}

TEST_F(ValueGcTest, ATableWithoutLiveValuesIsRemovedUnread) {
  FillAndSettle();
  DeleteRange(0, kKeys);
  world.RunTasks();
  EXPECT_TRUE(values().tables.empty());
  EXPECT_EQ(values().bytes_read, 0u);
  ExpectIntact();
}

TEST_F(ValueGcTest, CompactRangeLeavesNoDeadValueInItsRange) {
  Fill(0, 10);
  Fill(10, 20);
  for (const int i : {3, 13}) Delete(i);
  Succeed(db->CompactRange(Key(0), Key(5)));
  ASSERT_EQ(values().tables.size(), 2u);
  EXPECT_EQ(values().tables[0].live_values, 9u);
  EXPECT_EQ(values().tables[0].dead_values, 0u);
  EXPECT_EQ(values().collections, 1u) << "the second table is outside the range";
  Succeed(db->CompactRange());
  EXPECT_EQ(values().live_bytes, 18 * kLarge);
  EXPECT_EQ(values().dead_bytes, 0u);
  ExpectIntact();
}

TEST_F(ValueGcTest, TheWorkOfCompactRangeFollowsTheSizeOfItsRange) {
  for (int i = 0; i < kKeys; ++i) Put(i * 37 % kKeys);  // Every table spans about half of the keys.
  Succeed(db->CompactRange());
  for (int i = 50; i < 53; ++i) Delete(i);
  Succeed(db->CompactRange(Key(50), Key(52)));
  EXPECT_EQ(values().dead_bytes, 3 * kLarge);
  EXPECT_EQ(values().bytes_copied, 0u);
  Succeed(db->CompactRange(Key(30), Key(70)));
  EXPECT_EQ(values().dead_bytes, 0u);
  ExpectIntact();
}

TEST_F(ValueGcTest, ANarrowCompactionFreesATableThatIsHalfDead) {
  for (int i = 0; i < 40; ++i) Put(i, i == 20 ? 200 * kLarge : kLarge);
  Succeed(db->CompactRange());
  Delete(20);
  Succeed(db->CompactRange(Key(20), Key(20)));
  EXPECT_LT(values().bytes, 50 * kLarge);
  ExpectIntact();
}

TEST_F(ValueGcTest, DeadValuesDoNotHideAmongCompressibleOnes) {
  options.compression = options.bottom_compression = Compression::kLz4;
  Open();
  constexpr int kPairs = 40;
  Random random(1);
  for (const bool expires : {false, true}) {
    for (int i = 0; i < 2 * kPairs; i += 2) {
      if (!expires) Put(i, 40 * kLarge);
      std::string noise(kLarge, '\0');
      for (char& c : noise) c = static_cast<char>(random.Next());
      Succeed(db->PutExpiring(Key(i + 1), noise, expires ? 200 : 0, kBuffered));
    }
    Succeed(db->CompactRange());
    const std::uint64_t live = values().bytes - kPairs * kLarge;
    ASSERT_LT(live, kPairs * kLarge) << "the dead values must take most of the space";
    for (int i = 1; i < 2 * kPairs && !expires; i += 2) Delete(i);
    if (expires) now = 200;
    Wait(20);
    EXPECT_LE(values().bytes, live + options.table_size / 2) << "expires: " << expires;
    const std::uint64_t collections = values().collections;
    Wait(20);
    EXPECT_EQ(values().collections, collections) << "collections must come to an end";
  }
  ExpectIntact();
}

// Damages each value of a table in turn, including the first and the last.
TEST_F(ValueGcTest, ADamagedValueStopsACollectionOnlyWhileItIsLive) {
  constexpr int kValues = 6;
  int warnings = 0;
  options.log = [&](LogLevel, std::string_view line) {
    warnings += line.find("discards damaged values") != std::string_view::npos ? 1 : 0;
  };
  for (int damaged = 0; damaged < kValues; ++damaged) {
    SCOPED_TRACE(damaged);
    Fill(0, kValues);
    Succeed(db->CompactRange());
    ASSERT_EQ(values().tables.size(), 1u);
    const std::string name = TableName(values().tables[0].number);
    const auto file =
        disk.Open(JoinPath(kDirectory, name), OpenMode::kReadWrite, IoMode::kBuffered);
    Succeed((*file)->WriteAt(kLarge * damaged + kLarge / 2, "corrupt"));
    Open();  // empties the block cache
    ASSERT_FALSE(db->Get(Key(damaged)).ok());
    Delete((damaged + 1) % kValues);
    const Status refused = db->CompactRange();
    ASSERT_FALSE(refused.ok());
    EXPECT_EQ(refused.error().code(), Code::kCorruption);
    EXPECT_NE(refused.error().message().find(name), std::string::npos);
    Put(damaged);
    Succeed(db->CompactRange());
    EXPECT_EQ(warnings, damaged + 1);
    ExpectIntact();
  }
  db.reset();  // The log callback refers to a local variable.
}

TEST_F(ValueGcTest, CompactRangeAppliesTheBottomCompressionOnce) {
  options.bottom_compression = Compression::kZstd;
  Open();
  Fill(0, 10);
  for (int round = 0; round < 2; ++round) Succeed(db->CompactRange());
  EXPECT_EQ(values().collections, 1u);
  EXPECT_LT(values().bytes, kLarge);
  ExpectIntact();
}

TEST_F(ValueGcTest, SnapshotsAndIteratorsKeepTheirValues) {
  Fill(0, 10);
  const KeyValues before = model;
  {
    Iterator it = db->NewIterator();
    Delete(0);
    const Snapshot snapshot = db->GetSnapshot();
    const KeyValues at_snapshot = model;
    Fill(0, 10);
    Succeed(db->CompactRange());
    EXPECT_EQ(values().collections, 1u);
    EXPECT_TRUE(ScanAll(*db, &snapshot) == at_snapshot);
    it.SeekToFirst();
    ASSERT_TRUE(it.Valid()) << it.status().ToString();
    EXPECT_TRUE(it.value() == before.at(Key(0)));
  }
  Succeed(db->CompactRange());
  EXPECT_EQ(values().live_bytes, 10 * kLarge);
  ExpectIntact();
}

TEST_F(ValueGcTest, AValueThatDiesDuringItsCollectionIsCountedAsDead) {
  Fill(0, 20);
  Delete(0);
  WhenRead(values().tables[0].number, [this] {
    DeleteRange(0, 17);
    Wait(3);
    EXPECT_EQ(values().dead_bytes, 17 * kLarge);
  });
  Succeed(db->CompactRange());
  EXPECT_EQ(values().collections, 1u);
  EXPECT_EQ(values().dead_bytes, 16 * kLarge);
  EXPECT_EQ(FirstProblem(*db), "");
  Open();
  ExpectIntact();
}

void ExpectCopyToMatch(const ValueDb& source, const std::string& directory) {
  SCOPED_TRACE(directory);
  auto copy = Db::Open(directory, source.options);
  ASSERT_TRUE(copy.ok()) << copy.error().ToString();
  EXPECT_EQ(CompareAll(*copy, source.model).substr(0, 200), "");
  EXPECT_EQ(FirstProblem(*copy), "");
  ValueDb::Succeed(copy->CompactRange());
  EXPECT_EQ(copy->GetValueStats().live_bytes, source.model.size() * ValueDb::kLarge);
}

// A table without live values is normally removed at once. A running collection keeps its input in
// the MANIFEST, so the values are deleted during one.
TEST(ValueGcCopyTest, ACopyIsCompleteWithAnyNumberOfDeadValues) {
  int dead_tables = 0;
  for (int dead = 1; dead <= 12; ++dead) {
    SCOPED_TRACE("dead values: " + std::to_string(dead));
    ValueDb source;
    source.Fill(0, 8);
    source.Fill(8, 12);
    source.Delete(0);
    source.WhenRead(source.values().tables[0].number, [&] {
      source.DeleteRange(0, dead);
      source.Wait(3);
      ValueDb::Succeed(source.db->Checkpoint("/during"));
      if (source.values().tables.at(0).live_values == 0) ++dead_tables;
    });
    ValueDb::Succeed(source.db->CompactRange());
    ValueDb::Succeed(source.db->Checkpoint("/after"));
    source.ExpectIntact();
    source.db.reset();
    for (const char* directory : {"/during", "/after"}) ExpectCopyToMatch(source, directory);
  }
  EXPECT_GT(dead_tables, 0) << "no copy had a table without live values";
}

// The compaction has taken a file number for a value table when it reads its second input. Tiny
// tables with lower and higher numbers must not be joined before it has installed that table.
TEST_F(ValueGcTest, TablesAreNotJoinedAcrossTheOriginOfARunningJob) {
  for (int i = 100; i < 104; ++i) Fill(i, i + 1);
  Succeed(db->CompactRange());
  Load(0, 2);
  Load(2, 4);
  std::uint64_t second_input = 0;
  for (const TableStats& table : db->GetStats().tables) {
    if (table.smallest_key == Key(2)) second_input = table.number;
  }
  for (const int i : {1, 2}) Put(i, 10);
  Succeed(db->Flush());
  WhenRead(second_input, [this] {
    for (int i = 104; i < 108; ++i) Fill(i, i + 1);
    world.RunTasks();
    EXPECT_EQ(values().tables.size(), 8u);
  });
  Succeed(db->CompactRange(Key(0), Key(3)));
  EXPECT_EQ(values().live_bytes, 10 * kLarge);
  ExpectIntact();
}

// The keys of the two value tables alternate, so both collections need the same blocks of
// references.
TEST_F(ValueGcTest, CollectionsShareTheBlocksOfReferences) {
  options.block_size = 256;
  options.table_size = 1u << 20;
  Open();
  for (const int first : {0, 1}) {
    for (int i = first; i < 60; i += 2) Put(i);
    Succeed(db->Flush());
  }
  ASSERT_EQ(values().tables.size(), 2u);
  for (const int i : {0, 1}) Delete(i);
  std::optional<int> reads_of_second;
  WhenRead(values().tables[1].number, [&] {
    reads_of_second = 0;
    WhenRead(db->GetStats().tables.at(0).number, [&] { reads_of_second = 1; });
  });
  Succeed(db->CompactRange());
  EXPECT_EQ(values().collections, 2u);
  EXPECT_EQ(reads_of_second, 0);
  const Stats stats = db->GetStats();
  EXPECT_EQ(stats.block_cache_hits + stats.block_cache_misses, 0u) << "these count users' reads";
  fs.Heal();
  ExpectIntact();
}

TEST_F(ValueGcTest, TinyTablesAreJoined) {
  for (int i = 0; i < 8; ++i) Fill(i, i + 1);
  world.RunTasks();
  EXPECT_EQ(values().tables.size(), 1u);
  ExpectIntact();
}

TEST_F(ValueGcTest, ACorruptValueTableDoesNotStarveOtherJobs) {
  FillAndSettle();
  const ValueTableStats corrupt = values().tables[0];
  const auto file = disk.Open(JoinPath(kDirectory, TableName(corrupt.number)), OpenMode::kReadWrite,
                              IoMode::kBuffered);
  Succeed((*file)->WriteAt(1000, "corrupt"));
  DeleteThreeQuarters();
  Delete(4);  // makes the corrupt table the first choice
  Wait(15);
  EXPECT_NE(db->GetStats().background_error.find(TableName(corrupt.number)), std::string::npos);
  EXPECT_LT(values().dead_bytes, corrupt.live_bytes + 16 * kLarge);
  for (int run = 0; run < 40; ++run) {
    Put(kKeys, 10);
    Succeed(db->Flush());
    Wait(run % 8 == 0 ? 1 : 0);
  }
  world.RunTasks();
  EXPECT_LT(db->GetStats().levels[0].files, 16u);

  // The table is removed unread once all of its values are dead, and the error then ends.
  for (int i = 0; i < kKeys / 2; ++i) Delete(i);
  Wait(15);
  EXPECT_EQ(db->GetStats().background_error, "");
  ExpectIntact();
}

}  // namespace
}  // namespace beachdb::value_gc_test
