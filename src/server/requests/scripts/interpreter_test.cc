#include "scripts/interpreter.h"

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "base/random.h"
#include "scripts/context.h"

namespace beachdb::scripts {
namespace {

using testing::HasSubstr;
using testing::StartsWith;

// Runs scripts with a host whose only command returns its arguments.
class InterpreterTest : public testing::Test, public Host {
 protected:
  Status Spend(std::uint64_t units) override {
    work_ += units;
    return work_ <= work_max_ ? OkStatus() : Error(Code::kNotSupported, "too much work");
  }
  Status ClaimMemory(std::size_t /*bytes*/) override { return OkStatus(); }
  Status RunCommand(protocol::Arguments args, protocol::Reply& reply) override {
    ++commands_;
    if (args[0] == "cold") return Error(Code::kBusy, "not in memory");
    reply.Array(args.size());
    for (const std::string_view arg : args) reply.Bytes(arg);
    return OkStatus();
  }
  Result<bool> MayRun(protocol::Arguments) override { return true; }
  void Log(Severity, std::string_view) override {}
  std::uint64_t Seed() override { return 1; }
  std::uint64_t ElapsedNanos() override { return 0; }

  // Returns the RESP3 reply with a space for each line break, or the error that stopped the run.
  std::string Eval(const std::string& text, const std::vector<std::string_view>& args = {}) {
    if (!interpreter_ || !interpreter_->Trim(SIZE_MAX)) interpreter_.emplace("7.2.4");
    work_ = 0;
    const Invocation invocation{*this, 1u << 20, {}, args};
    const Digest digest = Digest::Of(text);
    Result<const Script*> script = interpreter_->Find(digest);
    if (*script == nullptr) script = interpreter_->Compile(digest, text, invocation);
    if (!script.ok()) return "not compiled: " + script.error().message();
    std::string out;
    protocol::Reply reply(out, protocol::Dialect::kResp3);
    const Result<Outcome> outcome = interpreter_->Run(**script, invocation, reply);
    if (!outcome.ok()) return "stopped: " + outcome.error().message();
    for (std::size_t at = 0; (at = out.find("\r\n", at)) != std::string::npos;)
      out.replace(at, 2, at + 2 < out.size() ? " " : "");
    return out;
  }

