#include "types/sorted_set/sorted_set.h"

#include <algorithm>
#include <cmath>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include <gtest/gtest.h>

#include "base/try.h"
#include "tests/support/campaign_seeds.h"
#include "types/memory_records_test_util.h"

namespace beachdb::types {
namespace {

using ScoredName = std::pair<double, std::string>;

// Runs one command on the sorted set "z", and saves it.
Status ChangeSortedSet(MemoryRecords& records, const std::function<Status(SortedSet&)>& change) {
  ASSIGN_OR_RETURN(Collection collection, records.Open("z", Type::kSortedSet));
  SortedSet set(collection);
  RETURN_IF_ERROR(change(set));
  return set.Save();
}

Status CheckStoredSortedSet(MemoryRecords& records) {
  ASSIGN_OR_RETURN(const Collection collection, records.Open("z", Type::kSortedSet));
  return CheckSortedSet(collection);
}

ScoreVisitor AppendingTo(std::vector<ScoredName>& out) {
  return [&out](std::string_view member, double score) {
    out.emplace_back(score, member);
    return true;
  };
}

// A sorted set beside a sorted vector of its members.
class SortedSetModel {
 public:
  SortedSetModel(std::uint64_t seed, InlineLimits limits, std::size_t prefix_size)
      : records(seed, limits), prefix_(prefix_size, '\xff') {
    records.has_cache = true;
  }

  Status Step(SortedSet& set, std::uint64_t put_percent) {
    if (Draw(20) == 0) records.cache.Clear();
    const std::uint64_t choice = Draw(100);
    if (choice < put_percent || sorted.empty()) return Put(set);
    if (choice % 4 == 0) return Read(set);
    if (choice % 4 == 1) return RemoveRange(set, put_percent > 50 ? 3 : 70);
    const std::size_t rank = RandomBegin(1);
    ASSIGN_OR_RETURN(const bool removed, set.Remove(sorted[rank].second));
    EXPECT_TRUE(removed);
    Forget({rank, rank + 1});
    return OkStatus();
  }

  MemoryRecords records;
  std::vector<ScoredName> sorted;

 private:
  std::uint64_t Draw(std::uint64_t n) { return records.random().Uniform(n); }
  auto At(std::uint64_t rank) { return sorted.begin() + static_cast<std::ptrdiff_t>(rank); }
  std::uint64_t RankOf(const ScoredName& entry) {
    return static_cast<std::uint64_t>(std::lower_bound(sorted.begin(), sorted.end(), entry) -
                                      sorted.begin());
  }
  // Prefers both ends of the set.
  std::uint64_t RandomBegin(std::uint64_t count) {
    const std::uint64_t last = sorted.size() - count;
    return Draw(2) == 0 ? Draw(last + 1) : Draw(2) * last;
  }
  RankRange RandomRanks(std::uint64_t max_count) {
    const std::uint64_t count = 1 + Draw(std::min<std::uint64_t>(max_count, sorted.size()));
    const std::uint64_t begin = RandomBegin(count);
    return {begin, begin + count};
  }
  ScoredName RandomEntry() {
    const double scores[] = {0, static_cast<double>(Draw(40)) / 4 - 5, ++clock_, -clock_,
                             Draw(2) == 0 ? HUGE_VAL : -HUGE_VAL};
    return {scores[Draw(Draw(200) == 0 ? 5 : 4)], prefix_ + std::to_string(Draw(3000))};
  }
  std::vector<ScoredName> Expected(RankRange ranks, ScanOrder order) {
    std::vector<ScoredName> expected(At(ranks.begin), At(ranks.begin + ranks.size()));
    if (order == ScanOrder::kReverse) std::reverse(expected.begin(), expected.end());
    return expected;
  }
  void Forget(RankRange ranks) {
    for (auto entry = At(ranks.begin); entry != At(ranks.end); ++entry)
      scores_.erase(entry->second);
    sorted.erase(At(ranks.begin), At(ranks.end));
  }

