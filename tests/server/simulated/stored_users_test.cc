// Tests the commands that change users, and how they go together with the configuration.
#include <memory>
#include <string>
#include <vector>

#include "commands/clients/acl_parser.h"
#include "server_base/option_keys.h"
#include "service/auth/user_control.h"
#include "tests/server/simulated/scenario.h"

namespace beachdb::server_test::stored_users_test {
namespace {

using scenario::ConnectAfter;
using testing::AllOf;
using testing::Not;

constexpr const char* kRoot = "user default on >root ~* &* +@all\n";

void Configure(SimServer& sim, const std::string& text) {
  sim.access.users = service::ParseAclFile(text, service::FirstChannels::kNone).value();
  sim.server->ReplaceAccess(sim.access);
  sim.Pass(10);
}

bool Accepts(SimServer& sim, const std::string& credentials) {
  return sim.Ask("AUTH " + credentials) == "OK";
}

SIM_TEST(StoredUsersTest, AnAcknowledgedChangeSurvivesAPowerCut) {
  EXPECT_EQ(Ask("ACL SETUSER shop on >till ~cart:* +get\nACL SETUSER gone on >x"), "OK, OK");
  EXPECT_EQ(Ask("ACL DELUSER gone absent\nCONFIG SET requirepass root"), "1, OK");
  CutPower();
  EXPECT_THAT(Ask("GET a"), StartsWith("-NOAUTH"));
  EXPECT_EQ(Ask("AUTH root\nACL USERS\nDBSIZE"), R"(OK, ["default" "shop"], 0)");
  EXPECT_THAT(Ask("AUTH shop till\nGET cart:1\nGET other"), StartsWith("OK, nil, -NOPERM"));
}

SIM_TEST(StoredUsersTest, OnlyAChangeByACommandKeepsOlderReleasesOut) {
  const auto has_bit = [&] {
    std::string manifest = fs.ReadFile("/db/CURRENT", 1000).value();
    manifest = manifest.substr(manifest.find("MANIFEST-"), 15);
    constexpr std::size_t kFeaturesAt = 12;
    return (fs.ReadFile("/db/" + manifest, 1u << 20).value().at(kFeaturesAt) & 0x20) != 0;
  };
  Configure(*this, kRoot);
  EXPECT_FALSE(has_bit());
  EXPECT_THAT(Ask("AUTH root\nACL SETUSER u\nBEACH.VERIFY"), HasSubstr("\"problems\" []"));
  CutPower();
  EXPECT_TRUE(has_bit());
  EXPECT_EQ(Ask("AUTH root\nBEACH.COMPACT\nACL USERS"), R"(OK, OK, ["default" "u"])");
  CutPower();
  EXPECT_TRUE(has_bit());
}

SIM_TEST(StoredUsersTest, AFailedCommandChangesNothing) {
  Ask("ACL SETUSER u on >pw ~a +get");
  const std::string before = Ask("ACL LIST");
  for (const std::string line : {"ACL SETUSER u off +nosuchcommand", "ACL SETUSER u off <secret",
                                 "ACL SETUSER new (~a +get)", "ACL DELUSER u default", "ACL LOAD",
                                 "ACL SAVE", "CONFIG SET requirepass secret port 1"}) {
    EXPECT_THAT(Ask(line), AllOf(StartsWith("-ERR"), Not(HasSubstr("secret")))) << line;
    EXPECT_EQ(Ask("ACL LIST"), before) << line;
  }
  EXPECT_THAT(Ask("MULTI\nACL SETUSER u off\nEXEC"), HasSubstr("inside a transaction"));
}

SIM_TEST(StoredUsersTest, ChangesReachOpenConnectionsAsInRedis) {
  RespClient admin = Connect();
  EXPECT_EQ(admin.Ask("ACL SETUSER u on >pw ~* &a &b* +@all\nCONFIG SET requirepass root"),
            "OK, OK");
  RespClient client = ConnectAfter(*this, "AUTH u pw"), worker = ConnectAfter(*this, "AUTH u pw");
  RespClient of_a = ConnectAfter(*this, "AUTH u pw\nSUBSCRIBE a");
  RespClient of_b = ConnectAfter(*this, "AUTH u pw\nPSUBSCRIBE b*");
  worker.Send("BLPOP jobs 0");
  EXPECT_EQ(admin.Ask("ACL SETUSER u resetpass off resetchannels &a -set"), "OK");
  EXPECT_THAT(client.Ask("GET a\nSET a 1"), StartsWith("nil, -NOPERM"));
  EXPECT_EQ(of_b.Read(), RespClient::kClosed);
  EXPECT_EQ(admin.Ask("PUBLISH a x"), "1");
  EXPECT_EQ(of_a.Read(), R"(["message" "a" "x"])");
  EXPECT_EQ(client.Ask("ACL DELUSER u"), "1");
  EXPECT_EQ(client.Read(), RespClient::kClosed);
  EXPECT_EQ(of_a.Read(), RespClient::kClosed);
  EXPECT_THAT(worker.Read(2), testing::EndsWith(RespClient::kClosed));
  EXPECT_THAT(admin.Ask("RESET\nGET a"), HasSubstr("-NOAUTH"));
}

SIM_TEST(StoredUsersTest, TheClientsOfAUserThatIsTurnedOffCanBeKilled) {
  Ask("ACL SETUSER u on >pw");
  RespClient client = ConnectAfter(*this, "AUTH u pw");
  EXPECT_EQ(Ask("ACL SETUSER u off\nCLIENT KILL USER u"), "OK, 1");
  EXPECT_EQ(client.Read(), RespClient::kClosed);
}

SIM_TEST(StoredUsersTest, AConfigurationActsOnlyWhereItHasChanged) {
  Configure(*this, std::string(kRoot) + "user a on >a1\nuser b on >b1\nuser c on >c1");
  RespClient admin = ConnectAfter(*this, "AUTH root"), of_b = ConnectAfter(*this, "AUTH b b1");
  EXPECT_EQ(admin.Ask("ACL SETUSER a resetpass >a2\nACL DELUSER c"), "OK, 1");
  Configure(*this, std::string(kRoot) + "user a on >a1\nuser b on >b2\nuser c on >c1");
  EXPECT_THAT(of_b.Ask("PING"), StartsWith("-NOAUTH"));
  CutPower();
  EXPECT_TRUE(Accepts(*this, "a a2") && Accepts(*this, "b b2"));
  EXPECT_FALSE(Accepts(*this, "a a1") || Accepts(*this, "b b1") || Accepts(*this, "c c1"));
  EXPECT_EQ(service().user_control->conflicts(), "");

  Configure(*this, std::string(kRoot) + "user a on >a3\nuser c on >c1");
  EXPECT_FALSE(Accepts(*this, "a a3") || Accepts(*this, "b b2"));
  EXPECT_EQ(service().user_control->conflicts(), "a");
  Configure(*this, std::string(kRoot) + "user a on >a2\nuser c on >c1");
  EXPECT_EQ(service().user_control->conflicts(), "");
}

SIM_TEST(StoredUsersTest, ARemovedPasswordFlagNeverOpensTheServer) {
  Configure(*this, kRoot);
  access.users = {};
  CutPower();
  EXPECT_THAT(Ask("GET a"), StartsWith("-NOAUTH"));
  EXPECT_THAT(logged, AllOf(HasSubstr("add the present password"), Not(HasSubstr("RESET-USERS"))));
  access.users = {{.name = "default", .admin = true, .accepts_any_password = true}, {.name = "u"}};
  access.is_default_implicit = true;
  CutPower();
  EXPECT_THAT(Ask("GET a\nAUTH root\nACL USERS"), testing::EndsWith(R"(OK, ["default" "u"])"));
}

SIM_TEST(StoredUsersTest, AFirstUsersFileClosesAServerThatHasOnlyUsersOfCommands) {
  Ask("ACL SETUSER u on >pw");
  Configure(*this, "user shop on >till");
  EXPECT_THAT(Ask("GET a"), StartsWith("-NOAUTH"));
  EXPECT_TRUE(Accepts(*this, "u pw") && Accepts(*this, "shop till"));
}

SIM_TEST(StoredUsersTest, AFileInTheDataDirectoryEndsALockout) {
  Configure(*this, kRoot);
  RespClient intruder =
      ConnectAfter(*this, "AUTH root\nACL SETUSER u on >pw\nCONFIG SET requirepass x");
  ASSERT_TRUE(fs.WriteFileSynced("/db/RESET-USERS", "").ok());
  Configure(*this, kRoot);
  EXPECT_THAT(intruder.Ask("PING"), StartsWith("-NOAUTH"));
  EXPECT_EQ(Ask("AUTH root\nACL USERS\nACL SETUSER later"), R"(OK, ["default"], OK)");
  CutPower();
  EXPECT_EQ(Ask("AUTH root\nACL USERS"), R"(OK, ["default" "later"])");
}

SIM_TEST(StoredUsersTest, ARestoredCopyRevivesNoPassword) {
  Configure(*this, kRoot);
  Ask("AUTH root\nACL SETUSER u on >revoked");
  server.reset();
  ASSERT_TRUE(fs.RemoveFile("/db/BEACHD-USERS").ok());  // No backup has this file.
  access.users = service::ParseAclFile("user default on >today ~* +@all", {}).value();
  Start();
  EXPECT_FALSE(Accepts(*this, "root") || Accepts(*this, "u revoked"));
  EXPECT_THAT(logged, HasSubstr("the database is a restored copy"));
  EXPECT_EQ(Ask("AUTH today\nACL SETUSER u on"), "OK, OK");
  CutPower();
  EXPECT_TRUE(Accepts(*this, "u revoked"));
}

SIM_TEST(StoredUsersTest, AnEarlierDatabaseBesideANewerFileCountsAsRestored) {
  Configure(*this, kRoot);
  Ask("AUTH root\nACL SETUSER u on >revoked");
  const std::string revision = db().Get(kUsersKey).value().value();
  Ask("AUTH root\nACL SETUSER other");
  ASSERT_TRUE(db().Put(kUsersKey, revision).ok());
  CutPower();
  EXPECT_FALSE(Accepts(*this, "u revoked"));
}

SIM_TEST(StoredUsersTest, AConfigurationThatCommandsHaveReplacedDoesNotWinAfterARestore) {
  Configure(*this, std::string(kRoot) + "user u on >pw");
  Ask("AUTH root\nCONFIG SET requirepass fresh\nACL DELUSER u");
  server.reset();
  ASSERT_TRUE(fs.RemoveFile("/db/BEACHD-USERS").ok());
  Start();
  EXPECT_TRUE(Accepts(*this, "fresh"));
  EXPECT_FALSE(Accepts(*this, "root") || Accepts(*this, "u pw"));
}

SIM_TEST(StoredUsersTest, APasswordFlagThatReturnsClosesTheServer) {
  Configure(*this, kRoot);
  Configure(*this, "");
  Ask("AUTH root\nCONFIG SET requirepass ''");
  EXPECT_THAT(Connect().Read(), StartsWith("-DENIED")) << "no simulated client is local";
  Configure(*this, kRoot);
  EXPECT_EQ(Ask("AUTH root\nGET a"), "OK, nil");
  EXPECT_THAT(Ask("GET a"), StartsWith("-NOAUTH"));
}

SIM_TEST(StoredUsersTest, APasswordFileMayFollowARotationByCommands) {
  const auto set_file = [&](const char* password) {
    access.users = {
        {.name = "default", .password_hash = *service::HashFilePassword(password), .admin = true}};
    access.digest_of_password_file = *service::PasswordDigest(password);
    server->ReplaceAccess(access);
    Pass(10);
  };
  set_file("old");
  RespClient client = ConnectAfter(*this, "AUTH old\nACL SETUSER default >new <old");
  for (const char* password : {"new", "third"}) {
    set_file(password);
    EXPECT_EQ(service().user_control->conflicts(), "");
    EXPECT_TRUE(Accepts(*this, password));
    EXPECT_EQ(client.Ask("PING") == "PONG", password == std::string("new"));
  }
}

SIM_TEST(StoredUsersTest, RulesChangeAUserOfTheUsersFileWithoutWideningIt) {
  scenario::SetShopRights(*this, {"price:"}, {"cart*"});
  RespClient admin = ConnectAfter(*this, "AUTH root"), shop = ConnectAfter(*this, "AUTH shop till");
  const std::string probes =
      "GET price:1\nSET price:1 x\nSET cart*1 x\nSET cart1 x\nPUBLISH price:1 x\nCONFIG SET a b";
  const auto refusals = [&] {
    std::string digits;
    shop.Send(probes);
    for (int i = 0; i < 6; ++i) digits += shop.Read().starts_with("-NOPERM") ? '1' : '0';
    return digits;
  };
  for (const std::string rules : {"on", ">new", "<till", "-getdel"}) {
    EXPECT_EQ(admin.Ask("ACL SETUSER shop " + rules), "OK");
    EXPECT_EQ(refusals(), "010111") << rules;
  }
  EXPECT_TRUE(Accepts(*this, "shop new") && !Accepts(*this, "shop till"));
}

SIM_TEST(StoredUsersTest, TheDirectiveDecidesWhetherACertificateNamesAUserOfCommands) {
  const auto set_field = [&](const char* field) {
    const auto source = std::make_shared<service::Settings>(settings);
    source->tls_client_ca = "ca.pem";
    source->access.given.Set("tls-ca-cert-file", "ca.pem");
    source->access.given.Set("tls-auth-clients-user", field);
    access.source = source;
    server->ReplaceAccess(access);
  };
  const auto user_of_certificate = [&] { return service().users.WithoutPassword("u")->name; };
  set_field("cn");
  Ask("ACL SETUSER u on");
  set_field("off");
  EXPECT_EQ(user_of_certificate(), "default");
  set_field("cn");
  Ask("ACL SETUSER u reset on");
  EXPECT_EQ(user_of_certificate(), "u");
}

SIM_TEST(StoredUsersTest, DryRunGivesTheVerdictOfTheCommand) {
  Ask("ACL SETUSER u on >pw ~a* %R~b &c +@read +set +publish +config|get");
  for (const std::string line : {"GET a", "GET x", "SET b 1", "DEL a", "PUBLISH c 1", "PUBLISH d 1",
                                 "CONFIG GET port", "CONFIG SET a b", "DBSIZE"}) {
    const std::string reply = Ask("AUTH u pw\n" + line).substr(4);
    EXPECT_EQ(Ask("ACL DRYRUN u " + line),
              reply.starts_with("-NOPERM ") ? '"' + reply.substr(8) + '"' : "OK");
  }
  EXPECT_EQ(Ask("ACL DRYRUN v GET a"), "-ERR User 'v' not found");
}

SIM_TEST(StoredUsersTest, RepeatedRulesDoNotPileUpAndTheSizeIsLimited) {
  for (int i = 0; i < 3; ++i) Ask("ACL SETUSER u +get -set &c ~a");
  EXPECT_THAT(Ask("ACL LIST"), HasSubstr("\"user u off ~a &c -@all +get -set\""));
  EXPECT_THAT(Connect().AskWords({"ACL", "SETUSER", "u", "~" + std::string(1u << 20, 'x')}),
              HasSubstr("delete users or rules"));
}

}  // namespace
}  // namespace beachdb::server_test::stored_users_test
