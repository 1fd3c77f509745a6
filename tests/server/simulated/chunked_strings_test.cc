// Tests that a string in chunks behaves like a plain one, and that a change costs only its size.
#include <cstdint>
#include <string>
#include <vector>

#include <fmt/format.h>

#include "base/random.h"
#include "tests/server/simulated/collection_checks.h"
#include "tests/server/simulated/inspector_client.h"
#include "tests/server/simulated/scenario.h"
#include "tests/support/campaign_seeds.h"
#include "types/string/string.h"

namespace beachdb::server_test {
namespace chunked_strings_test {

using Words = std::vector<std::string>;

bool IsInChunks(SimServer& sim, std::string_view key) {
  types::SnapshotRecords records(sim.db());
  const Result<std::optional<types::Collection>> stored = records.Open(key);
  return stored.ok() && *stored && (*stored)->metadata.type == types::Type::kString;
}

// Draws commands whose offsets and sizes are often at the borders of chunks.
class StringCommandSource {
 public:
  explicit StringCommandSource(Random& random) : random_(random) {}

  Words Next() {
    const std::uint64_t dice = random_.Uniform(10);
    return dice < 4 ? Change() : dice < 8 ? Read() : Other();
  }

 private:
  std::string Pick(const Words& choices) { return choices[random_.Uniform(choices.size())]; }
  Words PickCommand(const std::vector<Words>& all) { return all[random_.Uniform(all.size())]; }
  std::string Key() { return Pick({"a", "b", "c"}); }
  std::uint64_t Position(std::uint64_t chunks) {
    const std::uint64_t border = (1 + random_.Uniform(chunks)) * types::kStringChunkBytes;
    return random_.OneIn(3) ? random_.Uniform(border) : border - 3 + random_.Uniform(6);
  }
  std::string Offset() { return std::to_string(Position(20)); }
  std::string Bit() { return std::to_string(Position(20) * 8 + random_.Uniform(8)); }
  std::string Index() { return Pick({Offset(), Offset(), "-" + Offset(), "0", "-1"}); }
  std::string Field() { return Pick({"u1", "u8", "i13", "u63", "i64"}); }
  std::string Number() { return Pick({"0", "-1", std::to_string(random_.Next() >> 1)}); }
  std::string Bytes() {
    const std::size_t size = random_.OneIn(2) ? random_.Uniform(4) : Position(3);
    const std::uint64_t kind = random_.Uniform(3);
    std::string bytes(size, kind == 0 ? '\0' : '\xff');
    if (kind == 2) {
      for (char& byte : bytes) byte = static_cast<char>(random_.Next());
    }
    return bytes;
  }

