#include "types/hash/hash.h"

#include <algorithm>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include <gtest/gtest.h>

#include "tests/support/campaign_seeds.h"
#include "types/memory_records_test_util.h"

namespace beachdb::types::hash_test {
namespace {

// Maps each field to its value and its expiry time.
using Fields = std::map<std::string, std::pair<std::string, std::uint64_t>>;

Hash OpenAt(MemoryRecords& records, std::uint64_t now_ms, TtlHold hold = TtlHold::kRelease) {
  return Hash::Open(records.Open("h", Type::kHash).value(), {.now_ms = now_ms, .hold = hold})
      .value();
}

// Stores the fields 0 to count - 1. Field i expires at time_of(i).
template <typename TimeOf>
void Fill(MemoryRecords& records, std::uint64_t count, TimeOf time_of) {
  Hash hash = OpenAt(records, 0);
  for (std::uint64_t i = 0; i < count; ++i)
    ASSERT_TRUE(hash.Put(std::to_string(i), "v", time_of(i)).ok());
  ASSERT_TRUE(hash.Save().ok());
}

bool HasCleanupBy(const MemoryRecords& records, std::uint64_t id, std::uint64_t ms) {
  return std::any_of(
      records.all.lower_bound(CleanupKey(0, 0)), records.all.lower_bound(CleanupKey(ms + 1, 0)),
      [id](const auto& request) { return request.first.ends_with(CleanupKey(0, id).substr(11)); });
}

class HashModel {
 public:
  explicit HashModel(std::uint64_t seed)
      : random_(seed), records_(seed), names_(seed % 2 == 0 ? 6 : 300) {
    records_.has_cache = seed % 4 < 2;
  }

  void Step() {
    if (random_.OneIn(10)) now_ms_ += random_.Uniform(random_.OneIn(40) ? 3000 : 40);
    std::erase_if(model_, [this](const auto& field) {
      return field.second.second != 0 && field.second.second <= now_ms_;
    });
    Hash hash = OpenAt(records_, now_ms_);
    for (std::uint64_t left = 1 + random_.Uniform(6); left > 0; --left) Change(hash);
    if (random_.OneIn(30)) Compare(hash);
    ASSERT_TRUE(hash.Save().ok());
    ASSERT_EQ(records_.all.contains("h"), !model_.empty());
    if (hash.ttls().count > 0) {
      ASSERT_TRUE(HasCleanupBy(records_, hash.collection().metadata.id, hash.ttls().earliest_ms));
    }
    if (!model_.empty() && random_.OneIn(30)) {
      const Status checked = CheckHash(records_.Open("h", Type::kHash).value());
      ASSERT_TRUE(checked.ok()) << checked.ToString();
    }
  }

 private:
  void Change(Hash& hash) {
    const std::string name = std::to_string(random_.Uniform(names_));
    const std::uint64_t ms =
        random_.OneIn(5) ? 0 : now_ms_ + 1 + random_.Uniform(random_.OneIn(3) ? 3 : 2000);
    const bool exists = model_.contains(name);
    const std::optional<FieldTtl> ttl = hash.TtlOf(name).value();
    ASSERT_EQ(ttl.has_value(), exists);
    ASSERT_EQ(hash.Contains(name).value(), exists);
    std::string value;
    ASSERT_EQ(hash.Get(name, value).value(), exists);
    if (ttl) {
      ASSERT_EQ(std::pair(value, ttl->expires_at_ms), model_[name]);
    }
    const std::uint64_t kind = random_.Uniform(200);
    if (kind < 120) {
      const bool keeps = kind < 20;
      value = std::to_string(random_.Uniform(1000));
      ASSERT_EQ(hash.Put(name, value, keeps ? Hash::kKeepTtl : ms).value(), !exists);
      model_[name] = {value, keeps ? model_[name].second : ms};
    } else if (kind < 160 && ttl) {
      ASSERT_TRUE(hash.SetExpiry(name, *ttl, ms).ok());
      model_[name].second = ms;
    } else if (kind < 199) {
      ASSERT_EQ(hash.Remove(name).value(), exists);
      model_.erase(name);
    } else {
      ASSERT_TRUE(hash.Reclaim().ok());
    }
    ASSERT_EQ(hash.Count().value(), model_.size());
  }

