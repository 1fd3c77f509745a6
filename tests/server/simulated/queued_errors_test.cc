// Every command and subcommand that is malformed or forbidden aborts its transaction.
#include <cstdlib>
#include <string>
#include <vector>

#include <fmt/format.h>

#include "commands/table.h"
#include "tests/server/simulated/scenario.h"

namespace beachdb::server_test::queued_errors_test {
namespace {

// Returns `start`, which has `given` words, extended to `count` words.
std::string Padded(std::string start, int given, int count) {
  for (; given < count; ++given) start += " 1";
  return start;
}

// Adds the requests that have one argument too few or too many.
void AddWrongArities(const std::string& start, int given, int arity, std::vector<std::string>& to) {
  if (std::abs(arity) > given) to.push_back(Padded(start, given, std::abs(arity) - 1));
  if (arity > 0) to.push_back(Padded(start, given, arity + 1));
}

void ExpectAbort(RespClient& client, const std::string& line, const std::string& error) {
  EXPECT_EQ(scenario::AskBrief(client, "MULTI\n" + line + "\nSET ready 1\nEXEC\nEXISTS ready"),
            "OK, " + error + ", QUEUED, -EXECABORT, 0")
      << line;
}

SIM_TEST(QueuedErrorsTest, AWrongArityOrAnUnknownSubcommandAbortsTheTransaction) {
  std::vector<std::string> lines;
  for (const service::CommandSpec& spec : service::BuiltinCommands().all()) {
    const std::string name(spec.name);
    if (name != "exec") AddWrongArities(name, 1, spec.arity, lines);
    if (!service::SubcommandsOf(spec).empty()) lines.push_back(name + " nosuch");
    for (const service::SubcommandDoc& doc : service::SubcommandsOf(spec))
      AddWrongArities(fmt::format("{} {}", name, doc.name), 2, doc.arity, lines);
  }
  RespClient client = Connect();
  for (const std::string& line : lines) ExpectAbort(client, line, "-ERR");
}

SIM_TEST(QueuedErrorsTest, AForbiddenSubcommandAbortsTheTransaction) {
  scenario::SetShopRights(*this, {}, {""});
  RespClient shop = scenario::ConnectAfter(*this, "AUTH shop till");
  for (const service::SubcommandDoc& doc : service::AllSubcommands()) {
    if ((doc.flags & service::kDocAdmin) == 0) continue;
    ExpectAbort(shop, Padded(fmt::format("{} {}", doc.command, doc.name), 2, std::abs(doc.arity)),
                "-NOPERM");
  }
}

}  // namespace
}  // namespace beachdb::server_test::queued_errors_test