  Status Put(SortedSet& set) {
    const ScoredName entry = RandomEntry();
    const auto& [score, name] = entry;
    ASSIGN_OR_RETURN(const std::optional<double> old, set.Score(name));
    EXPECT_TRUE(scores_.contains(name) ? old == scores_[name] : !old);
    if (old == score) return OkStatus();
    if (old) sorted.erase(At(RankOf({*old, name})));
    sorted.insert(At(RankOf(entry)), entry);
    scores_[name] = score;
    return old ? set.Rescore(name, *old, score) : set.Add(name, score);
  }

  Status RemoveRange(SortedSet& set, std::uint64_t max_count) {
    const RankRange ranks = RandomRanks(max_count);
    const auto order = static_cast<ScanOrder>(Draw(2));
    std::vector<ScoredName> seen;
    RETURN_IF_ERROR(set.RemoveRanks(ranks, order, AppendingTo(seen)));
    EXPECT_TRUE(seen == Expected(ranks, order));
    Forget(ranks);
    return OkStatus();
  }

  Status Read(SortedSet& set) {
    const auto order = static_cast<ScanOrder>(Draw(2));
    RankRange ranks = RandomRanks(20);
    std::vector<ScoredName> seen;
    RETURN_IF_ERROR(set.VisitRanks(ranks, order, AppendingTo(seen)));
    EXPECT_TRUE(seen == Expected(ranks, order));

    const ScoredName from = RandomEntry();
    const ScoredName to = sorted[ranks.end - 1];
    const SortKeyRange range = {SortKey(CodeOfScore(from.first), from.second),
                                SortKey(CodeOfScore(to.first), to.second)};
    ranks = {RankOf(from), RankOf(to)};
    ASSIGN_OR_RETURN(const std::uint64_t below, set.CountBelow(range.from));
    EXPECT_EQ(below, ranks.begin);
    seen.clear();
    RETURN_IF_ERROR(set.VisitRange(range, order, AppendingTo(seen)));
    EXPECT_TRUE(seen == Expected(ranks, order));
    return OkStatus();
  }

