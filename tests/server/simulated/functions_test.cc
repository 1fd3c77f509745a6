// Libraries of functions in a whole server. commands/functions.txt has their replies and errors.
#include <string>
#include <vector>

#include "rdb/writer.h"
#include "rdb_keys/stored_libraries.h"
#include "tests/server/simulated/scenario.h"

namespace beachdb::server_test::functions_test {
namespace {

using namespace scenario;  // NOLINT(*-using-namespace)

// Returns a library with one function. The code must use single quotes.
std::string Text(const std::string& library, const std::string& function, const std::string& code,
                 const std::string& line_break = "\n") {
  return "#!lua name=" + library + line_break + "local calls = 0 redis.register_function('" +
         function + "', function(keys, args) " + code + " end)";
}

std::string Load(const std::string& library, const std::string& function, const std::string& code) {
  return "FUNCTION LOAD REPLACE \"" + Text(library, function, code, "\\n") + "\"";
}

std::string Payload(const std::vector<std::string>& texts) {
  std::string payload;
  rdb::Writer writer([&payload](std::string_view bytes) {
    payload += bytes;
    return OkStatus();
  });
  for (const std::string& text : texts) writer.Library(text);
  EXPECT_TRUE(writer.FinishPayload().ok());
  return payload;
}

SIM_TEST(FunctionsTest, ALibrarySurvivesAPowerCutAndTheOtherFlushes) {
  Ask(Load("a", "f", "return 1"));
  EXPECT_EQ(Ask("DBSIZE\nFLUSHALL\nSCRIPT FLUSH\nFCALL f 0\nBEACH.FLUSH"), "0, OK, OK, 1, OK");
  CutPower();
  const std::uint64_t changes = fs.ChangeCount();
  EXPECT_EQ(Ask("SELECT 3\nFCALL f 0"), "OK, 1");
  EXPECT_EQ(fs.ChangeCount(), changes);
  Ask("SCRIPT LOAD 'return 1'\nFUNCTION FLUSH");
  CutPower();
  EXPECT_EQ(Ask("FCALL f 0\nSCRIPT EXISTS e0e1f9fabfc9d4800c877a703b823ac0578ff8db"),
            "-ERR Function not found, [1]");
}

SIM_TEST(FunctionsTest, APowerCutLeavesTheOldLibraryOrTheNewOne) {
  for (int changes = 0; changes < 4; ++changes) {
    Ask(Load("a", "old", "return 1"));
    fs.FreezeAfter(changes);
    const bool acknowledged = Ask(Load("a", "new", "return 2")) == R"("a")";
    CutPower();
    const std::string state = Ask("FCALL old 0\nFCALL new 0");
    if (acknowledged || state != "1, -ERR Function not found") {
      EXPECT_EQ(state, "-ERR Function not found, 2") << "after " << changes << " changes";
    }
  }
}

SIM_TEST(FunctionsTest, AnUndoneTransactionLeavesTheLibrariesAsTheyWere) {
  Ask(Load("a", "f", "return 1") + "\nCONFIG SET script-time 5ms");
  for (const std::string& change : std::vector<std::string>{
           Load("a", "f", "return 2") + "\nFCALL f 0", "FUNCTION DELETE a", "FUNCTION FLUSH"}) {
    EXPECT_THAT(
        Ask("MULTI\n" + change + "\n" + Load("b", "g", "while true do end") + "\nFCALL g 0\nEXEC"),
        HasSubstr("(script-time)"));
    EXPECT_EQ(Ask("FCALL f 0\nFCALL g 0"), "1, -ERR Function not found") << change;
  }
}

SIM_TEST(FunctionsTest, ACallThatRunsAgainSeesNoStateOfItsFirstRun) {
  Ask(Load("a", "f",
           "calls = calls + 1 if calls == 1 then redis.call('INCR', 'n') end "
           "return redis.call('GET', 'cold')"));
  Ask("SET cold 7\nBEACH.FLUSH");
  CutPower();
  EXPECT_EQ(Ask("FCALL f 0\nGET n\nFCALL f 0\nGET n"), R"("7", "1", "7", "2")");
}

SIM_TEST(FunctionsTest, RestoreAppliesItsPolicyToAllLibrariesOrToNone) {
  RespClient client = Connect();
  const auto restore = [&](const std::vector<std::string>& texts, const char* policy) {
    return client.AskWords({"FUNCTION", "RESTORE", Payload(texts), policy});
  };
  Ask(Load("a", "f", "return 1") + "\n" + Load("b", "g", "return 2"));
  const std::string third = Text("c", "h", "return 3");
  EXPECT_EQ(restore({third, Text("a", "f", "")}, "APPEND"), "-ERR Library a already exists");
  EXPECT_EQ(restore({third, Text("a", "g", "")}, "REPLACE"), "-ERR Function g already exists");
  EXPECT_THAT(restore({third, Text("d", "i", "+")}, "FLUSH"), StartsWith("-ERR Error compiling"));
  const std::string calls = "FCALL f 0\nFCALL g 0\nFCALL h 0";
  EXPECT_EQ(Ask(calls), "1, 2, -ERR Function not found");
  // The two functions change their libraries.
  EXPECT_EQ(restore({Text("a", "g", "return 4"), Text("b", "f", "return 5"), third}, "REPLACE"),
            "OK");
  EXPECT_EQ(Ask(calls), "5, 4, 3");
  EXPECT_EQ(restore({third}, "FLUSH"), "OK");
  EXPECT_EQ(Ask("FUNCTION DUMP"), client.AskWords({"ECHO", Payload({third})}));
}

SIM_TEST(FunctionsTest, TheServerIndexesTheLibrariesThatAToolHasStored) {
  const std::string prefix(rdb_keys::kLibraryTextPrefix);
  ASSERT_TRUE(db().Put(prefix + "a", Text("a", "f", "return 1")).ok());
  ASSERT_TRUE(db().Put(prefix + "b", Text("b", "f", "return 2")).ok());
  EXPECT_THAT(Ask("FCALL f 0"), StartsWith("-ERR Function f already exists, in the library 'b'"));
  EXPECT_EQ(Ask("FUNCTION DELETE a\nFCALL f 0"), "OK, 2");
}

SIM_TEST(FunctionsTest, AFunctionHasTheRightsOfItsCallerAndOnlyAnAdminChangesIt) {
  Ask(Load("a", "set", "return redis.call('SET', args[1], 1)"));
  SetShopRights(*this, {"price"}, {"cart"});
  RespClient shop = ConnectAfter(*this, "AUTH shop till");
  EXPECT_THAT(shop.Ask("FUNCTION LIST"), HasSubstr("set"));
  for (const char* line : {"FCALL set 0 cart", "FUNCTION LIST WITHCODE"})
    EXPECT_THAT(shop.Ask(line), StartsWith("-NOPERM")) << line;
  access.users[1].scripts = true;
  server->ReplaceAccess(access);
  EXPECT_THAT(shop.Ask("FUNCTION LIST WITHCODE"), HasSubstr("register_function"));
  for (const std::string& line : std::vector<std::string>{
           "FCALL set 0 price", "FUNCTION FLUSH", "FUNCTION DELETE a", Load("a", "set", "")})
    EXPECT_THAT(shop.Ask(line), StartsWith("-NOPERM")) << line;
  EXPECT_EQ(shop.Ask("FCALL set 0 cart"), "OK");
}

}  // namespace
}  // namespace beachdb::server_test::functions_test
