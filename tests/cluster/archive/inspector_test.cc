// Tests the inspector's route for the history of a key. The browser tests run its commands.
#include <cstdint>
#include <fstream>
#include <iterator>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include <nlohmann/json.hpp>

#include "base/base64.h"
#include "daemon/http_routes.h"
#include "inspector/archive_search.h"
#include "tests/cluster/archive/archive_sim.h"
#include "tests/support/paths.h"

namespace beachdb::cluster_test::inspector_test {
namespace {

using inspector::ArchiveSearch;
using Json = nlohmann::json;
using Parameters = std::map<std::string, std::string>;
using testing::ElementsAre;
using testing::EndsWith;

struct HistoryClient {
  // Sends one request, which must not wait, and adds the status to its reply.
  Json Poll(const Parameters& parameters) const {
    server::HttpRequest request{"GET", "/inspector/api/archive", parameters};
    if (!user.empty()) request.authorization = "Basic " + Base64Encode(user + ":pw");
    server::ServerSite site(sim.ServiceOf(node), sim.node(node).server->archive_search());
    const std::uint64_t began = sim.NowMs();
    const server::HttpResponse response = site.Serve(request);
    EXPECT_LT(sim.NowMs() - began, 10u);
    Json reply = Json::parse(response.body);
    reply["status"] = response.status;
    return reply;
  }
  Json Await(const Parameters& parameters) const {
    Json reply;
    sim.WaitUntil("the search has ended", [&] {
      reply = Poll(parameters);
      return reply["state"] != "waiting" && reply["state"] != "reading";
    });
    return reply;
  }
  // Returns one field of each write, from all pages.
  std::vector<std::string> Column(const std::string& field, Parameters parameters) const {
    std::vector<std::string> column;
    for (int pages = 0; pages < 20; ++pages) {
      Json page = Await(parameters);
      EXPECT_EQ(page["state"], "done") << page;
      for (const Json& write : page["writes"]) column.push_back(write.at(field));
      if (page["next"].is_null()) return column;
      parameters["cursor"] = page["next"];
    }
    ADD_FAILURE() << "the pages do not end";
    return column;
  }