  const std::string prefix_;
  std::map<std::string, double> scores_;
  double clock_ = 0;
};

void GrowAndShrinkSortedSet(std::uint64_t seed, InlineLimits limits, std::size_t prefix_size) {
  const std::size_t largest_size = CampaignSeeds::IsCampaign() ? 1500 : 300;
  SortedSetModel model(seed, limits, prefix_size);
  bool grows = true;
  for (int step = 0; grows || !model.sorted.empty(); ++step) {
    const auto change = [&](SortedSet& set) { return model.Step(set, grows ? 85 : 30); };
    ASSERT_EQ(ChangeSortedSet(model.records, change).ToString(), "ok") << step;
    ASSERT_FALSE(testing::Test::HasFailure()) << step;
    grows = grows && model.sorted.size() < largest_size;
    if (model.sorted.empty() || step % (grows ? 100 : 10) != 0) continue;
    ASSERT_EQ(CheckStoredSortedSet(model.records).ToString(), "ok") << step;
    if (limits.elements == 0) {
      ASSERT_LT(model.records.all["z"].value.size(), 800u);
    }
  }
  EXPECT_EQ(model.records.all.size(), 1u) << "only the counter of IDs remains";
}

TEST(SortedSetTest, BehavesLikeASortedVector) {
  for (CampaignSeeds seeds(1); const auto seed = seeds.Next();) {
    SCOPED_TRACE("BEACHDB_SEED=" + std::to_string(*seed));
    ASSERT_NO_FATAL_FAILURE(GrowAndShrinkSortedSet(*seed, {}, 0));
    ASSERT_NO_FATAL_FAILURE(GrowAndShrinkSortedSet(*seed, {0, 0}, 1000));
  }
}

// Fills the set with members whose scores are their ranks.
Status FillSortedSet(MemoryRecords& records, int count) {
  return ChangeSortedSet(records, [&](SortedSet& set) -> Status {
    for (int i = 0; i < count; ++i) RETURN_IF_ERROR(set.Add(std::to_string(i), i));
    return OkStatus();
  });
}

TEST(SortedSetTest, RanksAndPopsTouchFewRecordsAndAQueueLeavesNoNodes) {
  constexpr int kMembers = 3200;  // The tree of this set does not fit into the head.
  MemoryRecords records(1);
  ASSERT_TRUE(FillSortedSet(records, kMembers).ok());
  ASSERT_GT(records.all.size(), 2u * kMembers + 3);
  const auto accesses_of = [&](const std::function<Status(SortedSet&)>& change) {
    records.accesses = 0;
    EXPECT_EQ(ChangeSortedSet(records, change).ToString(), "ok");
    return records.accesses;
  };
  std::vector<ScoredName> seen;
  EXPECT_LT(accesses_of([&](SortedSet& set) {
              return set.VisitRanks({2000, 2001}, ScanOrder::kForward, AppendingTo(seen));
            }),
            110u);
  EXPECT_EQ(seen.at(0).second, "2000");
  const auto pop = [](std::uint64_t count) {
    return [=](SortedSet& set) {
      return set.RemoveRanks({0, count}, ScanOrder::kForward, nullptr);
    };
  };
  accesses_of(pop(1));
  EXPECT_EQ(accesses_of(pop(1)), 7u) << "a node, two sort keys, two deletes and the head";
  records.has_cache = true;
  const auto add = [](SortedSet& set) { return set.Add("new", 1000.5); };
  const auto remove = [](SortedSet& set) -> Status {
    RETURN_IF_ERROR(set.Remove("new"));
    return OkStatus();
  };
  accesses_of(add);
  EXPECT_EQ(accesses_of(remove), 4u) << "the member, two deletes and the head, but no node";
  EXPECT_EQ(accesses_of(add), 3u);
  accesses_of(remove);
  accesses_of(pop(kMembers - 12));
  EXPECT_EQ(records.all.size(), 2u * 10 + 3) << "the members, head, owner and counter remain";
  EXPECT_EQ(CheckStoredSortedSet(records).ToString(), "ok");
}

TEST(SortedSetTest, DescendingScoresSplitNoBucket) {
  constexpr int kMembers = 3200;
  MemoryRecords records(1);
  records.has_cache = true;
  const auto fill = [](SortedSet& set) -> Status {
    for (int i = kMembers; i > 0; --i) RETURN_IF_ERROR(set.Add(std::to_string(i), i));
    return OkStatus();
  };
  ASSERT_EQ(ChangeSortedSet(records, fill).ToString(), "ok");
  EXPECT_LT(records.accesses, 5u * kMembers / 2) << "a split reads half a bucket";
  EXPECT_EQ(CheckStoredSortedSet(records).ToString(), "ok");
}

TEST(SortedSetTest, ReadsOfASnapshotShareTheirNodes) {
  MemoryRecords records(1);
  ASSERT_TRUE(FillSortedSet(records, 3200).ok());
  records.has_cache = records.is_frozen = true;
  const auto accesses_of_rank = [&](std::uint64_t rank) {
    Collection collection = *records.Open("z", Type::kSortedSet);
    SortedSet set(collection);
    records.accesses = 0;
    std::vector<ScoredName> seen;
    EXPECT_TRUE(set.VisitRanks({rank, rank + 1}, ScanOrder::kForward, AppendingTo(seen)).ok());
    EXPECT_EQ(seen.at(0).second, std::to_string(rank));
    return records.accesses;
  };
  const std::uint64_t first = accesses_of_rank(2000);
  EXPECT_EQ(accesses_of_rank(2000), first - 2) << "the two records of a node are not read again";
}

TEST(SortedSetTest, ARunOfPopsSharesItsScansAndNodes) {
  for (const ScanOrder order : {ScanOrder::kForward, ScanOrder::kReverse}) {
    MemoryRecords records(1);
    records.has_cache = true;
    ASSERT_TRUE(FillSortedSet(records, 3200).ok());
    records.cache.Clear();
    records.accesses = records.scans = 0;
    std::vector<ScoredName> seen;
    for (int i = 0; i < 200; ++i) {
      ASSERT_TRUE(ChangeSortedSet(records, [&](SortedSet& set) {
                    const std::uint64_t rank = order == ScanOrder::kForward ? 0 : set.size() - 1;
                    return set.RemoveRanks({rank, rank + 1}, order, AppendingTo(seen));
                  }).ok());
      ASSERT_EQ(seen.back().first, order == ScanOrder::kForward ? i : 3199 - i);
    }
    EXPECT_LE(records.scans, 12u);
    EXPECT_LT(records.accesses, 200u * 11 / 2)
        << "a pop reads a key, deletes two and writes the head";
    EXPECT_EQ(CheckStoredSortedSet(records).ToString(), "ok");
  }
}

// Most changes are at the end from which the pops take, so they concern the lookahead.
TEST(SortedSetTest, PopsSeeTheChangesBetweenThem) {
  for (CampaignSeeds seeds(2); const auto seed = seeds.Next();) {
    SCOPED_TRACE("BEACHDB_SEED=" + std::to_string(*seed));
    MemoryRecords records(*seed, {0, 0});
    records.has_cache = true;
    Random& random = records.random();
    ASSERT_TRUE(FillSortedSet(records, 700).ok());
    std::vector<ScoredName> sorted;
    for (int i = 0; i < 700; ++i) sorted.emplace_back(i, std::to_string(i));
    bool forward = true;
    for (int step = 0; sorted.size() > 20; ++step) {
      forward = forward != random.OneIn(40);
      const std::uint64_t choice = random.Uniform(16), depth = choice < 3 ? random.Uniform(12) : 0;
      const std::uint64_t rank = forward ? depth : sorted.size() - 1 - depth;
      const auto at = sorted.begin() + static_cast<std::ptrdiff_t>(rank);
      const ScoredName member = *at, added = {member.first, "new" + std::to_string(step)};
      std::vector<ScoredName> seen;
      const ScanOrder order = forward ? ScanOrder::kForward : ScanOrder::kReverse;
      const auto change = [&](SortedSet& set) -> Status {
        if (choice == 0) return set.Add(added.second, added.first);
        if (choice > 1) return set.RemoveRanks({rank, rank + 1}, order, AppendingTo(seen));
        RETURN_IF_ERROR(set.Remove(member.second));
        return OkStatus();
      };
      ASSERT_TRUE(ChangeSortedSet(records, change).ok()) << step;
      ASSERT_TRUE(choice <= 1 || seen == std::vector{member}) << step;
      choice == 0 ? sorted.insert(std::lower_bound(sorted.begin(), sorted.end(), added), added)
                  : sorted.erase(at);
    }
    EXPECT_EQ(CheckStoredSortedSet(records).ToString(), "ok");
  }
}

TEST(SortedSetTest, TheMemberAtEitherEndNeedsNoScanInEitherOrder) {
  MemoryRecords records(1, {0, 0});
  ASSERT_TRUE(FillSortedSet(records, 5).ok());
  Collection collection = records.Open("z", Type::kSortedSet).value();
  SortedSet set(collection);
  records.scans = 0;
  std::vector<ScoredName> seen;
  ASSERT_TRUE(set.VisitRanks({0, 1}, ScanOrder::kReverse, AppendingTo(seen)).ok());
  ASSERT_TRUE(set.VisitRanks({4, 5}, ScanOrder::kForward, AppendingTo(seen)).ok());
  EXPECT_EQ(seen, (std::vector<ScoredName>{{0, "0"}, {4, "4"}}));
  EXPECT_EQ(records.scans, 0u);
}

TEST(SortedSetTest, MembersThatShareTheCutKeyInTheHeadHaveTheirOwnRanks) {
  MemoryRecords records(1, {0, 0});
  Collection collection(records, "z", Type::kSortedSet);
  SortedSet set(collection);
  const std::string prefix(100, 'p');  // The head stores only 72 bytes of a sort key.
  for (const char last : {'a', 'b', 'c'}) ASSERT_TRUE(set.Add(prefix + last, 1).ok());
  std::uint64_t rank = 0;
  for (const char last : {'a', 'b', 'c', 'd'})
    EXPECT_EQ(set.CountBelow(SortKey(CodeOfScore(1), prefix + last)).value(), rank++) << last;
}

// Counts the deleted records that the scans of an LSM-tree would have to pass.
class TombstoneCounter final : public MemoryRecords {
 public:
  TombstoneCounter() : MemoryRecords(1, {0, 0}) {}

