// Client-side caching: a client learns of every change to a value that it has read, and never
// before the reply of that read.
#include "service/notify/tracking.h"

#include <string>
#include <vector>

#include "tests/server/simulated/scenario.h"

namespace beachdb::server_test::tracking_test {
namespace {

using namespace scenario;  // NOLINT(*-using-namespace)

constexpr const char* kAllKeysInvalid = R"(>["invalidate" nil])";

std::string Invalid(const std::string& key) { return R"(>["invalidate" [")" + key + "\"]]"; }

RespClient ConnectTracking(SimServer& sim, const std::string& options = "") {
  return ConnectAfter(sim, "HELLO 3\nCLIENT TRACKING ON " + options);
}

// Returns the pushes that the server has for the client by now, separated by commas.
std::string Pushes(SimServer& sim, RespClient& client) {
  sim.Pass();
  std::string pushes;
  client.Send("ECHO end");
  for (std::string reply = client.Read(); reply.starts_with('>'); reply = client.Read())
    pushes += (pushes.empty() ? "" : ", ") + reply;
  return pushes;
}

SIM_TEST(TrackingTest, AKeyIsInvalidatedOncePerReadOnEveryReactor) {
  settings.reactors = 2;
  Restart(*this);
  RespClient first = ConnectTracking(*this), second = ConnectTracking(*this);
  EXPECT_EQ(first.Ask("GET a\nSELECT 2\nMULTI\nEXISTS b\nINCR c\nEXEC"),
            "nil, OK, OK, QUEUED, QUEUED, [0 1]");
  EXPECT_EQ(second.Ask("GET a"), "nil");
  EXPECT_EQ(Ask("SET a 1\nSET a 2\nSELECT 2\nMSET b 1 c 5"), "OK, OK, OK, OK");
  EXPECT_EQ(Pushes(*this, first), Invalid("a") + ", " + Invalid("b"));
  EXPECT_EQ(Pushes(*this, second), Invalid("a"));

  EXPECT_EQ(first.Ask("GET b\nRESET\nCLIENT GETREDIR"), "\"1\", RESET, -1");
  EXPECT_EQ(second.Ask("CLIENT TRACKING OFF"), "OK");
  EXPECT_EQ(InfoField(first, "tracking_clients"), "0");
  EXPECT_EQ(InfoField(first, "tracking_total_keys"), "0");
}

SIM_TEST(TrackingTest, AnInvalidationWaitsForTheReplyOfARead) {
  RespClient writer = Connect(), reader = ConnectTracking(*this);
  log.HoldTurns();
  writer.Send("SET a 1");
  Pass();
  reader.Send("MULTI\nGET a\nEXEC");
  EXPECT_EQ(reader.Read(2), "OK, QUEUED");
  Pass();
  log.PassOneTurn();
  EXPECT_EQ(writer.Read(), "OK");
  Pass(2000);
  EXPECT_FALSE(reader.HasReply());
  log.Release();
  EXPECT_EQ(reader.Read(2), "[\"1\"], " + Invalid("a"));
}

SIM_TEST(TrackingTest, AnInvalidationDoesNotWaitForASlowWrite) {
  RespClient writer = Connect(), reader = ConnectTracking(*this);
  EXPECT_EQ(reader.Ask("GET a"), "nil");
  log.HoldTurns();
  writer.Send("SET a 1");
  Pass();
  reader.Send("SET b 1");
  Pass();
  log.PassOneTurn();
  EXPECT_EQ(reader.Read(), Invalid("a"));
  log.Release();
  EXPECT_EQ(reader.Read(), "OK");
}

SIM_TEST(TrackingTest, AKeyIsInvalidatedWhenItExpires) {
  EXPECT_EQ(Ask("SET a 1 PX 300\nSET old 1 PX 600"), "OK, OK");
  RespClient reader = ConnectTracking(*this), broadcast = ConnectTracking(*this, "BCAST NOLOOP");
  EXPECT_EQ(reader.Ask("GET a"), "\"1\"");
  EXPECT_EQ(broadcast.Ask("GET old\nSET new 1 PX 500"), "\"1\", OK");
  Pass(250);
  EXPECT_EQ(Pushes(*this, reader), "");
  Pass(60);
  EXPECT_TRUE(reader.HasReply());
  EXPECT_EQ(Pushes(*this, reader), Invalid("a"));
  Pass(300);
  EXPECT_EQ(Pushes(*this, broadcast), Invalid("a") + ", " + Invalid("new") + ", " + Invalid("old"));
}

SIM_TEST(TrackingTest, ABroadcastReportsTheExpiryOfAKeyThatAnotherConnectionHasRead) {
  EXPECT_EQ(Ask("SET session:a 1 PX 300\nSET other 1 PX 300"), "OK, OK");
  RespClient listener = ConnectTracking(*this, "BCAST PREFIX session:");
  EXPECT_EQ(Ask("MGET session:a other"), R"(["1" "1"])");
  EXPECT_EQ(service().tracking->counts().keys, 1u);
  Pass(250);
  EXPECT_EQ(Pushes(*this, listener), "");
  Pass(60);
  EXPECT_EQ(Pushes(*this, listener), Invalid("session:a"));
}

SIM_TEST(TrackingTest, AKeyStaysTrackedAfterAWriteThatNoLoopHides) {
  RespClient client = ConnectTracking(*this, "NOLOOP");
  EXPECT_EQ(client.Ask("SET a 1\nGET a\nSET a 2\nGET a"), R"(OK, "1", OK, "2")");
  EXPECT_EQ(Pushes(*this, client), "");
  EXPECT_EQ(Ask("DEL a"), "1");
  EXPECT_EQ(Pushes(*this, client), Invalid("a"));
}

SIM_TEST(TrackingTest, CachingAppliesToTheNextCommandOrTransaction) {
  RespClient in = ConnectTracking(*this, "OPTIN"), out = ConnectTracking(*this, "OPTOUT");
  in.Ask("CLIENT CACHING YES\nGET a\nGET b\nCLIENT CACHING YES\nMULTI\nPING\nGET c\nEXEC\nGET d");
  out.Ask("CLIENT CACHING NO\nGET a\nGET b");
  EXPECT_EQ(Ask("MSET a 1 b 1 c 1 d 1"), "OK");
  EXPECT_EQ(Pushes(*this, in), Invalid("a") + ", " + Invalid("c"));
  EXPECT_EQ(Pushes(*this, out), Invalid("b"));
}

SIM_TEST(TrackingTest, BroadcastReachesEveryMatchingPrefix) {
  RespClient wide = ConnectTracking(*this, "BCAST PREFIX a PREFIX c");
  RespClient narrow = ConnectTracking(*this, "BCAST PREFIX aa PREFIX abc");
  EXPECT_EQ(Ask("MSET abcd 1 abd 1 b 1"), "OK");
  EXPECT_EQ(Pushes(*this, wide), R"(>["invalidate" ["abcd" "abd"]])");
  EXPECT_EQ(Pushes(*this, narrow), Invalid("abcd"));
  EXPECT_EQ(Ask("BEACH.DELRANGE x y"), "OK");
  EXPECT_EQ(Pushes(*this, narrow), kAllKeysInvalid);
}

SIM_TEST(TrackingTest, ALimitInvalidatesInsteadOfForgetting) {
  settings.tracking_table_max_keys = 2;
  RespClient reader = ConnectTracking(*this), broadcast = ConnectTracking(*this, "BCAST");
  EXPECT_EQ(reader.Ask("MGET a b c"), "[nil nil nil]");
  EXPECT_EQ(Pushes(*this, reader), Invalid("a"));
  EXPECT_EQ(Ask("CONFIG SET tracking-table-max-keys 1"), "OK");
  EXPECT_EQ(reader.Read(), Invalid("b"));

  settings.client_memory = 1u << 20;
  std::vector<std::string> words{"MSET"};
  for (char c = 'a'; c < 'k'; ++c) words.insert(words.end(), {std::string(8000, c), "1"});
  EXPECT_EQ(Connect().AskWords(words), "OK");
  EXPECT_EQ(Pushes(*this, broadcast), kAllKeysInvalid);
}

SIM_TEST(TrackingTest, AUserLearnsOnlyOfItsOwnKeysAndReachesOnlyItsOwnConnections) {
  SetShopRights(*this, {"shop:"}, {});
  RespClient admin = ConnectAfter(*this, "AUTH root");
  RespClient listener = ConnectAfter(*this, "AUTH shop till");
  RespClient shop = ConnectAfter(*this, "AUTH shop till\nHELLO 3");
  const std::string on = "CLIENT TRACKING ON BCAST REDIRECT ", id = listener.Ask("CLIENT ID");
  listener.Ask("SUBSCRIBE __redis__:invalidate");
  EXPECT_EQ(AskBrief(shop, on + admin.Ask("CLIENT ID") + "\n" + on + id), "-NOPERM, OK");
  EXPECT_EQ(admin.Ask("MSET secret 1 shop:a 1"), "OK");
  EXPECT_EQ(listener.Read(), R"(["message" "__redis__:invalidate" ["shop:a"]])");

  EXPECT_EQ(listener.Ask("QUIT"), "OK");
  EXPECT_EQ(admin.Ask("DEL shop:a"), "1");
  EXPECT_EQ(shop.Read(), R"(>["tracking-redir-broken" )" + id + "]");
  EXPECT_THAT(shop.Ask("CLIENT INFO"), HasSubstr(" flags=tRB "));
}

}  // namespace
}  // namespace beachdb::server_test::tracking_test