  Words Change() {
    const std::string bit = Bit();
    return PickCommand(
        {{"SETBIT", Key(), bit, Pick({"0", "1"})},
         {"SETRANGE", Key(), Offset(), Bytes()},
         {"SETRANGE", Key(), Pick({"0", Offset()}), Bytes()},
         {"APPEND", Key(), Bytes()},
         {"BITFIELD", Key(), "SET", Field(), bit, Number(), "GET", Field(), bit, "OVERFLOW",
          Pick({"WRAP", "SAT", "FAIL"}), "INCRBY", Field(), Pick({bit, Bit()}), Number()}});
  }
  Words Read() {
    return PickCommand({{"GET", Key()},
                        {"MGET", "none", Key(), "list", Key()},
                        {"STRLEN", Key()},
                        {"GETRANGE", Key(), Index(), Index()},
                        {"GETBIT", Key(), Bit()},
                        {"BITFIELD_RO", Key(), "GET", Field(), Bit(), "GET", Field(), Bit()},
                        {"BITCOUNT", Key(), Index(), Index()},
                        {"BITCOUNT", Key(), Bit(), Bit(), "BIT"},
                        {"BITPOS", Key(), Pick({"0", "1"}), Index()},
                        {"BITPOS", Key(), Pick({"0", "1"}), Bit(), Bit(), "BIT"},
                        {"DUMP", Key()},
                        {"TYPE", Key()},
                        {"PEXPIRETIME", Key()},
                        {"LCS", Key(), "short", "LEN"},
                        {"SORT_RO", "list", "BY", "*", "ALPHA", "GET", "*", "GET", "*->f"},
                        {"SCAN", "0", "TYPE", "string"},
                        {Pick({"LLEN", "HLEN", "XLEN", "PFCOUNT"}), Key()}});
  }
  Words Other() {
    const std::string time = std::to_string(4'000'000'000'000 + random_.Uniform(1000));
    return PickCommand({{"SET", Key(), Bytes(), Pick({"GET", "KEEPTTL", "NX"})},
                        {"SET", Key(), Bytes(), Pick({"IFEQ", "IFNE"}), Bytes()},
                        {Pick({"GETDEL", "DEL", "PERSIST", "INCR"}), Key()},
                        {"GETEX", Key(), "PXAT", time},
                        {"PEXPIREAT", Key(), time},
                        {"RENAME", Key(), Key()},
                        {"COPY", Key(), Key(), "REPLACE"},
                        {"BITOP", Pick({"AND", "OR", "XOR"}), Key(), Key(), Key()},
                        {"BITOP", "NOT", Key(), Key()}});
  }

