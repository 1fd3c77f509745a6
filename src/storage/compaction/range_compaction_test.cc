// Tests flushes and compactions of trees that contain range tombstones. Every edit must be
// accepted, and no reader may see a difference.
#include <algorithm>
#include <deque>
#include <iterator>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <gtest/gtest.h>

#include "beachdb/options.h"
#include "compaction/mini_tree_test_util.h"

namespace beachdb::range_compaction_test {
namespace {

using test::ForEachSeed;
using test::MiniTree;
using test::TestKey;
using test::VisibleAt;

Entry PutOf(std::string key, Seqno seqno, std::size_t value_size) {
  return {std::move(key), PackTrailer(seqno, Kind::kPut), std::string(value_size, 'v')};
}

TEST(RangeCompactionTest, ATableThatLosesItsLastKeyStillEndsBeforeItsNeighbour) {
  const struct {
    const char* what;
    std::string last;  // last key of the first table
  } kCases[] = {
      {"a short key", "m"},
      {"one of the longest", std::string(kMaxKeySize, 'm')},
      {"one with no successor of its length", 'm' + std::string(kMaxKeySize - 1, '\xff')},
  };
  for (const auto& c : kCases) {
    SCOPED_TRACE(c.what);
    MiniTree tree({.table_size = 4000, .base_size = 8000});
    tree.snapshots = {1};  // an older snapshot keeps the range tombstone from being dropped
    ASSERT_NO_FATAL_FAILURE(
        tree.Flush({PutOf("a", 3, 1), PutOf(c.last, 4, 5000), PutOf("x", 5, 1)}, {{"a", "z", 2}}));
    ASSERT_NO_FATAL_FAILURE(tree.Compact(*tree.PickManual(0)));
    ASSERT_EQ(tree.version().levels[kBottomLevel].size(), 2u);
    EXPECT_EQ(tree.version().levels[kBottomLevel][0]->largest, c.last);

    ASSERT_NO_FATAL_FAILURE(tree.Flush({{c.last, PackTrailer(6, Kind::kDelete), ""}}));
    ASSERT_NO_FATAL_FAILURE(tree.Compact(*tree.PickManual(0)));
    const auto& tables = tree.version().levels[kBottomLevel];
    ASSERT_EQ(tables.size(), 2u);
    EXPECT_EQ(tables[0]->entries, 1u) << "the last key is gone";
    EXPECT_EQ(tables[0]->range_tombstones, 1u);
    EXPECT_LT(tables[0]->largest, tables[1]->smallest);
    for (const FileRef& file : tables) {
      const auto table = tree.rig().Opener()(file);
      ASSERT_TRUE(table.ok());
      const auto verified = (*table)->Verify();
      EXPECT_TRUE(verified.problems.empty()) << verified.problems.front();
    }
  }
}

// Returns a random range bound. Some have a trailing zero byte, like the bounds that splitting a
// range at a table's end produces.
std::string RandomBound(Random& random, std::uint64_t keys) {
  std::string key = TestKey(random.Uniform(keys));
  if (random.OneIn(4)) key.push_back('\0');
  return key;
}

class RandomTree {
 public:
  explicit RandomTree(Random& random)
      : random_(random),
        keys_(20 + random.Uniform(random.OneIn(2) ? 100 : 600)),
        ranges_in_(2 + random.Uniform(3)),
        tree_({.table_size = 3000,
               .base_size = 6000,
               .growth = static_cast<int>(2 + random.Uniform(4)),
               .level0_files = static_cast<int>(3 + random.Uniform(6)),
               .move_level0 = random.OneIn(2),
               .move_to_bottom = random.OneIn(2)}) {}

