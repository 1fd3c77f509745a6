// The state of a connection: RESET restores all of it, and transactions change it only on success.
#include <string>
#include <utility>

#include "tests/server/simulated/scenario.h"

namespace beachdb::server_test::connection_state_test {
namespace {

using namespace scenario;  // NOLINT(*-using-namespace)

SIM_TEST(ConnectionStateTest, ResetRestoresEveryDefault) {
  Ask("SET here 0");
  const std::pair<std::string, std::string> changes_and_probes[] = {
      {"SELECT 3", "GET here"},
      {"HELLO 3", "CONFIG GET databases"},
      {"CLIENT SETNAME crab", "CLIENT GETNAME"},
      {"BEACH.DURABILITY BUFFERED", "BEACH.DURABILITY"},
      {"MULTI", "PING"},
      {"MULTI\nSELECT 2", "GET here"},
      {"WATCH w\nSET w 1", "MULTI\nEXEC"},
      {"SUBSCRIBE c", "PUBLISH c hello"},
      {"PSUBSCRIBE c*", "PUBLISH c hello"},
      {"BEACH.OPEN a z", "BEACH.NEXT 1 1"}};
  for (const auto& [change, probe] : changes_and_probes) {
    SCOPED_TRACE(change);
    RespClient fresh = Connect(), changed = ConnectAfter(*this, change);
    RespClient reset = ConnectAfter(*this, change + "\nRESET");
    const std::string with_change = AskBrief(changed, probe);
    changed.Ask("RESET");
    const std::string by_default = AskBrief(fresh, probe);
    EXPECT_NE(with_change, by_default) << "the probe does not show the change";
    EXPECT_EQ(AskBrief(reset, probe), by_default);
  }
}

SIM_TEST(ConnectionStateTest, AfterResetWritesAreDurableAndHaveTheDefaultTimeout) {
  RespClient client = ConnectAfter(*this, "BEACH.DURABILITY BUFFERED\nBEACH.DEADLINE 10\nRESET");
  log.HoldTurns();
  client.Send("SET a 1");
  Pass(500);
  log.Release();
  EXPECT_EQ(client.Read(), "OK");
  CutPower();
  EXPECT_EQ(Ask("GET a"), "\"1\"");
}

SIM_TEST(ConnectionStateTest, EveryEndOfATransactionEndsItsWatchesAndNothingElseDoes) {
  KeepStringsWhole();
  settings.max_request_size = 20'000;
  const std::pair<std::string, bool> lines_and_ends[] = {
      {"MULTI\nEXEC", true},
      {"MULTI\nSET other 1\nEXEC", true},
      {"MULTI\nINCRBY other x\nEXEC", true},
      {"SET w 2\nMULTI\nEXEC", true},
      {"MULTI\nDISCARD", true},
      {"MULTI\nNOSUCH\nDISCARD", true},
      {"MULTI\nNOSUCH\nEXEC", true},
      {"MULTI\nGET\nEXEC", true},
      {"MULTI\nBEACH.COUNT\nEXEC", true},
      {"MULTI\nMULTI\nEXEC", true},
      {"MULTI\nWATCH x\nEXEC", true},
      {"MULTI\nEXEC now", true},
      {"MULTI\nSETRANGE x 45000 x\nSETRANGE y 45000 y\nEXEC", true},
      {"MULTI\nRESET", true},
      {"UNWATCH", true},
      {"EXEC", false},
      {"DISCARD", false},
      {"NOSUCH", false},
      {"WATCH x", false},
      {"SELECT 1\nSELECT 0", false}};
  for (const auto& [lines, ends] : lines_and_ends) {
    RespClient client = ConnectAfter(*this, "WATCH w");
    client.Ask(lines);
    EXPECT_EQ(client.Ask("SET w 1\nMULTI\nEXEC"), ends ? "OK, OK, []" : "OK, OK, nil") << lines;
  }
}

SIM_TEST(ConnectionStateTest, AWriteThatIsUndoneNeitherTriggersNorDisarmsAWatch) {
  KeepStringsWhole();
  settings.max_request_size = 20'000;
  for (const std::string write : {"SET w 2", "DEL w", "BEACH.DELRANGE w x", "FLUSHDB"}) {
    SCOPED_TRACE(write);
    Ask("SET w 1");
    RespClient first = ConnectAfter(*this, "WATCH w"), second = ConnectAfter(*this, "WATCH w");
    EXPECT_THAT(Ask("MULTI\n" + write + "\nSETRANGE x 45000 x\nSETRANGE y 45000 y\nEXEC"),
                HasSubstr("QUEUED, -ERR"));
    EXPECT_EQ(first.Ask("MULTI\nGET w\nEXEC"), "OK, QUEUED, [\"1\"]");
    Ask(write);
    EXPECT_EQ(second.Ask("MULTI\nEXEC"), "OK, nil");
  }
}

SIM_TEST(ConnectionStateTest, ATransactionThatFailsAsAWholeHasNoEffectOfAnyKind) {
  KeepStringsWhole();
  settings.max_request_size = 20'000;
  Ask("SET here 0");
  RespClient listener = ConnectAfter(*this, "SUBSCRIBE c");
  const std::string members =
      "MULTI\nSET here 1\nSELECT 5\nCLIENT SETNAME crab\nCONFIG SET idle-timeout 1h hz 7\nPUBLISH "
      "c x\n";
  const std::string probe = "GET here\nCLIENT GETNAME\nCONFIG GET idle-timeout hz";
  const std::string before = Ask(probe);
  for (const std::string& lines :
       {members + "DISCARD", members + "NOSUCH\nEXEC", "WATCH w\nSET w 1\n" + members + "EXEC",
        members + "SETRANGE x 45000 x\nSETRANGE y 45000 y\nEXEC",
        members + "SETRANGE x 15000 x\nGET x\nGET x\nEXEC"}) {
    RespClient client = Connect();
    client.Ask(lines);
    EXPECT_EQ(client.Ask(probe), before) << lines;
    EXPECT_EQ(listener.Ask("PING"), R"(["pong" ""])") << lines;
  }
  RespClient client = Connect();
  fs.Inject({.ops = {FileOp::kWrite}, .name = ".wal", .times = 1});
  EXPECT_THAT(client.Ask(members + "EXEC"), HasSubstr("QUEUED, -UNKNOWN"));
  EXPECT_EQ(client.Ask(probe), before);
  client.Ask(members + "EXEC");
  EXPECT_THAT(client.Ask(probe), StartsWith("nil, \"crab\""));
  EXPECT_NE(Ask("CONFIG GET idle-timeout hz"), before.substr(before.find('[')));
  EXPECT_EQ(listener.Read(), R"(["message" "c" "x"])");
}

SIM_TEST(ConnectionStateTest, ATransactionRejectsRangesMaintenanceSubscriptionsAndLogins) {
  RespClient client = Connect();
  for (const std::string line :
       {"PUBSUB NUMPAT", "BEACH.RANGE a b", "BEACH.COUNT", "BEACH.OPEN a b", "BEACH.NEXT 1 1",
        "BEACH.FLUSH", "BEACH.COMPACT", "BEACH.VERIFY", "SUBSCRIBE c", "PSUBSCRIBE c", "AUTH x",
        "MULTI", "WATCH a"}) {
    EXPECT_EQ(AskBrief(client, "MULTI\nSET a 1\n" + line + "\nEXEC\nGET a"),
              "OK, QUEUED, -ERR, -EXECABORT, nil")
        << line;
  }
}

SIM_TEST(ConnectionStateTest, TheIdleTimeoutSparesSubscribersAndActiveOrWaitingClients) {
  settings.idle_timeout = 3 * service::kSecond;
  RespClient idle = Connect(), active = Connect(), waiting = Connect();
  RespClient subscriber = ConnectAfter(*this, "SUBSCRIBE c");
  BlockWrites(*this, waiting);
  for (int i = 0; i < 4; ++i) {
    Pass(2000);
    EXPECT_EQ(active.Ask("PING"), "PONG");
  }
  log.Release();
  EXPECT_EQ(waiting.Read(), "0");
  EXPECT_EQ(idle.Ask("PING"), "(closed)");
  EXPECT_EQ(subscriber.Ask("PING"), R"(["pong" ""])");
}

SIM_TEST(ConnectionStateTest, TheCppClientNeverCommitsAfterItHasLostAWatch) {
  using Step = void (*)(Client&);
  const Step steps_after_the_loss[] = {
      [](Client&) {}, [](Client& client) { EXPECT_TRUE(client.Get("b").ok()); },
      [](Client& client) { static_cast<void>(client.Watch({"b"})); }};
  for (const Step step : steps_after_the_loss) {
    Client client = Native();
    ASSERT_TRUE(client.Watch({"a"}).ok());
    Ask("CLIENT KILL USER default\nSET a theirs");
    Pass();
    step(client);
    EXPECT_FALSE(client.Commit(BatchBuilder().Put("a", "mine").batch()).ok());
    EXPECT_EQ(Ask("GET a"), "\"theirs\"");
    EXPECT_TRUE(client.Watch({"a"}).ok());
    EXPECT_TRUE(client.Commit(BatchBuilder().Put("a", "mine").batch()).ok());
  }
}

}  // namespace
}  // namespace beachdb::server_test::connection_state_test
