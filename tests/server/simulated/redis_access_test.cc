// Tests Redis's directives about access. tests/server/migration/test_access.py compares the
// verdicts with those of a real Redis.
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <sstream>
#include <string>
#include <utility>
#include <vector>

#include "base/try.h"
#include "daemon/access/exposure.h"
#include "daemon/access/load_access.h"
#include "service/auth/access_directives.h"
#include "tests/server/simulated/inspector_client.h"
#include "tests/server/simulated/scenario.h"

namespace beachdb::server_test::redis_access_test {
namespace {

using scenario::AskBrief;
using scenario::ConnectAfter;
using testing::Not;

Result<server::Access> Load(service::Settings& settings, const std::string& directives) {
  std::istringstream lines(directives);
  for (std::string line; std::getline(lines, line);) {
    std::istringstream stream(line);
    std::vector<std::string> words(std::istream_iterator<std::string>(stream), {});
    for (std::string& word : words) std::erase(word, '\'');
    RETURN_IF_ERROR(ApplyAccessDirective(settings, words[0], std::span(words).subspan(1)));
  }
  RETURN_IF_ERROR(FinishAccessDirectives(settings));
  return server::LoadAccess(settings);
}

// Returns the error or the warnings. This opens no socket.
std::string Complaints(const std::string& directives, service::Settings settings = {}) {
  const Result<server::Access> access = Load(settings, directives);
  return access.ok() ? "warnings: " + testing::PrintToString(access->warnings)
                     : access.error().message();
}

Status Reload(SimServer& sim, const std::string& directives) {
  service::Settings next;
  ASSIGN_OR_RETURN(const server::Access access, Load(next, directives));
  RETURN_IF_ERROR(CheckAccessChange(sim.service(), next, access));
  sim.server->ReplaceAccess(access);
  return OkStatus();
}

RespClient ConnectWithRules(SimServer& sim, const std::string& rules) {
  EXPECT_TRUE(Reload(sim, "user u on >pw " + rules).ok()) << rules;
  return ConnectAfter(sim, "AUTH u pw");
}

TEST(RedisAccessTest, WhatCannotBeEnforcedIsRefusedWithoutQuotingAPassword) {
  const std::pair<const char*, const char*> rows[] = {
      {"user u on >secret (~a +get)", "no selectors"},
      {"user u +select|0", "first argument"},
      {"user u db=1", "per database"},
      {"user u +@all -flushal", "rule 2 of the user u: -flushal: there is no such command"},
      {"user u -config|sett", "no such command"},
      {"user u -beach.rang", "no such command"},
      {"user u -@danger", "no such category"},
      {"user u >my secret", "expected a rule"},
      {"user >secret", "name"},
      {"user u #secret", "SHA-256"},
      {"user u <secret", "no such password"},
      {"user u ~", "expected a pattern"},
      {"user u %~a", "%R~"},
      {"user u ~* ~a", "resetkeys"},
      {"user u &a\nacl-pubsub-default allchannels", "resetchannels"},
      {"user u\nuser u", "twice"},
      {"user u\naclfile users.acl", "exclude each other"},
      {"requirepass secret\nuser default on nopass", "remove one"},
      {"requirepass my secret", "quotes"},
      {"rename-command config secret", "another name"},
      {"rename-command flushal ''", "no command"},
      {"unixsocketperm 778", "octal"},
      {"tls-protocols TLSv1.1", "no older version"},
      {"tls-port 6379", "the same"},
      {"tls-port 1", "tls-cert-file"},
      {"tls-port 1\ntls-cert-file a\ntls-key-file b", "tls-auth-clients"}};
  for (const auto& [directives, reason] : rows) {
    EXPECT_THAT(Complaints(directives), testing::AllOf(HasSubstr(reason), Not(HasSubstr("secret")),
                                                       Not(StartsWith("warnings"))))
        << directives;
  }
  EXPECT_THAT(Complaints("user u -debug +json.get -@search"), HasSubstr("user default off"));
}

TEST(RedisAccessTest, OwnOptionsDoNotSilentlyWeakenADirective) {
  EXPECT_THAT(Complaints("tls-auth-clients yes", {.tls_cert = "a"}), HasSubstr("needs a CA"));
  service::Settings free_port;
  free_port.port = 0;
  EXPECT_THAT(Complaints("unixsocket s", free_port), HasSubstr("--port off"));
  for (const char* name : {"tls-replication", "tls-cluster"}) {
    service::Settings settings;
    settings.ignored.Set(name, "YES");
    EXPECT_EQ(Complaints("", settings), "warnings: {}");
    ASSERT_TRUE((*service::FindSetting("cluster"))->Set(settings, "init").ok());
    EXPECT_THAT(Complaints("", settings), HasSubstr("set peer-ca"));
  }
}

TEST(RedisAccessTest, APatternInTheUsersFileGetsAWarning) {
  const std::string path = testing::TempDir() + *service::GeneratePassword(16);
  std::ofstream(path) << "[shop]\nwrite = ['cart:*']\n";
  EXPECT_THAT(Complaints("", {.users_file = path}),
              HasSubstr("'cart:*' of the user shop is a prefix"));
  std::filesystem::remove(path);
}

TEST(RedisAccessTest, ACommentInTheAclFileEndsAtEachKindOfLineEnd) {
  const std::string path = testing::TempDir() + *service::GeneratePassword(16);
  for (const char* end : {"\n", "\r\n", "\r"}) {
    std::ofstream(path) << "# users" << end << "user default off" << end << "user u bad" << end;
    EXPECT_THAT(Complaints("aclfile " + path), HasSubstr(":3: rule 1 of the user u"));
  }
  std::filesystem::remove(path);
}

TEST(RedisAccessTest, WithoutAPasswordOnlyTheRedisPortOpens) {
  const service::Settings everywhere{.bind = "* -::*"};
  EXPECT_THAT(server::HostsOf(everywhere), testing::ElementsAre("0.0.0.0", "::"));
  EXPECT_THAT(Complaints("user u on >pw", everywhere), HasSubstr("refusing to listen"));
  for (const std::string mode : {"protected-mode no", "protected-mode yes"}) {
    service::Settings settings = everywhere;
    EXPECT_TRUE(KeepsHttpClosed(settings, *Load(settings, mode)));
    EXPECT_FALSE(KeepsHttpClosed(settings, *Load(settings, "requirepass pw")));
  }
  service::Settings with_http = everywhere;
  ASSERT_TRUE((*service::FindSetting("http-port"))->Set(with_http, "8379").ok());
  EXPECT_THAT(Complaints("protected-mode yes", with_http), HasSubstr("refusing to open http-port"));
  EXPECT_FALSE(KeepsHttpClosed(with_http, *Load(with_http, "protected-mode no")));
}

TEST(RedisAccessTest, AVariableThatPromisesAPasswordPreventsAStartWithoutOne) {
  const std::pair<const char*, bool> rows[] = {
      {"REDIS_PASSWORD", true},           {"REDIS_ARGS", true},
      {"VALKEY_EXTRA_FLAGS", true},       {"VALKEY_PASSWORD_FILE", true},
      {"REDIS_VERSION", false},           {"REDIS_AUTH_SERVICE_HOST", false},
      {"REDIS_SERVICE_PASSWORD", true},   {"REDIS_PORTAL_PASSWORD", true},
      {"REDIS_AUTH_PORT_6379_TCP", false}};
  for (const auto& [name, refuses] : rows) {
    setenv(name, "x", 1);
    EXPECT_THAT(Complaints("protected-mode no\nrequirepass ''"),
                HasSubstr(refuses ? name : "warnings: {}"));
    EXPECT_EQ(Complaints("protected-mode no\nrequirepass x"), "warnings: {}");
    unsetenv(name);
  }
}

// A simulated client is not on loopback.
SIM_TEST(RedisAccessTest, ProtectedModeDeniesStrangersUntilThereIsAPassword) {
  SimHttp http(*this);
  settings.access.protected_mode = false;
  EXPECT_EQ(Ask("PING"), "PONG");
  EXPECT_THAT(http.Get("/status"), HasSubstr("no password is required"));
  settings.access.protected_mode = true;
  EXPECT_THAT(Connect().Read(), StartsWith("-DENIED"));
  ASSERT_TRUE(Reload(*this, "protected-mode yes\nrequirepass pw").ok());
  EXPECT_EQ(Ask("AUTH pw"), "OK");
}

SIM_TEST(RedisAccessTest, AUserWithoutKeysLearnsWhichRuleIsMissing) {
  EXPECT_THAT(Complaints("user u on +info"), HasSubstr("add %R~*"));
  EXPECT_THAT(ConnectWithRules(*this, "+sync").Ask("SYNC"), HasSubstr("needs the rule %R~*"));
}

SIM_TEST(RedisAccessTest, ScriptsAndTransactionsObeyTheRules) {
  settings.access.disabled_commands = {"echo"};
  EXPECT_THAT(Ask(R"x(EVAL "return redis.call('echo', 1)" 0)x"), HasSubstr("Unknown command"));
  settings.access.disabled_commands.clear();
  RespClient client = ConnectWithRules(*this, "~a? %W~log &news +@all -del -select -object|freq");
  const auto script = [](const std::string& function, const std::string& words) {
    return "EVAL 'return redis." + function + "(unpack(ARGV))' 0 " + words;
  };
  for (const std::string words : {"DEL a1", "GET a", "GET log", "SET log 1 GET", "SELECT 1",
                                  "PUBLISH a1 x", "OBJECT FREQ a1", "SORT a2 BY a*"}) {
    EXPECT_THAT(client.Ask(script("call", words)), HasSubstr("NOPERM")) << words;
    EXPECT_EQ(client.Ask(script("acl_check_cmd", words)), "nil") << words;
    EXPECT_EQ(AskBrief(client, "MULTI\n" + words + "\nEXEC"), "OK, -NOPERM, -EXECABORT") << words;
  }
  for (const char* words : {"SET a1 1", "SET log 1", "EXISTS log", "PUBLISH news x"}) {
    EXPECT_THAT(client.Ask(script("call", words)), Not(StartsWith("-"))) << words;
    EXPECT_EQ(client.Ask(script("acl_check_cmd", words)), "1") << words;
  }
  EXPECT_EQ(Ask("SET a12 1"), "OK");
  EXPECT_EQ(client.Ask("KEYS *"), R"(["a1"])");
  EXPECT_THAT(Ask("ACL LIST"), HasSubstr(" ~a? %W~log &news +@all -del -select"));
}

SIM_TEST(RedisAccessTest, OwnCommandsAndHttpOpenNoWayAroundTheRules) {
  InspectorClient inspector(*this);
  EXPECT_EQ(Ask("SET a 1"), "OK");
  const std::pair<const char*, const char*> rows[] = {
      {"~* +@all", "get range batch wipe flush key metrics value "},
      {"~* +@all -@dangerous", "get range batch key value "},
      {"~* +@all -flushall -hget", "get range batch flush key metrics "},
      {"~* +@all -get", "flush metrics "},
      {"~* +get +beach.flush", "get flush key "},
      {"%W~* +@all", "batch metrics "},
      {"~? +@all", "get batch key metrics value "}};
  WriteBatch put, wipe;
  ASSERT_TRUE(put.Put("b", "1").ok() && wipe.DeleteRange("b", "c").ok());
  const std::string login = "Authorization: Basic " + Base64Encode("u:pw") + "\r\n";
  for (const auto& [rules, wanted] : rows) {
    RespClient client = ConnectWithRules(*this, rules);
    Client native = Native({.user = "u", .password = "pw"});
    std::string allowed;
    if (native.Get("a").ok()) allowed += "get ";
    if (AskBrief(client, "BEACH.RANGE a b") != "-NOPERM") allowed += "range ";
    if (native.Write(put).ok()) allowed += "batch ";
    if (native.Write(wipe).ok()) allowed += "wipe ";
    if (AskBrief(client, "BEACH.FLUSH") != "-NOPERM") allowed += "flush ";
    if (inspector.http.Get("/v1/keys/a", login).starts_with("200")) allowed += "key ";
    if (inspector.http.Get("/metrics", login).starts_with("200")) allowed += "metrics ";
    if (inspector("value?key=a", "u:pw").starts_with("200")) allowed += "value ";
    EXPECT_EQ(allowed, wanted) << rules;
  }
}

SIM_TEST(RedisAccessTest, AReloadRotatesPasswordsAndRevokesRights) {
  const auto reload = [this](const std::string& rules) {
    EXPECT_TRUE(Reload(*this, "requirepass root\nuser u on +@all " + rules).ok());
  };
  reload(">old &n?");
  RespClient former = ConnectAfter(*this, "AUTH u old");
  RespClient subscriber = ConnectAfter(*this, "AUTH u old\nPSUBSCRIBE n?");
  reload(">old >new &n2");
  Ask("AUTH root\nPUBLISH n1 x\nPUBLISH n2 x");
  EXPECT_THAT(subscriber.Read(), HasSubstr("n2"));
  RespClient client = ConnectAfter(*this, "AUTH u new");
  EXPECT_EQ(former.Ask("ACL USERS"), R"(["default" "u"])");
  reload(">new -echo");
  EXPECT_EQ(AskBrief(former, "PING"), "-NOAUTH");
  EXPECT_EQ(AskBrief(client, "PING\nECHO a"), "PONG, -NOPERM");
  reload(">other");
  EXPECT_EQ(AskBrief(client, "PING\nAUTH u other"), "-NOAUTH, OK");
  reload(">other off");
  EXPECT_EQ(AskBrief(client, "PING"), "-NOAUTH");
  for (const char* directives : {"", "user u on >pw", "user default on nopass"})
    EXPECT_THAT(Reload(*this, directives).ToString(), HasSubstr("cannot remove the login"));
  EXPECT_THAT(Reload(*this, "requirepass root\nrename-command get ''").ToString(),
              HasSubstr("needs a restart"));
}

SIM_TEST(RedisAccessTest, AChangeOfThePasswordIsNotRecorded) {
  service::Pipeline pipeline(0, service().memory);
  const std::vector<std::string_view> words = {"config", "set", "RequirePass", "secret"};
  pipeline.Add({.spec = service().commands.Find("config")}, words);
  service().slow_log.Add(pipeline, 0, "", {}, 1, 1);
  EXPECT_EQ(service().slow_log.Latest().front().args.back(), "(redacted)");
  RespClient monitor = ConnectAfter(*this, "MONITOR");
  const std::string replies = Ask("CONFIG SET requirepass secret\nPING");
  EXPECT_EQ(replies, "OK, PONG");
  EXPECT_THAT(replies + monitor.Read() + logged, Not(HasSubstr("secret")));
}

}  // namespace
}  // namespace beachdb::server_test::redis_access_test
