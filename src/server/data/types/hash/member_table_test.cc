#include "types/hash/member_table.h"

#include <algorithm>
#include <map>
#include <set>
#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "tests/support/campaign_seeds.h"
#include "types/hash/hash.h"
#include "types/memory_records_test_util.h"
#include "types/set/set.h"

namespace beachdb::types {
namespace {

using Pairs = std::map<std::string, std::string>;

// Counts the tombstones that scans would pass in an engine that never compacts.
class TombstoneRecords final : public MemoryRecords {
 public:
  using MemoryRecords::MemoryRecords;

  MemberTable Open(Type type) { return MemberTable(MemoryRecords::Open("t", type).value()); }

  Status Scan(std::string_view from, std::string_view to, ScanOrder order,
              const RecordVisitor& visit) override {
    std::string end(to);
    Status status = MemoryRecords::Scan(from, to, order, [&](const Record& record) {
      Result<bool> wants_more = visit(record);
      if (wants_more.ok() && !wants_more.value()) end = record.key;
      return wants_more;
    });
    passed += static_cast<std::uint64_t>(
        std::distance(tombstones_.lower_bound(std::string(from)), tombstones_.lower_bound(end)));
    return status;
  }
  Status Put(const Record& record) override {
    tombstones_.erase(std::string(record.key));
    return MemoryRecords::Put(record);
  }
  Status Delete(std::string_view key) override {
    tombstones_.emplace(key);
    return MemoryRecords::Delete(key);
  }

  std::uint64_t passed = 0;

