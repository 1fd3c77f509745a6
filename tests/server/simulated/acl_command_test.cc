// Tests the replies of the reading subcommands of ACL. tests/server/model/rights_test.cc checks
// which users may run them.
#include <string>

#include <fmt/format.h>

#include "tests/server/simulated/scenario.h"

namespace beachdb::server_test::acl_command_test {
namespace {

using scenario::ConnectAfter;
using scenario::SetShopRights;

SIM_TEST(AclCommandTest, UsersAreDescribedWithoutTheirHashes) {
  SetShopRights(*this, {"a b*"}, {"cart:"});
  RespClient root = ConnectAfter(*this, "AUTH root");
  EXPECT_EQ(root.Ask("ACL USERS"), R"(["default" "shop"])");
  EXPECT_EQ(root.Ask("ACL LIST"),
            R"(["user default on ~* &* +@all" "user shop on ~cart:* %R~a\x20b\** )"
            R"(&cart:* &a\x20b\** +@all -@admin -@scripting"])");
  SetShopRights(*this, {}, {});
  EXPECT_EQ(root.Ask("ACL GETUSER shop"),
            R"(["flags" ["on"] "passwords" [] "commands" "+@all -@admin -@scripting" )"
            R"("keys" "" "channels" "" "selectors" []])");
}

SIM_TEST(AclCommandTest, GeneratedPasswordsDifferAndHaveTheRequestedSize) {
  EXPECT_THAT(Ask("ACL GENPASS"), testing::MatchesRegex("\"[0-9a-f]{64}\""));
  EXPECT_THAT(Ask("ACL GENPASS 9"), testing::MatchesRegex("\"[0-9a-f]{3}\""));
  EXPECT_NE(Ask("ACL GENPASS"), Ask("ACL GENPASS"));
}

SIM_TEST(AclCommandTest, EveryKindOfDenialIsLoggedOnce) {
  SetShopRights(*this, {"price:"}, {"cart:"});
  access.users[1].scripts = true;
  server->ReplaceAccess(access);
  RespClient root = ConnectAfter(*this, "AUTH root");
  const struct {
    const char *lines, *reason, *context, *object;
  } cases[] = {{"GET \"it's a command\"", "key", "toplevel", "it's a command"},
               {"SET price:1 1", "key", "toplevel", "price:1"},
               {"GEORADIUS cart:1 1 1 1 m STORE x", "key", "toplevel", "x"},
               {"PUBLISH news 1", "channel", "toplevel", "news"},
               {"SUBSCRIBE news", "channel", "toplevel", "news"},
               {"SHUTDOWN", "command", "toplevel", "shutdown"},
               {"ACL LOG RESET", "command", "toplevel", "acl|log"},
               {"FLUSHDB", "command", "toplevel", "flushdb"},
               {"MULTI\nGET x\nEXEC", "key", "multi", "x"},
               {"MULTI\nPUBLISH news 1\nEXEC", "channel", "multi", "news"},
               {"EVAL \"return redis.call('GET', 'x')\" 0", "key", "lua", "x"},
               {"AUTH shop wrong", "auth", "toplevel", "AUTH"}};
  for (const auto& c : cases) {
    SCOPED_TRACE(c.lines);
    root.Ask("ACL LOG RESET");
    ConnectAfter(*this, "AUTH shop till\nCLIENT SETNAME till1").Ask(c.lines);
    const std::string entries = root.Ask("ACL LOG");
    EXPECT_THAT(entries, StartsWith(fmt::format(R"([["count" 1 "reason" "{}" "context" "{}" )"
                                                R"("object" "{}" "username" "shop")",
                                                c.reason, c.context, c.object)));
    EXPECT_THAT(entries, HasSubstr("name=till1"));
    EXPECT_EQ(entries, root.Ask("ACL LOG 1"));
  }
}

SIM_TEST(AclCommandTest, TheLogCountsRepetitionsAndStaysSmall) {
  SetShopRights(*this, {}, {});
  RespClient root = ConnectAfter(*this, "AUTH root"), shop = ConnectAfter(*this, "AUTH shop till");
  shop.Ask("GET a\nGET b\nGET a");
  EXPECT_THAT(root.Ask("ACL LOG 1"),
              testing::AllOf(HasSubstr(R"("count" 2)"), HasSubstr(R"("entry-id" 0)")));
  Pass(61'000);
  shop.Ask("GET a");
  EXPECT_THAT(root.Ask("ACL LOG 1"), HasSubstr(R"("count" 1)"));
  const std::string large(10'000, 'k');
  for (int i = 0; i < 200; ++i) shop.Ask(fmt::format("GET {}{}", i, large));
  Ask("AUTH " + large + " wrong");
  EXPECT_EQ(service().acl_log.Latest().size(), service::AclLog::kEntriesMax);
  EXPECT_THAT(root.Ask("ACL LOG 999"), testing::Not(HasSubstr(large.substr(0, 100))));
}

}  // namespace
}  // namespace beachdb::server_test::acl_command_test
