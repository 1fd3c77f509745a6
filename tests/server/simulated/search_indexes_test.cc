// Tests the life of a search index: its backfill, its writes, its end, its rights and its verifier.
// tests/server/search compares the results of queries with a model.
#include <iterator>
#include <sstream>
#include <string>
#include <vector>

#include <fmt/format.h>

#include "search/catalog.h"
#include "service/evaluator.h"
#include "service/search/check_indexes.h"
#include "service/session/session.h"
#include "tests/server/simulated/collection_checks.h"
#include "tests/server/simulated/sim_server.h"

namespace beachdb::server_test::search_indexes_test {
namespace {

using testing::ElementsAre;
using testing::IsEmpty;
using testing::Not;

constexpr const char* kCreate = "FT.CREATE i PREFIX 1 d: SCHEMA tag TAG n NUMERIC text TEXT";
constexpr const char* kCount = "FT.SEARCH i * LIMIT 0 0";
constexpr int kManyDocuments = 1500;  // Their backfill and their deletion take several steps.

void AddDocuments(SimServer& sim, int count, const std::string& then = "") {
  constexpr const char* kScript =
      "for i = 1, ARGV[1] do redis.call('HSET', 'd:' .. i, 'tag', 't' .. i, 'n', i, 'text', "
      "'shells wash ashore') {} end return 1";
  ASSERT_EQ(sim.Connect().AskWords(
                {"EVAL", fmt::format(fmt::runtime(kScript), then), "0", std::to_string(count)}),
            "1");
}

std::vector<std::string> Problems(SimServer& sim) {
  return service::CheckCollectionsAndIndexes(sim.db()).value();
}

search::IndexKeys KeysOfIndex(SimServer& sim) {
  types::SnapshotRecords records(sim.db());
  return search::FindIndex(records, 0, "i").value().value().keys;
}

SIM_TEST(SearchIndexesTest, AnAcknowledgedWriteAndItsIndexRecordsSurviveAPowerCutTogether) {
  EXPECT_EQ(Ask(std::string(kCreate) + "\nHSET d:1 tag a\nHSET d:2 tag a\nHSET d:1 tag b"),
            "OK, 1, 1, 0");
  CutPower();
  EXPECT_EQ(Ask("HSET d:3 tag a\nFT.SEARCH i @tag:{a} NOCONTENT"), R"(1, [2 "d:2" "d:3"])");
  EXPECT_THAT(Problems(*this), IsEmpty());
}

SIM_TEST(SearchIndexesTest, AWriteChangesOnlyTheRecordsThatDiffer) {
  Ask(std::string(kCreate) + "\nHSET d:1 tag a,b n 1 text 'many words of a long text'");
  const auto records_written = [&](const std::string& line) {
    service::Session session(service(), 1'000'000, "test");
    service::Pipeline pipeline(session.id(), service().memory);
    std::istringstream in(line);
    const std::vector<std::string> words{std::istream_iterator<std::string>(in), {}};
    session.Admit({{words.begin(), words.end()}}, pipeline);
    service::WriteSet turn(shard().watches, service().memory);
    service::Evaluator evaluator(shard(), {.writes = &turn}, log.NowMs());
    EXPECT_TRUE(evaluator.Run(pipeline, evaluator.Plan(pipeline), pipeline.replies));
    return turn.changes().size();
  };
  EXPECT_EQ(records_written("HSET d:1 other 1"), 1u);
  EXPECT_EQ(records_written("HSET d:1 tag a,c"), 5u) << "key, two postings, row and entry list";
  EXPECT_EQ(records_written("EXPIRE d:1 100"), 3u) << "key, due record and entry list";
}

SIM_TEST(SearchIndexesTest, AQueryWaitsForTheBackfillWhichContinuesAfterARestart) {
  AddDocuments(*this, kManyDocuments);
  EXPECT_THAT(Ask(std::string(kCreate) + "\nFT.INFO i"), HasSubstr(R"("indexing" 1)"));
  EXPECT_THAT(Ask(fmt::format("MULTI\n{}\nEXEC", kCount)), HasSubstr("is still being built"));
  EXPECT_THAT(Ask(fmt::format("BEACH.DEADLINE 100\n{}", kCount)),
              testing::ContainsRegex("TRYAGAIN the index i is still being built.* about [1-9]"));
  CutPower();
  EXPECT_EQ(Ask(fmt::format("DEL d:1 d:999\n{}", kCount)),
            fmt::format("2, [{}]", kManyDocuments - 2));
  EXPECT_THAT(Problems(*this), IsEmpty());
}

SIM_TEST(SearchIndexesTest, ExpiredDocumentsAreMaskedAndThenSwept) {
  Ask(kCreate);
  AddDocuments(*this, kManyDocuments, "redis.call('PEXPIRE', 'd:' .. i, 10)");
  Pass(20);
  EXPECT_EQ(Ask(kCount), "[0]");
  EXPECT_THAT(Ask("FT.INFO i"), Not(HasSubstr(R"("num_docs" 0)")));
  Pass(2000);
  EXPECT_EQ(CountRecords(db(), KeysOfIndex(*this).prefix()), 1) << "only the counters stay";
}

SIM_TEST(SearchIndexesTest, DroppingWithDocumentsLetsOtherWritesPassAndWorksOnAFullDisk) {
  Ask(kCreate);
  AddDocuments(*this, kManyDocuments);
  CutPower();
  fs.Inject({.ops = {FileOp::kAllocate}, .name = "RESERVE", .code = Code::kNoSpace});
  Ask("DEL nothing\nBEACH.DELRANGE y z\nBEACH.FLUSH\nBEACH.DELRANGE y z");
  ASSERT_THAT(Ask("HSET d:new tag a"), HasSubstr("TRYAGAIN no space"));
  RespClient dropper = Connect();
  dropper.Send("FT.DROPINDEX i DD");
  for (int ms = 0; Ask("EXISTS d:1") == "1"; ++ms, Pass()) ASSERT_LT(ms, 1000);
  EXPECT_EQ(Ask(fmt::format("DEL d:{}", kManyDocuments)), "1");
  EXPECT_THAT(Problems(*this), IsEmpty());
  EXPECT_EQ(dropper.Read(), "OK");
  EXPECT_EQ(Ask("DBSIZE\nFT._LIST"), "0, []");
  EXPECT_EQ(CountRecords(db(), types::kLastIndexKey), 1) << "only the latest ID stays";
}

SIM_TEST(SearchIndexesTest, DroppingWithDocumentsSparesTheIndexToWhichItsAliasMoves) {
  Ask(std::string(kCreate) + "\nFT.CREATE next PREFIX 1 n: SCHEMA t TAG\nFT.ALIASADD current i");
  AddDocuments(*this, kManyDocuments);
  RespClient dropper = Connect();
  dropper.Send("FT.DROPINDEX current DD");
  Pass();
  EXPECT_EQ(Ask("HSET n:1 t a\nFT.ALIASUPDATE current next"), "1, OK");
  EXPECT_THAT(dropper.Read(), HasSubstr("the index current was altered or replaced"));
  EXPECT_EQ(Ask("EXISTS n:1\nFT._LIST"), R"(1, ["i" "next"])");
}

SIM_TEST(SearchIndexesTest, TheLimitOnValuesDoesNotConcernTheRecordsOfAnIndex) {
  settings.max_value_size = 32u << 10;
  std::string tags;
  for (int i = 0; i < 100; ++i) tags += fmt::format("{:0200},", i);
  Ask(kCreate);
  EXPECT_EQ(Connect().AskWords({"HSET", "d:1", "tag", tags, "text", tags}), "2");
  EXPECT_EQ(Ask(kCount), "[1]");
}

SIM_TEST(SearchIndexesTest, AllIndexesShareOneLimitOnPrefixes) {
  std::string prefixes;
  for (std::size_t i = 0; i < search::kPrefixesMax; ++i) prefixes += " p";
  EXPECT_EQ(
      Ask(fmt::format("FT.CREATE many PREFIX {}{} SCHEMA t TAG", search::kPrefixesMax, prefixes)),
      "OK");
  EXPECT_THAT(Ask(kCreate), HasSubstr("with 4096 prefixes"));
  EXPECT_EQ(Ask("FT._LIST"), R"(["many"])");
}

SIM_TEST(SearchIndexesTest, ABackfillNamesTheDocumentThatExceedsALimit) {
  std::string tags;
  for (int i = 0; i < 5000; ++i) tags += fmt::format("{},", i);
  ASSERT_EQ(Connect().AskWords({"HSET", "d:large", "tag", tags}), "1");
  settings.max_request_size = 64u << 10;
  EXPECT_THAT(Ask(kCreate), HasSubstr("the index 'i' has stopped at the key 'd:large'"));
}

SIM_TEST(SearchIndexesTest, DroppingWithDocumentsWaitsOnlyForABackfillThatAdvances) {
  AddDocuments(*this, kManyDocuments);
  std::string tags;
  for (int i = 0; i < 50'000; ++i) tags += fmt::format("{},", i);
  ASSERT_EQ(Connect().AskWords({"HSET", "d:large", "tag", tags}), "1");
  ASSERT_EQ(Ask(kCreate), "OK");
  const std::uint64_t usual_limit = settings.max_request_size;
  settings.max_request_size = 256u << 10;
  RespClient dropper = Connect();
  dropper.Send("FT.DROPINDEX i DD");
  Pass(20'000);
  EXPECT_THAT(dropper.Read(), HasSubstr("the building of i has not advanced for 10 seconds"));
  EXPECT_EQ(Ask("DBSIZE"), std::to_string(kManyDocuments + 1));

  settings.max_request_size = usual_limit;
  ASSERT_EQ(Ask("FT.DROPINDEX i"), "OK");
  dropper.Send(std::string(kCreate) + "\nFT.DROPINDEX i DD");
  Pass(5000);
  EXPECT_EQ(dropper.Read(2), "OK, OK");
  EXPECT_EQ(Ask("DBSIZE\nFT._LIST"), "0, []");
}

SIM_TEST(SearchIndexesTest, ATransactionCompletesTheBackfillBeforeItDropsTheDocuments) {
  AddDocuments(*this, kManyDocuments);
  EXPECT_THAT(Ask(fmt::format("MULTI\n{}\nFT.DROPINDEX i DD\nEXEC", kCreate)),
              testing::EndsWith("[OK OK]"));
  EXPECT_EQ(Ask("DBSIZE\nFT._LIST"), "0, []");
  EXPECT_EQ(CountRecords(db(), types::kLastIndexKey), 1) << "only the latest ID stays";
}

SIM_TEST(SearchIndexesTest, AnUndoneDefinitionLeavesNoTrace) {
  settings.max_value_size = 1024;
  EXPECT_THAT(Ask(fmt::format("MULTI\n{}\nSETRANGE s 9999 x\nEXEC\nHSET d:1 tag a", kCreate)),
              HasSubstr("was undone, 1"));
  EXPECT_EQ(CountRecords(db(), types::kLastIndexKey), 0);
}

SIM_TEST(SearchIndexesTest, AnUnsuitableDocumentIsStoredAndReported) {
  Ask(std::string(kCreate) + "\nHSET d:1 n 1");
  EXPECT_EQ(Ask(fmt::format("HSET d:1 n many\n{}", kCount)), "0, [0]");
  EXPECT_THAT(Ask("FT.INFO i"), HasSubstr(R"(Invalid numeric value: 'many'" "last indexing )"
                                          R"(error key" "d:1")"));
  EXPECT_THAT(Connect().AskWords({"HSET", "d:" + std::string(kMaxKeySize - 4, 'k'), "n", "1"}),
              HasSubstr("the key is too long for an index"));
  EXPECT_THAT(Problems(*this), IsEmpty());
}

SIM_TEST(SearchIndexesTest, AUserNeedsTheRightForAllPrefixes) {
  Ask("FT.CREATE both PREFIX 2 a: b: SCHEMA t TAG\nFT.CREATE all SCHEMA t TAG\n"
      "FT.CREATE own PREFIX 1 a:x SCHEMA t TAG\nFT.CREATE read PREFIX 1 r: SCHEMA t TAG\n"
      "FT.ALIASADD secret both");
  access.users = {{"shop", *service::HashPassword("till", 2), {"r:"}, {"a:"}}};
  server->ReplaceAccess(access);
  RespClient shop = Connect();
  EXPECT_EQ(shop.Ask("AUTH shop till\nFT._LIST\nFT.SEARCH read *\nFT.DROPINDEX own DD"),
            R"(OK, ["own" "read"], [0], OK)");
  shop.Ask("FT.CREATE own PREFIX 1 a: SCHEMA t TAG");
  for (const char* line :
       {"FT.SEARCH both *", "FT.TAGVALS both t", "FT.SEARCH secret *", "FT.AGGREGATE all *",
        "FT.EXPLAIN all *", "FT.PROFILE all SEARCH QUERY *", "FT.INFO both", "FT.ALIASLIST both",
        "FT.DROPINDEX read", "FT.ALTER read SCHEMA ADD n NUMERIC", "FT.ALIASADD mine read",
        "FT.ALIASDEL secret", "FT.ALIASUPDATE secret own",
        "FT.CREATE new PREFIX 1 r: SCHEMA t TAG"})
    EXPECT_THAT(shop.Ask(line), StartsWith("-NOPERM")) << line;
}

SIM_TEST(SearchIndexesTest, TheVerifierFindsEachMissingChangedOrSurplusRecord) {
  Ask(std::string(kCreate) + "\nHSET d:1 tag a n 1 text shells\nHSET d:2 tag b\nEXPIRE d:2 9999");
  const search::IndexKeys keys = KeysOfIndex(*this);
  std::vector<std::pair<std::string, std::string>> records;
  {
    Iterator at = db().NewIterator(ScanOptions{.prefix = keys.prefix()});
    for (at.SeekToFirst(); at.Valid(); at.Next()) records.emplace_back(at.key(), at.value());
  }
  ASSERT_EQ(records.size(), 11u);
  for (const auto& [key, value] : records) {
    SCOPED_TRACE(testing::PrintToString(key));
    ASSERT_TRUE(db().Delete(key).ok());
    EXPECT_THAT(Problems(*this), Not(IsEmpty()));
    ASSERT_TRUE(db().Put(key, value + "x").ok());
    EXPECT_THAT(Problems(*this), Not(IsEmpty()));
    ASSERT_TRUE(db().Put(key, value).ok());
  }
  EXPECT_THAT(Problems(*this), IsEmpty());
  const std::string surplus = keys.Posting(0, search::WordTerm(search::TermKind::kWord, "b"), 1);
  ASSERT_TRUE(db().Put(surplus, "").ok());
  EXPECT_THAT(Ask("BEACH.VERIFY"), HasSubstr("it has 6 postings, but its documents have 5"));
  ASSERT_TRUE(db().Delete(surplus).ok() && db().Put("d:1", "a string of the library").ok());
  EXPECT_THAT(Problems(*this), ElementsAre(HasSubstr("'d:1': it is indexed, but no such")));
}

}  // namespace
}  // namespace beachdb::server_test::search_indexes_test
