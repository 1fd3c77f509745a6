#include "types/sorted_set/deferred_removal.h"

#include <algorithm>
#include <functional>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include <gtest/gtest.h>

#include "base/try.h"
#include "tests/support/campaign_seeds.h"
#include "types/memory_records_test_util.h"
#include "types/sorted_set/sorted_set.h"

namespace beachdb::types {
namespace deferred_removal_test {

constexpr std::uint64_t kLargeRemoval = 4097;

// A stored sorted set beside a map of its members. Errors abort the test in Result::value.
class Backlog {
 public:
  explicit Backlog(std::uint64_t seed) : records(seed) { records.has_cache = true; }

  Collection Open() { return records.Open("z", Type::kSortedSet).value(); }
  bool is_deferring() { return Open().metadata.has(kDeferredRemoval); }

  void Change(const std::function<Status(SortedSet&)>& change) {
    Collection collection = Open();
    SortedSet set(collection);
    ASSERT_EQ(change(set).ToString(), "ok");
    ASSERT_EQ(set.Save().ToString(), "ok");
  }

  Status Put(SortedSet& set, const std::string& name, double score) {
    const std::optional<double> old = set.Score(name).value();
    EXPECT_EQ(old, WantedScore(name)) << name;
    want[name] = score;
    if (!old) return set.Add(name, score);
    return *old == score ? OkStatus() : set.Rescore(name, *old, score);
  }

  // Adds members whose names end with their scores.
  void Fill(int count, const std::string& prefix = "") {
    Change([&](SortedSet& set) -> Status {
      for (int i = 0; i < count; ++i) RETURN_IF_ERROR(Put(set, prefix + std::to_string(i), i));
      return OkStatus();
    });
  }

  Status Remove(SortedSet& set, RankRange ranks) {
    const auto sorted = Sorted();
    for (std::uint64_t rank = ranks.begin; rank < ranks.end; ++rank)
      want.erase(sorted[rank].second);
    return set.RemoveRanks(ranks, ScanOrder::kForward, nullptr);
  }
  void Remove(RankRange ranks) {
    Change([&](SortedSet& set) { return Remove(set, ranks); });
  }

  // Runs one step of the cleanup if one is needed, and returns whether it was.
  bool CleanUp() {
    if (!is_deferring()) return false;
    EXPECT_EQ(records.all.erase(CleanupKey(0, Open().metadata.id)), 1u) << "invariant 4";
    Change([](SortedSet& set) { return set.DeleteStaleRecords(); });
    return true;
  }

  void Compare() {
    Collection collection = Open();
    ASSERT_EQ(CheckSortedSet(collection).ToString(), "ok");
    SortedSet set(collection);
    std::vector<std::pair<double, std::string>> seen;
    const ScoreVisitor keep = [&](std::string_view member, double score) {
      seen.emplace_back(score, member);
      return true;
    };
    const auto sorted = Sorted();
    ASSERT_TRUE(set.Visit(keep).ok());
    ASSERT_TRUE(seen == sorted) << "the order differs";
    seen.clear();
    for (std::uint64_t cursor = 0; (cursor = set.Scan(cursor, 500, keep).value()) != 0;) continue;
    std::sort(seen.begin(), seen.end());
    ASSERT_TRUE(seen == sorted) << "a scan differs";
  }

  std::optional<double> WantedScore(const std::string& name) const {
    return want.contains(name) ? std::optional(want.at(name)) : std::nullopt;
  }

  MemoryRecords records;
  std::map<std::string, double> want;

