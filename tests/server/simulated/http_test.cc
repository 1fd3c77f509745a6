// Tests the HTTP server in the simulation.
#include <map>
#include <set>
#include <sstream>
#include <vector>

#include "base/base64.h"
#include "base/json_object.h"
#include "tests/server/simulated/sim_http.h"

namespace beachdb::server_test::http_test {
namespace {

SIM_TEST(HttpTest, ProbesAreAnsweredWhileTheDatabaseOpens) {
  SimHttp http(*this, false);
  EXPECT_EQ(http.Get("/health"), "200 alive\n");
  for (const char* path : {"/ready", "/metrics", "/v1/keys/a"})
    EXPECT_THAT(http.Get(path), StartsWith("503"));
  http.server.NoteDatabaseOpen();
  EXPECT_EQ(http.Connect().Send("OPTIONS /ready HTTP/1.0\r\n\r\n").ReadResponse(), "200 ready\n");
}

SIM_TEST(HttpTest, ProbesWaitForNoConnectionAndReadsHaveADeadline) {
  SimHttp http(*this);
  log.HoldBarriers();
  settings.deadline = 200 * service::kMillisecond;
  std::vector<WireClient> idle, readers;
  for (int i = 0; i < 5; ++i) readers.emplace_back(http.Connect()).SendGet("/v1/keys/a");
  Pass();
  for (std::uint64_t i = 0; i < service().HttpConnectionsMax(); ++i) idle.push_back(http.Connect());
  const std::uint64_t began = world.clock().MonotonicNanos();
  EXPECT_EQ(http.Get("/health"), "200 alive\n");
  EXPECT_THAT(http.Get("/metrics"), StartsWith("200"));
  EXPECT_LT(world.clock().MonotonicNanos() - began, 100 * service::kMillisecond);
  EXPECT_THAT(idle.front().Get("/health"), testing::Not(StartsWith("200"))) << "it was replaced";
  idle.clear();
  for (WireClient& reader : readers)
    EXPECT_THAT(reader.ReadResponse(), testing::MatchesRegex("503.*deadline.*"));
}

SIM_TEST(HttpTest, ClientsTakeTurnsInAPool) {
  std::string order;
  server::HttpPool pool(network, [&](const server::HttpJobRef& job) { order += job->host(); });
  for (const char* peer : {"a:1", "a:2", "a:3", "b:1", "c:1", "b:2"})
    pool.Add(
        std::make_shared<server::HttpJob>(server::HttpRequest{.peer = peer}, service().memory));
  ASSERT_TRUE(pool.Start("pool", 1).ok());
  Pass();
  EXPECT_EQ(order, "abcaba");
}

SIM_TEST(HttpTest, RequestsAreFramedAndBadOnesEndTheConnection) {
  SimHttp http(*this);
  WireClient client = http.Connect();
  client.Send(
      "POST /x HTTP/1.1\r\nContent-Length: 3\r\n\r\nabc\r\nPUT /x HTTP/1.1\r\nTransfer-Encoding: "
      "chunked\r\n\r\n1\r\na\r\n0\r\n\r\n"
      "HEAD /health HTTP/1.1\r\n\r\nGET /ready HTTP/1.1\r\nConnection: close\r\n\r\n");
  EXPECT_THAT(client.ReadResponse(), StartsWith("405"));
  EXPECT_THAT(client.ReadResponse(), StartsWith("405"));
  EXPECT_THAT(client.ReadUntil("\r\n\r\n"), HasSubstr("Content-Length: 6"));
  EXPECT_EQ(client.ReadResponse(), "200 ready\n");
  EXPECT_THAT(client.ReadResponse(), HasSubstr("closed"));
  EXPECT_THAT(http.Connect().Send("PING\r\n\r\n").ReadResponse(), StartsWith("400"));
  EXPECT_THAT(http.Get("/", "Host: localhost\r\nHost: other\r\n"), StartsWith("400"));
  EXPECT_THAT(http.Get("/" + std::string(300'000, 'x')), testing::MatchesRegex("400.*too large.*"));
  EXPECT_THAT(http.Connect().Send("GET /").ReadResponse(), HasSubstr("closed")) << "stall-timeout";
}

SIM_TEST(HttpTest, EveryParameterHasItsEffect) {
  SimHttp http(*this);
  Ask("MSET a 1 'b c' 2 bd 3 e 4\nSELECT 3\nSET a 5");
  const auto keys = [&](const std::string& query) {
    const std::string body = http.Get("/v1/range?" + query);
    std::string found = body.substr(0, 3);
    for (std::size_t at = 0; (at = body.find("\"key\":\"", at)) != std::string::npos;) {
      at += 7;
      found += "," + body.substr(at, body.find('"', at) - at);
    }
    return found;
  };
  for (const auto& [query, expected] :
       std::map<std::string, std::string>{{"", "200,a,b c,bd,e"},
                                          {"from=bd", "200,bd,e"},
                                          {"to=bd", "200,a,b c"},
                                          {"prefix=b", "200,b c,bd"},
                                          {"prefix=b+", "200,b c"},
                                          {"prefix=%62&reverse=1", "200,bd,b c"},
                                          {"reverse=false&limit=1", "200,a"},
                                          {"db=3", "200,a"},
                                          {"db=16", "400"},
                                          {"limit=0", "400"},
                                          {"limit=x", "400"},
                                          {"form=a", "400"}}) {
    EXPECT_EQ(keys(query), expected) << query;
  }
  EXPECT_EQ(http.Get("/v1/keys/a?db=3"), "200 {\"key\":\"a\",\"value\":\"5\"}\n");
  EXPECT_THAT(http.Get("/v1/keys/b%20c"), StartsWith("200"));
  EXPECT_THAT(http.Get("/v1/keys/b+c"), StartsWith("404"));
}

SIM_TEST(HttpTest, BodiesRespectTheLimitsAndAreGivenBack) {
  SimHttp http(*this);
  std::string text = "x";
  while (text.size() < 40'000) text += "\u20ac\"\U0001f41a";
  for (const std::string& value : {text, text + "\xff"}) {
    Connect().AskWords({"SET", "k", value});
    EXPECT_TRUE(http.Get("/v1/keys/k") ==
                "200 " + JsonObject().Bytes("key", "k").Bytes("value", value).Text() + "\n");
  }
  Ask("SETRANGE zeros 20000 x\nSET small 1");
  Pass(2000);
  const std::uint64_t at_rest = service().memory.used();
  settings.max_request_size = 100'000;
  for (const char* target : {"/v1/keys/zeros", "/v1/range?from=z"})
    EXPECT_THAT(http.Get(target), testing::MatchesRegex("400.*max-request-size.*"));
  {
    service::Charge others(service().memory);
    others.Set(settings.client_memory);
    EXPECT_THAT(http.Get("/v1/keys/k"), testing::MatchesRegex("503.*client-memory.*"));
    EXPECT_THAT(http.Get("/v1/keys/small"), StartsWith("200"));
  }
  Pass(2000);
  EXPECT_EQ(service().memory.used(), at_rest);
}

SIM_TEST(HttpTest, WrongPasswordsAreCountedLoggedAndLimited) {
  access.users = {
      {.name = "default", .password_hash = *service::HashPassword("pw", 2), .admin = true}};
  server->ReplaceAccess(access);
  SimHttp http(*this);
  const auto basic = [](const std::string& password) {
    return "Authorization: Basic " + Base64Encode("default:" + password) + "\r\n";
  };
  WireClient client = http.Connect();
  EXPECT_THAT(client.Get("/status", basic("pw")), StartsWith("200"));
  for (int i = 0; i < 10; ++i)
    EXPECT_THAT(client.Get("/status", basic(std::string("pw\0", 3))), StartsWith("401"));
  EXPECT_THAT(client.ReadResponse(), HasSubstr("closed"));
  EXPECT_EQ(service().metrics.logins_failed, 10u);
  EXPECT_THAT(logged, HasSubstr("wrong password from sim:"));
  EXPECT_FALSE(service::HashPassword(std::string("a\0b", 3), 2).ok());
}

SIM_TEST(HttpTest, MetricsFollowTheExpositionFormat) {
  Ask("SET a 1\nINCR a b");
  std::istringstream lines(server::Respond(service(), {"GET", "/metrics"}).body);
  std::set<std::string> series;
  std::string family, type;
  for (std::string line; std::getline(lines, line);) {
    if (line.starts_with("# HELP ")) {
      ASSERT_THAT(line, testing::MatchesRegex("# HELP beachd_[a-z0-9_]+ [^\\\\]+"));
      family = line.substr(7, line.find(' ', 7) - 7);
      EXPECT_TRUE(series.insert("# " + family).second) << line;
      std::getline(lines, line);
      ASSERT_THAT(line, testing::MatchesRegex("# TYPE " + family + " (counter|gauge|histogram)"));
      type = line.substr(line.rfind(' ') + 1);
      EXPECT_EQ(type == "counter", family.ends_with("_total")) << line;
      continue;
    }
    EXPECT_THAT(line, testing::MatchesRegex(
                          family + (type == "histogram" ? "_(bucket|sum|count)" : "") +
                          R"((\{[a-z_]+="[^"]*"(,[a-z_]+="[^"]*")*\})? -?[0-9.]+(e[-+][0-9]+)?)"));
    EXPECT_TRUE(series.insert(line.substr(0, line.rfind(' '))).second) << line;
  }
  EXPECT_GT(series.size(), 100u);
}

}  // namespace
}  // namespace beachdb::server_test::http_test
