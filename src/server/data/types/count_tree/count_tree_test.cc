#include "types/count_tree/count_tree.h"

#include <algorithm>
#include <numeric>
#include <optional>
#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "base/random.h"
#include "tests/support/campaign_seeds.h"
#include "types/memory_records_test_util.h"

namespace beachdb::types {
namespace {

// A tree beside a vector of its leaves. Labels are ascending numbers after a common prefix.
class CountTreeModel {
 public:
  CountTreeModel(std::uint64_t seed, CountTree::Labels labels, std::size_t prefix_size)
      : records(seed), labels_(labels), prefix_(prefix_size, 'p') {
    EXPECT_TRUE(collection_.AddBody().ok());
  }

  void Change(std::uint64_t insert_percent) {
    Random& random = records.random();
    // A tree serves many changes, so that they also meet the nodes that it has cached.
    if (!tree_ || random.OneIn(50)) tree_ = CountTree::Open(collection_, root, labels_).value();
    CountTree& tree = *tree_;
    const std::uint64_t count = 1 + random.Uniform(200);
    if (leaves.empty()) {
      leaves.push_back({UINT64_MAX / 2, count});
      ASSERT_EQ(tree.InsertAfter(Label(0), count).ToString(), "ok");
    } else {
      ChangeAt(tree, random.Uniform(leaves.size()), count, random.Uniform(100) < insert_percent);
    }
    root.clear();
    tree.EncodeRoot(root);
    ASSERT_LE(root.size(), 600u);
  }

  void Compare() {
    CountTree tree = CountTree::Open(collection_, root, labels_).value();
    ASSERT_EQ(tree.Check().ToString(), "ok");
    std::uint64_t rank = 0;
    for (std::size_t i = 0; i < leaves.size(); rank += leaves[i++].count) {
      if (labels_ == CountTree::Labels::kOrdered) {
        ASSERT_EQ(tree.SeekLabel(Label(i) + (i % 2 == 0 ? "" : "x")).ToString(), "ok");
        ASSERT_EQ(tree.NextLabel().value_or(""), i + 1 < leaves.size() ? Label(i + 1) : "");
      } else {
        ASSERT_EQ(tree.SeekRank(rank + leaves[i].count - 1).ToString(), "ok");
      }
      ASSERT_TRUE(tree.label() == Label(i) && tree.count() == leaves[i].count) << i;
      ASSERT_EQ(tree.rank(), rank);
    }
    ASSERT_EQ(tree.total(), rank);
  }

  struct Leaf {
    std::uint64_t number;
    std::uint64_t count;
  };
  MemoryRecords records;
  std::vector<Leaf> leaves;
  std::string root;

 private:
  std::string Label(std::size_t i) const {
    std::string label = prefix_;
    AppendBigEndian(label, leaves[i].number);
    return label;
  }

  void ChangeAt(CountTree& tree, std::size_t i, std::uint64_t count, bool inserts) {
    std::uint64_t rank = 0;
    for (std::size_t j = 0; j < i; ++j) rank += leaves[j].count;
    ASSERT_EQ(tree.SeekRank(rank).ToString(), "ok");
    const std::uint64_t below = std::midpoint(leaves[i].number, i > 0 ? leaves[i - 1].number : 0);
    const std::uint64_t above =
        std::midpoint(leaves[i].number, i + 1 < leaves.size() ? leaves[i + 1].number : UINT64_MAX);
    const auto position = leaves.begin() + static_cast<std::ptrdiff_t>(i);
    if (count % 8 == 0) {
      position->count = count;
      ASSERT_EQ(tree.SetCount(count).ToString(), "ok");
    } else if (count % 8 == 1) {
      position->number = above;
      ASSERT_EQ(tree.SetLabel(Label(i)).ToString(), "ok");
    } else if (!inserts && count % 4 == 2) {
      const std::uint64_t limit = position->count + records.random().Uniform(count * 4);
      std::uint64_t erased = tree.EraseLeaves(limit).value();
      ASSERT_TRUE(erased > 0 && erased <= limit);
      auto end = position;
      for (; erased > 0; erased -= end++->count) ASSERT_GE(erased, end->count);
      leaves.erase(position, end);
      if (leaves.empty()) return;
      i = std::min(i, leaves.size() - 1);
    } else if (!inserts) {
      leaves.erase(position);
      ASSERT_EQ(tree.Erase().ToString(), "ok");
      if (leaves.empty()) return;
      i = std::min(i, leaves.size() - 1);
    } else if (count % 2 == 0 && below != position->number) {
      leaves.insert(position, {below, count});
      ASSERT_EQ(tree.InsertBefore(Label(i), count).ToString(), "ok");
    } else if (above != position->number) {
      leaves.insert(position + 1, {above, count});
      ASSERT_EQ(tree.InsertAfter(Label(++i), count).ToString(), "ok");
    }
    ASSERT_EQ(tree.label(), Label(i));
  }