 private:
  std::set<std::string> tombstones_;
};

MemberTable FilledTable(TombstoneRecords& records, Type type, int count) {
  MemberTable table = records.Open(type);
  for (int i = 0; i < count; ++i) EXPECT_TRUE(table.PutNew(std::to_string(i), "").ok());
  EXPECT_TRUE(table.Save().ok());
  return table;
}

std::vector<std::string> NamesOf(const MemberTable& table) {
  std::vector<std::string> names;
  const Status status = table.VisitPairs([&](std::string_view name, std::string_view) {
    names.emplace_back(name);
    return true;
  });
  EXPECT_TRUE(status.ok());
  return names;
}

std::string PopOne(MemberTable& table) {
  std::string name = table.Sample(1).value().at(0).name;
  EXPECT_TRUE(table.RemoveExisting(name).ok());
  EXPECT_TRUE(table.Save().ok());
  return name;
}

void ExpectTableHolds(const MemberTable& table, const Pairs& want) {
  const Status status = table.Check();
  ASSERT_TRUE(status.ok()) << status.error().message();
  ASSERT_EQ(table.size(), want.size());
  Pairs scanned;
  const MemberVisitor collect = [&](std::string_view name, std::string_view value) {
    EXPECT_TRUE(scanned.emplace(name, value).second);
    return true;
  };
  for (std::uint64_t cursor = table.Scan(0, 7, collect).value(); cursor != 0;)
    cursor = table.Scan(cursor, 7, collect).value();
  EXPECT_TRUE(scanned == want);
}

void RunTableModel(std::uint64_t seed, Type type, InlineLimits limits) {
  TombstoneRecords records(seed, limits);
  Random random(seed);
  Pairs want;
  for (int step = 0; step < 400 && !testing::Test::HasFailure(); ++step) {
    MemberTable table = records.Open(type);
    const std::string name = (random.OneIn(2) ? "m" : "") + std::to_string(random.Uniform(40));
    const bool grows = step % 200 < 120;
    if (random.Uniform(10) < (grows ? 8u : 2u)) {
      const std::string value(type == Type::kHash ? random.Uniform(140) : 0, 'v');
      EXPECT_EQ(table.Put(name, value).value(), want.insert_or_assign(name, value).second);
    } else if (grows || random.OneIn(2)) {
      std::string value;
      EXPECT_EQ(table.Get(name, value).value(), want.contains(name));
      EXPECT_EQ(value, want.contains(name) ? want[name] : "");
      EXPECT_EQ(table.Remove(name).value(), want.erase(name) == 1);
    } else {
      const std::uint64_t count = random.Uniform(4);
      const std::vector<Member> sample = table.Sample(count).value();
      EXPECT_EQ(sample.size(), std::min<std::uint64_t>(count, want.size()));
      for (const Member& member : sample) {
        EXPECT_EQ(want.erase(member.name), 1u);
        ASSERT_TRUE(table.RemoveExisting(member.name).ok());
      }
    }
    ASSERT_TRUE(table.Save().ok());
    if (step % 20 == 0) ExpectTableHolds(records.Open(type), want);
  }
  ASSERT_TRUE(records.Open(type).Clear().ok());
  EXPECT_EQ(records.all.size(), records.all.count(kLastIdKey));
}

TEST(MemberTableTest, HashesAndSetsBehaveLikeAMap) {
  for (CampaignSeeds seeds(1); const auto seed = seeds.Next();) {
    SCOPED_TRACE("BEACHDB_SEED=" + std::to_string(*seed));
    for (const InlineLimits limits : {InlineLimits{0, 0}, {12, 600}, {128, 1 << 20}}) {
      RunTableModel(*seed, Type::kHash, limits);
      RunTableModel(*seed, Type::kSet, limits);
    }
  }
}

TEST(MemberTableTest, APackedHashKeepsInsertionOrder) {
  TombstoneRecords records(1);
  MemberTable hash = records.Open(Type::kHash);
  for (const char* field : {"b", "2", "1", "b"}) ASSERT_TRUE(hash.Put(field, "xy").ok());
  EXPECT_EQ(hash.collection().metadata.payload, "\1b\2xy\0012\2xy\0011\2xy");
}

TEST(MemberTableTest, AReplacedValueDoesNotCountAgainstTheInlineSize) {
  TombstoneRecords records(1, {.elements = 1, .bytes = 5});
  MemberTable hash = records.Open(Type::kHash);
  for (const char* value : {"ab", "cd"}) {
    ASSERT_TRUE(hash.Put("f", value).ok());
    EXPECT_FALSE(hash.collection().has_body()) << value;
  }
  ASSERT_TRUE(hash.Put("f", "efg").ok());
  EXPECT_TRUE(hash.collection().has_body());
  ExpectTableHolds(hash, {{"f", "efg"}});
}

TEST(MemberTableTest, APackedSetStartsWithItsIntegersInNumericOrder) {
  TombstoneRecords records(1);
  MemberTable set = records.Open(Type::kSet);
  for (const char* name : {"10", "b", "-3", "07", "-0", "9", "0"})
    ASSERT_TRUE(set.Put(name, "").ok());
  EXPECT_EQ(NamesOf(set), (std::vector<std::string>{"-3", "0", "9", "10", "b", "07", "-0"}));
}

TEST(MemberTableTest, PopsFromAPoolPassFewTombstones) {
  constexpr int kPops = 1500;
  TombstoneRecords records(1, {0, 0});
  MemberTable set = FilledTable(records, Type::kSet, 30);
  for (int i = 0; i < kPops; ++i) {
    ASSERT_TRUE(set.PutNew("new" + std::to_string(i), "").ok());
    PopOne(set);
  }
  // Without generations, the average would exceed 100.
  EXPECT_LT(records.passed / kPops, 40u);
  EXPECT_TRUE(CheckSet(set.collection()).ok());
}

TEST(MemberTableTest, ADrainedSetStaysCompleteWhileItsMembersMove) {
  constexpr int kMembers = 800;
  TombstoneRecords records(1);
  MemberTable set = FilledTable(records, Type::kSet, kMembers);
  Pairs want;
  for (const std::string& name : NamesOf(set)) want[name] = "";
  int steps_during_a_move = 0;
  while (!want.empty()) {
    ASSERT_EQ(want.erase(PopOne(set)), 1u);
    const std::string& payload = set.collection().metadata.payload;
    if (payload.empty() || LoadFixed32(payload.data() + 4) == 0) continue;
    ++steps_during_a_move;
    ExpectTableHolds(set, want);
  }
  EXPECT_GT(steps_during_a_move, 1);
  EXPECT_LT(records.passed / kMembers, 20u);
}

TEST(MemberTableTest, RandomMembersAreNearlyUniformAndCheap) {
  constexpr int kMembers = 40, kDrawsPerMember = 100;
  TombstoneRecords records(1, {0, 0});
  const MemberTable set = FilledTable(records, Type::kSet, kMembers);
  records.accesses = 0;
  std::map<std::string, int> draws;
  for (int i = 0; i < kMembers * kDrawsPerMember; ++i) ++draws[set.Sample(1).value().at(0).name];
  EXPECT_LT(records.accesses / (kMembers * kDrawsPerMember), 8u);
  for (const std::string& name : NamesOf(set)) {
    EXPECT_GT(draws[name], kDrawsPerMember / 2) << name;
    EXPECT_LT(draws[name], kDrawsPerMember * 3 / 2) << name;
  }
}

TEST(MemberTableTest, ASampleHasDistinctMembers) {
  TombstoneRecords records(1);
  const MemberTable set = FilledTable(records, Type::kSet, 300);
  for (const std::size_t count : {2u, 17u, 100u, 299u, 300u}) {
    std::set<std::string> names;
    const std::vector<Member> sample = set.Sample(count).value();
    for (const Member& member : sample) names.insert(member.name);
    EXPECT_EQ(names.size(), count);
  }
}

TEST(MemberTableTest, DamageIsReported) {
  const struct {
    const char* damage;
    Type type;
    int members;
    void (*apply)(Collection&);
  } kCases[] = {
      {"truncated payload", Type::kHash, 3, [](Collection& c) { c.metadata.payload.pop_back(); }},
      {"wrong packed count", Type::kSet, 3, [](Collection& c) { --c.metadata.count; }},
      {"repeated member", Type::kSet, 2, [](Collection& c) { c.metadata.payload = "\1x\1x"; }},
      {"wrong order", Type::kSet, 2, [](Collection& c) { c.metadata.payload = "\1x\0011"; }},
      {"wrong body count", Type::kHash, 130, [](Collection& c) { ++c.metadata.count; }},
      {"wrong seed", Type::kSet, 130, [](Collection& c) { ++c.metadata.seed; }},
      {"wrong generation", Type::kSet, 130,
       [](Collection& c) { c.metadata.payload.assign(12, 1); }},
      {"payload beside a body", Type::kHash, 130, [](Collection& c) { c.metadata.payload = "x"; }},
      {"stray record", Type::kHash, 130,
       [](Collection& c) { ASSERT_TRUE(c.Put(c.KeyOf(Part::kScores), "").ok()); }},
  };
  for (const auto& c : kCases) {
    SCOPED_TRACE(c.damage);
    TombstoneRecords records(1);
    Collection collection = FilledTable(records, c.type, c.members).collection();
    c.apply(collection);
    const Status status = c.type == Type::kSet ? CheckSet(collection) : CheckHash(collection);
    ASSERT_FALSE(status.ok());
    EXPECT_EQ(status.error().code(), Code::kCorruption);
  }
}

}  // namespace
}  // namespace beachdb::types
