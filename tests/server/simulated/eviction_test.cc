// Tests that a cache stays within maxmemory, and that eviction deletes nothing else.
#include <algorithm>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "base/random.h"
#include "reports/metric_export.h"
#include "tests/server/simulated/collection_checks.h"
#include "tests/support/campaign_seeds.h"

namespace beachdb::server_test::eviction_test {
namespace {

using testing::Not;

constexpr std::uint64_t kLimit = 200'000;
constexpr std::uint64_t kKeyOverhead = 24;
constexpr std::uint64_t kRoundMs = 1100;  // The evictor runs at least once in this time.

// Returns a value that makes a key with a name of six bytes count as 1000 bytes.
std::string Filler() { return std::string(970, 'v'); }

void Configure(SimServer& sim, const std::string& options) {
  ASSERT_EQ(sim.Ask("CONFIG SET " + options), "OK");
}

// Makes every evictable key a victim while the turns are held, for which CONFIG SET would wait.
void LowerLimitAtOnce(SimServer& sim) {
  sim.shard().stored_options.Merge(service::StoredOptions::Source::kRecord, {{"maxmemory", "1"}});
}

void Limit(SimServer& sim, const char* policy, std::uint64_t bytes = kLimit) {
  Configure(sim, fmt::format("maxmemory {} maxmemory-policy {}", bytes, policy));
}

// Works like Limit, but declares database 0 a cache, so that keys of all types count.
void LimitAllKeys(SimServer& sim, const char* policy, std::uint64_t bytes = kLimit) {
  Configure(sim, "maxmemory-databases 0");
  Limit(sim, policy, bytes);
}

void Fill(SimServer& sim, char prefix, int keys, const std::string& options = "") {
  std::string lines = "PING";
  for (int i = 0; i < keys; ++i)
    lines += fmt::format("\nSET {}{:05} {} {}", prefix, i, Filler(), options);
  ASSERT_THAT(sim.Ask(lines), Not(HasSubstr("-")));
}

// Adds up all keys and bodies, without any estimate. Of an element's key, only the name counts.
std::uint64_t StoredBytes(SimServer& sim) {
  constexpr std::uint64_t kElementKeyBytes = types::kPartPrefixSize + sizeof(std::uint64_t);
  std::uint64_t bytes = 0;
  Iterator at = sim.db().NewIterator(ScanOptions{.upper = "\xff\xffi"});
  for (at.SeekToFirst(); at.Valid(); at.Next()) {
    if (service::IsClientKey(at.key())) bytes += at.key().size() + at.value().size() + kKeyOverhead;
    if (at.key().starts_with(types::kBodyPrefix))
      bytes += at.key().size() - std::min(at.key().size(), kElementKeyBytes) + at.value().size();
  }
  return bytes;
}

std::uint64_t Info(SimServer& sim, const std::string& field) {
  const std::string info = sim.Ask("INFO");
  return std::stoull(info.substr(info.find("\n" + field + ":")).substr(field.size() + 2));
}

// Lets four clients send all their requests at once, and returns the largest size after any turn.
std::uint64_t PeakOfFlood(SimServer& sim, int requests,
                          const std::function<std::string(int)>& request) {
  constexpr int kClients = 4;
  sim.log.HoldTurns();
  std::vector<std::pair<RespClient, std::int64_t>> clients;
  for (int first = 0; first < kClients; ++first) {
    std::string lines;
    for (int i = first; i < requests; i += kClients) lines += request(i) + "\n";
    clients.emplace_back(sim.Connect(), std::ranges::count(lines, '\n')).first.SendBytes(lines);
  }
  std::uint64_t peak = 0;
  for (auto& [client, replies] : clients) {
    for (; replies > 0; --replies) {
      while (!client.HasReply()) {
        sim.log.PassOneTurn();
        sim.Pass();
        peak = std::max(peak, StoredBytes(sim));
      }
      EXPECT_THAT(client.Read(), Not(StartsWith("-")));
    }
  }
  sim.log.Release();
  return peak;
}

// ---- the size -----------------------------------------------------------------------------------

SIM_TEST(EvictionTest, NoKindOfWriterOutrunsIt) {
  // The arguments are an ascending, a descending and a scattered number, the number of a
  // collection, and a value.
  for (const char* form : {"SET k{0:05} {4}", "SET k{1:05} {4}", "SET k{2:05} {4}",
                           "HSET k{0} f {4}", "HSET h{3} {0} {4}", "RPUSH only {4}",
                           "XADD x{3} {0} f {4}", "APPEND s{3} {4}", "MULTI\nSET k{0} {4}\nEXEC",
                           R"lua(EVAL "redis.call('SET', ARGV[1], ARGV[2])" 0 k{0} {4})lua"}) {
    SCOPED_TRACE(form);
    Ask("FLUSHALL\nCONFIG RESETSTAT");
    LimitAllKeys(*this, "allkeys-lru");
    const std::uint64_t peak = PeakOfFlood(*this, 600, [form](int i) {
      return fmt::format(fmt::runtime(form), i + 1, 99'999 - i, i * 7919 % 10'007, i % 20,
                         Filler());
    });
    EXPECT_GT(peak, kLimit * 95 / 100);
    EXPECT_LT(peak, kLimit * 13 / 10);
    EXPECT_GT(Info(*this, "eviction_waits"), 0u);
    Pass(kRoundMs);
    EXPECT_LT(StoredBytes(*this), kLimit * 103 / 100);
    EXPECT_EQ(ExpectSoundCollections(db()).unreachable_bodies, 0u);
    EXPECT_EQ(service().metrics.bodies_swept, 0u);
  }
}

SIM_TEST(EvictionTest, InfoMeasuresTheTimeAboveTheLimit) {
  Fill(*this, 'k', 300);
  Limit(*this, "allkeys-lru", 2 * kLimit);
  Pass(kRoundMs);
  EXPECT_EQ(Info(*this, "total_eviction_exceeded_time"), 0u);

  RespClient client = Connect();
  log.HoldTurns();  // The victims cannot be deleted.
  client.Send(fmt::format("CONFIG SET maxmemory {}", kLimit));
  Pass(3 * kRoundMs);
  const service::ExcessTime& time = service().metrics.info.cache_excess;
  EXPECT_GT(time.Until(service().clock.MonotonicNanos()).current, service::kSecond);
  log.Release();
  Pass(kRoundMs);
  EXPECT_EQ(Info(*this, "current_eviction_exceeded_time"), 0u);
  EXPECT_GT(Info(*this, "total_eviction_exceeded_time"), 1000u);
  Ask("CONFIG RESETSTAT");
  EXPECT_EQ(Info(*this, "total_eviction_exceeded_time"), 0u);
}

SIM_TEST(EvictionTest, CheapWritesDoNotStarveAnExpensiveOne) {
  Limit(*this, "volatile-lru");
  Connect().AskWords({"SET", "large", std::string(800'000, 'v')});
  RespClient blocker = Connect(), cheap = Connect(), expensive = Connect();
  log.HoldTurns();
  blocker.Send("DEL other");
  Pass(5);
  cheap.Send("SETEX a 999 " + std::string(kLimit / 5, 'v'));  // It takes all the credit.
  Pass(5);
  expensive.Send("MULTI\nCOPY large copy\nSETEX b 999 v\nEXEC");
  Pass(5);
  log.Release();
  EXPECT_EQ(expensive.Read(4), "OK, QUEUED, QUEUED, [1 OK]");
  EXPECT_EQ(Info(*this, "eviction_waits"), 0u);
}

SIM_TEST(EvictionTest, ACacheLargerThanTheSampleFollowsItsLimit) {
  constexpr std::uint64_t kLargeLimit = 860'000;
  Limit(*this, "allkeys-lru", kLargeLimit);
  for (int next = 99'999; next > 55'000;) {
    std::vector<std::string> words = {"MSET"};
    for (int i = 0; i < 1000; ++i) words.insert(words.end(), {std::to_string(next--), "v"});
    ASSERT_EQ(Connect().AskWords(words), "OK");
    Pass(10);
  }
  for (const std::uint64_t limit : {kLargeLimit, kLargeLimit / 100}) {
    Limit(*this, "allkeys-lru", limit);
    Pass(kRoundMs);
    EXPECT_GT(StoredBytes(*this), limit * 95 / 100);
    EXPECT_LT(StoredBytes(*this), limit * 103 / 100);
  }
  EXPECT_EQ(Info(*this, "evictable_bytes"), StoredBytes(*this));
}

SIM_TEST(EvictionTest, DeadDataNeverCounts) {
  LimitAllKeys(*this, "allkeys-lru");
  std::vector<Snapshot> pins;  // They keep compactions from dropping anything.
  char prefix = 'a';
  for (const std::string removal :
       {"PING", "FLUSHDB", "BEACH.DELRANGE a z", "FLUSHALL",
        R"lua(EVAL "redis.call('DEL', unpack(redis.call('KEYS', '*')))" 0)lua", "PING"}) {
    for (int overwrite = 0; overwrite < 3; ++overwrite) {
      Fill(*this, prefix, 200, removal == "PING" ? "PX 2000" : "");
      pins.push_back(db().GetSnapshot());
    }
    Pass(kRoundMs);
    EXPECT_EQ(Info(*this, "evictable_bytes"), kLimit) << removal;
    Ask("BEACH.FLUSH\n" + removal);
    if (removal == "PING") Pass(2000 - kRoundMs);
    ++prefix;
  }
  for (int i = 0; i < 600; ++i) Ask("RPUSH list " + Filler() + "\nLTRIM list -180 -1");
  Configure(*this, "maxmemory-databases 0,1");  // A new pass meets all the dead data.
  Pass(kRoundMs);
  EXPECT_EQ(Info(*this, "evicted_keys"), 0u);
}

SIM_TEST(EvictionTest, FiftyTimesTheLimitLeavesDiskAndMemoryBounded) {
  constexpr std::uint64_t kLargeLimit = 2u << 20, kValueBytes = 32u << 10;
  Limit(*this, "allkeys-lru", kLargeLimit);
  Random random(1);
  std::string value(kValueBytes, 0);
  for (char& byte : value) byte = static_cast<char>(random.Next());
  RespClient client = Connect();
  for (int round = 0; round < 50; ++round) {
    for (std::uint64_t i = 0; i < kLargeLimit / kValueBytes; ++i)
      ASSERT_EQ(client.AskWords({"SET", std::to_string(random.Next()), value}), "OK");
    Pass(10);
    EXPECT_LT(Info(*this, "table_bytes"), 10 * kLargeLimit) << round;
    EXPECT_LT(Info(*this, "used_memory"), 2 * settings.memory) << round;
  }
  EXPECT_LE(StoredBytes(*this), kLargeLimit);
}

SIM_TEST(EvictionTest, ARestartMeasuresEveryKindOfValue) {
  Connect().AskWords({"SET", "apart", std::string(2'000'000, 'v')});
  Ask("SET \"\" \"\"\nSADD packed x\nSELECT 15\nRPUSH body" + Numbers(5000) + "\nBEACH.FLUSH");
  settings.maxmemory = 3'000'000;
  settings.maxmemory_databases = "0,15";
  ASSERT_TRUE(
      service::FindSetting("maxmemory-policy").value()->Set(settings, "allkeys-random").ok());
  CutPower();
  Pass();
  EXPECT_NEAR(static_cast<double>(Info(*this, "evictable_bytes")),
              static_cast<double>(StoredBytes(*this)), 10'000);
  Configure(*this, "maxmemory 1");
  Pass();
  EXPECT_EQ(Info(*this, "evicted_keys"), 4u);
  CutPower();
  EXPECT_EQ(StoredBytes(*this), 0u) << "an eviction is durable";
}

SIM_TEST(EvictionTest, OneLargeElementDoesNotEmptyTheCache) {
  LimitAllKeys(*this, "allkeys-lru");
  Fill(*this, 'k', 100);
  Ask("RPUSH z" + Numbers(300) + " " + std::string(kLimit / 10, 'v'));
  for (int i = 0; i < 40; ++i) {  // The element passes the positions of two samples.
    Ask("LMOVE z z LEFT RIGHT");
    Pass(kRoundMs);
  }
  EXPECT_EQ(Info(*this, "evicted_keys"), 0u);
}

SIM_TEST(EvictionTest, LargeEntriesBeforeAPauseOfAStreamDoNotEmptyTheCache) {
  LimitAllKeys(*this, "allkeys-lru");
  Fill(*this, 'k', 100);
  std::string lines =
      fmt::format("MULTI\nXADD s 1-0 f {0}\nXADD s 1-1 f {0}", std::string(kLimit / 20, 'v'));
  for (int i = 0; i < 500; ++i) lines += fmt::format("\nXADD s 9000-{} f v", i);
  Ask(lines + "\nEXEC");
  Pass(kRoundMs);
  EXPECT_EQ(Ask("XLEN s\nDBSIZE"), "502, 101");
}

SIM_TEST(EvictionTest, SmallEntriesAroundTheBurstsOfAStreamDoNotHideItsSize) {
  LimitAllKeys(*this, "allkeys-lru", 100 * kLimit);
  for (int burst = 1; burst <= 40; ++burst) {
    std::string lines = fmt::format("XADD s {}000-* f start", burst);
    for (int i = 0; i < 20; ++i) lines += fmt::format("\nXADD s {}000-* f {}", burst, Filler());
    Ask(lines + fmt::format("\nXADD s {}000-* f end", burst));
  }
  Pass(3 * kRoundMs);
  const auto stored = static_cast<double>(StoredBytes(*this));
  EXPECT_NEAR(static_cast<double>(Info(*this, "evictable_bytes")), stored, stored / 4);
}

SIM_TEST(EvictionTest, ListsOfOneShapeDoNotHideTheirLargeElement) {
  Configure(*this, "inline-elements 0");
  LimitAllKeys(*this, "allkeys-lru", 100 * kLimit);
  for (int i = 0; i < 200; ++i)
    Ask(fmt::format("RPUSH l{} {}{}", i, std::string(10'000, 'v'), Numbers(31)));
  Pass(3 * kRoundMs);
  const auto stored = static_cast<double>(StoredBytes(*this));
  EXPECT_NEAR(static_cast<double>(Info(*this, "evictable_bytes")), stored, stored / 4);
}

SIM_TEST(EvictionTest, ManySmallBodiesDoNotExceedTheLimitsOfOneCommand) {
  Configure(*this, "max-value-size 64KiB max-request-size 256KiB");
  for (int i = 0; i < 100; ++i) Ask(fmt::format("SADD s{}{}", i, Numbers(200)));
  LimitAllKeys(*this, "allkeys-lru", 1);
  Pass(3 * kRoundMs);
  EXPECT_EQ(Ask("DBSIZE"), "0") << logged;
}

SIM_TEST(EvictionTest, ManySmallKeysDoNotExceedTheSmallestRequestSize) {
  std::string lines = "CONFIG SET notify-keyspace-events KEex";
  for (int i = 0; i < 3000; ++i) lines += fmt::format("\nSET {:060} v EX 999", i);
  Ask(lines);
  Configure(*this, "max-value-size 1KiB max-request-size 16KiB");
  Limit(*this, "allkeys-lru", 1);
  Pass(3 * kRoundMs);
  EXPECT_EQ(Ask("DBSIZE"), "0");
  EXPECT_THAT(logged, Not(HasSubstr("eviction has failed")));
}

SIM_TEST(EvictionTest, TheSizeFollowsEachKindOfCollectionAsItGrowsShrinksAndLeaves) {
  // The arguments are the number of an element and a value.
  const std::vector<std::pair<const char*, const char*>> kinds = {
      {"RPUSH c {1}", "LPOP c"},
      {"HSET c {0} {1}", "HDEL c {0}"},
      {"HSET c {0} {1}", "HSET c {0} {1:.300}"},
      {"SADD c {0}{1}", "SREM c {0}{1}"},
      {"ZADD c 1 {0}{1}", "ZPOPMIN c"},
      {"XADD c {0}-0 f {1}", "XDEL c {0}-0"}};
  Configure(*this, "inline-elements 0");
  Limit(*this, "volatile-lru", 100 * kLimit);
  const auto expect_size_after = [this](const char* form, int first, int last) {
    std::string lines;
    for (int i = first; i <= last; ++i)
      lines += fmt::format(fmt::runtime(form), i, Filler()) + "\n";
    Ask(lines + "EXPIRE c 999");
    Pass(2 * kRoundMs);
    // A sorted set stores each member twice, but counts it once.
    const double copies = Ask("TYPE c") == "zset" ? 2 : 1;
    const double stored = static_cast<double>(StoredBytes(*this)) / copies;
    EXPECT_NEAR(static_cast<double>(Info(*this, "evictable_bytes")), stored, stored / 4)
        << form << " up to " << last;
  };
  for (const auto& [grow, shrink] : kinds) {
    expect_size_after(grow, 1, 50);
    expect_size_after(grow, 51, 200);
    expect_size_after(shrink, 1, 199);
    Ask("PERSIST c");
    Pass(kRoundMs);
    EXPECT_EQ(Info(*this, "evictable_bytes"), 0u) << grow;
    Ask("FLUSHALL");
  }
}

SIM_TEST(EvictionTest, ACollectionCountsOnceItEntersTheCache) {
  Configure(*this, "maxmemory-databases 1");
  Limit(*this, "volatile-lru", 1000);
  Ask("RPUSH a" + Numbers(500) + "\nCOPY a b DB 1\nEXPIRE a 999");
  Pass(kRoundMs);
  EXPECT_EQ(Ask("MOVE a 1\nSELECT 1\nEXPIRE b 999"), "1, OK, 1");
  Pass(kRoundMs);
  EXPECT_EQ(StoredBytes(*this), 0u);
}

// Returns the commands that write a document with many distinct words, and with a vector.
std::string WriteDocument(int number) {
  std::string text;
  for (int word = 0; word < 60; ++word) text += fmt::format(" w{}", (number * 31 + word) % 5000);
  return fmt::format(R"(HSET d{} text "{}" vector {})", number, text, std::string(1024, 'A'));
}

void CreateIndex(SimServer& sim) {
  ASSERT_EQ(sim.Ask("FT.CREATE i PREFIX 1 d SCHEMA text TEXT vector VECTOR FLAT 6 TYPE FLOAT32 "
                    "DIM 256 DISTANCE_METRIC L2"),
            "OK");
}

// Adds up the values of all index records, and eight bytes for the document's ID in each key.
std::uint64_t IndexBytes(SimServer& sim) {
  std::uint64_t bytes = 0;
  Iterator at = sim.db().NewIterator(ScanOptions{.prefix = "\xff\xffki"});
  for (at.SeekToFirst(); at.Valid(); at.Next()) bytes += 8 + at.value().size();
  return bytes;
}

SIM_TEST(EvictionTest, TheRecordsOfAnIndexCountWithTheirDocuments) {
  LimitAllKeys(*this, "allkeys-lru", 100 * kLimit);
  const auto expect_size_after = [this](const std::string& lines) {
    ASSERT_THAT(Ask(lines), Not(HasSubstr("-")));
    Pass(3 * kRoundMs);
    const auto stored = static_cast<double>(StoredBytes(*this) + IndexBytes(*this));
    EXPECT_NEAR(static_cast<double>(Info(*this, "evictable_bytes")), stored, stored / 25)
        << lines.substr(0, 40);
  };
  const auto for_all = [](const std::function<std::string(int)>& command) {
    std::string lines = "PING";
    for (int i = 0; i < 300; ++i) lines += "\n" + command(i);
    return lines;
  };
  expect_size_after(for_all(WriteDocument));
  CreateIndex(*this);
  expect_size_after("PING");
  ASSERT_GT(IndexBytes(*this), StoredBytes(*this) / 2);
  // The next two writes leave the index unchanged.
  expect_size_after(for_all([](int i) { return fmt::format("HSET d{} other x", i); }));
  expect_size_after(
      for_all([](int i) { return fmt::format("MULTI\nDEL d{}\n{}\nEXEC", i, WriteDocument(i)); }));
  expect_size_after(for_all([](int i) { return fmt::format("HDEL d{} text", i); }));
  CutPower();
  LimitAllKeys(*this, "allkeys-lru", 100 * kLimit);
  expect_size_after("PING");
  expect_size_after("FT.DROPINDEX i");
}

SIM_TEST(EvictionTest, AFloodOfDocumentsStaysWithinTheLimitWithItsIndex) {
  CreateIndex(*this);
  LimitAllKeys(*this, "allkeys-lru");
  EXPECT_LT(PeakOfFlood(*this, 400, WriteDocument), kLimit * 8 / 10);
  Pass(2 * kRoundMs);
  EXPECT_NEAR(static_cast<double>(StoredBytes(*this) + IndexBytes(*this)), kLimit, kLimit / 15.0);
}

// ---- the victims --------------------------------------------------------------------------------

SIM_TEST(EvictionTest, EachPolicyEvictsItsColdestKeys) {
  // Group a is written first, b is read first, c is read least often, and d expires first.
  for (const auto& [policy, coldest] :
       std::map<std::string, std::string>{{"allkeys-lrm", "a"},
                                          {"volatile-lrm", "a"},
                                          {"allkeys-lru", "b"},
                                          {"volatile-lru", "b"},
                                          {"allkeys-lfu", "c"},
                                          {"volatile-lfu", "c"},
                                          {"volatile-ttl", "d"},
                                          {"allkeys-random", "abcd"},
                                          {"volatile-random", "abcd"}}) {
    Ask("FLUSHALL");
    CutPower();
    Limit(*this, policy.c_str());
    for (const char group : {'a', 'b', 'c', 'd'}) {
      Fill(*this, group, 50, group == 'd' ? "EX 500" : "EX 900");
      Pass(20);
    }
    for (const char group : {'b', 'a', 'c', 'd'}) {
      if (group == 'c' && coldest == "c") continue;
      std::string read = "MGET";
      for (int i = 0; i < 50; ++i) read += fmt::format(" {}{:05}", group, i);
      Ask(read);
      Pass(20);
    }
    Limit(*this, policy.c_str(), kLimit * 8 / 10);
    Pass();
    std::string shrunk;
    for (const char* group : {"a", "b", "c", "d"}) {
      if (CountRecords(db(), group) < 50) shrunk += group;
    }
    EXPECT_EQ(shrunk, coldest) << policy;
  }
}

SIM_TEST(EvictionTest, AKeyAboveTheLimitDisplacesNoOtherKey) {
  LimitAllKeys(*this, "allkeys-lru");
  const std::string value(kLimit * 3 / 2, 'v');
  const std::string prefix(300, 'p');  // The sample cuts such names off.
  Fill(*this, 'k', 190);
  Ask(fmt::format("SET {0}a v\nSET {0}z v\nSET large:not v", prefix));
  for (const std::vector<std::string>& write : std::vector<std::vector<std::string>>{
           {"SET", "large", value},
           {"SET", "", value},
           {"RPUSH", "large", value},
           {"MSET", prefix + "m", value, prefix + "n", value, "large", value}}) {
    Pass(kRoundMs);
    ASSERT_THAT(Connect().AskWords(write), Not(StartsWith("-")));
    Pass(2 * kRoundMs);
    EXPECT_EQ(Connect().AskWords({"EXISTS", write[1]}), "0") << write[0];
    ASSERT_EQ(Ask("DBSIZE"), "193") << write[0];
  }
  EXPECT_EQ(Info(*this, "evicted_keys"), 6u);
}

SIM_TEST(EvictionTest, ByDefaultItTakesOnlyKeysWithATtlAndStringsThatAreNoIntegers) {
  // These commands create the key k, which is spared if the flag is true.
  const std::vector<std::pair<std::string, bool>> keys = {
      {"RPUSH k job", true},
      {"RPUSH k" + Numbers(200), true},
      {"HSET k status queued", true},
      {"HSETEX k EX 999 FIELDS 1 f v", true},
      {"SADD k job", true},
      {"ZADD k 1 job", true},
      {"XADD k * f v", true},
      {"XGROUP CREATE k g 0 MKSTREAM", true},
      {"JSON.SET k $ {}", true},
      {"BF.ADD k job", true},
      {"INCR k", true},
      {"SET k -9223372036854775808", true},
      {"CONFIG SET inline-size 1\nAPPEND k 1\nAPPEND k 23\nCONFIG SET inline-size 4096", true},
      {"SET k v", false},
      {R"(SET k "")", false},
      {"SET k 1.5", false},
      {"SET k 007", false},
      {"SET k 9223372036854775808", false},
      {"SET k " + std::string(20'000, '1'), false},
      {"SETBIT k 100000 1", false},
      {"PFADD k a", false}};
  for (const auto& [create, is_spared] : keys) {
    for (const std::string change :
         {"BEACH.FLUSH", "EXPIRE k 999", "CONFIG SET maxmemory-databases 0"}) {
      Configure(*this, R"(maxmemory 0 maxmemory-databases "")");
      ASSERT_THAT(Ask(fmt::format("DEL k\n{}\n{}", create, change)), Not(HasSubstr("-ERR")));
      Limit(*this, "allkeys-lru", 1);
      Pass(50);
      EXPECT_EQ(Ask("EXISTS k"), is_spared && change == "BEACH.FLUSH" ? "1" : "0")
          << create.substr(0, 40) << ", then " << change;
    }
  }
}

// What the random tests know of a key.
struct KeyFacts {
  std::uint64_t database = 0;
  std::string name;
  bool has_ttl = false;
  bool is_text = false;  // The value is a string that is no integer.
};

// The options of the random tests, with their own idea of which keys they cover.
struct Scope {
  // Returns whether the key would count if its database were named.
  bool Reaches(const KeyFacts& key) const {
    return policy != "noeviction" && key.database == database.value_or(key.database) &&
           key.name[0] != exempt && (key.has_ttl || policy.starts_with("allkeys"));
  }
  bool Covers(const KeyFacts& key) const {
    return Reaches(key) && (database || key.has_ttl || key.is_text);
  }
  void DrawDatabase(Random& random) {
    database = random.OneIn(2) ? std::nullopt : std::optional(random.Uniform(2));
  }
  std::string DatabaseOption() const {
    return "maxmemory-databases " + (database ? std::to_string(*database) : R"("")");
  }

  std::string policy;
  std::optional<std::uint64_t> database = {};
  char exempt = 0;
};

void ExpectOnlyCoveredKeysToVanish(SimServer& sim, Random& random) {
  const std::vector<std::string> policies = {"noeviction", "allkeys-lru", "allkeys-random",
                                             "volatile-ttl", "volatile-random"};
  const std::vector<std::string> forms = {"SET {} v",      "SET {} v EX 999", "PERSIST {}",
                                          "EXPIRE {} 999", "SADD {} x",       "DEL {}",
                                          "SET {} 7",      "INCR {}",         "RPUSH {} x"};
  using Key = std::pair<std::uint64_t, std::string>;
  std::map<Key, KeyFacts> safe;  // the keys that must still exist
  RespClient client = sim.Connect();
  for (int round = 0; round < 30; ++round) {
    Scope scope{.policy = policies[random.Uniform(policies.size())],
                .exempt = "ab"[random.Uniform(2)]};
    scope.DrawDatabase(random);
    std::erase_if(safe, [&](const auto& key) { return scope.Covers(key.second); });
    Configure(sim,
              fmt::format("inline-elements {} maxmemory 40 maxmemory-policy {} {} job-queues {}*",
                          random.Uniform(3), scope.policy, scope.DatabaseOption(), scope.exempt));
    std::vector<Key> keys(20);
    for (auto& [database, name] : keys) {
      database = random.Uniform(2);
      name = "ab"[random.Uniform(2)];
      name += std::to_string(random.Uniform(4));
      client.Send(
          fmt::format("SELECT {0}\nMULTI\nEXISTS {1}\n{2}\nMGET {1}\nTTL {1}\nEXEC", database, name,
                      fmt::format(fmt::runtime(forms[random.Uniform(forms.size())]), name)));
    }
    for (const Key& key : keys) {
      client.Read(6);
      const std::string reply = client.Read();
      ASSERT_TRUE(safe.erase(key) == 0 || reply.starts_with("[1 ")) << key.second << ": " << reply;
      const std::int64_t ttl = std::stoll(reply.substr(reply.rfind(' ')));
      const KeyFacts facts{key.first, key.second, ttl >= 0,
                           reply.find(R"(["v"])") != std::string::npos};
      if (ttl != -2 && !scope.Covers(facts)) safe[key] = facts;
    }
  }
  EXPECT_GT(Info(sim, "evicted_keys"), 5u);
  ExpectSoundCollections(sim.db());
}

TEST(EvictionTest, NoKeyOutsideThePolicyIsEverEvicted) {
  for (CampaignSeeds seeds(5); const auto seed = seeds.Next();) {
    SCOPED_TRACE(testing::Message() << "BEACHDB_SEED=" << *seed);
    SimServer sim(*seed);
    Random random(*seed);
    sim.Run([&] { ExpectOnlyCoveredKeysToVanish(sim, random); });
  }
}

// Adds up the live keys that WriteRandomKeys has left, by the field of INFO in which they count.
std::map<std::string, std::uint64_t> CountedBytes(SimServer& sim, const Scope& scope) {
  constexpr std::uint64_t kHashBytes = 4;  // Its name and its value each have a length.
  std::map<std::string, std::uint64_t> bytes = {{"evictable_bytes", 0}, {"spared_bytes", 0}};
  RespClient client = sim.Connect();
  Iterator at = sim.db().NewIterator(ScanOptions{.upper = "\xff\xffi"});
  for (at.SeekToFirst(); at.Valid(); at.Next()) {
    if (!service::IsClientKey(at.key())) continue;
    const auto database = static_cast<std::uint64_t>(service::DatabaseOf(at.key()));
    const std::string name(service::ClientKey(at.key()));
    client.Ask(fmt::format("SELECT {}", database));
    const std::int64_t ttl = std::stoll(client.Ask("PTTL " + name));
    const KeyFacts key{database, name, ttl >= 0, !at.marked() && at.value().ends_with('v')};
    if (ttl == -2 || !scope.Reaches(key)) continue;
    const std::uint64_t string_bytes = key.is_text ? at.value().size() : 0;
    bytes[scope.Covers(key) ? "evictable_bytes" : "spared_bytes"] +=
        name.size() + kKeyOverhead + (at.marked() ? kHashBytes : string_bytes);
  }
  return bytes;
}

// The sample cuts off the names that begin with c.
std::string RandomName(Random& random) {
  const char group = "abc"[random.Uniform(3)];
  return std::string(group == 'c' ? 300 : 1, group) + std::to_string(random.Uniform(3));
}

void WriteRandomKeys(SimServer& sim, Random& random) {
  const std::vector<std::string> forms = {
      "SET {0} {1}",     "SET {0} {1} PX {2}", "SET {0} {1} PX {2}", "SET {0} {1} EX 999",
      "PEXPIRE {0} {2}", "PERSIST {0}",        "APPEND {0} {1}",     "DEL {0}",
      "SET {0} {2}",     "INCR {0}",           "HSET {0} f v"};
  const std::vector<std::string> rare_forms = {
      "RENAME {0} {3}",
      "COPY {0} {3} REPLACE",
      "MOVE {0} 0",
      "MOVE {0} 1",
      "BEACH.DELRANGE {0} {3}",
      "BEACH.DELRANGE {0} {0}z",
      "FLUSHDB",
      "DEL {0}\nHSET {0} f v\nPEXPIRE {0} {2}",
      "MULTI\nSET {0} {1}\nDEL {0}\nSET {3} {1} EX 999\nEXEC"};
  for (int i = 0; i < 12; ++i) {
    const std::uint64_t database = random.Uniform(2);
    const std::string name = RandomName(random), other = RandomName(random);
    const std::string value(1 + random.Uniform(100), 'v');
    const std::uint64_t ttl_ms = 1 + random.Uniform(6 * kRoundMs);
    const std::vector<std::string>& choices = random.OneIn(4) ? rare_forms : forms;
    const std::string& form = choices[random.Uniform(choices.size())];
    sim.Ask(fmt::format("SELECT {}\n{}", database,
                        fmt::format(fmt::runtime(form), name, value, ttl_ms, other)));
  }
}

// A step changes at most one option, because any of them may start a new measurement, which would
// hide a mistake about the others.
void ExpectTheSizeOfTheCoveredKeys(SimServer& sim, Random& random) {
  const std::vector<std::string> policies = {"noeviction", "allkeys-lru", "allkeys-lfu",
                                             "volatile-lru", "volatile-ttl"};
  Scope scope{"allkeys-lru"};
  Configure(sim, "maxmemory 1gb maxmemory-policy allkeys-lru");
  for (int step = 0; step < 100; ++step) {
    const std::uint64_t choice = random.Uniform(8);  // The other choices only let time pass.
    if (choice == 0) {
      scope.policy = policies[random.Uniform(policies.size())];
      Configure(sim, "maxmemory-policy " + scope.policy);
    } else if (choice == 1) {
      scope.DrawDatabase(random);
      Configure(sim, scope.DatabaseOption());
    } else if (choice == 2) {
      scope.exempt = "\0ab"[random.Uniform(3)];
      Configure(sim, scope.exempt == 0 ? R"(job-queues "")"
                                       : fmt::format("job-queues {}*", scope.exempt));
    } else if (choice <= 4) {
      WriteRandomKeys(sim, random);
    }
    SCOPED_TRACE(fmt::format("step {}, choice {}", step, choice));
    // The two bounds differ only by the keys that expire during this round.
    const auto before = CountedBytes(sim, scope);
    sim.Pass(kRoundMs);
    for (const auto& [field, upper_bound] : before) {
      const std::uint64_t measured = Info(sim, field);
      ASSERT_LE(measured, upper_bound) << field;
      ASSERT_GE(measured, CountedBytes(sim, scope)[field]) << field;
    }
  }
}

TEST(EvictionTest, ExactlyTheLiveKeysThatTheOptionsCoverCount) {
  CampaignSeeds seeds(4);
  while (const auto seed = seeds.Next()) {
    SCOPED_TRACE(fmt::format("BEACHDB_SEED={}", *seed));
    SimServer sim(*seed);
    Random random(*seed);
    sim.Run([&] { ExpectTheSizeOfTheCoveredKeys(sim, random); });
    if (HasFailure()) return;
  }
}

SIM_TEST(EvictionTest, AVictimThatLeavesThePolicyBeforeItsDeletionStays) {
  for (const std::string& create : {std::string("SET k v"), "SADD k" + Numbers(200)}) {
    for (const std::string rescue : {"PERSIST k", "SET k new", "CONFIG SET job-queues key:k",
                                     "CONFIG SET maxmemory-databases 1", "CONFIG SET maxmemory 1gb",
                                     "CONFIG SET maxmemory-policy noeviction", "DEL other"}) {
      for (const bool shares_turn : {false, true}) {
        Configure(
            *this,
            R"(maxmemory 1gb maxmemory-policy volatile-lru job-queues "" maxmemory-databases 0)");
        Ask("FLUSHALL\n" + create + "\nEXPIRE k 999");
        const bool is_write = !rescue.starts_with("CONFIG");
        RespClient blocker = Connect(), rescuer = Connect();
        log.HoldTurns();
        if (shares_turn || !is_write) blocker.Send("DEL other");
        Pass(5);
        rescuer.Send(rescue);
        Pass(5);
        LowerLimitAtOnce(*this);
        Pass(5);
        log.Release();
        Pass(kRoundMs);
        EXPECT_EQ(Ask("EXISTS k"), rescue == "DEL other" ? "0" : "1")
            << create.substr(0, 5) << rescue << shares_turn;
      }
    }
  }
}

SIM_TEST(EvictionTest, AVictimThatBecomesSparedBeforeItsDeletionStays) {
  const std::vector<std::pair<std::string, std::string>> cases = {
      {"SADD k" + Numbers(200) + "\nEXPIRE k 999", "PERSIST k"},
      {"SETBIT k 100000 1", "MULTI\nDEL k\nRPUSH k" + Numbers(200) + "\nEXEC"},
      {"SET k v", "SET k 1"}};
  for (const auto& [create, rescue] : cases) {
    Limit(*this, "allkeys-lru");
    Ask("FLUSHALL\n" + create);
    RespClient rescuer = Connect();
    log.HoldTurns();
    rescuer.Send(rescue);
    Pass(5);
    LowerLimitAtOnce(*this);
    Pass(5);
    log.Release();
    Pass(kRoundMs);
    EXPECT_EQ(Ask("EXISTS k"), "1") << create.substr(0, 8);
  }
}

SIM_TEST(EvictionTest, AVictimThatIsGoneBeforeItsDeletionDoesNotCountAsEvicted) {
  for (const std::string& create : {std::string("SET k v"), "SADD k" + Numbers(200)}) {
    for (const char* removal : {"DEL k", "FLUSHDB", "FLUSHALL", "BEACH.DELRANGE k l", "GET k"}) {
      for (const bool shares_turn : {false, true}) {
        SCOPED_TRACE(fmt::format("{:.5}, then {}, shared turn: {}", create, removal, shares_turn));
        const bool expires = std::string(removal) == "GET k";
        LimitAllKeys(*this, "allkeys-lru", 100 * kLimit);
        Ask(create + (expires ? "\nPEXPIRE k 100" : ""));
        RespClient blocker = Connect(), remover = Connect();
        log.HoldTurns();
        if (shares_turn || expires) blocker.Send("DEL other");
        Pass(5);
        remover.Send(removal);
        Pass(5);
        LowerLimitAtOnce(*this);
        Pass(200);
        log.Release();
        Pass(kRoundMs);
        EXPECT_EQ(Ask("EXISTS k"), "0");
        ASSERT_EQ(Info(*this, "evicted_keys"), 0u);
      }
    }
  }
}

SIM_TEST(EvictionTest, ExactlyTheListedDatabasesLoseTheirKeys) {
  for (const auto& [list, spared] :
       std::map<std::string, std::string>{{"0", "0111111111111111"},
                                          {"15", "1111111111111110"},
                                          {"9, 1,9", "1011111110111111"},
                                          {"", "0000000000000000"}}) {
    Configure(*this, "maxmemory 0");
    for (int database = 0; database < 16; ++database)
      Ask(fmt::format("SELECT {}\nSET k v", database));
    Configure(*this, fmt::format(R"(maxmemory-databases "{}")", list));
    Limit(*this, "allkeys-lru", 1);
    Pass(kRoundMs);
    std::string found;
    for (int database = 0; database < 16; ++database)
      found += Ask(fmt::format("SELECT {}\nEXISTS k", database)).back();
    EXPECT_EQ(found, spared) << list;
  }
}

SIM_TEST(EvictionTest, QueuesReceiptsAndTheServersOwnRecordsStay) {
  Configure(*this, "job-queues key:q");
  RespClient worker = Connect();
  worker.Ask("SCRIPT LOAD return\nRPUSH q" + Numbers(200) + "\nLPOP q");
  ASSERT_GT(CountRecords(db(), "\xff\xffq"), 0);
  const int records = CountRecords(db(), "");
  Fill(*this, 'k', 3);
  LimitAllKeys(*this, "allkeys-random", 1);
  Pass(kRoundMs);
  EXPECT_EQ(Ask("BEACH.SWEEP EVICT q\nKEYS *"), R"(OK, ["q"])");
  EXPECT_EQ(CountRecords(db(), ""), records);
}

SIM_TEST(EvictionTest, ItPausesDuringAMigration) {
  Fill(*this, 'k', 3);
  Ask("BEACH.FOLLOW CLAIM one");
  Limit(*this, "allkeys-lru", 1);
  Pass(kRoundMs);
  EXPECT_EQ(Ask(R"(BEACH.FOLLOW APPLY one two here "\x04\x010\x03SET\x01a\x01v")"), "OK");
  EXPECT_EQ(Ask(R"(BEACH.FOLLOW APPLY two three here "\x04\x010\x03SET\x01b\x01v")"), "OK");
  EXPECT_EQ(Ask("DBSIZE\nBEACH.FOLLOW END three"), "5, OK");
  Pass(kRoundMs);
  EXPECT_EQ(Ask("DBSIZE"), "0");
}

SIM_TEST(EvictionTest, ItPausesWithTheWritesOfClients) {
  Fill(*this, 'k', 3, "EX 999");
  Configure(*this, "maxmemory 1gb maxmemory-policy allkeys-lru");
  // The pause begins while the victims wait for their turn.
  RespClient blocker = Connect();
  log.HoldTurns();
  blocker.Send("DEL other");
  Pass(5);
  LowerLimitAtOnce(*this);
  Pass(5);
  RespClient admin = Connect();
  admin.Send("CLIENT PAUSE 600000 WRITE");
  Pass(5);
  log.Release();
  EXPECT_EQ(admin.Read(), "OK");
  Pass(3 * kRoundMs);
  EXPECT_EQ(Ask("DBSIZE\nCLIENT UNPAUSE"), "3, OK");
  Pass(kRoundMs);
  EXPECT_EQ(Ask("DBSIZE"), "0");
}

// ---- what clients and operators see -------------------------------------------------------------

SIM_TEST(EvictionTest, WatchersSubscribersAndClientCachesLearnOfIt) {
  Ask("CONFIG SET notify-keyspace-events Ege\nSET k v");
  RespClient watcher = Connect(), subscriber = Connect(), caching = Connect();
  watcher.Ask("WATCH k");
  subscriber.Ask("PSUBSCRIBE *");
  caching.Ask("HELLO 3\nCLIENT TRACKING ON\nGET k");
  Limit(*this, "allkeys-lru", 1);
  EXPECT_EQ(subscriber.Read(), R"(["pmessage" "*" "__keyevent@0__:evicted" "k"])");
  EXPECT_EQ(caching.Read(), R"(>["invalidate" ["k"]])");
  EXPECT_EQ(watcher.Ask("MULTI\nPING\nEXEC"), "OK, QUEUED, nil");
  EXPECT_FALSE(subscriber.HasReply());
}

SIM_TEST(EvictionTest, WhileItFailsOnlyWritesToTheCacheWait) {
  Fill(*this, 'k', 300);
  Ask("BEACH.FLUSH");
  CutPower();
  Ask("RPUSH list a b");
  fs.Inject({.ops = {FileOp::kRead}, .name = ".sst"});
  Configure(*this, "maxmemory-databases 0 deadline 3s");
  Limit(*this, "allkeys-lru");
  EXPECT_EQ(Connect().AskWords({"SET", "large", std::string(2 * kLimit, 'v')}), "OK");
  EXPECT_THAT(Ask("SET refused 1"), StartsWith("-TRYAGAIN"));
  EXPECT_THAT(Ask("INFO"), HasSubstr("eviction has failed"));
  EXPECT_THAT(logged, HasSubstr("eviction has failed"));

  RespClient waiter = Connect();
  waiter.Ask("MULTI\nSET late 1\nSELECT 1\nINCR runs");
  waiter.Send("EXEC");
  Pass(5);
  EXPECT_EQ(Ask("LPOP list\nDEL large\nSELECT 1\nSET durable 1\nGET runs"),
            R"("a", 1, OK, OK, nil)");
  fs.Heal();
  EXPECT_EQ(waiter.Read(), "[OK OK 1]");
  Pass(kRoundMs);
  EXPECT_EQ(Ask("EXISTS refused"), "0");
  EXPECT_THAT(Ask("INFO"), Not(HasSubstr("eviction has failed")));
}

SIM_TEST(EvictionTest, AWaitingWriteRunsOnceTheOptionsNoLongerLimitIt) {
  for (const char* change : {"maxmemory 0", "maxmemory-policy noeviction", "maxmemory 1gb"}) {
    SCOPED_TRACE(change);
    Configure(*this, "maxmemory 0");
    Ask("FLUSHALL");
    Fill(*this, 'k', 300);
    Ask("BEACH.FLUSH");
    CutPower();
    Configure(*this, "job-queues q*");
    fs.Inject({.ops = {FileOp::kRead}, .name = ".sst"});  // The evictor cannot measure the cache.
    Limit(*this, "volatile-lru");
    EXPECT_EQ(Connect().AskWords({"SETEX", "large", "999", std::string(2 * kLimit, 'v')}), "OK");
    RespClient waiter = Connect();
    waiter.Send("SETEX late 999 v");
    Pass(100);
    EXPECT_EQ(Ask("SET lasting v\nSETEX queue 999 v"), "OK, OK") << "the policy spares these keys";
    EXPECT_FALSE(waiter.HasReply());
    Configure(*this, change);
    EXPECT_EQ(waiter.Read(), "OK");
    fs.Heal();
  }
}

SIM_TEST(EvictionTest, TheOptionsHaveTheMeaningsOfRedis) {
  for (const auto& [text, bytes] : std::map<std::string, int>{
           {"7", 7}, {"2k", 2000}, {"2KB", 2048}, {"1m", 1'000'000}, {"1gb", 1 << 30}}) {
    Configure(*this, "maxmemory " + text);
    EXPECT_EQ(Ask("CONFIG GET maxmemory"), fmt::format(R"(["maxmemory" "{}"])", bytes));
  }
  for (const std::string list : {"16", "-1", "1,", "1;2", "all"})
    EXPECT_THAT(Ask("CONFIG SET maxmemory-databases " + list), HasSubstr("from 0 to 15"));
  Configure(*this, "maxmemory 1");
  Fill(*this, 'k', 3);
  Pass(kRoundMs);
  EXPECT_EQ(Ask("DBSIZE"), "3");
  EXPECT_EQ(Info(*this, "maxmemory"), 0u) << "noeviction has no limit";
}

SIM_TEST(EvictionTest, SparedDataAboveTheLimitIsReportedAndDisplacesNothing) {
  const auto reports = testing::ContainsRegex("eviction spares .* name it in maxmemory-databases");
  const auto alarms = HasSubstr("the disk is running low");
  const auto push = [this](int jobs) {
    std::string lines = "PING";
    for (int i = 0; i < jobs; ++i) lines += fmt::format("\nRPUSH q{} {}", i % 9, Filler());
    Ask(lines);
    Pass(3 * kRoundMs);
  };
  Limit(*this, "allkeys-lfu");
  Fill(*this, 'k', 190);
  push(150);
  EXPECT_THAT(Ask("INFO") + logged, Not(reports));
  const std::uint64_t waits = Info(*this, "eviction_waits");
  push(450);
  EXPECT_NEAR(static_cast<double>(Info(*this, "spared_bytes")), 600 * 971, 1000);
  EXPECT_EQ(Info(*this, "evicted_keys"), 0u);
  EXPECT_EQ(Info(*this, "eviction_waits"), waits);
  EXPECT_THAT(logged, reports);
  EXPECT_THAT(Ask("INFO"), testing::AllOf(reports, Not(alarms), HasSubstr("maxmemory:200000\r"),
                                          HasSubstr("maxmemory_policy:allkeys-lfu")));
  EXPECT_THAT(service::StatusJson(service()), HasSubstr(R"("healthy":true)"));
  fs.LimitSpace(10u << 20);
  EXPECT_THAT(Ask("INFO"), testing::AllOf(reports, alarms));
  EXPECT_THAT(service::StatusJson(service()), HasSubstr(R"("healthy":false)"));

  Configure(*this, "maxmemory-databases 0");  // The remedy works.
  Pass(3 * kRoundMs);
  EXPECT_THAT(Ask("INFO"), Not(reports));
  EXPECT_LT(StoredBytes(*this), kLimit * 103 / 100);
}

}  // namespace
}  // namespace beachdb::server_test::eviction_test