  void Round() {
    const Seqno before = tree_.seqno;
    const std::vector<Entry> entries =
        test::RandomEntries(random_, random_.Uniform(50), keys_, before + 1, 150);
    tree_.seqno += entries.size();
    std::vector<RangeTombstone> ranges;
    while (random_.OneIn(ranges_in_)) {
      std::string begin = RandomBound(random_, keys_);
      std::string end = RandomBound(random_, keys_);
      if (begin == end) continue;
      if (end < begin) std::swap(begin, end);
      bounds_.push_back(std::move(begin));
      bounds_.push_back(std::move(end));
      ranges.push_back({*std::prev(bounds_.end(), 2), bounds_.back(), ++tree_.seqno});
    }
    history_.insert(history_.end(), entries.begin(), entries.end());
    deleted_.insert(deleted_.end(), ranges.begin(), ranges.end());
    if (random_.OneIn(3)) {
      tree_.snapshots.insert(before + random_.Uniform(tree_.seqno - before + 1));
    }
    ASSERT_NO_FATAL_FAILURE(tree_.Flush(entries, ranges));
    while (random_.OneIn(3) && !tree_.snapshots.empty()) {
      const std::uint64_t which = random_.Uniform(tree_.snapshots.size());
      tree_.snapshots.erase(std::next(tree_.snapshots.begin(), static_cast<std::ptrdiff_t>(which)));
    }
    int plans = 0;
    while (const auto plan = tree_.Pick()) {
      ASSERT_NO_FATAL_FAILURE(tree_.Compact(*plan));
      ASSERT_LT(++plans, 1000) << "compaction never comes to rest";
    }
    if (random_.OneIn(4)) CompactPart();
  }

  void CompareReaders() {
    std::sort(history_.begin(), history_.end(), EntryBefore);
    const RangeTombstones deleted(deleted_);
    std::set<Seqno> readers = tree_.snapshots;
    readers.insert(tree_.seqno);
    const std::vector<Entry> kept = tree_.Everything();
    const RangeTombstones& ranges = tree_.Ranges();
    for (const Seqno reader : readers) {
      ASSERT_EQ(VisibleAt(kept, reader, ranges), VisibleAt(history_, reader, deleted))
          << "at " << reader;
    }
  }

  // Releases all snapshots and compacts manually into one level. Only the visible entries may
  // remain.
  void CompareLeast() {
    tree_.snapshots.clear();
    for (int level = 0; level < kLevels; ++level) {
      int plans = 0;
      while (const auto plan = tree_.PickManual(level)) {
        ASSERT_NO_FATAL_FAILURE(tree_.Compact(*plan));
        ASSERT_LT(++plans, 1000) << "level " << level;
      }
    }
    ASSERT_NO_FATAL_FAILURE(CompareReaders());
    EXPECT_TRUE(tree_.Ranges().empty());
    for (const Entry& entry : tree_.Everything()) {
      ASSERT_EQ(TrailerKind(entry.trailer), Kind::kPut);
    }
  }

 private:
  void CompactPart() {
    std::string from = RandomBound(random_, keys_);
    std::string to = RandomBound(random_, keys_);
    if (to < from) std::swap(from, to);
    const std::string_view bounds[] = {from, to};
    const int level = static_cast<int>(random_.Uniform(kLevels));
    if (const auto plan = tree_.PickManual(level, &bounds[0], &bounds[1])) {
      ASSERT_NO_FATAL_FAILURE(tree_.Compact(*plan));
    }
  }

  Random& random_;
  const std::uint64_t keys_;
  const std::uint64_t ranges_in_;
  MiniTree tree_;
  std::vector<Entry> history_;
  std::deque<std::string> bounds_;  // holds the keys that deleted_ points to
  std::vector<RangeTombstone> deleted_;
};

TEST(RangeCompactionTest, FlushesAndCompactionsNeverChangeWhatAnyReaderSees) {
  ForEachSeed(25, [](Random& random) {
    RandomTree tree(random);
    for (int round = 0; round < 40; ++round) {
      ASSERT_NO_FATAL_FAILURE(tree.Round());
      if (round % 8 == 7) {
        ASSERT_NO_FATAL_FAILURE(tree.CompareReaders());
      }
    }
    ASSERT_NO_FATAL_FAILURE(tree.CompareLeast());
  });
}

}  // namespace
}  // namespace beachdb::range_compaction_test
