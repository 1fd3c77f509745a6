// DBSIZE is exact, and RANDOMKEY gives each key a similar chance.
#include <algorithm>
#include <cstdint>
#include <string>
#include <vector>

#include <fmt/format.h>

#include "tests/server/simulated/sim_server.h"
#include "tests/support/sample_size.h"

namespace beachdb::server_test::key_counts_test {
namespace {

// Writes the keys PREFIX0, PREFIX1 and so on into database 0, and flushes them.
void WriteKeys(SimServer& sim, const std::string& prefix, std::uint64_t count) {
  for (std::uint64_t first = 0; first < count; first += 10'000) {
    WriteBatch batch;
    for (std::uint64_t i = first; i < std::min(count, first + 10'000); ++i)
      ASSERT_TRUE(batch.Put(fmt::format("{}{:07}", prefix, i), "v").ok());
    ASSERT_TRUE(sim.db().Write(batch).ok());
  }
  ASSERT_TRUE(sim.db().Flush().ok());
}

// Returns how many of 300 random keys start with `prefix`.
int RandomKeysWith(SimServer& sim, const std::string& prefix, const std::string& request) {
  RespClient client = sim.Connect();
  int hits = 0;
  for (int i = 0; i < 300; ++i) {
    const std::string reply = client.Ask(request);
    EXPECT_THAT(reply, testing::EndsWith("\""));
    if (reply.starts_with('"' + prefix)) ++hits;
  }
  return hits;
}

SIM_TEST(KeyCountsTest, DbSizeIsExactBeyondAMillionKeys) {
  constexpr std::uint64_t kKeys = SampleSize(1'100'000, 30'000);
  WriteKeys(*this, "k", kKeys);
  WriteKeys(*this, "k", kKeys / 4);
  EXPECT_EQ(Ask("DBSIZE"), std::to_string(kKeys));
}

SIM_TEST(KeyCountsTest, DbSizeInATransactionIsExactOrFails) {
  settings.max_request_size = 1u << 20;
  constexpr std::uint64_t kKeys = SampleSize(200'000, 30'000);
  WriteKeys(*this, "k", kKeys);
  WriteKeys(*this, "k", kKeys / 4);
  EXPECT_EQ(Ask("MULTI\nSET new 1\nDBSIZE\nEXEC"),
            fmt::format("OK, QUEUED, QUEUED, [OK {}]", kKeys + 1));
  if (SampleSize(1, 0) == 0) return;
  WriteKeys(*this, "more", 2 * kKeys);
  EXPECT_THAT(Ask("MULTI\nDBSIZE\nEXEC"), HasSubstr("16 times max-request-size"));
}

SIM_TEST(KeyCountsTest, TheCallsOfDbSizeThatArriveDuringAScanShareTheNextOne) {
  WriteKeys(*this, "k", 40'000);
  service::SharedKeyCount& shared = shard().latest_counts[0];
  const auto earlier = shared.Decide(shared.NextNumber(), 0).own_scan;
  std::vector<RespClient> clients;
  clients.reserve(20);
  for (int i = 0; i < 20; ++i) clients.emplace_back(Connect()).Send("DBSIZE");
  Pass(50);
  shared.Finish(*earlier, 0, {});
  for (RespClient& client : clients) EXPECT_EQ(client.Read(), "40000");
  EXPECT_EQ(shared.NextNumber(), earlier->number + 2);
}

SIM_TEST(KeyCountsTest, DbSizeTakesNoResultOfAnEarlierOrAbandonedScan) {
  service::SharedKeyCount& shared = shard().latest_counts[0];
  auto earlier = shared.Decide(shared.NextNumber(), 0).own_scan;
  RespClient client = Connect();
  EXPECT_EQ(client.Ask("SET a 1"), "OK");
  client.Send("DBSIZE");
  Pass(50);
  EXPECT_FALSE(client.HasReply());
  shared.Finish(*earlier, 0, {});
  EXPECT_EQ(client.Read(), "1");

  EXPECT_EQ(client.Ask("SET b 1"), "OK");
  earlier = shared.Decide(shared.NextNumber(), 0).own_scan;
  client.Send("DBSIZE");
  Pass(50);
  earlier.reset();
  EXPECT_EQ(client.Read(), "2");
}

SIM_TEST(KeyCountsTest, ACountIsRepeatedOnlyAfterAWriteOrAnExpiry) {
  Ask("SET a 1\nSET b 1 PX 3000\nHSET c f 1\nHPEXPIRE c 6000 FIELDS 1 f");
  service::SharedKeyCount& shared = shard().latest_counts[0];
  EXPECT_EQ(Ask("DBSIZE"), "3");
  const std::uint64_t scans = shared.NextNumber();
  EXPECT_EQ(Ask("DBSIZE\nDBSIZE"), "3, 3");
  EXPECT_EQ(shared.NextNumber(), scans);
  EXPECT_THAT(Ask("INFO keyspace"), HasSubstr("keys=3,expires=1"));
  Pass(3100);
  EXPECT_EQ(Ask("DBSIZE"), "2");
  EXPECT_THAT(Ask("INFO keyspace"), HasSubstr("keys=2,expires=0"));
  Pass(3000);
  EXPECT_EQ(Ask("DBSIZE\nDEL a\nDBSIZE"), "1, 1, 0");
}

SIM_TEST(KeyCountsTest, RandomKeyFavoursNoRarePrefix) {
  WriteKeys(*this, "user:", 1500);
  WriteKeys(*this, "user:session:", 500);
  ASSERT_EQ(Ask("MSET config 1 \"\" 1 user: 1 zone 1"), "OK");
  for (const char* request : {"RANDOMKEY", "EVAL \"return redis.call('RANDOMKEY')\" 0"}) {
    EXPECT_GT(RandomKeysWith(*this, "user:", request), 295) << request;
    EXPECT_NEAR(RandomKeysWith(*this, "user:session:", request), 75, 30) << request;
  }
}

SIM_TEST(KeyCountsTest, RandomKeyGivesNoWeightToDeletedKeys) {
  WriteKeys(*this, "old:", 5000);
  WriteKeys(*this, "user:", 500);
  ASSERT_EQ(Ask("BEACH.DELRANGE old:0000001 old;"), "OK");
  EXPECT_LT(RandomKeysWith(*this, "old:", "RANDOMKEY"), 6);
}

}  // namespace
}  // namespace beachdb::server_test::key_counts_test