  ArchiveSim& sim;
  int node = 0;
  std::string user = {};
};

ARCHIVE_TEST(ArchiveInspectorTest, DeletedKeysOfEveryTypeHaveTheirHistories) {
  StartServer();
  WriteSteps(0, 2);
  EXPECT_EQ(Ask(0, "FLUSHALL"), "OK");
  Pass(3000);
  const auto objects = bucket.Objects();
  const std::uint64_t seqno = ShardOf(0).db.Current()->GetStats().last_seqno;
  const HistoryClient client{*this};
  for (const char* type : {"list", "hash", "set", "zset", "stream"})
    EXPECT_THAT(client.Column("type", {{"key", type}}), ElementsAre(type, type, type));
  EXPECT_THAT(client.Column("action", {{"db", "3"}, {"key", "steps"}}),
              ElementsAre("deleted", "changed", "created"));
  EXPECT_THAT(client.Column("action", {{"db", "3"}, {"key", "list"}}), ElementsAre());
  EXPECT_EQ(ShardOf(0).db.Current()->GetStats().last_seqno, seqno);
  EXPECT_TRUE(bucket.Objects() == objects);

  std::ifstream file(SourceDir() + "/docs/internals/http-inspector.md");
  std::string manual(std::istreambuf_iterator<char>(file), {});
  manual.erase(0, manual.find("## `/inspector/api/archive`"));
  manual.erase(manual.find("\n## "));
  Json fields = client.Await({{"key", "list"}});
  fields.update(Json(fields["writes"].at(0)));
  fields.erase("status");
  for (const auto& field : fields.items())
    EXPECT_THAT(manual, HasSubstr('"' + field.key() + "\":"));
}

ARCHIVE_TEST(ArchiveInspectorTest, EveryCommandOfAFollowersPagesEndsAtTheNewestWrite) {
  StartCluster();
  WriteSteps(0, 5);
  Pass(12'000);
  const HistoryClient client{*this, Follower()};
  const auto positions = client.Column("position", {{"key", "steps"}});
  const auto commands = client.Column("command", {{"key", "steps"}, {"limit", "2"}});
  ASSERT_EQ(positions.size(), 5u);
  EXPECT_EQ(commands, client.Column("command", {{"key", "steps"}}));
  EXPECT_THAT(commands, testing::Each(HasSubstr(" --to " + positions.front() + ' ')));
  EXPECT_THAT(commands, testing::Each(EndsWith(':' + std::to_string(Port(client.node)))));
}

ARCHIVE_TEST(ArchiveInspectorTest, AHistoryContinuesInTheShardOfItsKey) {
  settings.memory = 1u << 30;
  StartCluster();
  EXPECT_THAT(Ask(0, "MSET a 1 b 1\nBEACH.CLUSTER SHARD 0"), HasSubstr("is sharded"));
  WaitUntil("the cluster is sharded", [&] { return ServiceOf(1).is_sharded(); });
  Pass(5000);
  EXPECT_EQ(Ask(0, "DEL a b"), "2");
  Pass(5000);
  const HistoryClient client{*this, 1};
  for (const char* key : {"a", "b"}) {
    EXPECT_THAT(client.Column("action", {{"key", key}, {"limit", "1"}}),
                ElementsAre("deleted", "created"));
  }
}

ARCHIVE_TEST(ArchiveInspectorTest, EachPollChecksTheRightsAndTheParameters) {
  StartServer();
  AwaitArchived(0);
  const std::string hash = *service::HashPassword("pw", 2);
  node(0).access.users = {{.name = "root", .password_hash = hash, .admin = true},
                          {"shop", hash, {"list"}, {}}};
  node(0).server->ReplaceAccess(node(0).access);
  const HistoryClient root{*this, 0, "root"}, shop{*this, 0, "shop"};
  EXPECT_EQ(root.Poll({{"key", "hash"}})["state"], "waiting");
  Pass(3000);
  EXPECT_EQ(shop.Poll({{"key", "hash"}})["status"], 403);
  EXPECT_EQ(root.Poll({{"key", "hash"}})["state"], "done");
  EXPECT_THAT(shop.Column("command", {{"key", "list"}}), ElementsAre(EndsWith(" --user shop")));

  const std::pair<const char*, const char*> kInvalid[] = {
      {"db", "raw"},   {"db", "16"},          {"limit", "101"},
      {"cursor", "x"}, {"cursor", "@1_$(x)"}, {"key", R"(\xff\xffd\x03steps)"}};
  for (const auto& [name, value] : kInvalid)
    EXPECT_EQ(root.Poll({{name, value}})["status"], 400) << name << '=' << value;
}

ARCHIVE_TEST(ArchiveInspectorTest, AHangingStoreDelaysNeitherOtherSearchesNorAStop) {
  StartServer();
  AwaitArchived(0);
  const HistoryClient client{*this};
  const StoreFaults hanging{.latency_nanos = 3600 * kSecond};
  const StoreFaults usual = std::exchange(store_faults, hanging);
  for (std::size_t i = 0; i < ArchiveSearch::kSearchesMax; ++i)
    EXPECT_EQ(client.Poll({{"key", std::to_string(i)}})["state"], "waiting");
  EXPECT_EQ(client.Poll({{"key", "list"}})["status"], 503);
  AwaitArchived(0);
  EXPECT_EQ(client.Poll({{"key", "0"}})["state"], "reading");
  EXPECT_EQ(client.Poll({{"key", "1"}})["state"], "waiting");
  EXPECT_GE(ServiceOf(0).memory.used(), ArchiveSearch::kMemoryBytes);

  store_faults = usual;
  Pass(ArchiveSearch::kIdleNanos / kMillisecond + 1);
  EXPECT_EQ(client.Await({{"key", "list"}})["state"], "done");
  EXPECT_LT(ServiceOf(0).memory.used(), ArchiveSearch::kMemoryBytes);

  store_faults = hanging;
  WaitUntil("a search runs", [&] { return client.Poll({{"key", "0"}})["state"] == "reading"; });
  const std::uint64_t began = NowMs();
  Stop(0);
  EXPECT_LT(NowMs() - began, 1000u);
}

ARCHIVE_TEST(ArchiveInspectorTest, AFailedSearchNamesItsCause) {
  StartServer();
  const HistoryClient client{*this};
  const auto problem = [&] { return client.Await({{"key", "a"}}).value("problem", ""); };
  without_store = {0};
  EXPECT_THAT(problem(), HasSubstr("the store is unreachable"));
  without_store.clear();
  EXPECT_EQ(problem(), "");
  ServiceOf(0).settings.client_memory = ArchiveSearch::kMemoryBytes;
  EXPECT_THAT(problem(), HasSubstr("needs 96 MiB of free client-memory"));
}

}  // namespace
}  // namespace beachdb::cluster_test::inspector_test
