// Checks the rules for flags against a model of which keys may be evicted.
#include "service/flag_rules.h"

#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include <gtest/gtest.h>

namespace beachdb::service::flag_rules_test {
namespace {

OptionMap WithDefaults(OptionMap options) {
  options.merge(SafestOptions({OptionMap()}));
  return options;
}

OptionMap StoredAfter(const FlagSituation& situation) {
  OptionMap stored = situation.stored;
  for (const OptionUpdate& update : PlanFlags(situation).updates)
    stored[update.option.name] = update.option.value;
  return stored;
}

// Returns a bit for each combination of a database, a kind of key and a size of the data in which
// the key may be evicted.
std::uint64_t Exposure(const OptionMap& flags) {
  enum Kind : std::uint8_t { kWithTtl, kPlainString, kHash, kQueue };
  const OptionMap options = WithDefaults(flags);
  const std::string& policy = options.at("maxmemory-policy");
  const std::string& databases = options.at("maxmemory-databases");
  const int limit = std::stoi(options.at("maxmemory"));
  std::uint64_t exposure = 0;
  for (const char database : {'0', '1'}) {
    for (const Kind kind : {kWithTtl, kPlainString, kHash, kQueue}) {
      for (const int size : {15, 25}) {
        const bool is_named = databases.find(database) != std::string::npos;
        const bool is_covered = (is_named || (databases.empty() && kind <= kPlainString)) &&
                                (kind != kQueue || options.at("job-queues").empty()) &&
                                (kind == kWithTtl || policy.starts_with("allkeys"));
        const bool is_full = limit != 0 && size > limit && policy != "noeviction";
        exposure = exposure << 1 | (is_covered && is_full ? 1 : 0);
      }
    }
  }
  return exposure;
}

std::vector<OptionMap> AllFlagSets() {
  const std::vector<std::pair<std::string, std::vector<std::string>>> choices = {
      {"maxmemory", {"10", "20"}},
      {"maxmemory-policy", {"allkeys-lru", "volatile-lru"}},
      {"maxmemory-databases", {"1", "0,1"}},
      {"job-queues", {"rq"}}};
  std::vector<OptionMap> sets = {{}};
  for (const auto& [name, values] : choices) {
    const std::vector<OptionMap> without = sets;
    for (const std::string& value : values) {
      for (const OptionMap& flags : without) sets.emplace_back(flags)[name] = value;
    }
  }
  return sets;
}

void ForEachPair(const auto& check) {
  const std::vector<OptionMap> sets = AllFlagSets();
  for (const OptionMap& a : sets) {
    for (const OptionMap& b : sets) {
      ASSERT_TRUE(check(a, b)) << testing::PrintToString(a) << " " << testing::PrintToString(b);
    }
  }
}

bool ExposesNoMore(const OptionMap& after, const OptionMap& before) {
  return (Exposure(after) & ~Exposure(before)) == 0;
}

TEST(FlagRulesTest, UnchangedOrUnknownFlagsLeaveTheStoredValues) {
  ForEachPair([](const OptionMap& stored, const OptionMap& flags) {
    return PlanFlags({WithDefaults(stored), flags, flags}).updates.empty() &&
           PlanFlags({WithDefaults(stored), flags}).updates.empty();
  });
}

TEST(FlagRulesTest, RemovedFlagsNeverExposeMoreKeys) {
  ForEachPair([](const OptionMap& old, const OptionMap& kept) {
    OptionMap flags = old;
    std::erase_if(flags, [&](const auto& flag) { return !kept.contains(flag.first); });
    return ExposesNoMore(StoredAfter({WithDefaults(old), flags, old}), old);
  });
}

TEST(FlagRulesTest, TheFlagsOfOneVoterNeverExposeMoreKeys) {
  ForEachPair([](const OptionMap& old, const OptionMap& flags) {
    return ExposesNoMore(StoredAfter({WithDefaults(old), flags, old, {flags, old}}), old) &&
           ExposesNoMore(StoredAfter({WithDefaults(old), flags, old, {flags}, true}), old);
  });
}

TEST(FlagRulesTest, ChangedFlagsApplyOnceAllVotersHaveThem) {
  ForEachPair([](const OptionMap& old, const OptionMap& flags) {
    FlagSituation situation{WithDefaults(old), flags, old, {flags, old}};
    situation = {StoredAfter(situation), flags, PlanFlags(situation).remembered, {flags, flags}};
    OptionMap given = flags;
    given.merge(StoredAfter(situation));
    return given == StoredAfter(situation) && PlanFlags(situation).remembered == flags;
  });
}

TEST(FlagRulesTest, ALowerLimitWaitsOnlyForOptionsThatSomeVotersAskToChange) {
  const OptionMap old = {{"maxmemory", "20"}}, flags = {{"maxmemory", "10"}};
  const OptionMap other = {{"maxmemory", "10"}, {"maxmemory-databases", "1"}};
  const auto limit_with = [&](const std::string& stored_databases) {
    OptionMap stored = WithDefaults(old);
    stored["maxmemory-databases"] = stored_databases;
    return StoredAfter({stored, flags, old, {flags, other}}).at("maxmemory");
  };
  EXPECT_EQ(limit_with("1"), "10");
  EXPECT_EQ(limit_with(""), "20");
}

TEST(FlagRulesTest, TheRecordsThatAStandaloneServerHasIgnoredExposeNoMoreAfterItsUpgrade) {
  ForEachPair([](const OptionMap& ignored, const OptionMap& flags) {
    // Release 0.5.0 has evicted every kind of key from the databases that it covered.
    OptionMap before = flags;
    const auto databases = ignored.find("maxmemory-databases");
    before.emplace("maxmemory-databases", databases != ignored.end() ? databases->second : "0,1");
    return ExposesNoMore(StoredAfter({ignored, flags}), before);
  });
}

TEST(FlagRulesTest, ARemovedLimitTurnsEvictionOffUnlessConfigSetHasReplacedIt) {
  const OptionMap old = {{"maxmemory", "10"}};
  EXPECT_EQ(StoredAfter({WithDefaults(old), {}, old}).at("maxmemory"), "0");
  EXPECT_EQ(StoredAfter({WithDefaults({{"maxmemory", "20"}}), {}, old}).at("maxmemory"), "20");
}

TEST(FlagRulesTest, AMissingRecordGetsTheSafestValueOfAllVoters) {
  const OptionMap first = {{"maxmemory", "10"},
                           {"maxmemory-policy", "allkeys-lru"},
                           {"maxmemory-databases", "1,2"},
                           {"job-queues", "rq"},
                           {"job-queues-trust-close", "no"},
                           {"notify-keyspace-events", "xE"},
                           {"stream-idmp-duration", "7"}};
  const OptionMap second = {{"maxmemory", "20"},
                            {"maxmemory-policy", "volatile-ttl"},
                            {"maxmemory-databases", "2,3"},
                            {"job-queues", "huey"},
                            {"job-queues-hold", "1m"},
                            {"notify-keyspace-events", "gK"},
                            {"stream-idmp-duration", "9"}};
  const OptionMap safest = {{"maxmemory", "20"},
                            {"maxmemory-policy", "volatile-ttl"},
                            {"maxmemory-databases", "2"},
                            {"job-queues", "rq,huey"},
                            {"job-queues-hold", "1m"},
                            {"job-queues-trust-close", "no"},
                            {"notify-keyspace-events", "gxKE"},
                            {"stream-idmp-duration", "9"},
                            {"stream-idmp-maxsize", "100"}};
  EXPECT_EQ(StoredAfter({.flags = first, .voters = {first, second}}), safest);
  EXPECT_EQ(SafestOptions({first, {}}).at("maxmemory"), "0");
  EXPECT_FALSE(
      SafestOptions({first, {{"maxmemory-databases", "0"}}}).contains("maxmemory-databases"));
}

TEST(FlagRulesTest, ReceiptsAreOffOnlyIfNoNodeWantsThem) {
  for (const char* other : {"", "rq"}) {
    const OptionMap off = {{"job-queues", "off"}}, on = {{"job-queues", other}};
    EXPECT_EQ(SafestOptions({off, on}).at("job-queues"), other);
    EXPECT_EQ(SafestOptions({on, off}).at("job-queues"), other);
  }
}

}  // namespace
}  // namespace beachdb::service::flag_rules_test