  void Compare(Hash& hash) {
    Fields visited;
    ASSERT_TRUE(
        hash.VisitFields([&](std::string_view name, std::string_view value, std::uint64_t ms) {
              return visited.emplace(name, std::pair(std::string(value), ms)).second;
            })
            .ok());
    ASSERT_EQ(visited, model_);
    std::uint64_t next_ms = 0;
    for (const auto& [name, field] : model_) {
      if (field.second != 0 && (next_ms == 0 || field.second < next_ms)) next_ms = field.second;
    }
    EXPECT_EQ(hash.NextExpiry().value(), next_ms);

    std::size_t seen = 0;
    const MemberVisitor count_live = [&](std::string_view name, std::string_view /*value*/) {
      EXPECT_TRUE(model_.contains(std::string(name)));
      ++seen;
      return true;
    };
    std::uint64_t cursor = 0;
    do {
      cursor = hash.Scan(cursor, 20, count_live).value();
    } while (cursor != 0);
    ASSERT_TRUE(hash.VisitPairs(count_live).ok());
    EXPECT_EQ(std::exchange(seen, 0), 2 * model_.size());
    if (model_.empty()) return;
    const std::size_t wanted = 1 + random_.Uniform(random_.OneIn(2) ? 3 : 300);
    ASSERT_TRUE(hash.SampleWithRepeats(wanted, count_live).ok());
    EXPECT_EQ(seen, wanted);
    const std::vector<Member> sample = hash.Sample(wanted).value();
    std::set<std::string> distinct;
    for (const Member& field : sample) {
      if (model_.contains(field.name)) distinct.insert(field.name);
    }
    EXPECT_EQ(sample.size(), std::min(wanted, model_.size()));
    EXPECT_EQ(distinct.size(), sample.size());
  }

