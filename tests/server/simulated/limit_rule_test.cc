// Tests the rule that an error which Redis cannot return undoes the whole enclosing transaction or
// script, and that ordinary large transactions reach no limit.
#include <cstddef>
#include <cstdlib>
#include <string>
#include <vector>

#include "tests/server/simulated/scenario.h"

namespace beachdb::server_test::limit_rule_test {
namespace {

using namespace scenario;  // NOLINT(*-using-namespace)
using Words = std::vector<std::string>;

bool NamesALimit(const std::string& reply) {
  return testing::Value(reply, testing::ContainsRegex("-ERR.*(max-|too long|longer than)")) &&
         reply.find("Bad data format") == std::string::npos;
}

// Returns forms of the command in which one argument exceeds the limits of both keys and values.
std::vector<Words> OversizedForms(const service::CommandSpec& spec) {
  std::vector<Words> forms;
  const auto least = static_cast<std::size_t>(std::abs(spec.arity));
  for (std::size_t size = least; size <= least + (spec.arity < 0 ? 1 : 0); ++size) {
    for (std::size_t large = 1; large < size; ++large) {
      Words& words = forms.emplace_back(size, "1");
      words[0] = spec.name;
      words[large].assign(66'000, 'x');
    }
  }
  return forms;
}

// Runs the command after a write, in a script and in a transaction. Returns the number of these two
// that have met a limit.
int CheckRule(RespClient& client, const Words& command, const std::string& setup) {
  int limits = 0;
  for (const bool in_script : {true, false}) {
    client.Ask("DEL marker 1\n" + setup);
    Words script = {"EVAL", "redis.call('set', 'marker', 1) return redis.pcall(unpack(ARGV))", "0"};
    script.insert(script.end(), command.begin(), command.end());
    if (!in_script) client.Ask("MULTI\nSET marker 1");
    std::string reply = client.AskWords(in_script ? script : command);
    if (!in_script) reply += client.Ask("EXEC");
    const bool is_refused = NamesALimit(reply) || reply.find("-EXECABORT") != std::string::npos;
    EXPECT_EQ(client.Ask("EXISTS marker"), is_refused ? "0" : "1")
        << command[0] << " after " << setup << ": " << reply.substr(0, 200);
    limits += NamesALimit(reply) ? 1 : 0;
  }
  return limits;
}

SIM_TEST(LimitRuleTest, ALimitOfAnyCommandUndoesItsTransactionOrScriptAndNoOtherErrorDoes) {
  settings.max_value_size = 40'000;
  RespClient client = Connect();
  int limits = 0;
  for (const service::CommandSpec& spec : service().commands.all()) {
    const bool uses_data = service::IsBatchable(spec.route) || spec.has(service::kInMulti);
    if (!uses_data || !spec.is(service::Special::kNone) || spec.has(service::kScripting)) continue;
    for (const char* setup :
         {"SET 1 1", "HSET 1 1 1", "RPUSH 1 1 1", "SADD 1 1", "ZADD 1 1 1", "XADD 1 1 1 1"}) {
      const std::vector<Words> forms = OversizedForms(spec);
      if (forms.empty()) break;
      Words small(forms.front().size(), "1");
      small[0] = spec.name;
      client.Ask(std::string("DEL 1\n") + setup + "\nMULTI");
      client.AskWords(small);
      if (client.Ask("EXEC").find("WRONGTYPE") != std::string::npos) continue;
      for (const Words& form : forms) limits += CheckRule(client, form, setup);
      break;
    }
  }
  EXPECT_GT(limits, 300);
}

SIM_TEST(LimitRuleTest, TheRuleCoversTheDestinationOfGeoradius) {
  RespClient client = Connect();
  const Words command = {"GEORADIUS", "1", "1", "1", "9", "km", "STORE", std::string(66'000, 'x')};
  EXPECT_EQ(CheckRule(client, command, "GEOADD 1 1 1 a"), 2);
}

SIM_TEST(LimitRuleTest, AReadErrorUndoesItsTransactionOrScript) {
  Ask("SET cold 1\nBEACH.FLUSH");
  Restart(*this);
  Ask("SET zebra 1");
  fs.Inject({.ops = {FileOp::kRead}, .name = ".sst"});
  RespClient client = ConnectAfter(*this, "MULTI\nSET zebra 2\nGET cold");
  EXPECT_THAT(client.Ask("EXEC"), StartsWith("-"));
  fs.Heal();
  EXPECT_EQ(Ask("GET zebra"), R"("1")");
}

SIM_TEST(LimitRuleTest, OnlyTheLastVersionOfAPackedCollectionCountsAsWritten) {
  settings.max_request_size = 200'000;
  RespClient client = Connect();
  client.AskWords({"HSET", "h", "padding", std::string(3000, 'x')});
  std::string lines = "MULTI\n";
  for (int i = 0; i < 500; ++i) lines += "HINCRBY h n 1\n";
  lines += "EVAL \"redis.call('hincrby', 'h', 'n', 1) redis.call('hincrby', 'h', 'n', 1)\" 0\n";
  client.Ask(lines + "HINCRBY h padding 1\nEXEC");
  CutPower();
  EXPECT_EQ(Ask("HGET h n\nHSTRLEN h padding"), R"("502", 3000)");
}

SIM_TEST(LimitRuleTest, TheEarlierVersionsOfAPackedCollectionNeedNoMemory) {
  RespClient client = Connect();
  client.AskWords({"HSET", "h", "padding", std::string(3000, 'x')});
  settings.client_memory = 16u << 20;
  const char* const script = "for i = 1, 10000 do redis.call('hincrby', 'h', 'n', 1) end return 1";
  EXPECT_EQ(client.AskWords({"EVAL", script, "0"}), "1");
  EXPECT_EQ(client.Ask("HGET h n"), R"("10000")");
}

SIM_TEST(LimitRuleTest, AnUndoneScriptKeepsThePackedCollectionOfAnEarlierOneInItsTurn) {
  RespClient client = Connect();
  client.AskWords({"HSET", "h", "padding", std::string(3000, 'x')});
  const char* const script = "redis.call('hincrby', 'h', 'n', 1) redis.call('publish', ARGV[1], 1)";
  client.SendBytes(RespRequest({"EVAL", script, "0", "channel"}) +
                   RespRequest({"EVAL", script, "0", std::string(1025, 'c')}));
  EXPECT_EQ(client.Read(), "nil");
  EXPECT_THAT(client.Read(), HasSubstr("too long"));
  EXPECT_EQ(client.Ask("HGET h n\nHSTRLEN h padding"), R"("1", 3000)");
}

}  // namespace
}  // namespace beachdb::server_test::limit_rule_test
