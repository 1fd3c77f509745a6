// Implements the reading subcommands of ACL. They describe the users file in the notation of Redis,
// and never show a password hash.
#include <algorithm>
#include <deque>
#include <string>
#include <string_view>
#include <vector>

#include <fmt/format.h>

#include "base/strings.h"
#include "base/try.h"
#include "commands/clients/client.h"
#include "commands/command.h"
#include "commands/subcommands.h"
#include "commands/table.h"
#include "service/call.h"
#include "service/errors.h"

namespace beachdb::service {
namespace {

// Returns `text` as one word of a rule. Clients split the rules at spaces, so spaces and
// unprintable bytes become \xNN. A backslash precedes each of the characters in `special`.
std::string AclWord(std::string_view text, std::string_view special) {
  std::string word;
  for (const char c : text) {
    if (special.find(c) != std::string_view::npos) word += '\\';
    word += c > ' ' && c <= '~' ? std::string(1, c)
                                : fmt::format("\\x{:02x}", static_cast<unsigned char>(c));
  }
  return word;
}

// The rights of a user. Each field holds rules that are separated by spaces.
struct ShownRules {
  explicit ShownRules(const User& user)
      : commands(user.admin     ? "+@all"
                 : user.scripts ? "+@all -@admin"
                                : "+@all -@admin -@scripting") {
    if (user.rules) {
      commands = user.rules->command_rules;
      for (const auto& [glob, uses] : user.rules->keys)
        Append(keys, KeyRuleSign(uses), AclWord(glob, ""));
      for (const std::string& glob : user.rules->channels) Append(channels, "&", AclWord(glob, ""));
      return;
    }
    if (user.admin) {
      Add("~", "");
      return;
    }
    for (const std::string& prefix : user.writes) Add("~", prefix);
    for (const std::string& prefix : user.reads) Add("%R~", prefix);
  }

  void Add(std::string_view sign, std::string_view prefix) {
    const std::string pattern = AclWord(prefix, "*?[]\\") + "*";
    Append(keys, sign, pattern);
    Append(channels, "&", pattern);
  }

  static void Append(std::string& rules, std::string_view sign, std::string_view pattern) {
    rules += fmt::format("{}{}{}", rules.empty() ? "" : " ", sign, pattern);
  }

