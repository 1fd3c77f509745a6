// Lua scripts in a whole server. src/server/requests/scripts/interpreter_test.cc tests the sandbox.
#include <string>

#include "service/evaluator.h"
#include "service/session/session.h"
#include "tests/server/simulated/scenario.h"

namespace beachdb::server_test::scripts_test {
namespace {

using namespace scenario;  // NOLINT(*-using-namespace)

// Returns an inline EVAL. The script must use single quotes.
std::string Eval(const std::string& script, const std::string& rest = "0") {
  return "EVAL \"" + script + "\" " + rest;
}

constexpr const char* kReturnOne = "e0e1f9fabfc9d4800c877a703b823ac0578ff8db";

SIM_TEST(ScriptsTest, TheRunningScriptsOfANodeShareOneLimitOnMemory) {
  settings.script_memory = 4u << 20;
  const std::string large = Eval(
      "redis.call('INCR', 'runs') local rows = {} "
      "for i = 1, 20 do rows[i] = i .. string.rep('x', 100000) end return #rows");
  constexpr std::uint64_t kOfOtherShards = 7u << 20;
  service().running_script_bytes += kOfOtherShards;
  EXPECT_THAT(Ask(large), StartsWith("-TRYAGAIN the running scripts"));
  EXPECT_EQ(Ask(Eval("return redis.call('EXISTS', 'runs')")), "0");
  service().running_script_bytes -= kOfOtherShards;
  EXPECT_EQ(Ask(large), "20");
  EXPECT_EQ(service().running_script_bytes, 0u);
}

SIM_TEST(ScriptsTest, APowerCutLeavesAllOrNoneOfAScript) {
  const std::string increment = Eval("redis.call('INCR', 'a') return redis.call('INCR', 'b')");
  bool was_lost = false, was_acknowledged = false;
  for (int changes = 0; changes < 4; ++changes) {
    Ask("MSET a 0 b 0");
    fs.FreezeAfter(changes);
    const bool acknowledged = Ask(increment) == "1";
    CutPower();
    const std::string state = Ask("MGET a b");
    if (acknowledged || state != R"(["0" "0"])") {
      EXPECT_EQ(state, R"(["1" "1"])") << "after " << changes << " changes";
    }
    (acknowledged ? was_acknowledged : was_lost) = true;
  }
  EXPECT_TRUE(was_lost && was_acknowledged);
}

SIM_TEST(ScriptsTest, AScriptWhoseClientHasGoneStillSeesTheTruth) {
  Ask("SET a 1");
  service::Session session(service(), 1'000'000, "test");
  service::Pipeline pipeline(session.id(), service().memory);
  session.Admit({{"EVAL", "return redis.call('EXISTS', 'a') + #redis.call('MGET', 'a')", "0"}},
                pipeline);
  pipeline.Abandon();
  service::WriteSet turn(shard().watches, service().memory);
  service::Evaluator evaluator(shard(), {.writes = &turn}, shard().log.NowMs());
  EXPECT_TRUE(evaluator.Run(pipeline, evaluator.Plan(pipeline), pipeline.replies));
  EXPECT_EQ(pipeline.replies, ":2\r\n");
}

SIM_TEST(ScriptsTest, StoredScriptsSurviveAPowerCutAndFlushall) {
  const std::string by_eval = "7f923f79fe76194c868d7e1d0820de36700eb649";
  Ask("SCRIPT LOAD 'return 1'\nEVAL 'return 2' 0");
  CutPower();
  const std::string both = std::string("EVALSHA ") + kReturnOne + " 0\nEVALSHA " + by_eval + " 0";
  EXPECT_EQ(Ask("DBSIZE\nFLUSHALL\n" + both), "0, OK, 1, 2");
  const std::uint64_t changes = fs.ChangeCount();
  EXPECT_EQ(Ask("EVAL_RO 'return 1' 0\nEVAL_RO 'return 2' 0"), "1, 2");
  EXPECT_EQ(fs.ChangeCount(), changes) << "a stored script must not be written again";
  EXPECT_THAT(Ask("SCRIPT FLUSH\n" + both), testing::MatchesRegex("OK, -NOSCRIPT.*, -NOSCRIPT.*"));
}

SIM_TEST(ScriptsTest, EvalEvictsOnlyTheOldestScriptThatWasNotLoaded) {
  Ask("EVAL 'return 1' 0\nSCRIPT LOAD 'return 1'");
  std::string lines = "EVAL 'return 2' 0";
  for (int i = 3; i <= 501; ++i) lines += "\nEVAL 'return " + std::to_string(i) + "' 0";
  Ask(lines);
  const std::string second = "7f923f79fe76194c868d7e1d0820de36700eb649";
  const std::string exists = "SCRIPT EXISTS " + std::string(kReturnOne) + " " + second;
  EXPECT_EQ(Ask(exists + "\nEVAL 'return 0' 0\n" + exists), "[1 1], 0, [1 0]");
  EXPECT_THAT(Ask("EVALSHA " + second + " 0"), StartsWith("-NOSCRIPT"));
}

SIM_TEST(ScriptsTest, EvalEvictsTheLeastRecentlyUsedScript) {
  std::string lines = "EVAL 'return 1' 0";
  for (int i = 2; i <= 500; ++i) lines += "\nEVAL 'return " + std::to_string(i) + "' 0";
  Ask(lines);
  const std::string exists =
      "SCRIPT EXISTS " + std::string(kReturnOne) + " 7f923f79fe76194c868d7e1d0820de36700eb649";
  const std::uint64_t changes = fs.ChangeCount();
  EXPECT_EQ(Ask(std::string("EVALSHA ") + kReturnOne + " 0"), "1");
  EXPECT_EQ(fs.ChangeCount(), changes) << "a use must not be written";
  EXPECT_EQ(Ask("EVAL 'return 0' 0\n" + exists), "0, [1 0]");
}

SIM_TEST(ScriptsTest, AnErrorKeepsEarlierWritesButALimitUndoesThem) {
  EXPECT_THAT(Ask(Eval("redis.call('SET', 'a', 'x') redis.call('INCR', 'a')")),
              StartsWith("-ERR value is not an integer or out of range script: "));
  Ask("CONFIG SET script-time 5ms script-memory 1mb");
  const std::string write = "redis.call('SET', 'a', 'y') ";
  EXPECT_THAT(Ask(Eval(write + "pcall(function() while true do end end)")),
              HasSubstr("(script-time)"));
  EXPECT_THAT(Ask(Eval(write + "pcall(string.rep, 'x', 2e6)")), HasSubstr("(script-memory)"));
  EXPECT_THAT(Ask(Eval(write + "pcall(string.find, ('a'):rep(300), ('a?'):rep(300))")),
              HasSubstr("200 repetitions"));
  Ask("CONFIG SET max-request-size 16kb");
  EXPECT_THAT(Ask(Eval(write + "return string.rep('x', 2e4)")), HasSubstr("(max-request-size)"));
  EXPECT_THAT(Ask(Eval(write + "redis.pcall('SET', 'b', string.rep('x', 7e4))")),
              HasSubstr("(max-request-size)"));
  EXPECT_EQ(Ask("GET a"), R"("x")");
}

SIM_TEST(ScriptsTest, AScriptThatRunsAgainTakesEffectOnce) {
  const std::string script =
      "redis.log(redis.LOG_WARNING, 'high', 'tide') redis.call('INCR', 'n') "
      "for i = 1, 4e5 do end return redis.call('GET', 'cold')";
  Ask("SET cold 7\nBEACH.FLUSH");
  CutPower();
  EXPECT_EQ(Ask(Eval(script) + "\nGET n"), R"("7", "1")");
  const std::size_t first = logged.find("script of user default: high tide");
  EXPECT_NE(first, std::string::npos);
  EXPECT_EQ(first, logged.rfind("script of user default: high tide"));
}

SIM_TEST(ScriptsTest, ScriptsRunInTransactions) {
  const std::string increment = Eval("return redis.call('INCR', KEYS[1])", "1 n");
  EXPECT_EQ(Ask("SELECT 3\nMULTI\nSET n 1\n" + increment + "\nINCR n\nEXEC"),
            "OK, OK, QUEUED, QUEUED, QUEUED, [OK 2 3]");
  Ask("CONFIG SET script-time 1ms");
  EXPECT_THAT(Ask("MULTI\nSET m 1\n" + Eval("while true do end") + "\nEXEC\nEXISTS m"),
              testing::MatchesRegex(".*QUEUED, -ERR .*script-time.*, 0"));
}

SIM_TEST(ScriptsTest, SelectAppliesOnlyToTheScript) {
  const std::string script = "redis.call('SELECT', 2) redis.call('SET', KEYS[1], 1) return KEYS";
  EXPECT_EQ(Ask("SELECT 1\n" + Eval(script, "1 k") + "\nEXISTS k\nSELECT 2\nEXISTS k"),
            R"(OK, ["k"], 0, OK, 1)");
}

SIM_TEST(ScriptsTest, ScriptsCannotCallEveryCommand) {
  for (const std::string call : {"'MULTI'", "'EXEC'", "'WATCH', 'k'", "'EVAL', '', 0", "'SHUTDOWN'",
                                 "'SUBSCRIBE', 'c'", "'CONFIG', 'GET', '*'", "'BEACH.FLUSH'"})
    EXPECT_THAT(Ask(Eval("redis.call(" + call + ")")), HasSubstr("not allowed from script"))
        << call;
  EXPECT_THAT(Ask("EVAL_RO \"redis.call('DEL', 'k')\" 0"), HasSubstr("read-only scripts"));
  EXPECT_THAT(Ask(Eval("redis.call('GET', '\\\\255\\\\255sn')")), StartsWith("-ERR"));
  EXPECT_EQ(Ask(Eval("return {redis.call('BLPOP', 'l', 0), redis.call('PUBLISH', 'c', 1), "
                     "#redis.call('TIME'), #redis.call('INFO') > 0}")),
            "[nil 0 2 1]");
  EXPECT_THAT(Ask("INFO commandstats"), HasSubstr("cmdstat_publish:calls=1,"));
}

SIM_TEST(ScriptsTest, ScriptsNeedARightAndEachCallIsChecked) {
  SetShopRights(*this, {"price"}, {"cart"});
  RespClient shop = ConnectAfter(*this, "AUTH shop till");
  EXPECT_THAT(shop.Ask("EVAL 'return 1' 0"), StartsWith("-NOPERM"));
  EXPECT_THAT(shop.Ask("SCRIPT LOAD 'return 1'"), StartsWith("-NOPERM"));
  const std::uint64_t digest = service().users.digest();
  access.users[1].scripts = true;
  server->ReplaceAccess(access);
  EXPECT_NE(service().users.digest(), digest);

  const std::string set = "return redis.call('SET', ARGV[1], 1)";
  EXPECT_EQ(shop.Ask(Eval(set, "1 price cart")), "OK");
  EXPECT_THAT(shop.Ask(Eval(set, "0 price")), StartsWith("-NOPERM"));
  EXPECT_THAT(shop.Ask(Eval("return redis.call('GET', 'secret')")), StartsWith("-NOPERM"));
  EXPECT_EQ(shop.Ask(Eval("return {redis.acl_check_cmd('GET', 'price'), "
                          "redis.acl_check_cmd('DEL', 'price')}")),
            "[1 nil]");
  EXPECT_THAT(shop.Ask("SCRIPT FLUSH"), StartsWith("-NOPERM"));
}

SIM_TEST(ScriptsTest, InterpretersCountAgainstClientMemory) {
  Ask("CONFIG SET client-memory 8mb\nEVAL 'return 1' 0");
  Pass();
  const std::uint64_t with_interpreter = service().memory.used();
  Ask(Eval("local t = {} for i = 1, 200 do t[i] = string.rep('x', 1e4) .. i end"));
  Pass();
  EXPECT_LE(service().memory.used(), (8u << 20) / 8);
  Ask("SCRIPT FLUSH");
  Pass();
  EXPECT_LT(service().memory.used(), with_interpreter);
}

}  // namespace
}  // namespace beachdb::server_test::scripts_test
