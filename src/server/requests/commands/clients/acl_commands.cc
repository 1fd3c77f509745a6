#include "commands/clients/acl_commands.h"

#include <algorithm>
#include <map>
#include <optional>
#include <vector>

#include <fmt/format.h>

#include "base/try.h"
#include "commands/command.h"
#include "commands/table.h"
#include "service/errors.h"

namespace beachdb::service {
namespace {

using CommandNames = std::vector<std::string>;

constexpr std::string_view kOwnCommandPrefix = "beach.";

// The commands and categories of Redis 8 and Valkey 9 that beachd may lack.
constexpr std::string_view kAbsentCommands =
    "arcount ardel ardelrange arget "
    "argetrange argrep arinfo arinsert arlastitems arlen armget armset arnext arop arring arscan "
    "arseek arset client|import-source clusterscan cluster|addslots "
    "cluster|addslotsrange cluster|bumpepoch cluster|cancelslotmigrations "
    "cluster|count-failure-reports cluster|countkeysinslot cluster|delslots cluster|delslotsrange "
    "cluster|failover cluster|flushslot cluster|flushslots cluster|forget cluster|getkeysinslot "
    "cluster|getslotmigrations cluster|links cluster|meet cluster|migrateslots cluster|migration "
    "cluster|myshardid cluster|replicas cluster|replicate cluster|reset cluster|saveconfig "
    "cluster|set-config-epoch cluster|setslot cluster|slaves cluster|slot-stats cluster|syncslots "
    "commandlog config|rewrite debug digest failover hotkeys increx latency|graph "
    "latency|histogram lolwut memory|malloc-stats memory|purge migrate module|load module|loadex "
    "module|unload pfdebug pfselftest replicaof restore-asking script|debug slaveof swapdb "
    "trimslots vadd vcard vdim vemb vgetattr vinfo vismember vlinks vrandmember vrange vrem "
    "vsetattr vsim xcfgset xidmprecord";
constexpr std::string_view kAbsentCategories = "array cms cuckoo tdigest timeseries topk";

bool IsAmongWords(std::string_view word, std::string_view words) {
  return word.find(' ') == std::string_view::npos &&
         fmt::format(" {} ", words).find(fmt::format(" {} ", word)) != std::string::npos;
}

const std::map<std::string_view, CommandNames>& RuleCategories() {
  static const auto kCategories = [] {
    auto categories = CommandsByCategory();
    CommandNames& all = categories["all"] = categories["fast"];
    all.insert(all.end(), categories["slow"].begin(), categories["slow"].end());
    return categories;
  }();
  return kCategories;
}

// Returns the commands and subcommands that a rule concerns. `target` follows the rule's sign.
Result<CommandNames> CommandsOfRule(std::string_view target) {
  if (target.starts_with('@')) {
    const auto category = RuleCategories().find(target.substr(1));
    if (category != RuleCategories().end()) return category->second;
    if (IsAmongWords(target.substr(1), kAbsentCategories)) return CommandNames();
    return InvalidArgument("there is no such category: ACL CAT lists them");
  }
  CommandNames names;
  for (const std::string_view name : RuleCategories().at("all")) {
    if (name == target || name.substr(0, name.find('|')) == target) names.emplace_back(name);
  }
  const std::string_view command = target.substr(0, target.find('|'));
  const bool is_of_module =
      command.find('.') < command.size() - 1 && !command.starts_with(kOwnCommandPrefix);
  if (!names.empty() || is_of_module || IsAmongWords(target, kAbsentCommands)) return names;
  const CommandSpec* const spec = BuiltinCommands().Find(command);
  if (spec == nullptr && IsAmongWords(command, kAbsentCommands)) return names;
  if (spec != nullptr && SubcommandsOf(*spec).empty()) {
    return InvalidArgument(
        "beachd cannot restrict a command to one first argument: allow or forbid all of it");
  }
  return InvalidArgument("there is no such command: COMMAND LIST lists them");
}

// Returns the commands of Redis whose work one of beachd's own commands can do. Returns nullopt for
// a command that is not listed here, which counts as one that administers the server.
std::optional<CommandNames> RedisEquivalents(std::string_view name) {
  name.remove_prefix(kOwnCommandPrefix.size());
  if (IsAmongWords(name, "durability deadline order close archived")) return CommandNames();
  if (IsAmongWords(name, "range count open next page"))
    return CommandNames{"scan", "get", "type", "pttl"};
  if (IsAmongWords(name, "import stage replace")) return CommandNames{"restore"};
  if (name == "write") return CommandNames{"get", "set", "del"};
  if (name == "delrange") return CommandNames{"del", "flushdb", "flushall"};
  if (name == "stats") return CommandNames{"info"};
  if (!IsAmongWords(name, "stored history explain digest")) return std::nullopt;
  CommandNames reads = RuleCategories().at("read");
  std::erase_if(reads, [](const std::string& read) {
    return read.starts_with(kOwnCommandPrefix) ||
           std::ranges::count(RuleCategories().at("dangerous"), read) > 0;
  });
  return reads;
}

// `flags` are those of a key in COMMAND INFO. A key without flags needs every right.
std::uint8_t UsesOfKeyFlags(std::string_view flags) {
  if (flags.empty()) return kAclReadWrite;
  const bool writes = !flags.starts_with("RO");
  return (IsAmongWords("access", flags) ? kAclRead : 0) | (writes ? kAclWrite : 0);
}

}  // namespace

bool IsKnownCommand(std::string_view lower_name) {
  return !lower_name.starts_with('@') && CommandsOfRule(lower_name).ok();
}

void DisableSimilarCommands(std::set<std::string, std::less<>>& disabled) {
  const auto is_disabled = [&](const std::string& name) {
    return disabled.contains(name.substr(0, name.find('|')));
  };
  for (const CommandSpec& spec : BuiltinCommands().all()) {
    if (spec.name.starts_with(kOwnCommandPrefix) &&
        std::ranges::any_of(RedisEquivalents(spec.name).value_or(CommandNames()), is_disabled))
      disabled.emplace(spec.name);
  }
}

Status AllowedCommands::Apply(std::string_view rule) {
  const std::string_view target = rule.substr(1);
  ASSIGN_OR_RETURN(const CommandNames names, CommandsOfRule(target));
  if (target == "@all") named_.clear();
  for (const std::string& name : names) {
    if (rule.starts_with('-')) {
      allowed_.erase(name);
      named_.erase(name);
      continue;
    }
    allowed_.insert(name);
    if (!target.starts_with('@')) named_.insert(name);
  }
  text_ = target == "@all" ? std::string(rule) : fmt::format("{} {}", text_, rule);
  return OkStatus();
}

// Rules that were written for Redis do not mention beachd's own commands, so a category must not
// open a way around them.
bool AllowedCommands::Allows(const CommandSpec& spec, const std::string& name,
                             const AclRules& rules) const {
  if (!allowed_.contains(name)) return false;
  if (!name.starts_with(kOwnCommandPrefix) || named_.contains(name)) return true;
  if (spec.has(kAdmin) && !rules.AllowsKey(kAclReadWrite, "")) return false;
  const CommandNames of_admins = {"config|set", "sync", "del", "shutdown"};
  return std::ranges::all_of(RedisEquivalents(spec.name).value_or(of_admins),
                             [this](const std::string& other) { return allowed_.contains(other); });
}

void AllowedCommands::StoreIn(AclRules& rules) const {
  rules.command_rules = text_;
  for (const CommandSpec& spec : BuiltinCommands().all()) {
    const std::string name(spec.name);
    const CommandDoc& doc = DocOf(spec);
    rules.commands[name] = {
        Allows(spec, name, rules), !SubcommandsOf(spec).empty(), UsesOfKeyFlags(doc.key_flags),
        UsesOfKeyFlags(doc.second_key_flags.empty() ? doc.key_flags : doc.second_key_flags)};
    for (const SubcommandDoc& subcommand : SubcommandsOf(spec)) {
      const std::string full = fmt::format("{}|{}", name, subcommand.name);
      rules.commands[full] = {.is_allowed = Allows(spec, full, rules),
                              .first_key_uses = UsesOfKeyFlags(subcommand.key_flags)};
    }
  }
}

}  // namespace beachdb::service
