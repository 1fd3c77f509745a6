// MONITOR, shard channels, ACL WHOAMI, and CLIENT REPLY, PAUSE and UNBLOCK.
#include <string>

#include "tests/server/simulated/scenario.h"

namespace beachdb::server_test::client_modes_test {
namespace {

using namespace scenario;  // NOLINT(*-using-namespace)

// Returns the monitor's next lines without their times and addresses.
std::string MonitoredCommands(RespClient& monitor, int count) {
  const std::string line = monitor.Read();
  const std::string shown = line.substr(line.find('[') + 1, 1) + line.substr(line.find(']') + 1);
  return count > 1 ? shown + ", " + MonitoredCommands(monitor, count - 1) : shown;
}

SIM_TEST(MonitorTest, ShowsAcceptedCommandsWithoutPasswordsOnlyToAdmins) {
  SetShopRights(*this, {""}, {});
  RespClient monitor = ConnectAfter(*this, "AUTH root\nMONITOR"), client = Connect();
  EXPECT_EQ(AskBrief(client, "AUTH shop till\nMONITOR\nSET a 1"), "OK, -NOPERM, -NOPERM");
  client.Ask("HELLO 2 AUTH default root\nCONFIG SET deadline 1m\nACL SETUSER x >secret");
  EXPECT_EQ(MonitoredCommands(monitor, 2),
            R"x(0 "AUTH" "(redacted)" "(redacted)", 0 "HELLO" "2" "AUTH" "(redacted)" )x"
            R"x("(redacted)")x");
  client.Ask("MULTI\nGET x\nDISCARD\nMULTI\nSELECT 3\nGET b\nEXEC");
  client.AskWords({"ECHO", "\"\r\n\xff"});
  EXPECT_EQ(MonitoredCommands(monitor, 7),
            R"(0 "MULTI", 0 "DISCARD", 0 "MULTI", 0 "SELECT" "3", 3 "GET" "b", 0 "EXEC", )"
            R"(3 "ECHO" "\"\r\n\xff")");

  EXPECT_THAT(monitor.Send("AUTH shop till").Read(2), testing::EndsWith("(redacted)\", OK"));
  EXPECT_EQ(client.Ask("GET private"), "nil");
  Pass();
  EXPECT_EQ(monitor.Ask("ACL WHOAMI"), "\"shop\"");
}

SIM_TEST(MonitorTest, AMonitorThatDoesNotReadIsDropped) {
  settings.connection_window = 64u << 10;
  RespClient monitor = ConnectAfter(*this, "MONITOR"), client = Connect();
  for (int i = 0; i < 1000 && service().metrics.dropped_stalled == 0; ++i)
    EXPECT_EQ(client.AskWords({"EXISTS", std::string(16000, 'k')}), "0");
  EXPECT_THAT(logged, HasSubstr("unread messages exceed connection-window"));
}

SIM_TEST(ShardChannelTest, ShardChannelsAreSeparateFromChannelsAndPatterns) {
  RespClient plain = ConnectAfter(*this, "SUBSCRIBE c\nPSUBSCRIBE *"), both = Connect();
  EXPECT_EQ(both.Ask("SUBSCRIBE d\nSSUBSCRIBE c"), R"(["subscribe" "d" 1], ["ssubscribe" "c" 1])");
  EXPECT_EQ(Ask("SPUBLISH c x\nPUBLISH c y\nPUBSUB SHARDCHANNELS\nPUBSUB SHARDNUMSUB c d"),
            R"(1, 2, ["c"], ["c" 1 "d" 0])");
  EXPECT_EQ(plain.Read(), R"(["message" "c" "y"])");
  EXPECT_EQ(both.Read(), R"(["smessage" "c" "x"])");
  EXPECT_EQ(both.Ask("UNSUBSCRIBE\nSUNSUBSCRIBE\nPING"),
            R"(["unsubscribe" "d" 0], ["sunsubscribe" "c" 0], PONG)");
}

SIM_TEST(ClientReplyTest, SuppressesRepliesAndErrorsButRunsTheCommands) {
  RespClient client = Connect();
  client.Send("CLIENT REPLY SKIP\nINCR n\nINCR n\nCLIENT REPLY OFF\nCLIENT REPLY SKIP\nNOSUCH");
  client.Send("MULTI\nINCR n\nEXEC\nKEYS *\nGET n\nCLIENT REPLY ON\nGET n");
  EXPECT_EQ(client.Read(3), "2, OK, \"3\"");
  client.Send("CLIENT REPLY OFF\nSUBSCRIBE c\nPING\nRESET\nPING");
  EXPECT_EQ(client.Read(3), R"(["subscribe" "c" 1], RESET, PONG)");
}

SIM_TEST(ClientPauseTest, APauseOfWritesOutlastsTheDeadlineAndSparesReads) {
  RespClient writer = ConnectAfter(*this, "BEACH.DEADLINE 50"), admin = Connect();
  EXPECT_EQ(admin.Ask("CLIENT PAUSE 300 WRITE\nCLIENT PAUSE 1 WRITE"), "OK, OK");
  writer.Send("SET a 1");
  Pass(290);
  EXPECT_EQ(admin.Ask("MULTI\nGET a\nEXEC"), "OK, QUEUED, [nil]");
  EXPECT_THAT(admin.Ask("CLIENT LIST"), HasSubstr(" flags=b "));
  Pass(20);
  EXPECT_TRUE(writer.HasReply());
  EXPECT_EQ(writer.Read(), "OK");
  EXPECT_EQ(InfoField(admin, "blocked_clients"), "0");
}

SIM_TEST(ClientPauseTest, APauseIsConfirmedOnlyAfterTheWritesThatBeganBeforeIt) {
  RespClient waiter = Connect(), writer = Connect(), admin = Connect();
  waiter.Send("BLPOP jobs 0");
  Pass();
  log.HoldTurns();
  writer.Send("SET a 1");
  Pass();
  EXPECT_THAT(admin.Ask("CLIENT PAUSE 60000 WRITE"), HasSubstr("earlier writes have not finished"));
  admin.Send("CLIENT PAUSE 60000 WRITE\nGET a");
  Pass(100);
  EXPECT_FALSE(admin.HasReply());
  log.Release();
  EXPECT_EQ(admin.Read(2), R"(OK, "1")");
  EXPECT_FALSE(waiter.HasReply());
}

SIM_TEST(ClientPauseTest, AnAdminCanEndAPauseOfAllCommands) {
  SetShopRights(*this, {""}, {});
  RespClient reader = ConnectAfter(*this, "AUTH shop till");
  EXPECT_EQ(AskBrief(reader, "CLIENT PAUSE 1\nCLIENT UNBLOCK 1"), "-NOPERM, -NOPERM");
  EXPECT_EQ(Ask("AUTH root\nCLIENT PAUSE 9223372036854775807"), "OK, OK");
  reader.Send("GET a");
  Pass(1500);
  EXPECT_FALSE(reader.HasReply());
  EXPECT_EQ(Ask("AUTH root\nCLIENT UNPAUSE"), "OK, OK");
  Pass();
  EXPECT_TRUE(reader.HasReply());
  EXPECT_EQ(reader.Read(), "nil");
}

SIM_TEST(ClientUnblockTest, EndsAWaitWithATimeoutOrAnError) {
  RespClient waiter = Connect();
  const std::string id = waiter.Ask("CLIENT ID");
  EXPECT_EQ(Ask("CLIENT UNBLOCK " + id), "0");
  for (const std::string reason : {"TIMEOUT", "ERROR"}) {
    waiter.Send("BLPOP jobs 0");
    Pass();
    EXPECT_THAT(Ask("CLIENT LIST ID " + id), HasSubstr(" flags=b "));
    EXPECT_EQ(Ask("CLIENT UNBLOCK " + id + " " + reason), "1");
    EXPECT_EQ(Brief(waiter.Read()), reason == "ERROR" ? "-UNBLOCKED" : "nil");
  }
}

}  // namespace
}  // namespace beachdb::server_test::client_modes_test