  Collection collection_{records, "tree", Type::kSortedSet};
  std::optional<CountTree> tree_;
  CountTree::Labels labels_;
  std::string prefix_;
};

void GrowAndShrinkTree(std::uint64_t seed, CountTree::Labels labels, std::size_t prefix_size) {
  CountTreeModel model(seed, labels, prefix_size);
  const std::size_t records_without_nodes = model.records.all.size();
  for (int step = 0; model.leaves.size() < 120; ++step) {
    ASSERT_NO_FATAL_FAILURE(model.Change(90));
    if (step % 64 != 0) continue;
    ASSERT_NO_FATAL_FAILURE(model.Compare());
  }
  for (int step = 0; !model.leaves.empty(); ++step) {
    ASSERT_NO_FATAL_FAILURE(model.Change(10));
    if (step % 32 != 0) continue;
    ASSERT_NO_FATAL_FAILURE(model.Compare());
  }
  EXPECT_EQ(model.records.all.size(), records_without_nodes);
}

TEST(CountTreeTest, GrowsAndShrinksLikeAVectorAndLeavesNoNodes) {
  for (CampaignSeeds seeds(1); const auto seed = seeds.Next();) {
    SCOPED_TRACE("BEACHDB_SEED=" + std::to_string(*seed));
    for (const auto labels : {CountTree::Labels::kOrdered, CountTree::Labels::kUnordered}) {
      // Long labels make a tall tree from few leaves.
      for (const std::size_t prefix_size : {0u, 3000u})
        ASSERT_NO_FATAL_FAILURE(GrowAndShrinkTree(*seed, labels, prefix_size));
    }
  }
}

TEST(CountTreeTest, AFewCallsEraseAnyRangeOfATallTree) {
  constexpr std::uint64_t kLeaves = 150;
  MemoryRecords records(1);
  Collection collection(records, "tree", Type::kSortedSet);
  ASSERT_TRUE(collection.AddBody().ok());
  const auto label = [](std::uint64_t i) {
    return std::string(2500, 'p') + std::to_string(1000 + i);
  };
  CountTree full = CountTree::Open(collection, {}, CountTree::Labels::kOrdered).value();
  for (std::uint64_t i = 0; i < kLeaves; ++i) ASSERT_TRUE(full.InsertAfter(label(i), 1).ok());
  std::string root;
  full.EncodeRoot(root);
  const auto all = records.all;
  for (std::uint64_t begin = 0; begin < kLeaves; begin += 16) {
    for (std::uint64_t end = kLeaves; end > begin; end -= std::min<std::uint64_t>(end, 23)) {
      SCOPED_TRACE(testing::Message() << begin << " to " << end);
      records.all = all;
      CountTree tree = CountTree::Open(collection, root, CountTree::Labels::kOrdered).value();
      int calls = 0;
      for (std::uint64_t left = end - begin; left > 0; ++calls) {
        ASSERT_TRUE(tree.SeekRank(begin).ok());
        left -= tree.EraseLeaves(left).value();
      }
      EXPECT_LE(calls, 20);
      ASSERT_EQ(tree.Check().ToString(), "ok");
      ASSERT_EQ(tree.total(), kLeaves - (end - begin));
      for (std::uint64_t rank = 0; rank < tree.total(); ++rank) {
        ASSERT_TRUE(tree.SeekLabel(label(rank < begin ? rank : rank + end - begin)).ok());
        ASSERT_EQ(tree.rank(), rank);
      }
    }
  }
}

TEST(CountTreeTest, TheCursorReturnsToANodeWithoutReadingIt) {
  MemoryRecords records(1);
  Collection collection(records, "tree", Type::kList);
  ASSERT_TRUE(collection.AddBody().ok());
  CountTree tree = CountTree::Open(collection, {}, CountTree::Labels::kUnordered).value();
  for (int i = 0; i < 100; ++i) ASSERT_TRUE(tree.InsertAfter({}, 1).ok());
  ASSERT_TRUE(tree.SeekFirst().ok() && tree.SetCount(5).ok());
  records.accesses = 0;
  ASSERT_TRUE(tree.SeekLast().ok() && tree.SeekFirst().ok());
  EXPECT_EQ(tree.count(), 5u);
  EXPECT_EQ(records.accesses, 0u);
}

TEST(CountTreeTest, AMergeReplacesTheCachedNeighbor) {
  MemoryRecords records(1);
  Collection collection(records, "tree", Type::kList);
  ASSERT_TRUE(collection.AddBody().ok());
  CountTree tree = CountTree::Open(collection, {}, CountTree::Labels::kUnordered).value();
  std::vector<std::string> labels;
  for (int i = 0; i < 140; ++i) {
    ASSERT_TRUE(tree.InsertAfter(labels.emplace_back(std::to_string(i)), 1).ok());
  }
  for (int erased = 0; erased < 70; ++erased) {
    ASSERT_TRUE(tree.SeekFirst().ok() && tree.SeekRank(40).ok() && tree.Erase().ok());
    labels.erase(labels.begin() + 40);
    for (std::size_t rank = 0; rank < labels.size(); rank += 9) {
      ASSERT_TRUE(tree.SeekRank(rank).ok());
      ASSERT_EQ(tree.label(), labels[rank]);
    }
  }
  EXPECT_EQ(tree.Check().ToString(), "ok");
}

}  // namespace
}  // namespace beachdb::types
