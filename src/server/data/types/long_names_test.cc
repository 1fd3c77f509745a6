#include "types/long_names.h"

#include <algorithm>
#include <iterator>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include <gtest/gtest.h>

#include "base/try.h"
#include "tests/support/campaign_seeds.h"
#include "types/checker.h"
#include "types/hash/member_table.h"
#include "types/memory_records_test_util.h"
#include "types/sorted_set/sorted_set.h"

namespace beachdb::types {
namespace {

std::string LongJob(const std::string& end) { return std::string(kShortNameSizeMax, 'j') + end; }

// Returns names that begin alike, and differ close to each size at which the layout changes.
std::string NameNearALimit(Random& random, char filler) {
  constexpr std::size_t kAlike[] = {0, 19, 254, 256, 263, 65'502, 65'510, 65'514, 65'514, 65'517};
  std::string name(kAlike[random.Uniform(std::size(kAlike))], filler);
  for (std::uint64_t i = random.Uniform(4); i > 0; --i) name += "x\0\xff"[random.Uniform(3)];
  if (random.OneIn(3)) name.resize(kShortNameSizeMax + 10, filler);
  return name;
}

std::string VerdictOn(MemoryRecords& records, Type type) {
  const Collection collection = records.Open("c", type).value();
  return collection.is_stored() ? CheckCollection(collection).ToString() : "ok";
}

// Adds a member in a command of its own. Its score is 0, and its value is empty.
Status AddOneName(MemoryRecords& records, Type type, const std::string& name) {
  ASSIGN_OR_RETURN(Collection collection, records.Open("c", type));
  if (type == Type::kSortedSet) {
    SortedSet set(collection);
    RETURN_IF_ERROR(set.Add(name, 0));
    return set.Save();
  }
  MemberTable table(std::move(collection));
  RETURN_IF_ERROR(table.Put(name, {}));
  return table.Save();
}

bool HasOneName(MemoryRecords& records, Type type, const std::string& name) {
  Collection collection = records.Open("c", type).value();
  return type == Type::kSortedSet ? SortedSet(collection).Score(name).value().has_value()
                                  : MemberTable(collection).Contains(name).value();
}

constexpr Type kTypesWithNames[] = {Type::kHash, Type::kSet, Type::kSortedSet};

using NamedValues = std::map<std::string, std::string>;

void ChangeTableWithLongNames(MemberTable& table, NamedValues& want, const std::string& name,
                              const std::string& value, bool grows) {
  std::string found = "absent";
  EXPECT_EQ(table.Get(name, found).value(), want.contains(name));
  EXPECT_EQ(found, want.contains(name) ? want[name] : "absent");
  if (grows) {
    EXPECT_EQ(table.Put(name, value).value(), want.insert_or_assign(name, value).second);
  } else {
    EXPECT_EQ(table.Remove(name).value(), want.erase(name) == 1);
    const std::vector<Member> sample = table.Sample(1 + name.size() % 3).value();
    for (const Member& member : sample) {
      EXPECT_EQ(want.erase(member.name), 1u);
      EXPECT_TRUE(table.RemoveExisting(member.name).ok());
    }
  }
  EXPECT_TRUE(table.Save().ok());
}

void RunTableWithLongNames(std::uint64_t seed, Type type) {
  MemoryRecords records(seed);
  NamedValues want;
  for (int step = 0; (step < 150 || !want.empty()) && !testing::Test::HasFailure(); ++step) {
    MemberTable table(records.Open("c", type).value());
    ChangeTableWithLongNames(table, want, NameNearALimit(records.random(), 'x'),
                             type == Type::kHash ? std::to_string(step) : "", step < 150);
    if (step % 30 != 0) continue;
    ASSERT_EQ(VerdictOn(records, type), "ok") << step;
    NamedValues scanned;
    const MemberVisitor collect = [&](std::string_view name, std::string_view value) {
      return scanned.emplace(name, value).second;
    };
    for (std::uint64_t cursor = table.Scan(0, 7, collect).value(); cursor != 0;)
      cursor = table.Scan(cursor, 7, collect).value();
    EXPECT_TRUE(scanned == want) << step;
  }
  EXPECT_EQ(records.all.size(), 1u) << "only the counter of IDs remains";
}

TEST(LongNamesTest, HashesAndSetsBehaveLikeAMap) {
  for (CampaignSeeds seeds(1); const auto seed = seeds.Next();) {
    SCOPED_TRACE("BEACHDB_SEED=" + std::to_string(*seed));
    RunTableWithLongNames(*seed, Type::kHash);
    RunTableWithLongNames(*seed, Type::kSet);
  }
}

// The sweep crosses each change of the length prefix, and the limit of the inline layout.
TEST(LongNamesTest, NamesOfEveryInlineLengthAreFound) {
  for (const Type type : kTypesWithNames) {
    for (std::size_t size = 0; size <= InlineLimits{}.bytes + 1; ++size) {
      SCOPED_TRACE(testing::Message() << "type " << static_cast<int>(type) << ", length " << size);
      MemoryRecords records(1);
      const std::string names[] = {"a", std::string(size, 'n'), "z"};
      for (const std::string& name : names) ASSERT_TRUE(AddOneName(records, type, name).ok());
      ASSERT_EQ(VerdictOn(records, type), "ok");
      for (const std::string& name : names) ASSERT_TRUE(HasOneName(records, type, name));
      ASSERT_FALSE(HasOneName(records, type, names[1] + 'n'));
    }
  }
}

TEST(LongNamesTest, HashValuesOfEveryInlineLengthAreReadAndReplaced) {
  MemoryRecords records(1);
  NamedValues want;
  for (std::size_t size = 0; size <= InlineLimits{}.bytes + 1 && !HasFailure(); ++size) {
    SCOPED_TRACE("length " + std::to_string(size));
    for (const std::string name : {"a", "n", "z"}) {
      MemberTable table(records.Open("c", Type::kHash).value());
      ChangeTableWithLongNames(table, want, name, std::string(name == "n" ? size : 1, 'v'),
                               /*grows=*/true);
    }
    ASSERT_EQ(VerdictOn(records, Type::kHash), "ok");
  }
}

// A sorted set with few scores and similar names, beside an ordered set of its members.
class PlacedKeysModel {
 public:
  PlacedKeysModel(std::uint64_t seed, char filler) : records(seed), filler_(filler) {
    records.has_cache = true;
  }

  Status Step(bool grows) {
    ASSIGN_OR_RETURN(Collection collection, records.Open("c", Type::kSortedSet));
    SortedSet set(collection);
    const Entry entry = {Draw(5) == 0 ? 1 : 0, NextName(collection)};
    ASSIGN_OR_RETURN(const std::uint64_t below,
                     set.CountBelow(SortKey(CodeOfScore(entry.first), entry.second)));
    EXPECT_EQ(static_cast<std::ptrdiff_t>(below),
              std::distance(want.begin(), want.lower_bound(entry)));
    RETURN_IF_ERROR(want.empty() || Draw(10) < (grows ? 9u : 2u) ? Put(set, entry) : Remove(set));
    return set.Save();
  }

  void ExpectExactOrder() {
    ASSERT_EQ(VerdictOn(records, Type::kSortedSet), "ok");
    Collection collection = records.Open("c", Type::kSortedSet).value();
    std::vector<Entry> seen;
    ASSERT_TRUE(SortedSet(collection).Visit(Collecting(seen)).ok());
    EXPECT_TRUE(std::equal(seen.begin(), seen.end(), want.begin(), want.end()));
  }

  using Entry = std::pair<double, std::string>;
  MemoryRecords records;
  std::set<Entry> want;

 private:
  std::uint64_t Draw(std::uint64_t n) { return records.random().Uniform(n); }
  static ScoreVisitor Collecting(std::vector<Entry>& seen) {
    return [&seen](std::string_view member, double score) {
      seen.emplace_back(score, member);
      return true;
    };
  }

  // Some names imitate a key that the index already has, which may be a placed key.
  std::string NextName(const Collection& collection) {
    if (!collection.has_body() || Draw(8) != 0) return NameNearALimit(records.random(), filler_);
    const auto first = records.all.lower_bound(collection.KeyOf(Part::kScores));
    return std::next(first, static_cast<std::ptrdiff_t>(Draw(want.size())))
        ->first.substr(kPartPrefixSize + kScoreSize);
  }

  Status Put(SortedSet& set, const Entry& entry) {
    const auto& [score, name] = entry;
    ASSIGN_OR_RETURN(const std::optional<double> old, set.Score(name));
    EXPECT_EQ(old.has_value(), want.contains({0, name}) || want.contains({1, name}));
    if (old == score) return OkStatus();
    if (old) want.erase({*old, name});
    want.insert(entry);
    return old ? set.Rescore(name, *old, score) : set.Add(name, score);
  }

  Status Remove(SortedSet& set) {
    const std::uint64_t choices[] = {0, want.size() - 1, Draw(want.size())};
    const std::uint64_t rank = choices[Draw(3)];
    const Entry entry =
        want.extract(std::next(want.begin(), static_cast<std::ptrdiff_t>(rank))).value();
    const auto order = static_cast<ScanOrder>(Draw(2));
    if (Draw(3) == 0) return set.RemoveRanks({rank, rank + 1}, order, nullptr);
    if (Draw(2) == 0) {
      EXPECT_TRUE(set.Remove(entry.second).value());
      return OkStatus();
    }
    std::vector<Entry> seen;
    RETURN_IF_ERROR(set.RemoveRanks({rank, rank + 1}, order, Collecting(seen)));
    EXPECT_TRUE(seen == std::vector{entry});
    return OkStatus();
  }

  const char filler_;
};

TEST(LongNamesTest, ASortedSetKeepsItsExactOrder) {
  for (CampaignSeeds seeds(1); const auto seed = seeds.Next();) {
    for (const char filler : {'\0', 'x', '\xff'}) {
      SCOPED_TRACE("BEACHDB_SEED=" + std::to_string(*seed));
      PlacedKeysModel model(*seed, filler);
      for (int step = 0; step < 200 || !model.want.empty(); ++step) {
        ASSERT_EQ(model.Step(step < 200).ToString(), "ok") << step;
        if (step % 50 == 49) model.ExpectExactOrder();
        ASSERT_FALSE(HasFailure()) << step;
      }
      EXPECT_EQ(model.records.all.size(), 1u) << "only the counter of IDs remains";
    }
  }
}

TEST(LongNamesTest, ALongNameFitsBetweenTheLongestShortNames) {
  MemoryRecords records(1);
  const std::string stem(kShortNameSizeMax - 1, 'j');
  std::vector<std::string> names = {stem + "a", stem + "b", stem + "c", stem + "d", stem + "b+"};
  for (const std::string& name : names)
    ASSERT_TRUE(AddOneName(records, Type::kSortedSet, name).ok());
  EXPECT_EQ(VerdictOn(records, Type::kSortedSet), "ok");
  for (const auto& [key, stored] : records.all) EXPECT_LE(key.size(), kMaxKeySize);
  Collection collection = records.Open("c", Type::kSortedSet).value();
  const RankRange ranks = SortedSet(collection).RanksOfNames(stem + "b+", stem + "c").value();
  EXPECT_EQ(ranks.begin, 2u);
  EXPECT_EQ(ranks.end, 3u);
}

TEST(LongNamesTest, JobsThatBeginAlikeAreStoredOnceUnderShortKeys) {
  constexpr int kJobs = 150;
  for (const int step : {1, -1, 67}) {
    SCOPED_TRACE(step);
    MemoryRecords records(1);
    // The run of jobs is between two others.
    for (const char* end : {"0", "9"})
      ASSERT_TRUE(AddOneName(records, Type::kSortedSet, LongJob(end)).ok());
    for (int i = 0; i < kJobs; ++i) {
      const std::string end = std::to_string(2000 + (i * step) % kJobs);
      ASSERT_TRUE(AddOneName(records, Type::kSortedSet, LongJob(end)).ok());
    }
    std::size_t bytes = 0;
    for (const auto& [key, stored] : records.all) {
      EXPECT_LT(key.size(), 320u);
      bytes += key.size() + stored.value.size();
    }
    EXPECT_LT(bytes, (kJobs + 2) * (kShortNameSizeMax + 500));
    EXPECT_EQ(VerdictOn(records, Type::kSortedSet), "ok");
  }
}

TEST(LongNamesTest, OnlyANameThatFitsIntoNoKeyNeedsTheExtension) {
  for (const Type type : kTypesWithNames) {
    MemoryRecords records(1);
    std::string name(type == Type::kSet ? 65'511 : 65'516, 'n');
    ASSERT_TRUE(AddOneName(records, type, name).ok());
    EXPECT_FALSE(HasOneName(records, type, name + 'n'));
    EXPECT_EQ(records.Open("c", type)->metadata.extensions, 0);
    ASSERT_TRUE(AddOneName(records, type, name + 'n').ok());
    EXPECT_EQ(records.Open("c", type)->metadata.extensions, kLongNames);
  }
}

TEST(LongNamesTest, ANameWithTheDigestOfAnotherIsAbsentAndRefused) {
  for (const Type type : kTypesWithNames) {
    MemoryRecords records(1);
    ASSERT_TRUE(AddOneName(records, type, LongJob("1")).ok());
    for (auto& [key, stored] : records.all)
      if (stored.value == LongJob("1")) stored.value = LongJob("2");
    EXPECT_FALSE(HasOneName(records, type, LongJob("1")));
    const Status added = AddOneName(records, type, LongJob("1"));
    ASSERT_FALSE(added.ok());
    EXPECT_EQ(added.error().code(), Code::kNotSupported);
  }
}

TEST(LongNamesTest, AShortNameThatEqualsADigestIsAnotherMember) {
  for (const Type type : kTypesWithNames) {
    MemoryRecords records(1);
    ASSERT_TRUE(AddOneName(records, type, LongJob("1")).ok());
    const std::string digest = DigestOfName(records.Open("c", type).value(), LongJob("1"));
    EXPECT_FALSE(HasOneName(records, type, digest));
    ASSERT_TRUE(AddOneName(records, type, digest).ok());
    EXPECT_EQ(records.Open("c", type)->metadata.count, 2u);
    EXPECT_EQ(VerdictOn(records, type), "ok");
  }
}

TEST(LongNamesTest, TheCheckerReportsEachMissingOrChangedRecord) {
  for (const Type type : {Type::kSet, Type::kSortedSet}) {
    MemoryRecords records(1);
    for (const char* end : {"1", "2"}) ASSERT_TRUE(AddOneName(records, type, LongJob(end)).ok());
    const auto intact = records.all;
    for (const auto& [key, stored] : intact) {
      if (!key.starts_with(kBodyPrefix)) continue;
      records.all[key].value += 'x';
      EXPECT_NE(VerdictOn(records, type), "ok");
      records.all.erase(key);
      EXPECT_NE(VerdictOn(records, type), "ok");
      records.all[key] = stored;
    }
    Collection collection = records.Open("c", type).value();
    if (type == Type::kSortedSet) {
      const auto first = records.all.lower_bound(collection.KeyOf(Part::kScores));
      std::swap(first->second, std::next(first)->second);
      EXPECT_NE(VerdictOn(records, type), "ok") << "two placed keys are swapped";
      records.all = intact;
    }
    ASSERT_TRUE(PutLongName(collection, DigestOfName(collection, LongJob("3")), LongJob("3")).ok());
    EXPECT_NE(VerdictOn(records, type), "ok") << "a name has no member";
  }
}

}  // namespace
}  // namespace beachdb::types
