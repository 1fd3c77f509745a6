// Checks the commands of a transaction that concern the connection's own node.
#include <string>

#include "tests/cluster/simulated/sim_cluster.h"

namespace beachdb::cluster_test {
namespace {

using testing::EndsWith;

CLUSTER_TEST(LocalCommandsTest, ATransactionDescribesTheNodeOfItsConnection) {
  settings.redis_cluster_mode = 1;
  Form(3);
  for (const int i : {0, 1}) {
    RespClient client = Connect(i);
    for (const std::string command :
         {"CLUSTER MYID", "CLIENT ID", "CONFIG GET port", "CLIENT NO-EVICT nonsense", "ASKING"}) {
      const std::string reply = client.Ask(command);
      EXPECT_EQ(client.Ask("MULTI\nSET a 1\n" + command + "\nINCR a\nEXEC"),
                "OK, QUEUED, QUEUED, QUEUED, [OK " + reply + " 2]");
    }
  }
}

CLUSTER_TEST(LocalCommandsTest, AConnectionChangesOnlyIfItsTransactionCommits) {
  Form(3);
  for (const int i : {0, 1}) {
    RespClient client = Connect(i);
    EXPECT_THAT(client.Ask("SELECT 3\nMULTI\nCLIENT GETNAME\nCLIENT SETNAME one\nSET a 1\n"
                           "CLIENT SETNAME \"a b\"\nCLIENT GETNAME\nEXEC\nCLIENT GETNAME\nGET a"),
                testing::ContainsRegex(R"(\[nil OK OK -ERR .* "one"\], "one", "1"$)"));
    // The SELECT of a later transaction must not count as the commit of the aborted one.
    EXPECT_THAT(client.Ask("WATCH a\nINCR a\nMULTI\nCLIENT SETNAME two\nEXEC\n"
                           "MULTI\nSELECT 4\nEXEC\nCLIENT GETNAME"),
                EndsWith("nil, OK, QUEUED, [OK], \"one\""));
    EXPECT_THAT(client.Ask("MULTI\nCLIENT SETNAME two\nDISCARD\nCLIENT GETNAME"),
                EndsWith("\"one\""));
    EXPECT_THAT(client.Ask("MULTI\nCLIENT SETNAME two\nSELECT 3\nEXEC\nGET a\nCLIENT GETNAME"),
                EndsWith("[OK OK], \"2\", \"two\""));
  }
}

CLUSTER_TEST(LocalCommandsTest, ReadWriteInATransactionEndsStaleReads) {
  Form(3);
  RespClient client = Connect(1, 100 * kMillisecond);
  EXPECT_EQ(client.Ask("READONLY\nMULTI\nREADWRITE\nEXEC"), "OK, OK, QUEUED, [OK]");
  Isolate(1);
  EXPECT_EQ(Ask(0, "SET a 1"), "OK");
  EXPECT_EQ(client.Ask("GET a"), RespClient::kSilent);
  Heal();
}

CLUSTER_TEST(LocalCommandsTest, AMonitorSeesTheCommandsThatTheClientHasSent) {
  Form(3);
  RespClient monitor = Connect(1);
  EXPECT_EQ(monitor.Ask("MONITOR"), "OK");
  Ask(1, "MULTI\nCLIENT SETNAME one\nCLIENT ID\nEXEC");
  EXPECT_THAT(monitor.Read(4), testing::ContainsRegex("MULTI.*SETNAME.*ID.*EXEC"));
}

CLUSTER_TEST(LocalCommandsTest, ATransactionCannotChangeItsNodeOrKeepItBusy) {
  Form(3);
  EXPECT_THAT(Ask(1, "MULTI\nCLIENT PAUSE 10\nEXEC"),
              testing::ContainsRegex("'client.pause' changes this node.*EXECABORT"));
  EXPECT_THAT(Ask(1, "MULTI\nCONFIG SET deadline 1s\nEXEC"), HasSubstr("EXECABORT"));
  EXPECT_EQ(Ask(1, "MULTI\nCONFIG SET notify-keyspace-events Ex\nEXEC"), "OK, QUEUED, [OK]");
  std::string many = "MULTI\n";
  for (int i = 0; i < 257; ++i) many += "CLIENT ID\n";
  EXPECT_THAT(Ask(1, many + "EXEC"), testing::ContainsRegex("the limit is 256.*EXECABORT"));
}

}  // namespace
}  // namespace beachdb::cluster_test
