// The inspector's page, headers, logins and rights, and the documentation of its routes.
#include <fstream>
#include <iterator>
#include <map>
#include <string>

#include "inspector/routes.h"
#include "inspector/web_files.h"
#include "tests/server/simulated/inspector_client.h"
#include "tests/support/paths.h"

namespace beachdb::server_test::inspector_access_test {
namespace {

using testing::Not;

void AddInspectorUsers(SimServer& sim) {
  const std::string hash = *service::HashPassword("pw", 2);
  sim.access.users = {{.name = "root", .password_hash = hash, .admin = true},
                      {"reader", hash, {""}, {}},
                      {"shop", hash, {"price:", "shop:cart:"}, {"shop:"}}};
  sim.server->ReplaceAccess(sim.access);
}

std::string HeadOf(SimHttp& http, const std::string& path, const std::string& fields = "") {
  return http.Connect().SendGet(path, fields).ReadUntil("\r\n\r\n");
}

// Fills the database, and returns a valid request for each route, with its least privileged user.
std::map<std::string, std::pair<std::string, std::string>> FillAndListRequests(SimServer& sim) {
  sim.Ask(
      "CONFIG SET slow-request 0\nMSET price:a 1 secret hidden shop:a 2\nBEACH.FLUSH\nSET secret "
      "again");
  sim.Ask("XADD log 1-1 a b\nXGROUP CREATE log g 0\nXREADGROUP GROUP g c STREAMS log >");
  sim.Ask("OBJECT FREQ secret\nMGET secret shop:a");
  sim.Ask("JSON.SET doc $ [1,{}]\nFT.CREATE secrets PREFIX 1 secret SCHEMA a TAG");
  const std::string table = "?number=" + std::to_string(sim.db().GetStats().tables.at(0).number);
  return {{"session", {"", "shop"}},
          {"overview", {"", "shop"}},
          {"cluster", {"", "shop"}},
          {"samples", {"", "shop"}},
          {"commands", {"", "shop"}},
          {"clients", {"", "root"}},
          {"databases", {"", "shop"}},
          {"queues", {"", "shop"}},
          {"indexes", {"", "shop"}},
          {"failures", {"?index=secrets", "reader"}},
          {"document", {"?key=doc", "reader"}},
          {"keys", {"", "shop"}},
          {"search", {"?pattern=*&examine=1", "shop"}},
          {"usage", {"?delimiter=e", "shop"}},
          {"hottest", {"?start=1", "shop"}},
          {"groups", {"?key=log", "reader"}},
          {"consumers", {"?key=log&group=g", "reader"}},
          {"pending", {"?key=log&group=g", "reader"}},
          {"value", {"?key=secret", "reader"}},
          {"history", {"?key=secret", "reader"}},
          {"archive", {"?key=secret", "reader"}},
          {"explain", {"?key=shop:a", "reader"}},
          {"tree", {"", "reader"}},
          {"events", {"", "reader"}},
          {"table", {table, "reader"}},
          {"blocks", {table, "root"}},
          {"entries", {table + "&block=0", "root"}},
          {"bytes", {table + "&part=0", "root"}},
          {"slowlog", {"", "root"}}};
}

SIM_TEST(InspectorAccessTest, EveryRouteNeedsItsRightAndWritesNothing) {
  const auto requests = FillAndListRequests(*this);
  AddInspectorUsers(*this);
  Pass(10);  // The server stores the users.
  InspectorClient get(*this);
  const std::uint64_t seqno = db().GetStats().last_seqno;
  for (const std::string_view name : inspector::RouteNames()) {
    const auto& [parameters, least_user] = requests.at(std::string(name));
    const std::string route = std::string(name) + parameters;
    SCOPED_TRACE(route);
    EXPECT_THAT(get(route), StartsWith("401 "));
    EXPECT_THAT(get(route, "root:wrong"), StartsWith("401 "));
    // This server has neither a cluster nor an archive.
    const char* const granted = name == "cluster" || name == "archive" ? "404 " : "200 ";
    bool allowed = false;
    for (const std::string user : {"shop", "reader", "root"}) {
      allowed = allowed || user == least_user;
      const std::string reply = get(route, user + ":pw");
      EXPECT_THAT(reply, StartsWith(allowed ? granted : "403 ")) << user;
      if (user != "shop" || !allowed) continue;
      EXPECT_THAT(reply, Not(HasSubstr("secret")));
    }
    EXPECT_THAT(get(std::string(name) + "?typo=1", "root:pw"), StartsWith("400 "));
    const std::string with_shard = route + (route == name ? "?" : "&") + "shard=";
    EXPECT_THAT(get(with_shard + "1", "root:pw"), StartsWith(granted));
    EXPECT_THAT(get(with_shard + "2", "root:pw"), StartsWith("400 "));
  }
  EXPECT_EQ(db().GetStats().last_seqno, seqno);
}

SIM_TEST(InspectorAccessTest, NoPageShowsTheHashOfAPassword) {
  const std::string start = service::PasswordDigest("pw").value().substr(0, 8);
  Ask("ACL SETUSER u >pw\nBEACH.FLUSH");
  InspectorClient get(*this);
  std::string pages;
  for (const char* route : {"value?db=raw&key=%FF%FFno:users:u",
                            "keys?db=raw&delimiter=", "search?db=raw&pattern=*users*"})
    pages += get(route);
  for (int number = 1; number < 10; ++number) {
    const std::string table = "?number=" + std::to_string(number);
    pages += get("entries" + table + "&block=0") + get("bytes" + table + "&part=0");
  }
  EXPECT_THAT(pages, Not(HasSubstr(start)));
  EXPECT_THAT(pages, HasSubstr("the block has password hashes"));
  EXPECT_THAT(pages, testing::ContainsRegex("(\\(hidden\\).*){4}"));
}

SIM_TEST(InspectorAccessTest, AUserBrowsesOnlyItsPrefixes) {
  Ask("MSET price:a 1 prize 2 secret:a 3 shop:a 4 shop:cart:1 5 shops 6\nSELECT 1\nSET secret 7");
  AddInspectorUsers(*this);
  InspectorClient get(*this);
  EXPECT_EQ(get("keys?delimiter=:", "shop:pw"),
            "200 "
            R"({"next":null,"items":[{"prefix":"price:"},{"prefix":"shop:"}]})"
            "\n");
  const std::string pages = get.AllPages("keys?limit=1", "shop:pw");
  EXPECT_EQ(Occurrences(pages, "\"key\":"), 3) << "nested prefixes must not repeat a key";
  EXPECT_THAT(pages, Not(testing::ContainsRegex("prize|secret|shops")));
  for (const char* route : {"keys?prefix=secret", "keys?db=1", "keys?cursor=shops"})
    EXPECT_THAT(get(route, "shop:pw"), HasSubstr(R"({"next":null,"items":[]})")) << route;
  EXPECT_EQ(JsonField(get("keys?cursor=prize", "shop:pw"), "key"), "shop:a");
  EXPECT_THAT(get("value?key=price:a", "shop:pw"), StartsWith("200 "));
  EXPECT_THAT(get("value?key=absent", "shop:pw"), StartsWith("403 "));
  EXPECT_THAT(get("keys?db=raw", "reader:pw"), StartsWith("403 "));
  EXPECT_THAT(get(R"(value?key=\xff\xffd\x01secret)", "reader:pw"), StartsWith("400 "));
  EXPECT_EQ(JsonField(get(R"(value?db=raw&key=\xff\xffd\x01secret)", "root:pw"), "value"), "7");
  EXPECT_THAT(
      get("session", "shop:pw"),
      HasSubstr(R"("directory":null,"login":true,"user":"shop","admin":false,"reads_all":false,)"
                R"("read_prefixes":["price:","shop:","shop:cart:"])"));
}

SIM_TEST(InspectorAccessTest, ThePageNeedsNoLoginAndHasAStrictPolicy) {
  AddInspectorUsers(*this);
  SimHttp http(*this);
  const std::string policy = "Content-Security-Policy: default-src 'none'; script-src 'self';";
  ASSERT_FALSE(inspector::WebFiles().empty());
  for (const inspector::WebFile& file : inspector::WebFiles()) {
    const std::string path = "/inspector/" + std::string(file.name), etag(file.etag);
    SCOPED_TRACE(path);
    EXPECT_TRUE(http.Get(path) == "200 " + std::string(file.bytes));
    const std::string head = HeadOf(http, path, "If-None-Match: \"old\"\r\n");
    for (const std::string& part :
         {policy, "ETag: " + etag, std::string("nosniff"), std::string("200 OK")})
      EXPECT_THAT(head, HasSubstr(part));
    EXPECT_THAT(HeadOf(http, path, "If-None-Match: " + etag + "\r\n"), StartsWith("HTTP/1.1 304"));
  }
  EXPECT_THAT(HeadOf(http, "/inspector/"), HasSubstr("Content-Type: text/html"));
  EXPECT_THAT(HeadOf(http, "/inspector/app.js"), HasSubstr("Content-Type: text/javascript"));
  EXPECT_THAT(http.Get("/inspector/../status"), StartsWith("404 "));

  EXPECT_THAT(HeadOf(http, "/inspector"), HasSubstr("Location: inspector/"));
  EXPECT_THAT(HeadOf(http, "/", "Accept: text/html,*/*\r\n"), HasSubstr("Location: inspector/"));
  EXPECT_THAT(http.Get("/", "Accept: */*\r\n"), StartsWith("200 /health\n"));

  EXPECT_THAT(HeadOf(http, "/status"), HasSubstr("WWW-Authenticate: Basic"));
  const std::string refusal = HeadOf(http, "/inspector/api/session");
  EXPECT_THAT(refusal, Not(HasSubstr("WWW-Authenticate")));
  EXPECT_THAT(refusal, HasSubstr(policy));
}

SIM_TEST(InspectorAccessTest, EveryRouteAndEveryFieldIsDocumented) {
  std::ifstream file(SourceDir() + "/docs/internals/http-inspector.md");
  const std::string manual(std::istreambuf_iterator<char>(file), {});
  const auto requests = FillAndListRequests(*this);
  InspectorClient get(*this);
  get.http.site.RecordSample();
  RespClient listed = Connect();
  listed.Send("BLPOP jobs 0");
  Pass();
  const std::string heading = "\n## `/inspector/api/";
  EXPECT_EQ(Occurrences(manual, heading), std::ssize(inspector::RouteNames()));
  for (const std::string_view name : inspector::RouteNames()) {
    const std::size_t begin = manual.find(heading + std::string(name) + "`");
    ASSERT_NE(begin, std::string::npos) << name;
    // The properties of a table are an open list, and events.md specifies the fields of events.
    if (name == "table" || name == "events" || name == "cluster" || name == "archive") continue;
    const std::string section = manual.substr(begin, manual.find(heading, begin + 1) - begin);
    const std::string reply = get(std::string(name) + requests.at(std::string(name)).first);
    for (std::size_t end = 0; (end = reply.find("\":", end + 1)) != std::string::npos;) {
      if (reply[end - 1] == '\\') continue;  // This quote is inside a string.
      const std::size_t quote = reply.rfind('"', end - 1);
      const std::string field = reply.substr(quote, end + 2 - quote);
      EXPECT_NE(section.find(field), std::string::npos) << name << " lacks " << field;
    }
  }
}

}  // namespace
}  // namespace beachdb::server_test::inspector_access_test