  Random& random_;
};

// Returns the requests for one command, a pipeline, a transaction or a script.
std::vector<Words> DrawStep(Random& random) {
  StringCommandSource source(random);
  std::vector<Words> step = {source.Next()};
  const std::uint64_t form = random.Uniform(8);
  if (form == 0) step[0].insert(step[0].begin(), {"EVAL", "return redis.call(unpack(ARGV))", "0"});
  if (form == 1 || form == 2) step.insert(step.end(), {source.Next(), source.Next()});
  if (form == 2) {
    step.insert(step.begin(), {"MULTI"});
    step.push_back({"EXEC"});
  }
  if (form == 3) step.push_back({"BEACH.RANGE", "", ""});
  return step;
}

// Runs the same commands in database 0, whose strings become chunks, and in database 1, whose
// strings stay plain.
void CompareLayouts(SimServer& sim, std::uint64_t seed) {
  Random random(seed);
  const std::uint64_t threshold = random.OneIn(2) ? 0 : 4096;
  const auto run = [&](int database, const std::vector<Words>& step) {
    sim.settings.inline_size = database == 0 ? threshold : UINT32_MAX;
    std::string requests = RespRequest({"SELECT", std::to_string(database)});
    for (const Words& words : step) requests += RespRequest(words);
    return sim.Connect().SendBytes(requests).Read(1 + static_cast<int>(step.size()));
  };
  for (const int database : {0, 1})
    run(database, {{"RPUSH", "list", "a", "b", "c"}, {"SET", "short", "\xff\x01"}});
  int steps_with_chunks = 0;
  for (int i = 0; i < 250; ++i) {
    const std::vector<Words> step = DrawStep(random);
    std::string names;
    for (const Words& words : step) names += " " + words[0];
    ASSERT_TRUE(run(0, step) == run(1, step)) << "step " << i << ":" << names;
    if (IsInChunks(sim, "a")) ++steps_with_chunks;
    if (random.OneIn(25)) sim.Ask("BEACH.FLUSH");
    if (random.OneIn(60)) sim.CutPower();
    if (random.OneIn(20)) ExpectSoundCollections(sim.db());
  }
  EXPECT_GT(steps_with_chunks, 25);
  sim.Ask("DEL a b c list");
  sim.Pass(5000);
  EXPECT_EQ(CountRecords(sim.db(), types::kBodyPrefix), 0);
}

TEST(ChunkedStringsTest, BothLayoutsGiveTheSameReplies) {
  for (CampaignSeeds seeds(4); const auto seed = seeds.Next();) {
    SCOPED_TRACE("replay: BEACHDB_SEED=" + std::to_string(*seed));
    SimServer sim(*seed);
    sim.Run([&] { CompareLayouts(sim, *seed); });
  }
}

SIM_TEST(ChunkedStringsTest, OnlyAChangeToAPartOfALargeStringMakesChunks) {
  const std::string limit(4096, 'x');
  Ask("SET set " + limit + "x\nGETRANGE set 0 0\nSETBIT set 0 0\nBITFIELD set SET u8 0 120");
  Ask("APPEND small " + limit + "\nAPPEND grown " + limit + "\nAPPEND grown x");
  EXPECT_FALSE(IsInChunks(*this, "set"));
  EXPECT_FALSE(IsInChunks(*this, "small"));
  EXPECT_EQ(Ask("GETEX grown EX 100\nOBJECT ENCODING grown"), '"' + limit + "x\", \"raw\"");
  EXPECT_NEAR(std::stoi(Ask("MEMORY USAGE grown")), std::stoi(Ask("MEMORY USAGE set")), 32);
  EXPECT_TRUE(IsInChunks(*this, "grown"));
}

SIM_TEST(ChunkedStringsTest, AStringOfTheLargestSizeMovesToChunks) {
  constexpr std::size_t kBytes = 256u << 10;
  settings.max_value_size = kBytes;
  for (const std::size_t request_bytes : {kBytes, kBytes / 3}) {
    settings.max_request_size = 2 * kBytes;
    ASSERT_EQ(Connect().AskWords({"SET", "k", std::string(kBytes, 'd')}), "OK");
    settings.max_request_size = request_bytes;
    EXPECT_EQ(Ask("SETBIT k 0 1"), "0");
    EXPECT_TRUE(IsInChunks(*this, "k")) << request_bytes;
  }
}

SIM_TEST(ChunkedStringsTest, EachBitOperationFollowsItsTruthTableForAnyLengths) {
  // Bit x + 2y + 4z of a table is the result for the bits x, y and z of the three sources.
  const std::pair<const char*, unsigned> tables[] = {
      {"AND", 0x80},   {"OR", 0xfe},    {"XOR", 0x96}, {"DIFF", 0x02},
      {"DIFF1", 0x54}, {"ANDOR", 0xa8}, {"ONE", 0x16}};
  constexpr unsigned kSourceBytes[] = {0xaa, 0xcc, 0xf0};
  std::vector<std::size_t> sizes = {0, 13, 5001, 7003};
  RespClient client = Connect();
  do {
    client.Ask("DEL 0 1 2");
    for (std::size_t i = 0; i < 3; ++i)
      client.AskWords({"SETRANGE", std::to_string(i), "0",
                       std::string(sizes[i], static_cast<char>(kSourceBytes[i]))});
    for (const auto& [operation, table] : tables) {
      std::string expected;
      for (std::size_t at = 0; at < std::max({sizes[0], sizes[1], sizes[2]}); ++at) {
        unsigned present = 0, byte = 0;
        for (unsigned i = 0; i < 3; ++i) present |= at < sizes[i] ? 1u << i : 0;
        for (unsigned bit = 0; bit < 8; ++bit) byte |= (table >> (bit & present) & 1) << bit;
        expected += static_cast<char>(byte);
      }
      client.AskWords({"BITOP", operation, "result", "0", "1", "2"});
      ASSERT_EQ(client.AskWords({"SET", "result", "", "IFEQ", expected}), "OK")
          << operation << testing::PrintToString(sizes);
    }
  } while (std::next_permutation(sizes.begin(), sizes.end()));
}

SIM_TEST(ChunkedStringsTest, AnAccessCostsOnlyItsOwnSize) {
  RespClient client = Connect();
  ASSERT_EQ(client.AskWords({"SET", "dense", std::string(300'000, 'd')}), "OK");
  ASSERT_EQ(client.AskWords({"SET", "plain", std::string(300'000, 'p')}), "OK");
  client.Ask("APPEND dense x\nSETBIT sparse 500000000 1");
  EXPECT_EQ(CountRecords(db(), types::kBodyPrefix), 293 + 1);
  // A transaction may now write 64 KiB, and process 64 MiB.
  settings.max_request_size = 64u << 10;
  for (const char* key : {"dense", "sparse"}) {
    const std::string lines = fmt::format(
        "MULTI\nSETBIT {0} 77777 1\nSETRANGE {0} 1020 overwritten\nAPPEND {0} more\n"
        "BITFIELD {0} INCRBY i64 81900 7\nEXPIRE {0} 100\nRENAME {0} {0}2\nRENAME {0}2 {0}\nEXEC",
        key);
    EXPECT_THAT(client.Ask(lines), testing::EndsWith(" 1 OK OK]")) << key;
  }
  const char* const reads =
      "local k = KEYS[1] for i = 1, 250 do redis.call('STRLEN', k) redis.call('GETBIT', k, i) "
      "redis.call('GETRANGE', k, i, i + 9) redis.call('BITFIELD_RO', k, 'GET', 'u8', i) "
      "redis.call('BITCOUNT', k, i, i + 9) redis.call('BITPOS', k, 0) end return 1";
  for (const char* key : {"dense", "sparse", "plain"})
    EXPECT_EQ(client.AskWords({"EVAL", reads, "1", key}), "1") << key;
}

SIM_TEST(ChunkedStringsTest, AReadSeesOneStateOfAllChunksAndKeys) {
  Ask("SET plain 0\nSETRANGE big 0 0\nSETRANGE big 5000 0");
  bool is_done = false;
  [[maybe_unused]] const auto writer = world.scheduler().Spawn("writer", [&] {
    RespClient client = Connect();
    for (int i = 1; i < 100; ++i) {
      // Each round deletes the body that a reader may have found.
      client.Ask(fmt::format(
          "MULTI\nSET plain {0}\nDEL big\nSETRANGE big 5000 {0}\nSETRANGE big 0 {0}\nEXEC",
          i % 10));
    }
    is_done = true;
  });
  RespClient reader = Connect();
  while (!is_done) {
    const std::string reply = reader.Ask("MGET plain big");
    const char digit = reply.at(2);
    EXPECT_TRUE(reply == fmt::format(R"(["{0}" "{0}{1}{0}"])", digit, std::string(4999, '\0')));
  }
}

SIM_TEST(ChunkedStringsTest, WatchesEventsAndCountersSeeOneChangeOrRead) {
  Ask("SETRANGE big 9000 x");
  RespClient watcher = scenario::ConnectAfter(*this, "WATCH big");
  EXPECT_EQ(Ask("SETBIT big 0 0\nBITFIELD big SET u8 0 0"), "0, [0]");
  EXPECT_EQ(watcher.Ask("MULTI\nEXEC\nWATCH big"), "OK, [], OK");
  Ask("SETBIT big 0 1");
  EXPECT_EQ(watcher.Ask("MULTI\nEXEC\nCONFIG RESETSTAT"), "OK, nil, OK");
  watcher.Ask("MGET none big");
  EXPECT_EQ(scenario::InfoField(watcher, "keyspace_hits"), "1");
  EXPECT_EQ(scenario::InfoField(watcher, "keyspace_misses"), "1");

  Ask("SET plain x\nCONFIG SET notify-keyspace-events KAmn");
  watcher.Ask("PSUBSCRIBE *");
  Ask("MGET none big");
  Ask("SETRANGE plain 9000 x");
  EXPECT_THAT(watcher.Read(), testing::EndsWith(R"(:none" "keymiss"])"));
  EXPECT_THAT(watcher.Read(), testing::EndsWith(R"(:plain" "setrange"])"));
}

SIM_TEST(ChunkedStringsTest, NumbersHyperLogLogsAndConditionsReadTheChunks) {
  Ask("CONFIG SET inline-size 0\nAPPEND n 41\nAPPEND c 7\nPFADD h a b\nAPPEND h \"\"");
  EXPECT_TRUE(IsInChunks(*this, "n") && IsInChunks(*this, "h"));
  EXPECT_EQ(Ask("INCR n\nPFCOUNT h\nPFMERGE m h\nPFADD h c\nPFCOUNT m h"), "42, 2, OK, 1, 3");
  Client client = Native();
  EXPECT_EQ(*client.Get("c"), "7");
  EXPECT_FALSE(client.Write(BatchBuilder().RequireEqual("c", "8").Put("d", "1").batch()).ok());
  EXPECT_TRUE(client.Write(BatchBuilder().RequireEqual("c", "7").Put("d", "1").batch()).ok());
  EXPECT_EQ(Ask("DELIFEQ c 7"), "1");
  EXPECT_THAT(Connect().AskWords({"BEACH.IMPORT", "i", "0", std::string("\x86\0\0\1\1x", 6)}),
              StartsWith("-ERR"));
}

SIM_TEST(ChunkedStringsTest, HttpAndTheInspectorShowBothLayoutsAlike) {
  InspectorClient inspect(*this);
  const auto views = [&] {
    return inspect.http.Get("/v1/keys/k") + inspect.http.Get("/v1/range") + inspect("keys") +
           inspect.AllPages("value?key=k");
  };
  Ask("SETRANGE k 70000 end\nSETRANGE k 65535 \"\\xc3\\xa4\"\nSETRANGE k 63 \"\\xc3\\xa4\"");
  ASSERT_TRUE(IsInChunks(*this, "k"));
  EXPECT_THAT(Ask("BEACH.EXPLAIN GET k"), HasSubstr("a string with 70003 bytes"));
  const std::string of_chunks = views();
  Ask("BITOP OR k k");
  ASSERT_FALSE(IsInChunks(*this, "k"));
  EXPECT_TRUE(views() == of_chunks);
}

SIM_TEST(ChunkedStringsTest, DamageIsReportedAndNeverReturnedAsData) {
  const auto key_of = [](std::uint64_t id, std::uint64_t index) {
    std::string key = types::BodyKey(id) + 'c';
    types::AppendBigEndian(key, index);
    return key;
  };
  const std::string huge = types::EncodeMetadata({.type = types::Type::kString,
                                                  .count = UINT64_MAX,
                                                  .id = 4,
                                                  .extensions = types::kStringChunks});
  const WriteBatch damages[] = {BatchBuilder().Put(key_of(1, 0), std::string(1025, 'x')).batch(),
                                BatchBuilder().Put(key_of(2, 8), std::string(1024, 'x')).batch(),
                                BatchBuilder().Put(key_of(3, 1) + "!", "x").batch(),
                                BatchBuilder().PutMarked("k", huge, 0).batch()};
  for (const WriteBatch& damage : damages) {
    Ask("SETRANGE k 9000 x");
    ASSERT_TRUE(db().Write(damage).ok());
    EXPECT_THAT(Ask("GET k").substr(0, 200), HasSubstr("the string 'k' is damaged"));
    types::SnapshotRecords records(db());
    EXPECT_EQ(types::CheckAllCollections(records)->problems.size(), 1u);
    EXPECT_EQ(Ask("DEL k"), "1");
  }
}

SIM_TEST(ChunkedStringsTest, AStoredStringAboveTheSizeLimitCanStillBeMovedAndGivenATtl) {
  Ask("SET k " + std::string(3000, 'x'));
  settings.max_value_size = 2000;
  EXPECT_EQ(Ask("EXPIRE k 100\nRENAME k l\nTTL l\nPERSIST l\nMOVE l 1"), "1, OK, 100, 1, 1");
  EXPECT_THAT(Ask("SELECT 1\nAPPEND l x"), HasSubstr("max-value-size"));
}

}  // namespace chunked_strings_test
}  // namespace beachdb::server_test
