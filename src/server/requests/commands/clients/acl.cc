// Implements ACL. It describes all users in the notation of Redis, and shows only the hashes that
// this notation has, which are those of SHA-256.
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
#include "service/auth/login.h"
#include "service/auth/user_control.h"
#include "service/call.h"
#include "service/command_docs.h"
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
    std::string passwords = NeedsNoLogin(call, user) ? " nopass" : "";
    for (const std::string& digest : user->password_digests) passwords += " #" + digest;
    call.reply.Bytes(fmt::format(
        "user {} {}{} {}{} {}", AclWord(user->name, ""), user->is_enabled ? "on" : "off", passwords,
        rules.keys.empty() ? "" : rules.keys + " ",
        rules.channels.empty() ? "resetchannels" : rules.channels, rules.commands));
  }
  return OkStatus();
}

// Returns the user that argument 2 names, or nullptr.
UserRef NamedUser(const Call& call) {
  const Users& users = call.service.users;
  for (UserRef user : {users.FindEvenIfDisabled(call.args[2]), users.WithoutPassword("")}) {
    if (user != nullptr && user->name == call.args[2]) return user;
  }
  return nullptr;
}

Status AclGetUser(Call& call) {
  const UserRef user = NamedUser(call);
  if (user == nullptr) return Call::Replied(call.reply.Null());
  const bool is_open = NeedsNoLogin(call, user);
  call.reply.Map(6).Bytes("flags").Set(is_open ? 2 : 1).Bytes(user->is_enabled ? "on" : "off");
  if (is_open) call.reply.Bytes("nopass");
  const ShownRules rules(*user);
  call.reply.Bytes("passwords").Array(user->password_digests.size());
  for (const std::string& digest : user->password_digests) call.reply.Bytes(digest);
  call.reply.Bytes("commands").Bytes(rules.commands);
  call.reply.Bytes("keys").Bytes(rules.keys).Bytes("channels").Bytes(rules.channels);
  return Call::Replied(call.reply.Bytes("selectors").Array(0));
}

Status CheckRightsOf(const User& user, const CommandSpec& spec, Arguments args) {
  RETURN_IF_ERROR(CheckCommandRight(&user, spec));
  RETURN_IF_ERROR(CheckRules(&user, spec, args, KeyForm::kAsSent));
  const SubcommandDoc* const subcommand = args.size() > 1 ? FindSubcommand(spec, args[1]) : nullptr;
  if (subcommand != nullptr && (subcommand->flags & kDocAdmin) != 0)
    RETURN_IF_ERROR(CheckAdminSubcommand(user, spec, subcommand->name));
  const KeyIndexes keys = spec.KeysOf(args);
  for (std::size_t i = keys.Front(); i != 0; i = keys.After(i))
    RETURN_IF_ERROR(CheckKeyRight(user, spec, i, args[i]));
  return OkStatus();
}

Status AclDryRun(Call& call) {
  constexpr std::string_view kRefusalCode = "NOPERM ";
  const UserRef user = NamedUser(call);
  if (user == nullptr) return InvalidArgument("User '" + EscapeBytes(call.args[2]) + "' not found");
  const Arguments args = call.args.subspan(3);
  const CommandSpec* const spec = FindEnabledCommand(call.service, args[0]);
  if (spec == nullptr) return InvalidArgument("Command '" + EscapeBytes(args[0]) + "' not found");
  RETURN_IF_ERROR(spec->CheckArity(args));
  const Status allowed = CheckRightsOf(*user, *spec, args);
  if (allowed.ok()) return call.ReplyOk();
  return Call::Replied(call.reply.Bytes(allowed.error().message().substr(kRefusalCode.size())));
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
  ASSIGN_OR_RETURN(const std::string_view subcommand, CheckSubcommand(call));
  if (UserChangeOf(*call.command.spec, call.args)) return RunUserChange(call);
  if (subcommand == "dryrun") return AclDryRun(call);
  if (subcommand == "list") return AclList(call);
  if (subcommand == "users") return AclUsers(call);
  if (subcommand == "getuser") return AclGetUser(call);
  if (subcommand == "cat") return AclCategories(call);
  if (subcommand == "log") return AclShowLog(call);
  if (subcommand == "genpass") return AclGeneratePassword(call);
  return subcommand == "help" ? ReplyHelp(call) : call.ReplyValue(Value{call.user().name});
}

}  // namespace

// Each node has a copy of the users, and its own log and files, so the client's node answers.
std::span<const CommandRow> AclCommands() {
  static constexpr CommandRow kCommands[] = {
      {{.name = "acl",
        .arity = -2,
        .route = Route::kSession,
        .run = Acl,
        .flags = kInMulti | kThisNode | kNotInScripts},
       {.syntax = "subcommand [argument ...]",
        .summary = "Describes and changes the users, and lists their refused commands.",
        .cost = "O(1)"}},
  };
  return kCommands;
}

}  // namespace beachdb::service