  std::optional<Interpreter> interpreter_;
  std::uint64_t work_ = 0;
  std::uint64_t work_max_ = 4'000'000;
  int commands_ = 0;
};

TEST_F(InterpreterTest, ValuesBecomeReplies) {
  const char* const kCases[][2] = {
      {"return {1.9, -1.9, 'a', true, false, nil, 2}", "*5 :1 :-1 $1 a :1 _"},
      {"redis.setresp(3) return {true, false}", "*2 #t #f"},
      {"return {{ok = 'a\\nb'}, {err = 'X y'}, {double = 0.1}}", "*3 +a b -X y ,0.1"},
      {"return {{map = {a = 1}}, {set = {b = 1}}}", "*2 %1 $1 a :1 ~1 $1 b"},
      {"return {verbatim_string = {format = 'txt', string = 'a'}}", "=5 txt:a"},
      {"return redis.error_reply('oops')", "-ERR oops"},
      {"return redis.call(2^53 - 1, 0.1, -1/0)", "*3 $16 9007199254740991 $3 0.1 $4 -inf"},
      {"return {redis.call(1e-5, 1e-7, 1e21), {double = 1e-5}}",
       "*2 *3 $7 0.00001 $4 1e-7 $5 1e+21 ,0.00001"},
      {"return redis.call(1700000000.5)", "*1 $12 1700000000.5"},
      {"local t = {} for i = 1, 7999 do t[i] = '' end return #redis.call('x', unpack(t))", ":8000"},
      {"return redis.REDIS_VERSION_NUM == 0x070204 and server.REDIS_VERSION", "$5 7.2.4"},
      {"return bit.tohex(65535, -2^31)", "$8 0000FFFF"},
      {"return {string.rep('ab', 3), string.rep('', 2^31 - 1)}", "*2 $6 ababab $0 "},
      {"local t = {3, 1, 2} table.sort(t) return t", "*3 :1 :2 :3"},
      {"return {xpcall(function() error('a', 0) end, string.upper)}", "*2 _ $1 A"},
  };
  for (const auto& [script, reply] : kCases) EXPECT_EQ(Eval(script), reply) << script;
  EXPECT_THAT(Eval("error(nil)"), StartsWith("-ERR nil script: "));
  EXPECT_THAT(Eval("error(true)"), StartsWith("-ERR true script: "));
  EXPECT_THAT(Eval("#!lua\n\nerror('a')"),
              testing::MatchesRegex("-ERR user_script:3: a script: .{40}, on @user_script:3."));
}

TEST_F(InterpreterTest, AScriptCannotChangeTheGlobalsOrLibraries) {
  for (const char* script :
       {"x = 1", "_G.redis = 1", "server.call = 1", "rawset(_G, 'x', 1)", "rawset(math, 'pi', 3)",
        "table.insert(string, 1)", "setmetatable(cjson, nil)", "getmetatable(_G).__index = {}",
        "getmetatable('').__index.len = 1", "rawget(_G, 'bit').x = 1",
        "local _, t = pairs(table) t.x = 1",
        "for _, t in pairs(_G) do if t == coroutine then t.x = 1 end end"})
    EXPECT_THAT(Eval(script), HasSubstr("Attempt to modify a readonly table")) << script;
  for (const std::string name : {"io", "debug", "package", "require", "load", "loadstring",
                                 "loadfile", "dofile", "newproxy", "getfenv", "setfenv", "print"})
    EXPECT_THAT(Eval("return " + name), HasSubstr("nonexistent global variable '" + name + "'"));
  EXPECT_EQ(Eval("return os.execute or string.dump or cjson.new"), "_");
  EXPECT_THAT(Eval("\x1bLuaQ"), HasSubstr("not bytecode"));
  EXPECT_THAT(Eval("return unpack({}, 0, 2^31 - 1)"), HasSubstr("too many results"));
}

TEST_F(InterpreterTest, ARunLeavesNoStateBehind) {
  const std::string probe = "return {cjson.encode({1/3}), math.random(1e9)}";
  const std::string before = Eval(probe);
  EXPECT_EQ(Eval("cjson.encode_number_precision(2) math.randomseed(7) return cjson.encode(1/3)"),
            "$4 0.33");
  EXPECT_EQ(Eval(probe), before);
}

TEST_F(InterpreterTest, NoScriptOutlastsItsLimits) {
  const std::string kShared = "local t = {} for i = 1, 15 do t = {t, t, t, t, t, t} end ";
  const std::string kSparse = "local t = {} for i = 30, 0, -1 do t[2^i] = 1 end ";
  const std::string kScripts[] = {
      "while true do end",
      "while true do pcall(function() while true do end end) end",
      "local function f() while true do end end while true do xpcall(f, f) end",
      "while true do coroutine.resume(coroutine.create(function() while true do end end)) end",
      "return string.rep('x', 2^30)",
      "local s = 'x' while true do pcall(function() s = s .. s end) end",
      "return string.find(string.rep('a', 99), string.rep('a*', 30) .. 'b')",
      "return string.gsub(string.rep('(', 1e5), '%b()', '')",
      "return string.gsub(string.rep('a', 1e4), '', string.rep('%0', 1e4))",
      "table.insert({}, -2^31, 1)",
      "local s, t = string.rep('x', 1e5), {} for i = 1, 1e4 do t[i] = s end table.sort(t)",
      "local s, t = string.rep('x', 1e5), {} for i = 1, 1e4 do t[i] = s end table.concat(t)",
      "cjson.encode_sparse_array(false, 0) " + kSparse + "cjson.encode(t)",
      "cjson.decode('[' .. string.rep('[],', 1e5) .. '1]')",
      kShared + "cjson.encode(t)",
      kShared + "cmsgpack.pack(t)",
      kShared + "return t",
  };
  work_max_ = 1'000'000;
  for (const std::string& script : kScripts) {
    EXPECT_THAT(Eval(script), StartsWith("stopped: ")) << script;
    EXPECT_EQ(Eval("return 1"), ":1");
  }
  EXPECT_THAT(Eval("local t = {} t[1] = t cjson.encode(t)"), HasSubstr("excessive nesting"));
}

// A script that is written for Redis does not expect these errors, so it must not continue.
TEST_F(InterpreterTest, OnlyTheLimitsThatRedisAlsoHasCanBeCaught) {
  const std::string deep = "local t = {} for i = 1, 1500 do t = {t} end ";
  const auto guarded = [this](const std::string& code) {
    return Eval("return (pcall(function() " + code + " end))");
  };
  for (const std::string& code :
       std::vector<std::string>{"cmsgpack.unpack(string.rep('\\145', 2000))",
                                "string.find(string.rep('a', 999), string.rep('a?', 999))",
                                deep + "cjson.encode_max_depth(2000) cjson.encode(t)"})
    EXPECT_THAT(guarded(code), testing::MatchesRegex("stopped: .* were undone")) << code;
  for (const std::string& code :
       std::vector<std::string>{deep + "cjson.encode(t)", "unpack({}, 1, 9000)",
                                "local function f() string.gsub('a', 'a', f) end f()"})
    EXPECT_EQ(guarded(code), "_") << code;
}

TEST_F(InterpreterTest, GarbageDoesNotCountAgainstTheMemoryLimit) {
  work_max_ = UINT64_MAX;
  EXPECT_EQ(Eval("local kept = {} for i = 1, 700 do kept[i] = string.rep('k', 1000) .. i end "
                 "for i = 1, 3000 do local s = kept[1] .. i end return 1"),
            ":1");
  // Each of these steps allocates a large part of the limit in a few instructions.
  const std::string large(300'000, 'x');
  for (const std::string step :
       {"ARGV[1] .. i", "string.rep('y', 3e5 + i)", "redis.call(ARGV[1] .. i)", "ARGV[1]:sub(i)",
        "cjson.encode({ARGV[1], i})", "cmsgpack.pack(ARGV[1], i)",
        "struct.pack('si', ARGV[1], i)"}) {
    interpreter_.reset();
    EXPECT_EQ(Eval("for i = 1, 20 do local size = #(" + step + ") end return 1", {large}), ":1")
        << step;
  }
}

TEST_F(InterpreterTest, MemoryThatIsKeptCountsAgainstTheLimit) {
  work_max_ = UINT64_MAX;
  for (const char* script : {"local t = {} for i = 1, 1e5 do t[i] = i end",
                             "local t = {} for i = 1, 2e4 do t[i] = {} end",
                             "local s = ('x'):rep(4e5) local a, b, c = s .. 1, s .. 2, s .. 3"}) {
    interpreter_.reset();
    EXPECT_THAT(Eval(script), HasSubstr("(script-memory)")) << script;
  }
}

// The order depends on the hash of each string. It is that of Redis, which hashes every byte.
TEST_F(InterpreterTest, PairsVisitsLongKeysInTheOrderOfRedis) {
  EXPECT_EQ(
      Eval("local t = {a = 1, bb = 1, [('x'):rep(40) .. 1] = 1, [('y'):rep(50)] = 1, "
           "[('z'):rep(33)] = 1, [('abc'):rep(30)] = 1, [('de'):rep(40)] = 1} "
           "local sizes = {} for key in pairs(t) do sizes[#sizes + 1] = #key end return sizes"),
      "*7 :1 :2 :80 :41 :90 :33 :50");
}

TEST_F(InterpreterTest, AnErrorOfTheHostCannotBeCaught) {
  for (const std::string call :
       {"redis.pcall('cold')", "pcall(redis.call, 'cold')",
        "xpcall(function() redis.call('cold') end, function() redis.call('late') end)",
        "coroutine.resume(coroutine.create(function() redis.call('cold') end))"}) {
    commands_ = 0;
    EXPECT_EQ(Eval(call + " redis.call('late')"), "stopped: not in memory");
    EXPECT_EQ(commands_, 1) << call;
  }
}

TEST_F(InterpreterTest, MessagePackUsesTheShortestFormat) {
  const char* const kCases[][2] = {
      {"127", "7f"},
      {"128", "cc80"},
      {"65536", "ce00010000"},
      {"2^32", "cf0000000100000000"},
      {"-32", "e0"},
      {"-128", "d080"},
      {"-129", "d1ff7f"},
      {"-2^63", "d38000000000000000"},
      {"0.5", "ca3f000000"},
      {"0.1", "cb3fb999999999999a"},
      {"{true, 'a', {}}", "93c3a16190"},
      {"{[2] = false}", "8102c2"},
  };
  for (const auto& [value, hex] : kCases) {
    EXPECT_EQ(Eval("local v = " + std::string(value) +
                   " local s = cmsgpack.pack(v) "
                   "assert(cjson.encode(cmsgpack.unpack(s)) == cjson.encode(v)) "
                   "assert(not pcall(cmsgpack.unpack, s:sub(1, -2)) or #s == 1) "
                   "return {ok = s:gsub('.', function(c) return ('%02x'):format(c:byte()) end)}"),
              "+" + std::string(hex));
  }
}

TEST_F(InterpreterTest, StructPacksAndUnpacksAsInRedis) {
  const char* const kCases[][3] = {
      {"bBhH", "-1, 255, -2, 65535", "fffffeffffff"},
      {">i2 <I3", "-2, 70000", "fffe701101"},
      {">i3", "-2", "fffffe"},
      {"lLT", "-2^63, 2^63, 1", "000000000000008000000000000000800100000000000000"},
      {">i10", "258", "00000000000000000102"},
      {">fd", "1.5, -1.5", "3fc00000bff8000000000000"},
      {"!bi", "1, 2", "0100000002000000"},
      {"!2bxbc3i", "1, 2, 'abc', 3", "01000261626303000000"},
      {"sc2s", "'ab', 'cd', ''", "616200636400"},
  };
  for (const auto& [format, values, hex] : kCases) {
    EXPECT_EQ(Eval("local values = {" + std::string(values) +
                       "} local s = struct.pack(ARGV[1], unpack(values)) "
                       "local again = {struct.unpack(ARGV[1], s)} "
                       "assert(table.remove(again) == #s + 1 and #again == #values) "
                       "for i = 1, #values do assert(again[i] == values[i]) end "
                       "assert(ARGV[1]:find('s') or struct.size(ARGV[1]) == #s) "
                       "assert(not pcall(struct.unpack, ARGV[1], s:sub(1, -2))) "
                       "return {ok = s:gsub('.', function(c) "
                       "return ('%02x'):format(c:byte()) end)}",
                   {format}),
              "+" + std::string(hex))
        << format;
  }
  EXPECT_EQ(Eval("return {struct.unpack('Bc0', struct.pack('xBc0', 2, 'abc'), 2)}"), "*2 $2 ab :5");
  const char* const kErrors[][2] = {
      {"pack('c3', 'a')", "string too short"},
      {"pack('i')", "number expected"},
      {"pack('=')", "invalid format option '='"},
      {"size('i33')", "larger than limit of 32"},
      {"size('c99999999999')", "integral size overflow"},
      {"size('!3')", "not a power of 2"},
      {"size('c0')", "'c0' has no fixed size"},
      {"unpack('c0', '1')", "needs a previous size"},
      {"unpack('bc0', '\\255a')", "data string too short"},
      {"unpack('dc0', struct.pack('d', 0/0))", "data string too short"},
      {"unpack('b', 'a', 0)", "offset must be 1 or greater"},
      {"unpack('!h', 'abcd', -1)", "data string too short"},
      {"unpack(('b'):rep(9000), ('a'):rep(9000))", "too many results"},
  };
  for (const auto& [call, error] : kErrors)
    EXPECT_THAT(Eval("return struct." + std::string(call)), HasSubstr(error)) << call;
}

TEST_F(InterpreterTest, PatternsMatchAsInLuasOwnLibrary) {
  const std::string script = R"(
    local s, p, start = ...
    if not s then s, p, start = unpack(ARGV) end
    local out = {}
    local function note(...)
      for i = 1, select('#', ...) do out[#out + 1] = tostring((select(i, ...))) end
      out[#out + 1] = ';'
    end
    note(pcall(string.find, s, p, start))
    note(pcall(string.match, s, p, start))
    note(pcall(string.gsub, s, p, '<%1%%%0>'))
    note(pcall(string.gsub, s, p, {a = 1, b = false}, 2))
    note(pcall(function() for a, b in s:gmatch(p) do note(a, b) end end) == true)
    return table.concat(out, ' '))";
  const std::vector<std::string> kParts = {
      "a", "b", ".",  "%a", "%A", "%d", "[ab]", "[^a]", "[a-c1]", "[]]",    "[%d-]", "*",
      "*", "+", "-",  "?",  "(",  ")",  "()",   "(a*)", "(.-)",   "%1",     "^",     "$",
      "%", "[", "%(", "%b", "%f", "]",  "1",    "%2",   "%b()",   "%f[%w]", "(.)"};
  const int seed = testing::UnitTest::GetInstance()->random_seed();
  SCOPED_TRACE("seed " + std::to_string(seed));
  Random random(seed);
  const std::unique_ptr<lua_State, void (*)(lua_State*)> reference(luaL_newstate(), lua_close);
  lua_State* const lua = reference.get();
  for (const lua_CFunction open : {luaopen_base, luaopen_string, luaopen_table}) {
    lua_pushcclosure(lua, open, 0);
    lua_call(lua, 0, 0);
  }
  ASSERT_EQ(luaL_loadstring(lua, script.c_str()), 0);
  for (int round = 0; round < 500; ++round) {
    std::string subject, pattern;
    for (auto n = random.Uniform(9); n > 0; --n) subject += "aaabb1() ]-"[random.Uniform(11)];
    for (auto n = random.Uniform(5); n > 0; --n) pattern += kParts[random.Uniform(kParts.size())];
    const std::string start = std::to_string(static_cast<int>(random.Uniform(9)) - 3);
    const std::vector<std::string_view> args = {subject, pattern, start};
    lua_pushvalue(lua, 1);
    for (const std::string_view arg : args) PushString(lua, arg);
    ASSERT_EQ(lua_pcall(lua, 3, 1, 0), 0);
    const std::string want(StringAt(lua, -1));
    lua_pop(lua, 1);
    ASSERT_EQ(Eval(script, args), "$" + std::to_string(want.size()) + " " + want)
        << "subject '" << subject << "', pattern '" << pattern << "', start " << start;
  }
}

}  // namespace
}  // namespace beachdb::scripts
