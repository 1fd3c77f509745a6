// Tests the rebuilds of an index: after FT.ALTER, after an upgrade, and after the writes of another
// program. It also tests the writes that an index must refuse.
#include <string>
#include <vector>

#include <fmt/format.h>

#include "rdb_keys/index_definition.h"
#include "search/catalog.h"
#include "service/search/check_indexes.h"
#include "tests/cluster/simulated/sim_cluster.h"
#include "tests/server/simulated/collection_checks.h"
#include "tests/server/simulated/sim_server.h"
#include "types/direct_records.h"

namespace beachdb::server_test::rebuilds_test {
namespace {

using cluster_test::SimCluster;
using search::IndexFormat;
using testing::EndsWith;
using testing::IsEmpty;
using testing::Not;

constexpr const char* kCreate = "FT.CREATE i PREFIX 1 d: SCHEMA tag TAG text TEXT place GEO";
constexpr const char* kAlter = "FT.ALTER i SCHEMA ADD n NUMERIC";
// A rebuild of these documents takes several steps. They enter the index against their keys' order.
constexpr const char* kFill =
    "EVAL \"for i = 1500, 1, -1 do redis.call('HSET', 'd:' .. i, 'tag', 't' .. i % 500, 'n', i, "
    "'m', -i, 'text', 'shells wash ashore', 'place', (i / 10) .. ',0') end return 1\" 0";
constexpr const char* kOldField = "FT.SEARCH i @tag:{t7} NOCONTENT";
constexpr const char* kOldFieldReply = R"([3 "d:1007" "d:507" "d:7"])";

// A transaction cannot wait for a backfill.
std::string AtOnce(const std::string& lines) { return "MULTI\n" + lines + "\nEXEC"; }

search::Index StoredIndex(const Db& db) {
  types::SnapshotRecords records(db);
  return search::FindIndex(records, 0, "i").value().value();
}

// Expects that the database has the records of exactly these versions, and that they are right.
void ExpectVersions(const Db& db, int versions) {
  const search::Index index = StoredIndex(db);
  EXPECT_EQ(index.previous != nullptr ? 2 : 1, versions);
  EXPECT_EQ(CountRecords(db, search::IndexKeys::PrefixOf(0)),
            CountRecords(db, index.keys.prefix()) +
                (index.previous != nullptr ? CountRecords(db, index.previous->keys.prefix()) : 0));
  EXPECT_THAT(service::CheckCollectionsAndIndexes(db).value(), IsEmpty());
}

void AwaitRebuild(SimServer& sim) {
  for (int i = 0; StoredIndex(sim.db()).previous != nullptr; ++i, sim.Pass(10)) ASSERT_LT(i, 1000);
  ExpectVersions(sim.db(), 1);
}

void FillDisk(SimServer& sim) {
  sim.CutPower();
  sim.fs.Inject({.ops = {FileOp::kAllocate}, .name = "RESERVE", .code = Code::kNoSpace});
  sim.Ask("DEL nothing\nBEACH.DELRANGE y z\nBEACH.FLUSH\nBEACH.DELRANGE y z");
  ASSERT_THAT(sim.Ask("HSET d:new tag a"), HasSubstr("TRYAGAIN no space"));
}

// Stops the server, lets `change` use the library, and starts the server again.
void UseLibrary(SimServer& sim, const std::function<Status(Db&)>& change) {
  sim.server.reset();
  Options options;
  options.environment = &sim.world;
  Db db = Db::Open(sim.settings.dir, options).value();
  ASSERT_TRUE(change(db).ok() && db.Close().ok());
  sim.Start();
}

SIM_TEST(SearchAlterTest, TheOldFieldsAnswerAtOnceAndANewOneWaits) {
  Ask(fmt::format("{}\n{}\n{}", kCreate, kFill, kAlter));
  ExpectVersions(db(), 2);
  EXPECT_THAT(Ask(AtOnce(kOldField)), HasSubstr(kOldFieldReply));
  EXPECT_THAT(Ask(AtOnce("FT.SEARCH i @tag:{t7} SORTBY n RETURN 1 n LIMIT 0 1")),
              HasSubstr(R"([3 "d:7" ["n" "7"]])"));
  EXPECT_THAT(Ask(AtOnce("FT.AGGREGATE i @tag:{t7} GROUPBY 0 REDUCE SUM 1 @n AS sum")),
              HasSubstr(R"("sum" "1521")"));
  for (const char* query : {"'@n:[7 7]'", "-@n==7 DIALECT 2", "* FILTER n 7 7", "a INFIELDS 1 n"}) {
    EXPECT_THAT(Ask(AtOnce(fmt::format("FT.SEARCH i {}", query))),
                HasSubstr("TRYAGAIN the field `n` is still being indexed"));
  }
  EXPECT_THAT(Ask("FT.INFO i"), testing::AllOf(HasSubstr(R"("num_docs" 1500)"),
                                               HasSubstr(R"("indexing" 1)"), HasSubstr("NUMERIC")));
  types::SnapshotRecords records(db());
  EXPECT_EQ(rdb_keys::ReadIndexDefinitions(records)->at(0).arguments.back(), "NUMERIC");
  EXPECT_EQ(Ask("FT.SEARCH i '@n:[7 7]' NOCONTENT"), R"([1 "d:7"])");
  ExpectVersions(db(), 1);
  EXPECT_EQ(Ask(kOldField), kOldFieldReply) << "the documents must keep their order";
}

SIM_TEST(SearchAlterTest, ACursorOutlastsARebuildAndAHybridQueryWaitsForItsField) {
  Ask(fmt::format("{}\n{}\nHSET d:9 v a", kCreate, kFill));
  const std::string page = Ask("FT.AGGREGATE i @tag:{t7} LOAD 1 __key WITHCURSOR COUNT 2");
  const std::string id = std::to_string(std::stoi(page.substr(page.rfind(' '))));
  Ask("FT.ALTER i SCHEMA ADD v VECTOR FLAT 6 TYPE UINT8 DIM 1 DISTANCE_METRIC L2");
  ExpectVersions(db(), 2);
  EXPECT_THAT(Ask("FT.HYBRID i SEARCH none VSIM @v $q PARAMS 2 q a"), HasSubstr(R"("d:9")"));
  ExpectVersions(db(), 1);
  EXPECT_EQ(Ask("FT.CURSOR READ i " + id), R"([[3 ["__key" "d:7"]] 0])");
}

SIM_TEST(SearchAlterTest, BothVersionsFollowTheWritesAcrossAPowerCutAndAFurtherAlteration) {
  Ask(fmt::format("{}\n{}\n{}", kCreate, kFill, kAlter));
  EXPECT_EQ(Ask("DEL d:1007\nHSET d:0 tag t7\nHSET d:507 m junk\nPEXPIRE d:1 1"), "1, 1, 0, 1");
  CutPower();
  EXPECT_EQ(Ask("FT.ALTER i SCHEMA ADD m NUMERIC"), "OK");
  ExpectVersions(db(), 2);
  EXPECT_THAT(Ask(AtOnce(kOldField + std::string(" SORTBY m"))),
              HasSubstr(R"([3 "d:7" "d:507" "d:0"])"));
  AwaitRebuild(*this);
  EXPECT_EQ(Ask(kOldField), R"([2 "d:7" "d:0"])");
  EXPECT_EQ(Ask("FT.SEARCH i '@n:[1 9] @m:[-2 0]' NOCONTENT"), R"([1 "d:2"])");
}

SIM_TEST(SearchAlterTest, AnUndoneAlterationLeavesTheIndexAsItWas) {
  Ask(fmt::format("{}\n{}", kCreate, kFill));
  settings.max_value_size = 1024;
  EXPECT_THAT(Ask(AtOnce(kAlter + std::string("\nSETRANGE s 9999 x"))), HasSubstr("was undone"));
  EXPECT_EQ(Ask("HSET d:0 tag a"), "1");
  ExpectVersions(db(), 1);
}

SIM_TEST(SearchAlterTest, EachKindOfDropRemovesBothVersions) {
  for (const char* drop : {"FT.DROPINDEX i DD", "FLUSHDB", "FT.DROPINDEX i"}) {
    Ask(fmt::format("{}\n{}\n{}", kCreate, kFill, kAlter));
    ExpectVersions(db(), 2);
    EXPECT_EQ(Ask(drop), "OK");
    EXPECT_EQ(CountRecords(db(), types::kLastIndexKey), 1) << drop;
    EXPECT_EQ(Ask("DBSIZE"), drop == std::string("FT.DROPINDEX i") ? "1500" : "0");
  }
}

SIM_TEST(SearchAlterTest, AFullDiskStopsTheRebuildButNeitherQueriesNorDeletions) {
  Ask(fmt::format("{}\n{}\n{}", kCreate, kFill, kAlter));
  FillDisk(*this);
  Pass(5000);
  EXPECT_EQ(Ask(fmt::format("DEL d:1 d:999\n{}", kOldField)), fmt::format("2, {}", kOldFieldReply));
  ExpectVersions(db(), 2);
  fs.Heal();
  AwaitRebuild(*this);
}

SIM_TEST(SearchAlterTest, ARebuildEvictsNothing) {
  Ask(
      fmt::format("{}\n{}\nCONFIG SET maxmemory-databases 0 maxmemory-policy allkeys-lru "
                  "maxmemory 1gb",
                  kCreate, kFill));
  const auto measure = [this] {
    Pass(5000);
    const std::string info = Ask("INFO memory"), name = "evictable_bytes:";
    return std::stoull(info.substr(info.find(name) + name.size()));
  };
  const std::uint64_t before = measure();
  // The rebuild stops at the last key, because that exceeds the lowered limit.
  std::string tags;
  for (int i = 0; i < 50'000; ++i) tags += fmt::format("{},", i);
  Connect().AskWords({"HSET", "d:z", "more", tags});
  Ask("FT.ALTER i SCHEMA ADD more TAG");
  settings.max_request_size = 256u << 10;
  const std::uint64_t during = measure();
  ExpectVersions(db(), 2);
  EXPECT_LT(during, (before + tags.size()) * 21 / 20);
}

SIM_TEST(SearchDropTest, DroppingWithDocumentsFailsIfTheDiskRefusesDeletions) {
  Ask(fmt::format("{}\n{}", kCreate, kFill));
  FillDisk(*this);
  fs.LimitSpace(0);
  fs.Inject({.ops = {FileOp::kWrite}, .name = ".wal", .code = Code::kNoSpace});
  ASSERT_THAT(Ask("DEL d:1"), HasSubstr("TRYAGAIN no space"));
  EXPECT_THAT(Ask("FT.DROPINDEX i DD"), StartsWith("-TRYAGAIN no space"));
  fs.Heal();
  Pass(2000);
  EXPECT_EQ(Ask("FT.DROPINDEX i DD\nDBSIZE"), "OK, 0");
}

SIM_TEST(SearchForeignWritesTest, OnlyTheWritesOfAnotherProgramRestartTheIndexes) {
  Ask(fmt::format("{}\n{}\n{}", kCreate, kFill, kAlter));
  const std::uint64_t id = StoredIndex(db()).id;
  CutPower();
  UseLibrary(*this, [](Db& db) { return db.Flush(); });
  EXPECT_EQ(StoredIndex(db()).id, id);
  UseLibrary(*this, [](Db& db) { return db.Delete("d:507"); });
  EXPECT_THAT(logged, HasSubstr("another program has written"));
  EXPECT_THAT(Ask(AtOnce(kOldField)), HasSubstr("is still being built"));
  EXPECT_EQ(Ask(kOldField), R"([2 "d:1007" "d:7"])");
  ExpectVersions(db(), 1);
  CutPower();
  EXPECT_EQ(StoredIndex(db()).id, id + 1);
}

CLUSTER_TEST(SearchForeignWritesTest, ANewClusterNoticesThemToo) {
  node(AddNode()).settings.cluster = service::kClusterOff;
  Start(0);
  Ask(0, fmt::format("{}\nHSET d:1 tag a\nHSET d:2 tag a", kCreate));
  Stop(0);
  Options options;
  options.environment = &machine(0);
  ASSERT_TRUE(Db::Open(node(0).settings.dir, options)->Delete("d:1").ok());
  node(0).settings.cluster = service::kClusterInit;
  Form(1);
  EXPECT_EQ(Ask(0, "FT.SEARCH i @tag:{a} NOCONTENT"), R"([1 "d:2"])");
}

SIM_TEST(SearchLimitsTest, AWriteThatAnIndexCannotHoldIsUndone) {
  std::string text;
  for (int i = 0; i <= 100'000; ++i) text += fmt::format("w{} ", i);
  RespClient client = Connect();
  ASSERT_EQ(client.AskWords({"HSET", "d:old", "text", text, "tag", "a"}), "2");
  ASSERT_EQ(client.AskWords({"HSET", "other", "text", text}), "1");
  ASSERT_EQ(client.Ask(std::string(kCreate) + "\nHSET d:1 tag a"), "OK, 1");
  const std::string refusal = "the search index 'i' cannot hold the key 'd:1', because the";
  EXPECT_THAT(client.AskWords({"HSET", "d:1", "text", text}), HasSubstr(refusal));
  EXPECT_THAT(client.AskWords({"HSET", "d:1", "text", std::string(17u << 20, ' ')}),
              HasSubstr(refusal));
  EXPECT_THAT(client.Ask("RENAME other d:1"), HasSubstr(refusal));
  EXPECT_THAT(client.Ask(AtOnce("DEL d:1\nCOPY other d:1")), HasSubstr(refusal));
  EXPECT_EQ(client.Ask("FT.SEARCH i *"), R"([1 "d:1" ["tag" "a"]])");
  // A document that is older than the index is reported, and may shrink.
  EXPECT_THAT(client.Ask("FT.INFO i"), HasSubstr(R"("last indexing error key" "d:old")"));
  EXPECT_EQ(client.Ask("HDEL d:old tag\nHSET d:old text short\nFT.SEARCH i short NOCONTENT"),
            R"(1, 0, [1 "d:old"])");
  ExpectVersions(db(), 1);
}

SIM_TEST(SearchLimitsTest, APathMayLackItsFirstDot) {
  Ask(R"(JSON.SET d $ '{"t":"plain","$t":"dollar"}')");
  EXPECT_EQ(Ask("FT.CREATE j ON JSON SCHEMA $t AS t TAG \"$['$t']\" AS u TAG"), "OK");
  EXPECT_EQ(Ask("FT.SEARCH j '@t:{plain} @u:{dollar}' RETURN 1 t"), R"([1 "d" ["t" "plain"]])");
}

// Expects the right matches from each node, without any waiting.
void ExpectLowerCaseMatches(SimCluster& sim) {
  const std::pair<const char*, const char*> kCases[] = {
      {"@tag:{WEISS}", R"([1 "d:weiss"])"},
      {"@tag:{weiß}", R"([1 "d:weiß"])"},
      {"@tag:{wei*} -@tag:{weiß}", R"([1 "d:weiss"])"},
      {"@tag:{*ss}", R"([1 "d:weiss"])"},
      {"Maße", R"([1 "d:weiß"])"},
      {"mass*", R"([2 "d:weiss" "d:weiß"])"},
      {"\\\"maße rot\\\"", "[0]"},
      {"\\\"masse rot\\\"", R"([1 "d:weiß"])"},
      {"@place:[0.7 0 1 km]", R"([1 "d:7"])"},
      {"@tag:{t7}", kOldFieldReply}};
  for (int i = 0; i < sim.size(); ++i) {
    if (!sim.IsRunning(i)) continue;
    for (const auto& [query, reply] : kCases) {
      EXPECT_THAT(sim.Ask(i, AtOnce(fmt::format("FT.SEARCH i \"{}\" NOCONTENT DIALECT 2", query))),
                  EndsWith(fmt::format("[{}]", reply)))
          << query;
    }
  }
}

CLUSTER_TEST(SearchUpgradeTest, AnIndexAnswersBeforeDuringAndAfterItsUpgrade) {
  for (int i = 0; i < 3; ++i) node(AddNode()).version = cluster::kOldestVersion;
  Form(3);
  Ask(0, fmt::format("{}\n{}\nHSET d:weiss tag Weiss text Masse", kCreate, kFill));
  Connect(0).AskWords({"HSET", "d:weiß", "tag", "Weiß", "text", "Maße blau Masse rot"});
  const auto leaders_db = [this] { return ShardOf(Leader()).db.Current(); };
  for (int i = 0; i < 3; ++i) {
    Pass(3000);
    EXPECT_EQ(StoredIndex(*leaders_db()).schema.format, IndexFormat::kFoldedCase);
    EXPECT_EQ(leaders_db()->Get(types::kLastIndexKey).value()->front(), '\xc1');
    ExpectLowerCaseMatches(*this);
    node(i).version = cluster::kProtocolVersion;
    Restart(i);
    if (i < 2) AwaitVoters(3);
  }
  WaitUntil("the upgrade begins", [&] { return StoredIndex(*leaders_db()).previous != nullptr; });
  Pass(10);
  Crash(Leader());
  ExpectVersions(*leaders_db(), 2);
  ExpectLowerCaseMatches(*this);
  WaitUntil("the upgrade ends", [&] { return StoredIndex(*leaders_db()).previous == nullptr; });
  EXPECT_EQ(StoredIndex(*leaders_db()).schema.format, IndexFormat::kLatest);
  EXPECT_EQ(leaders_db()->Get(types::kLastIndexKey).value()->front(), '\xe1');
  ExpectLowerCaseMatches(*this);
  // The other survivor must have learnt that the previous version is gone.
  const int last_leader = Leader();
  for (int i = 0; i < 3; ++i) {
    if (!IsRunning(i)) Start(i);
  }
  AwaitVoters(3);
  Crash(last_leader);
  EXPECT_EQ(Ask(Leader(), "HSET d:0 tag a"), "1");
  ExpectVersions(*leaders_db(), 1);
}

CLUSTER_TEST(SearchUpgradeTest, AnAlterationKeepsTheOldFormatUntilAllNodesAreUpgraded) {
  node(AddNode()).version = cluster::kOldestVersion;
  Form(2);
  Ask(0, fmt::format("{}\n{}\n{}", kCreate, kFill, kAlter));
  EXPECT_EQ(StoredIndex(*ShardOf(0).db.Current()).schema.format, IndexFormat::kFoldedCase);
  ExpectVersions(*ShardOf(0).db.Current(), 1);
  EXPECT_EQ(Ask(1, "FT.SEARCH i '@n:[7 7]' NOCONTENT"), R"([1 "d:7"])");
}

SIM_TEST(SearchUpgradeTest, ItWaitsForFreeSpaceAndSparesAnIndexThatWouldNotChange) {
  Ask(kFill);
  const auto create_old = [this](const char* name, std::vector<std::string_view> words) {
    types::DirectRecords records(db());
    const auto schema = search::Schema::Parse(words, IndexFormat::kFoldedCase);
    return search::CreateIndex(records, 0, name, schema.value())->id;
  };
  const std::uint64_t old_id = create_old("i", {"SCHEMA", "tag", "TAG"});
  const std::uint64_t spared_id = create_old("numbers", {"SCHEMA", "n", "NUMERIC"});
  server.reset();
  // The sweeper must not see free space while the test builds the old index.
  const auto unknown_space = fs.Inject({.ops = {FileOp::kFreeSpace}});
  Start();
  for (int i = 0; i < 100; ++i) Ask(fmt::format("BEACH.SWEEP BACKFILL {}", old_id));
  Ask("BEACH.FLUSH");
  Pass(5000);  // The files that the flush makes obsolete must not free space later.
  fs.LimitSpace(10'000);
  fs.Remove(unknown_space);
  Pass(3000);
  EXPECT_EQ(StoredIndex(db()).id, old_id);
  fs.Heal();
  Pass(5000);
  EXPECT_EQ(StoredIndex(db()).schema.format, IndexFormat::kLatest);
  types::SnapshotRecords records(db());
  EXPECT_EQ(search::FindIndex(records, 0, "numbers").value()->id, spared_id);
}

}  // namespace
}  // namespace beachdb::server_test::rebuilds_test
