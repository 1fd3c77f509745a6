#include "service/auth/acl_rules.h"

#include <algorithm>
#include <optional>

#include <fmt/format.h>

#include "base/strings.h"
#include "protocol/words.h"
#include "service/command_docs.h"
#include "service/errors.h"
#include "service/request_keys.h"

namespace beachdb::service {
namespace {

Error NoAccessTo(std::string_view user, std::string_view name, std::string_view kind) {
  return InvalidArgument(fmt::format("NOPERM User {} has no permissions to access the '{}' {}",
                                     user, EscapeBytes(name), kind));
}

// The options of SET and BITFIELD decide how they use their key.
std::uint8_t FirstKeyUses(const CommandSpec& spec, Arguments args, std::uint8_t usual) {
  const auto is_get = [](std::string_view word) { return protocol::Is(word, "get"); };
  if (spec.is(Special::kSet))
    return std::ranges::any_of(args.subspan(3), is_get) ? kAclReadWrite : kAclWrite;
  if (spec.name != "bitfield") return usual;
  for (std::size_t i = 2; i < args.size(); i += is_get(args[i]) ? 3 : 2) {
    if (!is_get(args[i]) && !protocol::Is(args[i], "overflow")) return kAclReadWrite;
  }
  return kAclRead;
}

// Returns whether SORT reads keys whose names depend on the sorted elements.
bool SortsWithPatterns(const CommandSpec& spec, Arguments args) {
  if (spec.name != "sort" && spec.name != "sort_ro") return false;
  for (std::size_t i = 2; i + 1 < args.size(); ++i) {
    if (protocol::Is(args[i], "get")) return true;
    const bool is_by = protocol::Is(args[i], "by");
    if (is_by && args[i + 1].find('*') != std::string_view::npos) return true;
    if (is_by || protocol::Is(args[i], "store")) ++i;
  }
  return false;
}

std::optional<std::string_view> RefusedChannel(const AclRules& rules, const CommandSpec& spec,
                                               Arguments args) {
  const bool publishes = spec.name == "publish" || spec.name == "spublish";
  const bool has_patterns = spec.name == "psubscribe";
  if (!publishes && !has_patterns && spec.name != "subscribe" && spec.name != "ssubscribe")
    return std::nullopt;
  for (const std::string_view name : args.subspan(1, publishes ? 1 : args.size() - 1)) {
    if (!(has_patterns ? rules.AllowsPattern(name) : rules.AllowsChannel(name))) return name;
  }
  return std::nullopt;
}

bool MatchesRule(std::string_view glob, std::string_view text) {
  return glob == "*" || protocol::GlobMatches(glob, text);
}

}  // namespace

bool AclRules::AllowsCommand(std::string_view command) const {
  const auto found = commands.find(command);
  return found != commands.end() && found->second.is_allowed;
}

bool AclRules::AllowsKey(std::uint8_t uses, std::string_view key) const {
  return std::ranges::any_of(keys, [&](const KeyPattern& pattern) {
    return (pattern.uses & uses) == uses && MatchesRule(pattern.glob, key);
  });
}

bool AclRules::AllowsChannel(std::string_view channel) const {
  return std::ranges::any_of(channels,
                             [&](const std::string& glob) { return MatchesRule(glob, channel); });
}

// A pattern must be spelled like a rule, because two patterns cannot be compared cheaply.
bool AclRules::AllowsPattern(std::string_view pattern) const {
  return std::ranges::any_of(
      channels, [pattern](const std::string& rule) { return rule == "*" || rule == pattern; });
}

Status AclRules::Check(std::string_view user, const CommandSpec& spec, Arguments args,
                       KeyForm form) const {
  if (spec.has(kBeforeLogin)) return OkStatus();
  auto command = commands.find(spec.name);
  if (command != commands.end() && command->second.has_subcommands && args.size() > 1) {
    if (const SubcommandDoc* const subcommand = FindSubcommand(spec, args[1]))
      command = commands.find(fmt::format("{}|{}", spec.name, subcommand->name));
  }
  if (command == commands.end()) return NoCommandPermission(user, spec.name);
  const Verdict& verdict = command->second;
  if (!verdict.is_allowed) return NoCommandPermission(user, command->first);

  const std::size_t first = spec.KeysOf(args).Front();
  const std::size_t store = FindStoreKey(spec, args);
  std::optional<std::string_view> refused;
  VisitRequestKeys(spec, args, form, [&](std::size_t i, std::string_view key) {
    const std::uint8_t uses = i == store   ? kAclWrite
                              : i == first ? FirstKeyUses(spec, args, verdict.first_key_uses)
                                           : verdict.later_key_uses;
    if (!refused && !AllowsKey(uses, key)) refused = key;
  });
  if (refused) return NoAccessTo(user, *refused, "key");
  if (SortsWithPatterns(spec, args) && !AllowsKey(kAclRead, "")) {
    return InvalidArgument(fmt::format(
        "NOPERM User {} has no permissions to read all keys, which BY and GET of SORT need", user));
  }
  refused = RefusedChannel(*this, spec, args);
  return refused ? NoAccessTo(user, *refused, "channel") : OkStatus();
}

bool AclRules::MayStandIn(const CommandSpec& spec, Arguments args) const {
  const std::string_view name = spec.name;
  // SELECT replaces the local commands of a transaction, and BEACH.PAGE reads a part of a scan.
  if (name == "select" || name == "beach.page") return true;
  // A shard that lacks a script gets its text.
  if (name == "eval") return AllowsCommand("evalsha") && !AllowsCommand(name);
  if (name == "eval_ro") return AllowsCommand("evalsha_ro") && !AllowsCommand(name);
  if (name == "script") return protocol::Is(args[1], "exists") || protocol::Is(args[1], "show");
  const bool scans = name == "beach.open" || name == "beach.next" || name == "beach.stored" ||
                     name == "beach.close" || name == "ft._list" || name == "ft.info";
  return scans && AllowsCommand("sync");
}

std::string AclRules::ToString() const {
  std::string text;
  for (const KeyPattern& key : keys) text += fmt::format("{}{} ", KeyRuleSign(key.uses), key.glob);
  for (const std::string& channel : channels) text += fmt::format("&{} ", channel);
  return text + command_rules;
}

std::string_view KeyRuleSign(std::uint8_t uses) {
  return uses == kAclRead ? "%R~" : uses == kAclWrite ? "%W~" : "~";
}

Error NoCommandPermission(std::string_view user, std::string_view command) {
  return InvalidArgument(
      fmt::format("NOPERM User {} has no permissions to run the '{}' command", user, command));
}

}  // namespace beachdb::service
