// Checks which requests count as uses of a key, as OBJECT IDLETIME and OBJECT FREQ show them.
#include <algorithm>
#include <string>

#include <fmt/format.h>

#include "service/eviction/access_table.h"
#include "tests/server/simulated/sim_http.h"
#include "tests/server/simulated/sim_server.h"

namespace beachdb::server_test {
namespace {

// Returns the idle time of the key k, if `lines` run two seconds after `setup`.
std::string IdleTimeAfter(SimServer& sim, const std::string& lines,
                          const std::string& setup = "SET k 1") {
  sim.Ask("FLUSHALL\nSET other 1\nRPUSH names k\n" + setup);
  sim.Pass(2100);
  EXPECT_THAT(sim.Ask(lines), testing::Not(HasSubstr("-ERR")));
  return sim.Ask("OBJECT IDLETIME k");
}

SIM_TEST(KeyUsesTest, TheFirstQuestionStartsTheTracking) {
  EXPECT_EQ(Ask("SET k 1\nOBJECT IDLETIME absent\nOBJECT FREQ absent"), "OK, nil, nil");
  Pass(5000);
  EXPECT_FALSE(service().accesses->is_on());
  EXPECT_EQ(Ask("OBJECT IDLETIME k"), "0");
  Pass(3100);
  EXPECT_EQ(Ask("OBJECT IDLETIME k\nSTRLEN k\nOBJECT IDLETIME k"), "3, 1, 0");
}

SIM_TEST(KeyUsesTest, HotKeysAreFoundInADatabaseThatIsNoCache) {
  ASSERT_EQ(Ask("CONFIG SET maxmemory-databases 1"), "OK");
  for (const std::string policy : {"noeviction", "allkeys-lru", "allkeys-lfu"}) {
    const std::string hot = "hot-" + policy;
    ASSERT_EQ(Ask("CONFIG SET maxmemory-policy " + policy), "OK");
    ASSERT_EQ(Ask("MSET cold 1 " + hot + " 1"), "OK");
    const int before = std::stoi(Ask("OBJECT FREQ " + hot));
    RespClient client = Connect();
    for (int i = 0; i < 500; ++i, Pass()) client.Ask("GET " + hot);
    EXPECT_GT(std::stoi(Ask("OBJECT FREQ " + hot)), std::max(before, 9)) << policy;
    EXPECT_LT(std::stoi(Ask("OBJECT FREQ cold")), 9) << policy;
  }
  EXPECT_THAT(Ask("CONFIG SET maxmemory-policy allkeys-lrm\nOBJECT FREQ cold"),
              HasSubstr("reads are not counted"));
}

SIM_TEST(KeyUsesTest, ReadsAndWritesCountButInspectionsDoNot) {
  ASSERT_EQ(Ask("CONFIG SET maxmemory-policy allkeys-lru"), "OK");
  for (const char* use :
       {"GET k", "MGET other k", "SET k 2", "MSET k 2", "SETNX k 2", "INCR k", "TOUCH k", "DUMP k",
        "EXPIRE k 100", "COPY k new", "RENAME other k", "SORT names BY *",
        "SORT names ALPHA STORE k", "MULTI\nGET k\nEXEC",
        R"lua(EVAL "return redis.call('get', 'k')" 0)lua", "CLIENT NO-TOUCH ON\nTOUCH k",
        "CLIENT NO-TOUCH ON\nSET k 2", "CLIENT NO-TOUCH ON\nRESET\nGET k"})
    EXPECT_EQ(IdleTimeAfter(*this, use), "0") << use;
  for (const char* inspection :
       {"EXISTS k", "TYPE k", "TTL k", "PTTL k", "EXPIRETIME k", "PEXPIRETIME k", "WATCH k",
        "OBJECT ENCODING k", "MEMORY USAGE k", "SCAN 0 TYPE string", "SELECT 1\nSET k 1",
        "EVAL return 1 k", "CLIENT NO-TOUCH ON\nGET k", "CLIENT NO-TOUCH ON\nMULTI\nGET k\nEXEC"})
    EXPECT_EQ(IdleTimeAfter(*this, inspection), "2") << inspection;
  EXPECT_EQ(IdleTimeAfter(*this, "HGET k f", "HSET k f v"), "0");
  EXPECT_EQ(IdleTimeAfter(*this, "XREAD STREAMS k 0", "XADD k * f v"), "0");
  EXPECT_EQ(IdleTimeAfter(*this, "PING", "HSET k f v g v\nHPEXPIRE k 900 FIELDS 1 f"), "2");
}

SIM_TEST(KeyUsesTest, EveryProtocolCounts) {
  ASSERT_EQ(Ask("CONFIG SET maxmemory-policy allkeys-lru\nSET k 1"), "OK, OK");
  SimHttp http(*this);
  Pass(2000);
  EXPECT_THAT(http.Get("/v1/keys/k"), StartsWith("200"));
  EXPECT_EQ(Ask("OBJECT IDLETIME k"), "0");
  Pass(2000);
  EXPECT_TRUE(Native().Get("k").ok());
  EXPECT_EQ(Ask("OBJECT IDLETIME k"), "0");
  Pass(2000);
  WriteBatch batch;
  ASSERT_TRUE(batch.Put("k", "2").ok());
  EXPECT_TRUE(Native().Write(batch).ok());
  EXPECT_EQ(Ask("OBJECT IDLETIME k"), "0");
}

SIM_TEST(KeyUsesTest, OnlyWritesCountUnderLrm) {
  ASSERT_EQ(Ask("CONFIG SET maxmemory-policy allkeys-lrm"), "OK");
  EXPECT_EQ(IdleTimeAfter(*this, "GET k\nTOUCH k\nSETNX k 2"), "2");
  EXPECT_EQ(IdleTimeAfter(*this, "INCR k"), "0");
  const std::string large(20'000, 'x');
  EXPECT_EQ(IdleTimeAfter(*this, "HSET k f 2", "HSET k f 1 g " + large), "0");
  EXPECT_EQ(IdleTimeAfter(*this, "LSET k 0 2", "RPUSH k 1 " + large), "0");
  EXPECT_EQ(IdleTimeAfter(*this, "SETBIT k 1 1", "SETBIT k 8000000 1"), "0");
}

// Up to 6, each use raises the counter, so these cases do not depend on chance.
SIM_TEST(KeyUsesTest, ACommandRaisesTheFrequencyOnceOrNotAtAll) {
  ASSERT_EQ(Ask("CONFIG SET maxmemory-policy allkeys-lfu\nSET k 1"), "OK, OK");
  const std::string quoted = Ask("DUMP k"), payload = quoted.substr(1, quoted.size() - 2);
  const struct {
    const char *lines, *frequency;
  } kCases[] = {{"GET k", "2"},
                {"GET k\nTOUCH k\nSTRLEN k", "4"},
                {"EXISTS k", "1"},
                {"CLIENT NO-TOUCH ON\nGET k", "1"},
                // A write gives the key at least the frequency of a new one.
                {"INCR k", "5"},
                {"SET k 2\nINCR k", "6"},
                {"SET k 2\nCLIENT NO-TOUCH ON\nSET k 3\nINCR k", "5"}};
  for (const auto& [lines, frequency] : kCases) {
    ASSERT_EQ(Connect().AskWords({"RESTORE", "k", "0", payload, "REPLACE", "FREQ", "1"}), "OK");
    Ask(lines);
    EXPECT_EQ(Ask("OBJECT FREQ k"), frequency) << lines;
  }
}

// Above 6, a use raises the counter only by chance, so a second count shows only among many keys.
SIM_TEST(KeyUsesTest, ACommandThatReadsAndWritesAKeyCountsOnce) {
  ASSERT_EQ(Ask("CONFIG SET maxmemory-policy allkeys-lfu"), "OK");
  const struct {
    const char *create, *update;
  } kCases[] = {{"SET {} 1", "INCR {}"},           {"SET {} 1", "APPEND {} 2"},
                {"SET {} 1", "SET {} 2 GET"},      {"SET {} 1", "EXPIRE {} 100"},
                {"HSET {} f 1", "HINCRBY {} f 1"}, {"RPUSH {} a b", "LPOP {}"},
                {"SADD {} a", "SADD {} b"},        {"ZADD {} 1 a", "ZINCRBY {} 1 a"}};
  int number = 0;
  for (const auto& [create, update] : kCases) {
    for (int i = 0; i < 100; ++i) {
      const std::string key = fmt::format("k{}", ++number);
      Ask(fmt::format(fmt::runtime(create), key) + '\n' + fmt::format(fmt::runtime(update), key));
      ASSERT_EQ(Ask("OBJECT FREQ " + key), "6") << update;
    }
  }
}

SIM_TEST(KeyUsesTest, RestoreTakesTheHintThatSuitsThePolicy) {
  ASSERT_EQ(Ask("CONFIG SET maxmemory-policy allkeys-lru\nSET k 1"), "OK, OK");
  const std::string quoted = Ask("DUMP k"), payload = quoted.substr(1, quoted.size() - 2);
  const auto restore = [&](const char* key, const char* hint, const char* number) {
    EXPECT_EQ(Connect().AskWords({"RESTORE", key, "0", payload, "REPLACE", hint, number}), "OK");
  };
  restore("k", "IDLETIME", "1000");
  restore("oldest", "IDLETIME", "9223372036854775807");
  EXPECT_EQ(Ask("OBJECT IDLETIME k\nOBJECT IDLETIME oldest"), "1000, 42949672");

  ASSERT_EQ(Ask("CONFIG SET maxmemory-policy allkeys-lfu"), "OK");
  EXPECT_THAT(Ask("OBJECT IDLETIME k"), HasSubstr("policy is selected"));
  restore("k", "FREQ", "100");
  restore("new", "IDLETIME", "1000");
  EXPECT_EQ(Ask("OBJECT FREQ k\nOBJECT FREQ new"), "100, 5");
  // Up to 6, each use raises the counter. COPY looks its source up several times.
  restore("k", "FREQ", "1");
  EXPECT_EQ(Ask("COPY k copy\nOBJECT FREQ k\nOBJECT FREQ copy"), "1, 2, 5");
  EXPECT_EQ(Ask("GET n\nSET n 1\nOBJECT FREQ n\nSET n 2\nOBJECT FREQ n"), "nil, OK, 5, OK, 6");
}

}  // namespace
}  // namespace beachdb::server_test
