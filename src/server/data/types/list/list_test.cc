#include "types/list/list.h"

#include <algorithm>
#include <functional>
#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "base/random.h"
#include "tests/support/campaign_seeds.h"
#include "types/memory_records_test_util.h"

namespace beachdb::types {
namespace {

constexpr ListEnd kLeft = ListEnd::kLeft, kRight = ListEnd::kRight;

// A stored list beside a vector with the same elements. Each change opens and saves the list, as a
// command does. Errors abort the test in Result::value, or fail it in Require.
class ListModel {
 public:
  ListModel(std::uint64_t seed, InlineLimits limits) : records(seed, limits) {}

  List Open() { return List(records.Open("list", Type::kList).value()); }

  void Push(ListEnd end, const std::vector<std::string>& added) {
    const std::vector<std::string_view> views(added.begin(), added.end());
    Change([&](List& list) { return list.Push(end, views); });
    if (end == kLeft) want.insert(want.begin(), added.rbegin(), added.rend());
    if (end == kRight) want.insert(want.end(), added.begin(), added.end());
  }
  void Insert(std::uint64_t index, const std::string& element) {
    Change([&](List& list) { return list.Insert(index, element); });
    want.insert(At(index), element);
  }
  void Erase(ListRange range) {
    Change([&](List& list) { return list.Erase(range); });
    want.erase(At(range.first), At(range.end()));
  }
  void Pop(ListEnd end, std::uint64_t count) { Erase(Open().Outermost(end, count)); }
  void Remove(const std::string& element, std::uint64_t limit, ListEnd from) {
    std::vector<std::string> kept;
    std::uint64_t removed = 0;
    if (from == kRight) std::reverse(want.begin(), want.end());
    for (const std::string& each : want)
      each == element&& removed < limit ? void(++removed) : kept.push_back(each);
    if (from == kRight) std::reverse(kept.begin(), kept.end());
    want = kept;
    List list = Open();
    EXPECT_EQ(list.Remove(element, limit, from).value(), removed);
    Require(list.Save());
  }

  void ChangeAtRandom(std::uint64_t target_size) {
    Random& random = records.random();
    const auto element = [&] {
      return std::string(random.OneIn(30) ? 130 : random.Uniform(2), "abcdefg"[random.Uniform(7)]);
    };
    const ListEnd end = random.OneIn(2) ? kLeft : kRight;
    if (random.Uniform(2 * target_size) >= want.size()) {
      if (random.OneIn(2)) return Insert(random.Uniform(want.size() + 1), element());
      std::vector<std::string> added(1 + random.Uniform(1 + target_size / 8));
      std::generate(added.begin(), added.end(), element);
      return Push(end, added);
    }
    const std::uint64_t index = random.Uniform(want.size());
    switch (random.Uniform(4)) {
      case 0:
        want[index] = element();
        return Change([&](List& list) { return list.Set(index, want[index]); });
      case 1:
        return Pop(end, random.Uniform(4));
      case 2:
        return Remove(element(), random.OneIn(4) ? UINT64_MAX : 1 + random.Uniform(3), end);
      default:
        return Erase({index, random.OneIn(4) ? random.Uniform(want.size() - index + 1) : 1});
    }
  }

  void Compare(ListRange range, ListEnd from) {
    std::vector<std::string> got;
    Require(Open().Visit(range, from, [&](std::string_view element) -> Result<bool> {
      got.emplace_back(element);
      return true;
    }));
    if (from == kRight) std::reverse(got.begin(), got.end());
    EXPECT_EQ(got, std::vector(At(range.first), At(range.end())));
  }
  void CompareAll() {
    ASSERT_EQ(Open().size(), want.size());
    Require(CheckList(Open().collection()));
    Compare({0, want.size()}, kLeft);
    const std::uint64_t first = records.random().Uniform(want.size() + 1);
    Compare({first, records.random().Uniform(want.size() - first + 1)}, kRight);
    if (!want.empty()) return;
    EXPECT_EQ(records.all.size(), records.all.count(kLastIdKey)) << "records were left behind";
  }

  // Returns the number of records that `action` accesses.
  template <typename Action>
  std::uint64_t CostOf(const Action& action) {
    const std::uint64_t before = records.accesses;
    action();
    return records.accesses - before;
  }

  MemoryRecords records;
  std::vector<std::string> want;

