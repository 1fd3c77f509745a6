// Tests that commands which need only keys leave the values in value tables unread.
#include <cstdint>
#include <string>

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

SIM_TEST(LargeValuesTest, AnEstimateOfTheKeyCountSamplesFewLargeValues) {
  StoreLargeValues(*this);
  const auto blocks = [&] { return db().GetStats().block_cache_misses; };
  const std::uint64_t before = blocks();
  ASSERT_TRUE(service().key_counts.Estimate(db(), 0, 1).ok());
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
