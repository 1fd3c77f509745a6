// Libraries of functions in a whole server. commands/functions.txt has their replies and errors.
#include <string>
#include <vector>

#include <fmt/format.h>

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
           "calls = calls + 1 redis.call('SET', 'n', calls) "
           "return redis.call('GET', 'cold')"));
  Ask("SET cold 7\nBEACH.FLUSH");
  CutPower();
  EXPECT_EQ(Ask("FCALL f 0\nGET n\nFCALL f 0\nGET n"), R"("7", "1", "7", "2")");
}

// The ways in which a function can change the variables of its library.
constexpr const char* kChanges[] = {
    "n = n + 1",
    "t[#t + 1] = 'x'",
    "t.inner.deep = (t.inner.deep or 0) + 1",
    "t.inner.gone = nil",
    "t.inner = {deep = -n}",
    "setmetatable(t, {__index = {hidden = n}})",
    "rawset(t, t, n)",
    "table.sort(t.order, function(a, b) return a > b end)",
    "local own = 0 next_id = function() own = own + 1 return own end",
    "t.id = next_id()",
    "words = string.gmatch('a b c', '%a')",
    "t.word = words()"};

std::string LoadChanges() {
  std::string text =
      "#!lua name=v\\nlocal n, nan, next_id, words = 0, 0/0 "
      "local t = {inner = {gone = 1}, order = {1, 2, 3}} "
      "local function show() return cjson.encode({n, #t, t.inner.deep or 0, t.inner.gone or 0, "
      "t.hidden or 0, t[t] or 0, t.order, t.id or 0, t.word or 0, nan ~= nan}) end "
      "redis.register_function('show', show) ";
  for (std::size_t i = 0; i < std::size(kChanges); ++i) {
    text += fmt::format(
        "redis.register_function('c{}', function(keys, args) {} while args[1] do end end) ", i,
        kChanges[i]);
  }
  return "FUNCTION LOAD REPLACE \"" + text + "\"";
}

SIM_TEST(FunctionsTest, VariablesKeepEveryChangeExceptThoseOfAnUndoneCall) {
  ASSERT_EQ(Ask(LoadChanges() + "\nCONFIG SET script-time 5ms"), R"("v", OK)");
  const std::string first = Ask("FCALL show 0");
  for (std::size_t i = 0; i < std::size(kChanges); ++i) {
    SCOPED_TRACE(kChanges[i]);
    const std::string before = Ask("FCALL show 0"), call = fmt::format("FCALL c{} 0", i);
    EXPECT_THAT(Ask(call + " forever"), HasSubstr("(script-time)"));
    EXPECT_THAT(Ask(fmt::format("MULTI\n{0}\n{0}\nFCALL c0 0 forever\nEXEC", call)),
                HasSubstr("(script-time)"));
    EXPECT_THAT(Ask("MULTI\nFUNCTION FLUSH\nEVAL 'while true do end' 0\nEXEC"),
                HasSubstr("(script-time)"));
    EXPECT_EQ(Ask("SCRIPT FLUSH\nFCALL show 0"), "OK, " + before);
    EXPECT_EQ(Ask(call), "nil");
  }
  EXPECT_THAT(Ask("FCALL show 0"),
              testing::ContainsRegex(R"(\[1,1,-1,0,1,1,\[3,2,1],1,.?"a.?",true])"));
  EXPECT_EQ(Ask(LoadChanges() + "\nFCALL show 0"), R"("v", )" + first);
}

SIM_TEST(FunctionsTest, VariablesSurviveAnErrorAndALackOfMemoryButHaveLimits) {
  Ask(Load("a", "f",
           "if args[1] == 'large' then calls = string.rep('x', 5e6) return end "
           "if args[1] == 'coroutine' then calls = coroutine.wrap(function() end) return end "
           "calls = calls + 1 if args[1] == 'memory' then string.rep('x', 1e9) end "
           "if args[1] == 'error' then error('no') end return calls"));
  EXPECT_EQ(Ask("FCALL f 0\nFCALL f 0"), "1, 2");
  EXPECT_THAT(Ask("FCALL f 0 error"), StartsWith("-ERR user_function:2: no"));
  EXPECT_THAT(Ask("FCALL f 0 memory"), HasSubstr("(script-memory)"));
  EXPECT_THAT(Ask("FCALL f 0 large"), HasSubstr("more than 4 MiB in the variables"));
  EXPECT_THAT(Ask("FCALL f 0 coroutine"), HasSubstr("a coroutine in a variable"));
  EXPECT_EQ(Ask("FCALL f 0"), "4") << "only an error of the function itself keeps its changes";
  CutPower();
  EXPECT_EQ(Ask("FCALL f 0"), "1");
}

SIM_TEST(FunctionsTest, TheVariablesOfADeletedLibraryGiveTheirMemoryBack) {
  Ask(Load("a", "f", "calls = string.rep('x', 3e6)") + "\nFCALL f 0");
  EXPECT_GT(service().script_bytes, 3'000'000u);
  Ask("FUNCTION DELETE a");
  EXPECT_LT(service().script_bytes, 100'000u);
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
