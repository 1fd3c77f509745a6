// Tests that commands which need only keys leave the values in value tables unread.
#include <cstdint>
#include <string>
#include <utility>

#include <fmt/format.h>

#include "tests/server/simulated/sim_server.h"

namespace beachdb::server_test {
namespace large_values_test {

constexpr int kLargeKeys = 40;
constexpr std::size_t kValueBytes = 64u << 10;

// Stores large values, and restarts the server so that none of them is cached.
void StoreLargeValues(SimServer& sim) {
  WriteBatch batch;
  for (int i = 0; i < kLargeKeys; ++i)
    ASSERT_TRUE(batch.Put(fmt::format("k{:02}", i), std::string(kValueBytes, 'v')).ok());
  ASSERT_TRUE(sim.db().Write(batch).ok() && sim.db().Flush().ok());
  ASSERT_EQ(sim.db().GetValueStats().live_bytes, kLargeKeys * kValueBytes);
  sim.CutPower();
}

// Makes every read of a value table fail.
void BreakValueTables(SimServer& sim) {
  for (const ValueTableStats& table : sim.db().GetValueStats().tables)
    sim.fs.Inject(
        {.ops = {FileOp::kOpen, FileOp::kRead}, .name = fmt::format("{:06}.sst", table.number)});
}

SIM_TEST(LargeValuesTest, ScansOfKeysReadNoValueTable) {
  StoreLargeValues(*this);
  BreakValueTables(*this);
  using testing::HasSubstr;
  for (const char* form : {"{}", "MULTI\n{}\nEXEC"}) {
    const auto ask = [&](const char* command) {
      return Ask(fmt::format(fmt::runtime(form), command));
    };
    EXPECT_THAT(ask("KEYS *9"), HasSubstr(R"(["k09" "k19" "k29" "k39"])"));
    EXPECT_THAT(ask("SCAN 0 MATCH *39 COUNT 100 TYPE string"), HasSubstr(R"(["0" ["k39"]])"));
    EXPECT_THAT(ask("DBSIZE"), HasSubstr("40"));
    EXPECT_THAT(ask("RANDOMKEY"), testing::ContainsRegex("\"k[0-9][0-9]\""));
  }
  EXPECT_EQ(Ask("BEACH.COUNT k l"), "40");
  EXPECT_THAT(Ask("INFO keyspace"), HasSubstr("keys=40,"));
  EXPECT_THAT(Ask("BEACH.RANGE k l"), testing::StartsWith("-")) << "values are really unreadable";
}

SIM_TEST(LargeValuesTest, CommandsThatIgnoreAValueWorkAlthoughItIsUnreadable) {
  StoreLargeValues(*this);
  BreakValueTables(*this);
  const std::pair<const char*, const char*> cases[] = {
      {"EXISTS k00 none k01", "2"},
      {"TYPE k00", "string"},
      {"TTL k00", "-1"},
      {"STRLEN k00", "65536"},
      {"OBJECT ENCODING k00", "\"raw\""},
      {"MEMORY USAGE k00", "65539"},
      {"WATCH k00", "OK"},
      {"SETNX k00 new", "0"},
      {"SET k01 new", "OK"},
      {"SET k02 new XX KEEPTTL", "OK"},
      {"RENAME k02 k03", "OK"},
      {"DEL k04 k05", "2"},
      {"UNLINK k06", "1"},
      {"SADD set a\nSUNIONSTORE k07 set", "1, 1"},
      {R"x(EVAL "return redis.call('DEL', 'k08')" 0)x", "1"}};
  for (const auto& [command, reply] : cases) EXPECT_EQ(Ask(command), reply) << command;
  EXPECT_THAT(Ask("LLEN k00"), testing::StartsWith("-WRONGTYPE"));
  // These pipelines look up the keys of both commands in one batch.
  EXPECT_THAT(Ask("GET k00\nEXISTS k00"), testing::MatchesRegex("-.*, 1"));
  EXPECT_THAT(Ask("EXISTS k00\nGET k00"), testing::StartsWith("1, -"));
}

SIM_TEST(LargeValuesTest, AValueIsWholeAfterACommandThatHasSkippedIt) {
  StoreLargeValues(*this);
  EXPECT_EQ(Ask("EXISTS k00\nGETRANGE k00 -2 -1\nSTRLEN k01\nBITCOUNT k01"),
            "1, \"vv\", 65536, 327680");
  EXPECT_EQ(Ask("RENAME k02 moved\nCOPY k03 copy\nDEL k04\nEXPIRE k05 99"), "OK, 1, 1, 1");
  for (const char* key : {"moved", "copy", "k05"})
    EXPECT_TRUE(*db().Get(key) == std::string(kValueBytes, 'v')) << key;
}

SIM_TEST(LargeValuesTest, AnEstimateOfTheKeyCountSamplesFewLargeValues) {
  StoreLargeValues(*this);
  const auto blocks = [&] { return db().GetStats().block_cache_misses; };
  const std::uint64_t before = blocks();
  ASSERT_TRUE(shard().key_counts.Estimate(db(), 0, 1).ok());
  EXPECT_GT(blocks(), before);
  EXPECT_LT(blocks() - before, kLargeKeys / 2u);
}

SIM_TEST(LargeValuesTest, StatsIncludeTheValueTables) {
  StoreLargeValues(*this);
  const ValueStats values = db().GetValueStats();
  EXPECT_THAT(Ask("BEACH.STATS"), testing::HasSubstr("value tables: "));
  EXPECT_THAT(Ask("BEACH.STATS JSON"), testing::HasSubstr("live_values"));
  EXPECT_THAT(Ask("INFO engine"),
              testing::HasSubstr(fmt::format("value_table_bytes:{}", values.bytes)));
}

}  // namespace large_values_test
}  // namespace beachdb::server_test