  std::string commands;
  std::string keys;
  std::string channels;
};

bool NeedsNoLogin(const Call& call, const UserRef& user) {
  return user->accepts_any_password || user == call.service.users.WithoutPassword("");
}

Status AclUsers(Call& call) {
  const std::vector<UserRef> users = call.service.users.All();
  call.reply.Array(users.size());
  for (const UserRef& user : users) call.reply.Bytes(user->name);
  return OkStatus();
}

Status AclList(Call& call) {
  const std::vector<UserRef> users = call.service.users.All();
  call.reply.Array(users.size());
  for (const UserRef& user : users) {
    const ShownRules rules(*user);
    call.reply.Bytes(fmt::format(
        "user {} {}{} {}{} {}", AclWord(user->name, ""), user->is_enabled ? "on" : "off",
        NeedsNoLogin(call, user) ? " nopass" : "", rules.keys.empty() ? "" : rules.keys + " ",
        rules.channels.empty() ? "resetchannels" : rules.channels, rules.commands));
  }
  return OkStatus();
}

Status AclGetUser(Call& call) {
  const std::vector<UserRef> users = call.service.users.All();
  const auto user = std::find_if(users.begin(), users.end(), [&call](const UserRef& candidate) {
    return candidate->name == call.args[2];
  });
  if (user == users.end()) return Call::Replied(call.reply.Null());
  const bool is_open = NeedsNoLogin(call, *user);
  call.reply.Map(6).Bytes("flags").Set(is_open ? 2 : 1).Bytes((*user)->is_enabled ? "on" : "off");
  if (is_open) call.reply.Bytes("nopass");
  const ShownRules rules(**user);
  call.reply.Bytes("passwords").Array(0).Bytes("commands").Bytes(rules.commands);
  call.reply.Bytes("keys").Bytes(rules.keys).Bytes("channels").Bytes(rules.channels);
  return Call::Replied(call.reply.Bytes("selectors").Array(0));
}

Status AclCategories(Call& call) {
  if (call.args.size() > 3) return SyntaxError();
  const auto categories = CommandsByCategory();
  if (call.args.size() == 2) {
    call.reply.Array(categories.size());
    for (const auto& [category, names] : categories) call.reply.Bytes(category);
    return OkStatus();
  }
  for (const auto& [category, names] : categories) {
    if (!call.Is(2, category)) continue;
    call.reply.Array(names.size());
    for (const std::string& name : names) call.reply.Bytes(name);
    return OkStatus();
  }
  return InvalidArgument("Unknown category '" + EscapeBytes(call.args[2]) + "'");
}

Status AclGeneratePassword(Call& call) {
  if (call.args.size() > 3) return SyntaxError();
  std::int64_t bits = 256;
  if (call.args.size() == 3) {
    ASSIGN_OR_RETURN(bits, call.Integer(2));
  }
  if (bits < 1 || bits > 4096) {
    return InvalidArgument(
        "ACL GENPASS argument must be the number of bits for the output password, a positive "
        "number up to 4096");
  }
  ASSIGN_OR_RETURN(const std::string password,
                   GeneratePassword(static_cast<std::size_t>(bits + 3) / 4));
  return Call::Replied(call.reply.Bytes(password));
}

void WriteDenial(const Denial& denial, std::uint64_t now, protocol::Reply& reply) {
  constexpr std::string_view kContexts[] = {"toplevel", "multi", "lua"};
  std::string client = ClientLine(denial.client, denial.monotonic_nanos);
  client.pop_back();  // the line break
  reply.Map(10).Bytes("count").Integer(denial.count).Bytes("reason").Bytes(denial.reason);
  reply.Bytes("context").Bytes(kContexts[static_cast<std::size_t>(denial.context)]);
  reply.Bytes("object").Bytes(denial.object).Bytes("username").Bytes(denial.user);
  reply.Bytes("age-seconds")
      .Double(fmt::format("{:.3f}", static_cast<double>(now - denial.monotonic_nanos) / 1e9));
  reply.Bytes("client-info").Bytes(client).Bytes("entry-id").Integer(denial.id);
  reply.Bytes("timestamp-created").Integer(denial.created_ms);
  reply.Bytes("timestamp-last-updated").Integer(denial.updated_ms);
}

Status AclShowLog(Call& call) {
  if (call.args.size() > 3) return SyntaxError();
  if (call.Is(2, "reset")) {
    call.AfterCommit([&log = call.service.acl_log] { log.Reset(); });
    return call.ReplyOk();
  }
  std::int64_t wanted = 10;
  if (call.args.size() == 3) {
    ASSIGN_OR_RETURN(wanted, call.Integer(2));
  }
  const std::deque<Denial> latest = call.service.acl_log.Latest();
  const auto count =
      static_cast<std::size_t>(std::clamp<std::int64_t>(wanted, 0, std::ssize(latest)));
  const std::uint64_t now = call.service.clock.MonotonicNanos();
  call.reply.Array(count);
  for (std::size_t i = 0; i < count; ++i) WriteDenial(latest[i], now, call.reply);
  return OkStatus();
}

Status Acl(Call& call) {
  if (call.Is(1, "setuser") || call.Is(1, "deluser") || call.Is(1, "load") || call.Is(1, "save")) {
    return InvalidArgument(
        "ACL cannot change users: define them and their rights in the users file (option "
        "users-file), the aclfile or the user lines of redis.conf, and reload it with SIGHUP");
  }
  ASSIGN_OR_RETURN(const std::string_view subcommand, CheckSubcommand(call));
  if (subcommand == "list") return AclList(call);
  if (subcommand == "users") return AclUsers(call);
  if (subcommand == "getuser") return AclGetUser(call);
  if (subcommand == "cat") return AclCategories(call);
  if (subcommand == "log") return AclShowLog(call);
  if (subcommand == "genpass") return AclGeneratePassword(call);
  return subcommand == "help" ? ReplyHelp(call) : call.ReplyValue(Value{call.user().name});
}

}  // namespace

// Each node has its own users file and its own log, so the client's node answers.
std::span<const CommandRow> AclCommands() {
  static constexpr CommandRow kCommands[] = {
      {{.name = "acl",
        .arity = -2,
        .route = Route::kSession,
        .run = Acl,
        .flags = kInMulti | kThisNode | kNotInScripts},
       {.syntax = "subcommand [argument ...]",
        .summary = "Describes the users and their refused commands. Only the users file can change "
                   "a user.",
        .cost = "O(1)"}},
  };
  return kCommands;
}

}  // namespace beachdb::service