 private:
  static void Require(const Status& status) { EXPECT_TRUE(status.ok()) << status.ToString(); }
  std::vector<std::string>::iterator At(std::uint64_t index) {
    return want.begin() + static_cast<std::ptrdiff_t>(index);
  }
  void Change(const std::function<Status(List&)>& change) {
    List list = Open();
    Require(change(list));
    Require(list.Save());
  }
};

std::vector<std::string> NumberedElements(int count) {
  std::vector<std::string> elements;
  for (int i = 0; i < count; ++i) elements.push_back(std::to_string(i));
  return elements;
}

void CompareListWithVector(std::uint64_t seed) {
  const std::uint64_t steps = CampaignSeeds::IsCampaign() ? 3000 : 150;
  const struct {
    InlineLimits limits;
    std::uint64_t target_size;
  } kCases[] = {{{}, 20}, {{6, 100}, 3}, {{0, 0}, 3}, {{0, 0}, 20}, {{}, 400}};
  for (const auto& c : kCases) {
    ListModel model(seed, c.limits);
    for (std::uint64_t step = 0; step < steps; ++step) {
      model.ChangeAtRandom(c.target_size);
      if (step % (1 + c.target_size / 8) == 0) model.CompareAll();
      ASSERT_FALSE(::testing::Test::HasFailure())
          << "step " << step << " at a size near " << c.target_size;
    }
    model.Pop(kLeft, UINT64_MAX);
    model.CompareAll();
  }
}

TEST(ListTest, BehavesLikeAVectorInBothLayouts) {
  for (CampaignSeeds seeds(1); const auto seed = seeds.Next();) {
    SCOPED_TRACE("BEACHDB_SEED=" + std::to_string(*seed));
    ASSERT_NO_FATAL_FAILURE(CompareListWithVector(*seed));
  }
}

// The sweep crosses each change of the length prefix, and the limit of the inline layout.
TEST(ListTest, ElementsOfEveryLengthSurviveEachChange) {
  for (std::size_t size = 0; size <= InlineLimits{}.bytes + 1 && !HasFailure(); ++size) {
    SCOPED_TRACE("length " + std::to_string(size));
    const std::string element(size, 'e');
    ListModel model(1, {});
    model.Push(size % 3 == 0 ? kLeft : kRight, {"a", element, "z"});
    model.CompareAll();
    if (HasFailure()) break;
    model.Insert(2, element);
    model.CompareAll();
    model.Remove(element, 1, kRight);
    model.CompareAll();
    model.Pop(kLeft, 2);
    model.CompareAll();
  }
}

TEST(ListTest, PushesAndPopsTouchOneElementAndKeepTheHeadSmall) {
  ListModel model(1, {0, 0});
  model.Push(kRight, NumberedElements(50));
  for (int step = 0; step < 16; ++step) {
    const ListEnd push = step % 2 == 0 ? kLeft : kRight, pop = step % 4 < 2 ? kLeft : kRight;
    EXPECT_EQ(model.CostOf([&] { model.Push(push, {"x"}); }), 2u);
    EXPECT_EQ(model.CostOf([&] { model.Pop(pop, 1); }), 2u);
    EXPECT_EQ(model.Open().collection().metadata.payload.size(), 8u);
  }
  model.Insert(20, "inserted");
  model.Erase({20, 1});
  EXPECT_EQ(model.Open().collection().metadata.payload.size(), 8u)
      << "the runs must be joined again";
  model.CompareAll();
}

TEST(ListTest, ManyRunsKeepIndexingAndTrimmingCheap) {
  ListModel model(1, {});
  model.Push(kRight, NumberedElements(600));
  for (std::uint64_t index = 5; index < 500; index += 10) model.Erase({index, 1});
  model.Insert(100, "inserted");
  model.CompareAll();
  EXPECT_LE(model.CostOf([&] { EXPECT_EQ(model.Open().Get(300).value(), model.want[300]); }), 3u);
  EXPECT_LT(model.CostOf([&] { model.Pop(kLeft, 400); }), 300u) << "it must be a range delete";
  model.CompareAll();
}

TEST(ListTest, RunsWithSmallGapsShareTheirScans) {
  ListModel model(1, {});
  model.Push(kRight, NumberedElements(1000));
  for (std::uint64_t index = 10; index <= 300; index += 10) model.Erase({index, 1});
  model.Erase({500, 100});
  for (const ListEnd from : {kLeft, kRight}) {
    const std::uint64_t before = model.records.scans;
    model.Compare({0, model.want.size()}, from);
    EXPECT_EQ(model.records.scans - before, 3u) << "the large gap must not be scanned";
  }
}

TEST(ListTest, RemovingManyScatteredElementsLeavesOneRun) {
  for (const ListEnd from : {kLeft, kRight}) {
    ListModel model(1, {});
    std::vector<std::string> elements = NumberedElements(1200);
    for (std::size_t i = 0; i < elements.size(); ++i)
      if (i % 4 < 2) elements[i] = "x";
    model.Push(kRight, elements);
    model.Remove("x", 591, from);
    EXPECT_EQ(model.records.all.size(), model.want.size() + 3) << "the old body is deleted";
    EXPECT_EQ(model.Open().collection().metadata.payload.size(), 8u);
    model.CompareAll();
  }
}

TEST(ListTest, TrimmingDropsRunsWithoutRewritingANodeForEach) {
  ListModel model(1, {});
  model.Push(kRight, NumberedElements(900));
  for (std::uint64_t index = 1; index < 400; ++index) model.Erase({index, 1});
  EXPECT_LT(model.CostOf([&] { model.Pop(kLeft, 390); }), 100u);
  model.CompareAll();
}

TEST(ListTest, DamageIsReported) {
  for (const InlineLimits limits : {InlineLimits{}, InlineLimits{0, 0}}) {
    ListModel model(1, limits);
    model.Push(kRight, NumberedElements(24));
    model.Insert(12, "inserted");
    const Collection intact = model.Open().collection();
    const auto expect_damage = [](const Collection& collection) {
      const Status status = CheckList(collection);
      EXPECT_TRUE(!status.ok() && status.error().code() == Code::kCorruption) << status.ToString();
    };
    for (std::size_t size = 0; size < intact.metadata.payload.size(); ++size) {
      Collection truncated = intact;
      truncated.metadata.payload.resize(size);
      expect_damage(truncated);
    }
    for (const std::uint64_t count : {std::uint64_t{24}, std::uint64_t{26}, UINT64_MAX}) {
      Collection miscounted = intact;
      miscounted.metadata.count = count;
      expect_damage(miscounted);
    }
    if (!intact.has_body()) continue;
    auto& all = model.records.all;
    auto last = all.extract(std::prev(all.lower_bound(intact.EndOf(Part::kListElements))));
    EXPECT_FALSE(model.Open().Get(24).ok());
    expect_damage(intact);
    last.key() += "stray";
    all.insert(std::move(last));
    expect_damage(intact);
  }
}

}  // namespace
}  // namespace beachdb::types