  Random random_;
  MemoryRecords records_;
  const std::uint64_t names_;
  Fields model_;
  std::uint64_t now_ms_ = 1000;
};

TEST(HashTest, RandomChangesMatchAModel) {
  CampaignSeeds seeds(4);
  while (const auto seed = HasFailure() ? std::nullopt : seeds.Next()) {
    SCOPED_TRACE("replay: BEACHDB_SEED=" + std::to_string(*seed));
    HashModel model(*seed);
    for (int i = 0; i < 1000 && !HasFailure(); ++i) model.Step();
  }
}

TEST(HashTest, CountingIsCheapAndReclaimingIsBoundedAfterManyFieldsHaveExpired) {
  constexpr std::uint64_t kFields = 3000;
  for (const std::uint64_t times : {std::uint64_t{1}, kFields}) {
    MemoryRecords records(1);
    Fill(records, kFields, [&](std::uint64_t i) { return i == 0 ? 9999 : 1 + i % times; });
    records.accesses = 0;
    EXPECT_EQ(OpenAt(records, 5000).Count().value(), 1u);
    EXPECT_LT(records.accesses, 12u);
    while (OpenAt(records, 0).Count().value() > 1) {
      records.accesses = 0;
      Hash hash = OpenAt(records, 5000);
      ASSERT_TRUE(hash.Reclaim().ok() && hash.Save().ok());
      ASSERT_GT(hash.reclaimed(), 0u);
      ASSERT_LT(records.accesses, 3500u);
    }
    EXPECT_TRUE(CheckHash(records.Open("h", Type::kHash).value()).ok());
    EXPECT_LT(records.all.size(), 9u);
  }
}

// A cluster relies on this report, so that a field which was counted as expired never returns.
TEST(HashTest, CountingReportsTheLatestExpiryThatItDependsOn) {
  MemoryRecords records(1);
  Fill(records, 10, [](std::uint64_t i) { return 100 + 10 * i; });
  std::uint64_t reported_ms = 0;
  const FieldClock clock{145, [&reported_ms](std::uint64_t ms) { reported_ms = ms; }};
  Hash hash = Hash::Open(records.Open("h", Type::kHash).value(), clock).value();
  EXPECT_EQ(hash.Count().value(), 5u);
  EXPECT_EQ(reported_ms, 140u);
}

TEST(HashTest, TheMetadataSaysWhenAllFieldsHaveExpiredUnlessTheTtlsAreHeld) {
  MemoryRecords records(1);
  Fill(records, 3, [](std::uint64_t i) { return 10 * i; });
  const auto expiry = [&] { return ExpiryOfHash(records.all.at("h").value); };
  EXPECT_EQ(expiry().first_field_ms, 10u);
  EXPECT_EQ(expiry().all_fields_ms, 0u);
  Hash held = OpenAt(records, 99, TtlHold::kHold);
  ASSERT_TRUE(held.Remove("0").ok() && held.Save().ok());
  EXPECT_EQ(expiry().all_fields_ms, 0u);
  EXPECT_FALSE(HasCleanupBy(records, 1, 99));
  EXPECT_EQ(OpenAt(records, 99).Count().value(), 2u);
  ASSERT_TRUE(OpenAt(records, 99).Save().ok());
  EXPECT_EQ(expiry().all_fields_ms, 20u);
  EXPECT_TRUE(HasCleanupBy(records, 1, 10));
}

TEST(HashTest, TheLastTtlTakesItsRecordsAndTheExtensionWithIt) {
  MemoryRecords records(1);
  Fill(records, 100, [](std::uint64_t i) { return 1 + i; });
  Fill(records, 100, [](std::uint64_t /*i*/) { return std::uint64_t{0}; });
  EXPECT_FALSE(HasExtensions(records.all.at("h").value));
  EXPECT_EQ(records.all.size(), 103u) << "with the metadata, the owner record and the counter";
}

TEST(HashTest, AFieldThatIsTooLongForAKeyCanHaveATtl) {
  MemoryRecords records(1);
  const std::string name(100'000, 'n');
  Hash hash = OpenAt(records, 0);
  ASSERT_TRUE(hash.Put(name, "v", 10).ok() && hash.Put("kept", "v").ok() && hash.Save().ok());
  EXPECT_TRUE(CheckHash(hash.collection()).ok());
  EXPECT_TRUE(OpenAt(records, 9).TtlOf(name).value().has_value());
  Hash later = OpenAt(records, 10);
  EXPECT_EQ(later.Sample(2).value().size(), 1u);
  ASSERT_TRUE(later.Reclaim().ok() && later.Save().ok());
  EXPECT_EQ(records.all.size(), 4u);
}

TEST(HashTest, TheCheckFindsAnyMissingRecordAndSurvivesAnyDamagedByte) {
  MemoryRecords records(1);
  Fill(records, 40, [](std::uint64_t i) { return i; });
  const auto sound = records.all;
  const auto is_sound = [&] {
    const Result<Collection> collection = records.Open("h", Type::kHash);
    return collection.ok() && CheckHash(*collection).ok();
  };
  ASSERT_TRUE(is_sound());
  for (const auto& [key, stored] : sound) {
    if (!key.starts_with(kBodyPrefix)) continue;
    records.all.erase(key);
    EXPECT_FALSE(is_sound()) << testing::PrintToString(key);
    records.all[key] = stored;
  }
  for (std::size_t i = 0; i < sound.at("h").value.size(); ++i) {
    for (const char flipped : {'\x01', '\x80'}) {
      records.all = sound;
      records.all["h"].value[i] ^= flipped;
      if (is_sound()) {
        EXPECT_EQ(OpenAt(records, 0).Count().value(), 40u);
      }
    }
  }
}

}  // namespace
}  // namespace beachdb::types::hash_test
