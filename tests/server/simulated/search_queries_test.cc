// Tests how an expensive query shares the server: its slices, its timeout and its memory.
#include <string>
#include <vector>

#include <fmt/format.h>

#include "service/evaluator.h"
#include "service/session/session.h"
#include "tests/server/simulated/sim_server.h"

namespace beachdb::server_test::search_queries_test {
namespace {

constexpr int kDocuments = 1000;

// Each document has a tag of its own, and a text of 1,000 bytes.
void AddIndex(SimServer& sim) {
  ASSERT_EQ(sim.Ask("FT.CREATE i PREFIX 1 d: SCHEMA tag TAG text TEXT NOINDEX"), "OK");
  constexpr const char* kScript =
      "for i = 1, ARGV[1] do redis.call('HSET', 'd:' .. i, 'tag', 't' .. i, 'text', "
      "string.rep('x', 1000)) end return 1";
  ASSERT_EQ(sim.Connect().AskWords({"EVAL", kScript, "0", std::to_string(kDocuments)}), "1");
}

// Runs a query that reads all tags 30 times, one slice at a time, as a worker does.
class SlicedQuery {
 public:
  SlicedQuery(SimServer& sim, const std::vector<std::string>& options)
      : sim_(sim),
        session_(sim.service(), 1'000'000, "test"),
        pipeline_(session_.id(), sim.service().memory) {
    std::string text = "@tag:{t*";
    for (int i = 1; i < 30; ++i) text += "|t*";
    std::vector<std::string> words = {"FT.SEARCH", "i", text + "}", "RETURN", "1", "tag"};
    words.insert(words.end(), options.begin(), options.end());
    session_.Admit({{words.begin(), words.end()}}, pipeline_);
  }

  // Returns whether the query has finished.
  bool RunSlice() {
    service::Evaluator evaluator(sim_.shard(), {});
    const bool has_finished = evaluator.RunSome(pipeline_, pipeline_.replies);
    EXPECT_LT(evaluator.work(), service::kSliceWork + service::kSliceWork / 8);
    return has_finished;
  }
  std::string Finish() {
    while (!RunSlice()) {
    }
    std::string_view reply = pipeline_.replies;
    return TakeRespReply(reply).value();
  }

 private:
  SimServer& sim_;
  service::Session session_;
  service::Pipeline pipeline_;
};

SIM_TEST(SearchQueriesTest, AnExpensiveQueryYieldsAndKeepsItsSnapshotAndItsTime) {
  AddIndex(*this);
  Ask("PEXPIRE d:1 50");
  SlicedQuery query(*this, {"LIMIT", "0", "2"});
  ASSERT_FALSE(query.RunSlice());
  EXPECT_EQ(Ask("DEL d:2\nHSET d:new tag t"), "1, 1");
  ASSERT_FALSE(query.RunSlice());
  Pass(100);
  EXPECT_EQ(Ask("FLUSHDB"), "OK");
  EXPECT_EQ(query.Finish(), R"([1000 "d:1" ["tag" "t1"] "d:2" ["tag" "t2"]])");
}

SIM_TEST(SearchQueriesTest, ATimeoutFailsTheQueryInsteadOfShorteningItsResult) {
  AddIndex(*this);
  SlicedQuery patient(*this, {"LIMIT", "0", "0", "TIMEOUT", "60000"});
  SlicedQuery hasty(*this, {"LIMIT", "0", "0", "TIMEOUT", "5"});
  ASSERT_FALSE(patient.RunSlice());
  ASSERT_FALSE(hasty.RunSlice());
  Pass(10);
  EXPECT_THAT(hasty.Finish(), StartsWith("-ERR Timeout limit was reached"));
  EXPECT_EQ(patient.Finish(), "[1000]");
}

SIM_TEST(SearchQueriesTest, TheWaitForAnIndexOrAFieldDoesNotCountTowardsTheTimeout) {
  AddIndex(*this);
  // The query pauses, so it checks its timeout. The wait for a backfill takes at least 20 ms.
  std::string tags = "{t*";
  for (int i = 1; i < 30; ++i) tags += "|t*";
  const auto count_after = [&](std::string_view change, std::string_view field) {
    return Ask(fmt::format("{}\nFT.SEARCH j @{}:{}}} LIMIT 0 0 TIMEOUT 19", change, field, tags));
  };
  EXPECT_EQ(count_after("FT.CREATE j SCHEMA tag TAG", "tag"), "OK, [1000]");
  EXPECT_EQ(count_after("FT.ALTER j SCHEMA ADD tag AS added TAG", "added"), "OK, [1000]");
}

SIM_TEST(SearchQueriesTest, AQueryThatNeedsTooMuchMemoryIsRefused) {
  AddIndex(*this);
  constexpr const char* kSortAll = "FT.SEARCH i * NOCONTENT SORTBY text LIMIT 999 1";
  EXPECT_EQ(Ask(kSortAll), R"([1000 "d:1000"])");
  settings.client_memory = 1u << 20;
  EXPECT_THAT(Ask(kSortAll), testing::ContainsRegex("client-memory.*request less"));
  EXPECT_THAT(Ask("FT.SEARCH i * LIMIT 0 1000"), HasSubstr("client-memory"));
  EXPECT_EQ(Ask("FT.SEARCH i * NOCONTENT SORTBY text LIMIT 0 1"), R"([1000 "d:1"])");
}

SIM_TEST(SearchQueriesTest, AQueryWhoseReplyIsTooLargeIsRefused) {
  AddIndex(*this);
  settings.max_request_size = 512u << 10;
  EXPECT_THAT(Ask("FT.SEARCH i * LIMIT 0 1000"),
              HasSubstr("(max-request-size): request less data at once"));
}

SIM_TEST(SearchQueriesTest, TheWorkOnOneDocumentHasALimit) {
  ASSERT_EQ(Ask("FT.CREATE i ON JSON SCHEMA $.g AS g GEO"), "OK");
  std::string points = R"({"g":["1,1")";
  std::string text;
  for (int i = 0; i < 1000; ++i) {
    points += fmt::format(R"(,"1.{:05},1")", i);
    text += "@g:[1 1 1 km] ";
  }
  RespClient client = Connect();
  ASSERT_EQ(client.AskWords({"JSON.SET", "a", "$", points + "]}"}), "OK");
  EXPECT_EQ(client.AskWords({"FT.SEARCH", "i", text, "NOCONTENT"}), R"([1 "a"])");
  settings.max_request_size = 1u << 20;
  EXPECT_THAT(client.AskWords({"FT.SEARCH", "i", text, "NOCONTENT"}),
              HasSubstr("for one document"));
}

SIM_TEST(SearchQueriesTest, RepliesInResp3AreMaps) {
  Ask("FT.CREATE i SCHEMA n NUMERIC\nHSET a n 1");
  RespClient client = Connect();
  client.Ask("HELLO 3");
  EXPECT_EQ(client.Ask("FT.SEARCH i * SORTBY n WITHSORTKEYS"),
            R"({attributes [] format STRING results [{id "a" sortkey "#1" extra_attributes )"
            R"({"n" "1"} values []}] total_results 1 warning []})");
  EXPECT_THAT(client.Ask("FT.PROFILE i SEARCH QUERY *"),
              HasSubstr(R"({Type "Loader" Seeks 0 Records 0 Rows 1 Codes 0 Documents 1})"));
}

}  // namespace
}  // namespace beachdb::server_test::search_queries_test
