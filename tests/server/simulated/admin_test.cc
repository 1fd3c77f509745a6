// The filters and guards of the commands that administer a running server.
#include <string>
#include <utility>

#include "tests/server/simulated/scenario.h"

namespace beachdb::server_test::admin_test {
namespace {

using namespace scenario;  // NOLINT(*-using-namespace)
using testing::Not;

SIM_TEST(AdminTest, ClientKillClosesExactlyTheConnectionsThatMatchAllFilters) {
  SetShopRights(*this, {""}, {});
  // The letters name the connections that are closed: old, shop, listener and the admin itself.
  const std::pair<std::string, std::string> filters_and_closed[] = {
      {"USER shop", "sl"},    {"USER default", "o"},      {"USER default SKIPME no", "oa"},
      {"TYPE pubsub", "l"},   {"TYPE normal", "os"},      {"TYPE normal USER shop", "s"},
      {"MAXAGE 2", "o"},      {"MAXAGE 2 USER shop", ""}, {"ID 9999", ""},
      {"ADDR nowhere:1", ""}, {"LADDR nowhere:1", ""},    {"USER shop TYPE nosuch", ""}};
  for (const auto& [filter, expected] : filters_and_closed) {
    RespClient old = ConnectAfter(*this, "AUTH root");
    Pass(3000);
    RespClient shop = ConnectAfter(*this, "AUTH shop till");
    RespClient listener = ConnectAfter(*this, "AUTH shop till\nSUBSCRIBE c");
    RespClient admin = ConnectAfter(*this, "AUTH root");
    admin.Ask("CLIENT KILL " + filter);
    Pass();
    std::string closed;
    for (const auto& [letter, client] :
         {std::pair{'o', &old}, {'s', &shop}, {'l', &listener}, {'a', &admin}}) {
      if (client->Ask("PING") == RespClient::kClosed) closed += letter;
    }
    EXPECT_EQ(closed, expected) << filter;
  }
}

SIM_TEST(AdminTest, AConfigSetWithOneInvalidPairChangesNothing) {
  RespClient client = Connect();
  const std::string before = client.Ask("CONFIG GET *");
  for (const std::string invalid :
       {"nosuch 1", "deadline soon", "deadline", "max-request-size 1", "max-value-size 513mb",
        "port 1", "memory 1gb", "insecure yes", "password-hash x", "users-file x", "databases 2",
        "logfile x", "include x", "replicaof x", "dbfilename x"}) {
    EXPECT_EQ(AskBrief(client, "CONFIG SET hz 7 idle-timeout 1h " + invalid), "-ERR") << invalid;
    EXPECT_EQ(client.Ask("CONFIG GET *"), before) << invalid;
  }
}

SIM_TEST(AdminTest, ConfigGetShowsOptionsOnlyToAdminsAndSecretsToNoUser) {
  EXPECT_EQ(Ask("CONFIG GET requirepass"), R"(["requirepass" ""])");
  SetShopRights(*this, {""}, {""});
  const std::string for_admin = Ask("AUTH root\nCONFIG SET masterauth whelk\nCONFIG GET *");
  EXPECT_THAT(for_admin, HasSubstr("\"client-memory\""));
  EXPECT_THAT(for_admin,
              Not(testing::ContainsRegex(
                  "password|requirepass|users-file|tls-(cert|key|client|ca-cert-file)|whelk")));
  EXPECT_EQ(Ask("AUTH shop till\nCONFIG GET dir logfile unixsocket bind client-memory databases"),
            R"(OK, ["databases" "16"])");
}

SIM_TEST(AdminTest, FileCommandsAcceptOnlyDatabaseFilesAndAbsolutePaths) {
  ASSERT_TRUE(fs.Open("/db/key.pem", OpenMode::kCreate, IoMode::kBuffered).ok());
  RespClient client = Connect();
  EXPECT_THAT(client.Ask("BEACH.FILES"),
              testing::AllOf(HasSubstr("CURRENT"), Not(HasSubstr("pem"))));
  EXPECT_EQ(client.Ask("BEACH.FILES CURRENT 0 0"), "\"\"");
  for (const char* line :
       {"BEACH.FILES key.pem", "BEACH.FILES /db/CURRENT", "BEACH.FILES MANIFEST-/../key.pem",
        "BEACH.FILES CURRENT -1 1", "BEACH.FILES CURRENT 0 -1", "BEACH.FILES CURRENT 0",
        "BEACH.CHECKPOINT copy", "BEACH.BACKUP copy", R"(BEACH.CHECKPOINT "/copy\x00x")"})
    EXPECT_EQ(AskBrief(client, line), "-ERR") << line;
}

SIM_TEST(AdminTest, AScanCursorFromBeforeARestartStartsTheScanAgain) {
  const std::string reply = ConnectAfter(*this, "MSET a 1 b 1 c 1").Ask("SCAN 0 COUNT 1");
  Restart(*this);
  Ask("SCAN 0 COUNT 2");
  EXPECT_EQ(Ask("SCAN " + reply.substr(2, reply.find('"', 2) - 2)), R"(["0" ["a" "b" "c"]])");
}

SIM_TEST(AdminTest, ClientKillInATransactionClosesNothingIfTheTransactionFails) {
  KeepStringsWhole();
  settings.max_request_size = 20'000;
  RespClient other = Connect();
  const std::string kill = "MULTI\nCLIENT KILL ID " + other.Ask("CLIENT ID") + "\n";
  EXPECT_THAT(Ask(kill + "SETRANGE x 45000 x\nSETRANGE y 45000 y\nEXEC"),
              HasSubstr("QUEUED, -ERR"));
  Pass();
  EXPECT_EQ(other.Ask("PING"), "PONG");
  EXPECT_EQ(Ask(kill + "EXEC"), "OK, QUEUED, [1]");
  Pass();
  EXPECT_EQ(other.Ask("PING"), "(closed)");
}

}  // namespace
}  // namespace beachdb::server_test::admin_test
