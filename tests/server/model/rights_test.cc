// Tries every RightsRow as every kind of user, with every prefix in every key position.
#include <map>
#include <set>
#include <sstream>

#include "base/base64.h"
#include "commands/table.h"
#include "daemon/http_routes.h"
#include "protocol/words.h"
#include "service/command_docs.h"
#include "tests/server/model/rows.h"
#include "tests/server/model/wire.h"
#include "tests/server/simulated/sim_server.h"

namespace beachdb::server_model::rights {
namespace {

using server_test::SimServer;
using testing::HasSubstr;
using testing::Not;

constexpr std::string_view kPrefixes = "rwx";  // The keys are r:key, w:key and x:key.
constexpr const char* kFill = "MSET r:key r:secret w:key w:secret x:key x:secret";

// A path that ends with % is tried with each key prefix, and requires permission to read that
// prefix.
constexpr RightsRow kHttpRows[] = {
    {"/", Need::kNothing},
    {"/health", Need::kNothing},
    {"/ready", Need::kNothing},
    {"/metrics"},
    {"/status"},
    {"/v1/keys/%"},
    {"/v1/range%"},
    {"/v1/range", Need::kReadAll},
};

struct Kind {
  service::User user;  // The password equals the name. A user without a name does not log in.
  std::string readable;
  std::string writable;
  Need level;
};

const std::vector<Kind> kKinds = {
    {{}, "", "", Need::kNothing},
    {{"guest"}, "", "", Need::kLogin},
    {{.name = "shop", .reads = {"q:", "r:"}, .writes = {"v:", "w:"}, .scripts = true},
     "rw",
     "w",
     Need::kLogin},
    {{"auditor", "", {""}, {"w:"}}, "rwx", "w", Need::kReadAll},
    {{"loader", "", {}, {""}}, "rwx", "rwx", Need::kWriteAll},
    {{"admin", "", {}, {}, true}, "rwx", "rwx", Need::kAdmin}};

bool Has(const std::string& prefixes, char prefix) {
  return prefixes.find(prefix) != std::string::npos;
}

// Adds the test users to the server, and returns a connection that is logged in as the admin.
RespClient AddUsers(SimServer& sim) {
  sim.Ask(kFill);
  for (Kind kind : kKinds) {
    if (kind.user.name.empty()) continue;
    kind.user.password_hash = *service::HashPassword(kind.user.name, 1);
    sim.access.users.push_back(kind.user);
  }
  sim.server->ReplaceAccess(sim.access);
  RespClient admin = sim.Connect();
  EXPECT_EQ(admin.Ask("AUTH admin admin"), "OK");
  return admin;
}

struct Attempt {
  Words words;
  bool allowed = true;
};

Attempt Fill(const std::string& word, char prefix, const Kind& kind) {
  const std::string from{prefix, ':'}, to{prefix, ';'}, key = from + "key";
  const bool reads = Has(kind.readable, prefix), writes = Has(kind.writable, prefix);
  const auto bytes = [](BatchBuilder batch) { return Words{std::string(batch.batch().bytes())}; };
  const std::map<std::string, Attempt> fillings = {
      {"<r>", {{key}, reads}},
      {"<w>", {{key}, writes}},
      {"<r..>", {{from, to}, reads}},
      {"<w..>", {{from, to}, writes}},
      {"<r*>", {{from + "*"}, reads}},
      {"<batch-put>", {bytes(BatchBuilder().Put(key, "1")), writes}},
      {"<batch-delete>", {bytes(BatchBuilder().Delete(key)), writes}},
      {"<batch-range>", {bytes(BatchBuilder().DeleteRange(from, to)), writes}},
      {"<batch-absent>", {bytes(BatchBuilder().RequireAbsent(key)), reads}},
      {"<batch-equal>", {bytes(BatchBuilder().RequireEqual(key, "1")), reads}}};
  return fillings.at(word);
}

std::vector<Attempt> AttemptsOf(const RightsRow& row, const Kind& kind) {
  const bool may_script = kind.user.scripts || kind.user.admin;
  std::vector<Attempt> attempts = {
      {{}, row.need == Need::kScripts ? may_script : kind.level >= row.need}};
  std::istringstream form(row.form);
  for (std::string word; form >> word;) {
    std::vector<Attempt> longer;
    for (const Attempt& attempt : attempts) {
      // Only the users with limited prefixes need every combination.
      const bool limited = kind.writable == "w" && word.starts_with('<');
      for (const char prefix : limited ? kPrefixes : "w") {
        const Attempt more = word.starts_with('<') ? Fill(word, prefix, kind) : Attempt{{word}};
        Attempt& next = longer.emplace_back(attempt);
        next.words.insert(next.words.end(), more.words.begin(), more.words.end());
        next.allowed = next.allowed && more.allowed;
      }
    }
    attempts = std::move(longer);
  }
  return attempts;
}

enum class Way : std::uint8_t { kAlone, kNativeBehindAWrite, kInTransaction };

// Sends the command as the given kind of user, and returns its reply, followed by the reply to EXEC
// if it runs in a transaction.
std::string Try(SimServer& sim, const Kind& kind, const Words& words, Way way) {
  Wire wire(sim.network, {"sim", static_cast<std::uint16_t>(sim.settings.port)},
            way == Way::kNativeBehindAWrite ? Wire::Framing::kNative : Wire::Framing::kResp);
  std::vector<Words> commands;
  if (!kind.user.name.empty()) commands.push_back({"AUTH", kind.user.name, kind.user.name});
  if (way == Way::kNativeBehindAWrite) commands.push_back({"DEL", "w:nothing"});
  if (way == Way::kInTransaction) commands.push_back({"MULTI"});
  const std::size_t first = commands.size();
  commands.push_back(words);
  if (way == Way::kInTransaction) commands.push_back({"EXEC"});
  wire.Send(commands);
  std::string replies;
  for (std::size_t i = 0; i < commands.size(); ++i) {
    const Response reply = wire.Read();
    if (i >= first) replies += reply.text;
  }
  return replies;
}

void ExpectNoSecret(const std::string& received, const Kind& kind) {
  for (const char prefix : kPrefixes) {
    if (Has(kind.readable, prefix)) continue;
    EXPECT_THAT(received, Not(HasSubstr(prefix + std::string(":secret"))));
    EXPECT_THAT(received, Not(HasSubstr(std::string{'"', prefix} + ":key")));
  }
}

TEST(RightsTest, EveryCommandAndSubcommandHasARow) {
  const auto has_row = [](const std::string& words) {
    return std::any_of(AllRightsRows().begin(), AllRightsRows().end(), [&](const RightsRow& row) {
      return (protocol::Lower(row.form) + " ").starts_with(protocol::Lower(words) + " ");
    });
  };
  for (const service::CommandSpec& spec : service::BuiltinCommands().all())
    EXPECT_TRUE(has_row(std::string(spec.name))) << spec.name;
  for (const service::SubcommandDoc& doc : service::AllSubcommands()) {
    const std::string words = std::string(doc.command).append(" ").append(doc.name);
    EXPECT_TRUE(has_row(words)) << words;
  }
}

SIM_TEST(RightsTest, EachUserMayDoExactlyWhatTheRowsSay) {
  RespClient admin = AddUsers(*this);
  for (const Kind& kind : kKinds) {
    const std::string refusal = kind.user.name.empty() ? "-NOAUTH" : "-NOPERM";
    for (const RightsRow& row : AllRightsRows()) {
      for (const Attempt& attempt : AttemptsOf(row, kind)) {
        for (const Way way : {Way::kAlone, Way::kNativeBehindAWrite, Way::kInTransaction}) {
          if (way != Way::kAlone && kind.user.name != "shop") continue;
          SCOPED_TRACE(kind.user.name + ", way " + std::to_string(static_cast<int>(way)) + ": " +
                       testing::PrintToString(attempt.words));
          const std::string replies = Try(*this, kind, attempt.words, way);
          // Some commands are not available in a transaction or in the native protocol.
          if (way == Way::kAlone || !replies.starts_with("-ERR")) {
            EXPECT_EQ(replies.find(refusal) == std::string::npos, attempt.allowed) << replies;
          }
          ExpectNoSecret(replies, kind);
          std::istringstream state(admin.Ask("MGET r:key w:key x:key"));
          bool changed = false;
          for (const char prefix : kPrefixes) {
            std::string value;
            state >> value;
            if (value.find(prefix + std::string(":secret\"")) != std::string::npos) continue;
            changed = true;
            EXPECT_TRUE(attempt.allowed && Has(kind.writable, prefix)) << prefix << " has changed";
          }
          if (changed) admin.Ask(kFill);
        }
      }
    }
  }
}

SIM_TEST(RightsTest, AScriptPredictsWhatTheRowsSay) {
  AddUsers(*this);
  const Kind& shop = kKinds[2];
  for (const RightsRow& row : AllRightsRows()) {
    for (Attempt attempt : AttemptsOf(row, shop)) {
      if (attempt.words[0].starts_with("EVAL")) continue;  // The script decides what it needs.
      attempt.words.insert(
          attempt.words.begin(),
          {"EVAL", "return redis.acl_check_cmd(unpack(ARGV)) and 'may' or 'no'", "0"});
      EXPECT_THAT(Try(*this, shop, attempt.words, Way::kAlone),
                  HasSubstr(attempt.allowed ? "\"may\"" : "\"no\""))
          << testing::PrintToString(attempt.words);
    }
  }
}

// SORT computes the names of these keys from its patterns, so they are not among its arguments.
SIM_TEST(RightsTest, ThePatternsOfSortRevealNoForbiddenKey) {
  RespClient admin = AddUsers(*this);
  admin.Ask("RPUSH w:names key hash\nHSET x:hash field x:secret\nRPUSH w:whole x:key");
  EXPECT_THAT(admin.Ask("SORT w:names ALPHA GET x:*"), HasSubstr("x:secret"));
  RespClient shop = Connect();
  shop.Ask("AUTH shop shop");
  for (const char* line :
       {"SORT w:names ALPHA GET x:*", "SORT_RO w:names ALPHA GET x:*->field",
        "SORT w:whole ALPHA GET *", "SORT w:names ALPHA BY x:*",
        "SORT w:names ALPHA GET x:* STORE w:out",
        R"(EVAL "return redis.call('SORT', 'w:whole', 'ALPHA', 'GET', '*') " 0)"}) {
    EXPECT_THAT(shop.Ask(line), testing::StartsWith("-")) << line;
  }
  EXPECT_EQ(admin.Ask("EXISTS w:out"), "0");
}

SIM_TEST(RightsTest, EachUserGetsExactlyTheHttpPathsThatTheRowsSay) {
  AddUsers(*this);
  std::istringstream index(server::Respond(service(), {"GET", "/"}).body);
  for (std::string path; std::getline(index, path);) {
    path = path.substr(0, path.find_first_of("?K"));
    EXPECT_TRUE(std::any_of(
        std::begin(kHttpRows), std::end(kHttpRows),
        [&](const RightsRow& row) { return row.form == path || row.form == path + "%"; }))
        << path << " has no row";
  }
  for (const Kind& kind : kKinds) {
    const std::string& name = kind.user.name;
    for (const RightsRow& row : kHttpRows) {
      for (const char prefix : kPrefixes) {
        server::HttpRequest request{"GET", row.form};
        bool allowed = kind.level >= row.need;
        if (request.path.ends_with('%')) {
          request.path.pop_back();
          allowed = allowed && Has(kind.readable, prefix);
          if (request.path == "/v1/range") request.query["prefix"] = {prefix, ':'};
          if (request.path.ends_with('/')) request.path += prefix + std::string(":key");
        }
        if (!name.empty()) request.authorization = "Basic " + Base64Encode(name + ":" + name);
        const server::HttpResponse response = server::Respond(service(), request);
        EXPECT_EQ(response.status, allowed        ? 200u
                                   : name.empty() ? 401u
                                                  : 403u)
            << name << " " << request.path << " " << prefix;
        ExpectNoSecret(response.body, kind);
      }
    }
  }
}

// The user "shop" starts an operation, loses its permissions in a reload, and then tries to
// continue.
SIM_TEST(RightsTest, AReloadReachesTransactionsScansAndSubscriptions) {
  RespClient admin = AddUsers(*this);
  const server::Access before = access;
  access.users[1].reads = access.users[1].writes = {"q:"};
  const std::pair<const char*, const char*> cases[] = {{"PING", "GET r:key\nDEL w:key\nKEYS *"},
                                                       {"MULTI\nGET r:key\nDEL w:key", "EXEC"},
                                                       {"BEACH.OPEN r: r;", "BEACH.NEXT 1 9"},
                                                       {"SUBSCRIBE r:key", "PING"},
                                                       {"HELLO 3\nPSUBSCRIBE r:*", "PING"}};
  for (const auto& [opening, continuation] : cases) {
    SCOPED_TRACE(opening);
    server->ReplaceAccess(before);
    RespClient shop = Connect();
    EXPECT_THAT(shop.Ask(std::string("AUTH shop shop\n") + opening), Not(HasSubstr("-NO")));
    server->ReplaceAccess(access);
    admin.Ask("PUBLISH r:key r:secret");
    ExpectNoSecret(shop.Ask(continuation), kKinds[1]);
    EXPECT_EQ(admin.Ask("EXISTS w:key"), "1");
  }
}

SIM_TEST(RightsTest, AReloadReachesThePipelineOfAClientThatReadsLate) {
  settings.connection_window = 16u << 10;
  RespClient admin = AddUsers(*this), shop = Connect();
  admin.Ask("SETRANGE r:large 300000 x\nSET r:key old");
  shop.Ask("AUTH shop shop");
  shop.Send("GET r:large\nGET r:large\nGET r:large\nGET r:key");
  Pass();
  access.users[1].reads.clear();
  server->ReplaceAccess(access);
  admin.Ask("SET r:key r:secret");
  shop.Read(3);
  ExpectNoSecret(shop.Read(), kKinds[1]);
}

}  // namespace
}  // namespace beachdb::server_model::rights
