// The guards of the HTTP port: other sites, methods, logins, and the limits of one request.
#include <string>

#include "base/base64.h"
#include "tests/server/simulated/scenario.h"
#include "tests/server/simulated/sim_http.h"

namespace beachdb::server_test::http_guards_test {
namespace {

using namespace scenario;  // NOLINT(*-using-namespace)

std::string StatusOf(const std::string& response) { return response.substr(0, 3); }

SIM_TEST(HttpGuardsTest, OnlyTheSameOriginAndALocalHostAreServed) {
  SimHttp http(*this);
  Ask("SET a 1");
  const auto status = [&](const std::string& fields) {
    return StatusOf(http.Get("/v1/keys/a", fields + "\r\n"));
  };
  EXPECT_EQ(status("Host: localhost:8379\r\nOrigin: http://localhost:8379"), "200");
  for (const std::string origin :
       {"http://notlocalhost:8379", "http://a.localhost:8379", "http://localhost:8379.example.org",
        "http://localhost:837", "http://localhost", "null"})
    EXPECT_EQ(status("Host: localhost:8379\r\nOrigin: " + origin), "403") << origin;
  for (const std::string host : {"localhost", "LOCALHOST:8379", "127.0.0.1:8379", "[::1]:8379"})
    EXPECT_EQ(status("Host: " + host), "200") << host;
  for (const std::string host : {"example.org", "localhost.example.org", "notlocalhost", "/socket"})
    EXPECT_EQ(status("Host: " + host), "403") << host;
  settings.insecure = 1;
  EXPECT_EQ(status("Host: example.org"), "200");
  EXPECT_EQ(status("Host: example.org\r\nOrigin: http://example.com"), "403");
}

SIM_TEST(HttpGuardsTest, EveryPathHasItsMethodsAndItsNeedForALogin) {
  Ask("SET a 1");
  SetShopRights(*this, {""}, {});
  SimHttp http(*this);
  const std::string login = "Authorization: Basic " + Base64Encode("shop:till") + "\r\n";
  for (const std::string path :
       {"/", "/health", "/ready", "/metrics", "/status", "/v1/keys/a", "/v1/range"}) {
    SCOPED_TRACE(path);
    const bool is_public = path == "/" || path == "/health" || path == "/ready";
    const auto status = [&](std::string request) {
      request.append(" ").append(path).append(" HTTP/1.1\r\n").append(login).append("\r\n");
      return http.Connect().Send(request).ReadUntil("\r\n").substr(9, 3);
    };
    EXPECT_EQ(status("HEAD"), "200");
    EXPECT_EQ(status("OPTIONS"), is_public ? "200" : "405");
    EXPECT_EQ(status("DELETE"), "405");
    EXPECT_EQ(StatusOf(http.Get(path)), is_public ? "200" : "401");
  }
  WireClient client = http.Connect();
  EXPECT_EQ(StatusOf(client.Get("/v1/keys/a", login)), "200");
  EXPECT_EQ(StatusOf(client.Get("/v1/keys/a")), "401") << "a login lasts for one request";
}

SIM_TEST(HttpGuardsTest, TheLimitsApplyToEachRequestAndNotToTheConnection) {
  SimHttp http(*this);
  WireClient client = http.Connect();
  const std::string body(100'000, 'x');
  for (int i = 0; i < 4; ++i) {
    client.SendGet("/health", "Content-Length: 100000\r\n").Send(body);
    EXPECT_EQ(client.ReadResponse(), "200 alive\n") << "request " << i;
  }
  std::string target = "/health?p0=1";
  for (int i = 1; i < 32; ++i) target += "&p" + std::to_string(i) + "=1";
  for (int i = 0; i < 2; ++i) EXPECT_EQ(StatusOf(client.Get(target)), "200");
  EXPECT_EQ(StatusOf(client.Get(target + "&p32=1")), "400");
  EXPECT_THAT(client.ReadResponse(), HasSubstr("closed"));
}

SIM_TEST(HttpGuardsTest, FollowingThePagesReturnsEachKeyOnceInBothDirections) {
  SimHttp http(*this);
  Ask("MSET a 1 b 1 c 1 d 1 e 1");
  for (const bool reverse : {false, true}) {
    const std::string bound = reverse ? "to" : "from";
    std::string keys, next;
    for (int page = 0; page < 3; ++page) {
      std::string target = reverse ? "/v1/range?limit=2&reverse=1&" : "/v1/range?limit=2&";
      const std::string body = http.Get(target.append(bound).append("=").append(next));
      for (auto at = body.find("\"key\":"); at != std::string::npos;
           at = body.find("\"key\":", at + 1))
        keys += body[at + 7];
      EXPECT_THAT(body, HasSubstr(page < 2 ? "\"more\":true" : "\"more\":false"));
      if (page == 2) break;
      const auto begin = body.find("\"next_" + bound) + bound.size() + 9;
      next = body.substr(begin, body.find('"', begin) - begin);
      if (next.ends_with("\\u0000")) next.replace(next.size() - 6, 6, "%00");
    }
    EXPECT_EQ(keys, reverse ? "edcba" : "abcde");
  }
}

SIM_TEST(HttpGuardsTest, APageEndsAtItsDefaultLimitAndAReplyShowsTheTtl) {
  SimHttp http(*this);
  std::string mset = "MSET";
  for (int i = 100; i <= 200; ++i) mset += " k" + std::to_string(i) + " 1";
  Ask(mset + "\nSET ttl 1 PXAT 9000000000000");
  const std::string page = http.Get("/v1/range?from=&to=&limit=&db=");
  EXPECT_THAT(page, HasSubstr("\"key\":\"k199\""));
  EXPECT_THAT(page, testing::Not(HasSubstr("\"key\":\"k200\"")));
  EXPECT_THAT(http.Get("/v1/range?from=k101&to=l"), HasSubstr("\"more\":false"));
  for (const char* target : {"/v1/keys/ttl", "/v1/range?prefix=t"})
    EXPECT_THAT(http.Get(target), HasSubstr("\"expires_at_ms\":9000000000000")) << target;
}

SIM_TEST(HttpGuardsTest, AFailedReadIsAnErrorAndNotAMissingKey) {
  Ask("SET a 1\nBEACH.FLUSH");
  Restart(*this);
  SimHttp http(*this);
  fs.Inject({.ops = {FileOp::kRead}, .name = ".sst"});
  for (const char* target : {"/v1/keys/a", "/v1/range"})
    EXPECT_EQ(StatusOf(http.Get(target)), "500") << target;
  for (const char* read : {"GET a", "MGET a", "EXISTS a", "KEYS *", "SCAN 0", "DBSIZE", "RANDOMKEY",
                           "BEACH.COUNT", "BEACH.RANGE a z", "SETNX a 2", "DEL a", "WATCH a"})
    EXPECT_EQ(Brief(Ask(read)), "-ERR") << read;
  fs.Heal();
  EXPECT_EQ(Ask("GET a"), "\"1\"");
}

}  // namespace
}  // namespace beachdb::server_test::http_guards_test