  Status Scan(std::string_view from, std::string_view to, ScanOrder order,
              const RecordVisitor& visit) override {
    std::string bounds[] = {std::string(from), std::string(to)};
    RETURN_IF_ERROR(MemoryRecords::Scan(from, to, order, [&](const Record& record) -> Result<bool> {
      ASSIGN_OR_RETURN(const bool wants_more, visit(record));
      if (!wants_more) bounds[order == ScanOrder::kForward ? 1 : 0] = record.key;
      return wants_more;
    }));
    passed += std::distance(deleted_.lower_bound(bounds[0]), deleted_.lower_bound(bounds[1]));
    return OkStatus();
  }
  Status Delete(std::string_view key) override {
    deleted_.emplace(key);
    return MemoryRecords::Delete(key);
  }

  std::ptrdiff_t passed = 0;

 private:
  std::set<std::string> deleted_;
};

TEST(SortedSetTest, PopsDoNotPassTheTombstonesOfEarlierPops) {
  // Each round adds two members with the time plus an offset as their scores, and pops two.
  const struct {
    const char* use;
    double offset;
    ScanOrder order;
  } kUses[] = {{"queue", 0, ScanOrder::kForward},
               {"urgent jobs before a backlog", -1e6, ScanOrder::kForward},
               {"stack", 0, ScanOrder::kReverse}};
  for (const auto& [use, offset, order] : kUses) {
    SCOPED_TRACE(use);
    TombstoneCounter records;
    Collection collection(records, "z", Type::kSortedSet);
    SortedSet set(collection);
    for (int time = 0; time < 300; ++time) {
      ASSERT_TRUE(set.Add(std::to_string(time), time + (time < 100 ? 0 : offset)).ok());
      if (time < 10 || time % 2 == 0) continue;
      records.passed = 0;
      for (int pops = 0; pops < 2; ++pops) {
        const std::uint64_t rank = order == ScanOrder::kForward ? 0 : set.size() - 1;
        ASSERT_TRUE(set.RemoveRanks({rank, rank + 1}, order, nullptr).ok());
      }
      ASSERT_LE(records.passed, 40) << time;
    }
    ASSERT_TRUE(set.Save().ok());
    EXPECT_EQ(CheckSortedSet(collection).ToString(), "ok");
  }
}

TEST(SortedSetTest, TheCheckerReportsEachMissingOrChangedRecord) {
  MemoryRecords records(1, {0, 0});
  ASSERT_TRUE(FillSortedSet(records, 5).ok());
  const auto intact = records.all;
  for (const auto& [key, stored] : intact) {
    if (!key.starts_with(kBodyPrefix)) continue;
    records.all[key].value += 'x';
    EXPECT_FALSE(CheckStoredSortedSet(records).ok());
    records.all.erase(key);
    EXPECT_FALSE(CheckStoredSortedSet(records).ok());
    records.all[key] = stored;
  }
}

TEST(SortedSetTest, ATruncatedHeadIsReportedAsDamage) {
  for (const InlineLimits limits : {InlineLimits{}, InlineLimits{0, 0}}) {
    MemoryRecords records(1, limits);
    ASSERT_TRUE(FillSortedSet(records, 5).ok());
    Collection collection = records.Open("z", Type::kSortedSet).value();
    while (!collection.metadata.payload.empty()) {
      collection.metadata.payload.pop_back();
      EXPECT_FALSE(CheckSortedSet(collection).ok());
      EXPECT_FALSE(SortedSet(collection).RemoveRanks({1, 2}, ScanOrder::kForward, nullptr).ok());
    }
  }
}

}  // namespace
}  // namespace beachdb::types
