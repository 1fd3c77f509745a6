// Tests authentication and per-prefix permissions over RESP, the native protocol and HTTP.
#include "base/base64.h"
#include "commands/table.h"
#include "daemon/http_routes.h"
#include "tests/server/simulated/sim_server.h"

namespace beachdb::server_test {
namespace {

void AddUsers(SimServer& sim) {
  sim.Ask("MSET shop:a 1 price:a 2 secret 3");
  sim.access.users = {
      {.name = "default", .password_hash = *service::HashPassword("root", 2), .admin = true},
      {"shop", *service::HashPassword("till", 2), {"price:"}, {"shop:"}}};
  sim.server->ReplaceAccess(sim.access);
}

SIM_TEST(AccessTest, WithoutALoginEveryCommandIsRefused) {
  RespClient client = Connect();
  EXPECT_EQ(client.Ask("PING"), "PONG");
  AddUsers(*this);
  for (const service::CommandSpec& spec : service::BuiltinCommands().all()) {
    if (spec.name == "auth" || spec.name == "quit" || spec.name == "reset") continue;
    std::vector<std::string> words(std::abs(spec.arity), "1");
    words[0] = spec.name;
    EXPECT_THAT(client.AskWords(words), StartsWith("-NOAUTH")) << spec.name;
  }
  EXPECT_THAT(client.Ask("AUTH shop root\nAUTH nobody root"),
              testing::MatchesRegex("-WRONGPASS.*, -WRONGPASS.*"));
  EXPECT_THAT(client.Ask("HELLO 3 SETNAME auth AUTH default root\nGET secret"),
              testing::EndsWith("}, \"3\""));
  EXPECT_THAT(client.Ask("RESET\nGET secret"), StartsWith("RESET, -NOAUTH"));
  EXPECT_THAT(client.AskWords({"AUTH", std::string(20'000, 'x')}),
              StartsWith("-ERR Protocol error"));
  EXPECT_EQ(Connect().Read(), "(closed)");
  EXPECT_THAT(logged, HasSubstr("has not logged in"));
}

SIM_TEST(AccessTest, AUserReachesItsPrefixesAndNothingElse) {
  AddUsers(*this);
  RespClient shop = Connect();
  EXPECT_EQ(shop.Ask("AUTH shop till\nINCR shop:a\nGET price:a\nKEYS *"),
            R"(OK, 2, "2", ["price:a" "shop:a"])");
  EXPECT_EQ(shop.Ask("SCAN 0 MATCH secret COUNT 1\nBEACH.COUNT '' '' PREFIX shop:"),
            R"(["0" []], 1)");
  EXPECT_EQ(shop.Ask("COPY price:a shop:b"), "1");
  for (const char* line : {"GET secret",
                           "DEL price:a",
                           "MSETEX 2 shop:a 1 secret 2",
                           "COPY secret shop:b",
                           "COPY shop:a price:b",
                           "COPY price:a price:a DB 1",
                           "RENAME shop:a b",
                           "FLUSHDB",
                           "BEACH.RANGE price: shop;",
                           "BEACH.DELRANGE shop: ''",
                           "BEACH.DELRANGE price: price;",
                           "BEACH.OPEN '' ''",
                           "RANDOMKEY",
                           "WATCH secret",
                           "MEMORY USAGE secret",
                           "BEACH.HISTORY secret",
                           "BEACH.EXPLAIN GET shop:a",
                           "BEACH.STATS",
                           "BEACH.FILES",
                           "BEACH.CHECKPOINT /x",
                           "PSUBSCRIBE *",
                           "PUBLISH price:a 0",
                           "SLOWLOG GET",
                           "CLIENT LIST",
                           "CONFIG SET deadline 1s",
                           "SHUTDOWN"}) {
    EXPECT_THAT(shop.Ask(line), StartsWith("-NOPERM")) << line;
  }
  Client native = Native({.user = "shop", .password = "till"});
  for (BatchBuilder batch :
       {BatchBuilder().RequireEqual("secret", "3"),
        BatchBuilder().Put("shop:a", "").Delete("price:a"), BatchBuilder().DeleteRange("a", "z")}) {
    EXPECT_THAT(native.Write(batch.batch()).ToString(), HasSubstr("NOPERM"));
  }
  EXPECT_EQ(*native.Get("shop:a"), "2");
}

SIM_TEST(AccessTest, AReloadReachesConnectionsThatAreOpen) {
  AddUsers(*this);
  RespClient shop = Connect(), root = Connect();
  shop.Ask("AUTH shop till\nBEACH.OPEN shop: shop;\nMULTI\nDEL shop:a");
  root.Ask("AUTH root");
  access.users[0].password_hash = *service::HashPassword("new", 2);
  access.users[1].writes.clear();
  server->ReplaceAccess(access);
  EXPECT_THAT(shop.Ask("EXEC\nBEACH.NEXT 1 1\nGET price:a"),
              testing::MatchesRegex("-EXECABORT.*, -NOPERM.*, \"2\""));
  EXPECT_THAT(root.Ask("PING\nAUTH root\nAUTH new"),
              testing::MatchesRegex("-NOAUTH.*, -WRONGPASS.*, OK"));
}

SIM_TEST(AccessTest, OfAMillionPasswordsTenAreTried) {
  AddUsers(*this);
  std::string guesses;
  for (int i = 0; i < 1'000'000; ++i) guesses += "AUTH x\n";
  EXPECT_THAT(Connect().SendBytes(guesses + "AUTH root\n").Read(11),
              testing::EndsWith("disabled., (closed)"));
  EXPECT_EQ(service().metrics.logins_failed, 10u);
  EXPECT_EQ(Ask("AUTH root"), "OK");
}

SIM_TEST(AccessTest, HttpKnowsTheSameUsersAndNoOtherSite) {
  const auto status = [&](server::HttpRequest request) {
    return server::Respond(service(), request).status;
  };
  EXPECT_EQ(status({"GET", "/status", {}, "localhost:8379", "http://localhost:8379"}), 200u);
  EXPECT_EQ(status({"GET", "/status", {}, "127.0.0.1.example.org:8379"}), 403u);
  EXPECT_EQ(status({"GET", "/status", {}, "[::1]:8379", "https://example.org"}), 403u);
  EXPECT_EQ(status({"PUT", "/v1/keys/a"}), 405u);
  AddUsers(*this);
  const std::string shop = "Basic " + Base64Encode("shop:till");
  EXPECT_EQ(status({"GET", "/ready"}), 200u);
  EXPECT_EQ(status({"GET", "/metrics"}), 401u);
  EXPECT_EQ(status({"GET", "/v1/keys/price:a", {}, "", "", "Basic " + Base64Encode("shop:root")}),
            401u);
  EXPECT_EQ(status({"GET", "/v1/keys/price:a", {}, "", "", shop}), 200u);
  EXPECT_EQ(status({"GET", "/v1/keys/secret", {}, "", "", shop}), 403u);
  EXPECT_EQ(status({"GET", "/v1/range", {}, "", "", shop}), 403u);
}

SIM_TEST(AccessTest, PubsubTellsOfTheChannelsThatAUserMayHear) {
  AddUsers(*this);
  RespClient listener = Connect(), other = Connect(), shop = Connect();
  listener.Ask("AUTH root\nSUBSCRIBE secret\nSUBSCRIBE price:a\nSUBSCRIBE shop:a\nPSUBSCRIBE s*");
  other.Ask("AUTH root\nSUBSCRIBE shop:a\nPSUBSCRIBE s*");
  EXPECT_EQ(Ask("AUTH root\nPUBSUB CHANNELS s*\nPUBSUB NUMPAT"), R"(OK, ["secret" "shop:a"], 1)");
  EXPECT_EQ(shop.Ask("AUTH shop till\nPUBSUB CHANNELS\nPUBSUB NUMSUB shop:a shop:b"),
            R"(OK, ["price:a" "shop:a"], ["shop:a" 2 "shop:b" 0])");
  EXPECT_THAT(shop.Ask("PUBSUB NUMSUB shop:a secret"), StartsWith("-NOPERM"));
}

}  // namespace
}  // namespace beachdb::server_test
