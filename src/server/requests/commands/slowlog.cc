// Implements SLOWLOG and LATENCY. Both commands report the entries of the slow log.
#include <algorithm>
#include <deque>
#include <string>

#include <fmt/format.h>

#include "base/strings.h"
#include "base/try.h"
#include "commands/subcommands.h"
#include "commands/table.h"
#include "service/call.h"
#include "service/errors.h"

namespace beachdb::service {
namespace {

Status RunSlowLogCommand(Call& call) {
  ASSIGN_OR_RETURN(const std::string_view subcommand, CheckSubcommand(call));
  if (subcommand == "help") return ReplyHelp(call);
  std::deque<SlowRequest> latest = call.service.slow_log.Latest();
  if (subcommand == "len") return call.ReplyInteger(std::ssize(latest));
  if (subcommand == "reset") {
    call.AfterCommit([&slow_log = call.service.slow_log] { slow_log.Reset(); });
    return call.ReplyOk();
  }
  if (call.args.size() > 3) return WrongArity("slowlog|get");
  const std::int64_t count =
      call.args.size() > 2 ? protocol::ParseInteger(call.args[2]).value_or(-2) : 10;
  if (count < -1) return InvalidArgument("count should be greater than or equal to -1");
  if (count >= 0 && count < std::ssize(latest)) latest.resize(count);
  call.reply.Array(latest.size());
  for (const SlowRequest& slow : latest) {
    call.reply.Array(6)
        .Integer(slow.id)
        .Integer(slow.second)
        .Integer(slow.micros)
        .Array(slow.args.size());
    for (const std::string& arg : slow.args) call.reply.Bytes(arg);
    call.reply.Bytes(slow.client.address).Bytes(slow.client.name);
  }
  return OkStatus();
}

std::string DoctorText(const std::deque<SlowRequest>& latest) {
  constexpr std::size_t kShown = 10;
  std::string text = latest.empty() ? "no request has taken longer than slow-request\n" : "";
  for (std::size_t i = 0; i < std::min(latest.size(), kShown); ++i) {
    text += fmt::format("{} us, from {}:", latest[i].micros, latest[i].client.address);
    for (const std::string& arg : latest[i].args) text += " " + EscapeBytes(arg);
    text += "\n" + latest[i].why + "\n";
  }
  return text;
}

// Runs LATENCY. The only latency event is "command", and its samples are the slow log's entries.
Status Latency(Call& call) {
  ASSIGN_OR_RETURN(const std::string_view subcommand, CheckSubcommand(call));
  if (subcommand == "help") return ReplyHelp(call);
  std::deque<SlowRequest> latest = call.service.slow_log.Latest();
  if (subcommand == "doctor") return Call::Replied(call.reply.Text(DoctorText(latest)));
  if (subcommand == "reset") {
    const auto is_ours = [](std::string_view event) { return protocol::Is(event, "command"); };
    if (call.args.size() > 2 && std::none_of(call.args.begin() + 2, call.args.end(), is_ours))
      return call.ReplyInteger(0);
    call.service.slow_log.Reset();
    return call.ReplyInteger(latest.empty() ? 0 : 1);
  }
  if (subcommand == "history") {
    if (!call.Is(2, "command")) latest.clear();
    call.reply.Array(latest.size());
    for (auto slow = latest.rbegin(); slow != latest.rend(); ++slow)
      call.reply.Array(2).Integer(slow->second).Integer(slow->micros / 1000);
    return OkStatus();
  }
  if (latest.empty()) return Call::Replied(call.reply.Array(0));
  std::int64_t longest = 0;
  for (const SlowRequest& slow : latest) longest = std::max(longest, slow.micros);
  call.reply.Array(1).Array(4).Bytes("command").Integer(latest.front().second);
  return Call::Replied(call.reply.Integer(latest.front().micros / 1000).Integer(longest / 1000));
}

}  // namespace

std::span<const CommandRow> SlowLogCommands() {
  using enum Route;
  static constexpr CommandRow kCommands[] = {
      {{.name = "slowlog",
        .arity = -2,
        .route = kSession,
        .run = RunSlowLogCommand,
        .flags = kAdmin},
       {.syntax = "subcommand [argument ...]",
        .summary = "Reports the requests that took longer than slow-request.",
        .cost = "O(m) for m logged requests"}},
      {{.name = "latency", .arity = -2, .route = kSession, .run = Latency, .flags = kAdmin},
       {.syntax = "subcommand [argument ...]",
        .summary = "Explains the requests that took longer than slow-request.",
        .cost = "O(m) for m logged requests"}},
  };
  return kCommands;
}

}  // namespace beachdb::service