 private:
  std::vector<std::pair<double, std::string>> Sorted() const {
    std::vector<std::pair<double, std::string>> sorted;
    sorted.reserve(want.size());
    for (const auto& [name, score] : want) sorted.emplace_back(score, name);
    std::sort(sorted.begin(), sorted.end());
    return sorted;
  }
};

// Removes a large range, and changes some members in the same command. Many of them get back the
// very score that their stale record has.
Status RemoveAndRefill(Backlog& backlog, SortedSet& set, int round, std::uint64_t names) {
  Random& random = backlog.records.random();
  const auto change = [&](std::uint64_t number) -> Status {
    const std::string name = std::to_string(number);
    if (!random.OneIn(8)) {
      const auto score = (number + random.Uniform(2) * 50) / 20;
      return backlog.Put(set, name, static_cast<double>(score));
    }
    EXPECT_EQ(set.Remove(name).value(), backlog.want.erase(name) == 1) << name;
    return OkStatus();
  };
  while (set.size() < kLargeRemoval + 500) RETURN_IF_ERROR(change(random.Uniform(names)));
  const std::uint64_t count = kLargeRemoval + random.Uniform(500), last = set.size() - count;
  const std::uint64_t begins[] = {random.Uniform(last + 1), 0, last};
  RETURN_IF_ERROR(backlog.Remove(set, {begins[round % 3], begins[round % 3] + count}));
  for (int i = 0; i < 200; ++i) RETURN_IF_ERROR(change(random.Uniform(names)));
  return OkStatus();
}

TEST(DeferredRemovalTest, ReadsStayExactOverRemovalsAdditionsAndCleanups) {
  for (CampaignSeeds seeds(1); const auto seed = seeds.Next();) {
    SCOPED_TRACE("BEACHDB_SEED=" + std::to_string(*seed));
    Backlog backlog(*seed);
    for (int round = 0; round < 4; ++round) {
      backlog.Change([&](SortedSet& set) { return RemoveAndRefill(backlog, set, round, 9000); });
      ASSERT_TRUE(backlog.is_deferring());
      for (std::uint64_t steps = backlog.records.random().Uniform(3); steps > 0; --steps)
        backlog.CleanUp();
      ASSERT_NO_FATAL_FAILURE(backlog.Compare()) << round;
    }
    while (backlog.CleanUp()) ASSERT_NO_FATAL_FAILURE(backlog.Compare());
  }
}

TEST(DeferredRemovalTest, ALargeRemovalAndEachStepTouchFewRecords) {
  Backlog backlog(1);
  backlog.Fill(12'000);
  backlog.records.accesses = 0;
  backlog.Remove({150, 11'900});
  EXPECT_LT(backlog.records.accesses, 300u) << "two buckets and a few nodes";
  int steps = 0;
  for (backlog.records.accesses = 0; backlog.CleanUp(); backlog.records.accesses = 0, ++steps)
    EXPECT_LT(backlog.records.accesses, 5000u);
  EXPECT_LT(steps, 8) << "an empty range of scores needs no lookups";
  backlog.Compare();
}

TEST(DeferredRemovalTest, APopDoesNotUseTheKeysThatWereReadAheadBeforeARemoval) {
  Backlog backlog(1);
  backlog.Fill(4400);
  for (int i = 0; i < 4; ++i) backlog.Remove({0, 1});
  backlog.Remove({0, kLargeRemoval});
  backlog.Remove({0, 1});
  backlog.Compare();
}

TEST(DeferredRemovalTest, OnlyManyMembersOrManyBytesAreDeferred) {
  Backlog small(1);
  small.Fill(4200);
  small.Remove({0, kLargeRemoval - 1});
  EXPECT_FALSE(small.is_deferring());

  Backlog large(1);
  large.Fill(310, std::string(4000, 'p'));
  large.Remove({5, 305});
  EXPECT_TRUE(large.is_deferring());
  large.Compare();
  while (large.CleanUp()) continue;
  large.Compare();
}

TEST(DeferredRemovalTest, LongNamesAreRemovedAndAddedAgainLikeOthers) {
  Backlog backlog(1);
  backlog.Fill(4200);
  const std::string prefix(70'000, 'p');
  const auto put = [&](const std::string& name, double score) {
    backlog.Change([&](SortedSet& set) { return backlog.Put(set, prefix + name, score); });
  };
  for (const char* name : {"a", "b", "c"}) put(name, 100);
  put("kept", 4199);
  backlog.Remove({2, 4200});
  put("b", 100);
  put("c", 200);
  backlog.Compare();
  while (backlog.CleanUp()) continue;
  backlog.Compare();
}

TEST(DeferredRemovalTest, DamageIsReported) {
  Backlog backlog(1);
  backlog.Fill(4200);
  backlog.Remove({0, 4190});
  const Collection intact = backlog.Open();
  const auto is_sound_after = [&](const std::function<void(DeferredRemoval&)>& change) {
    Collection collection = intact;
    DeferredRemoval state = DeferredRemoval::Of(collection).value();
    change(state);
    state.StoreIn(collection.metadata);
    return CheckSortedSet(collection).ok();
  };
  EXPECT_TRUE(is_sound_after([](DeferredRemoval& state) { state.cursor = 1ULL << 51; }));
  EXPECT_FALSE(is_sound_after([](DeferredRemoval& state) { ++state.lowest_code; }));
  EXPECT_FALSE(is_sound_after([](DeferredRemoval& state) { state.cursors_left /= 2; }));
  EXPECT_FALSE(is_sound_after([](DeferredRemoval& state) { state.cursor = UINT64_MAX; }));
  for (Collection truncated = intact; !truncated.metadata.payload.empty();) {
    truncated.metadata.payload.pop_back();
    if (truncated.metadata.payload.size() > DeferredRemoval::SizeIn(truncated.metadata)) continue;
    EXPECT_FALSE(SortedSet(truncated).Score("7").ok());
    EXPECT_FALSE(SortedSet(truncated).DeleteStaleRecords().ok());
  }
}

}  // namespace deferred_removal_test
}  // namespace beachdb::types
