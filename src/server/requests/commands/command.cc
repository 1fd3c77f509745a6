// Implements COMMAND, which describes the command table in the formats that Redis clients and
// proxies expect.
#include "commands/command.h"

#include <algorithm>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "base/try.h"
#include "commands/subcommands.h"
#include "commands/table.h"
#include "service/call.h"
#include "service/command_docs.h"
#include "service/errors.h"
#include "service/request_keys.h"

namespace beachdb::service {
namespace {

using FlagWords = std::vector<std::string_view>;

// Holds everything that COMMAND reports about one command or subcommand.
struct CommandDescription {
  const CommandSpec* spec;
  std::string name;
  int arity;
  unsigned flags;  // a combination of DocFlag bits
  KeySpec keys;
  std::string_view group;
  std::string_view summary;
  std::string_view syntax;
  std::string_view key_flags;
  std::string_view second_key_flags = {};
  std::span<const SubcommandDoc> subcommands = {};
};

CommandDescription Describe(const CommandSpec& spec) {
  const CommandDoc& doc = DocOf(spec);
  const std::span<const SubcommandDoc> subcommands = SubcommandsOf(spec);
  return {.spec = &spec,
          .name = std::string(spec.name),
          .arity = spec.arity,
          .flags = doc.flags | (spec.has(kAdmin) ? unsigned{kDocAdmin} : 0),
          .keys = subcommands.empty() ? spec.keys : kNoKey,
          .group = doc.group,
          .summary = doc.summary,
          .syntax = spec.syntax,
          .key_flags = doc.key_flags,
          .second_key_flags = doc.second_key_flags,
          .subcommands = subcommands};
}

CommandDescription Describe(const CommandDescription& parent, const SubcommandDoc& doc) {
  return {.spec = parent.spec,
          .name = fmt::format("{}|{}", parent.name, doc.name),
          .arity = doc.arity,
          .flags = doc.flags,
          .keys = doc.key_flags.empty() ? kNoKey : parent.spec->keys,
          .group = parent.group,
          .summary = doc.summary,
          .syntax = doc.syntax,
          .key_flags = doc.key_flags};
}

// Returns the description for a name such as "get" or "client|id", ignoring case. Returns nullopt
// if the name is unknown.
std::optional<CommandDescription> DescribeByName(std::string_view name) {
  constexpr std::size_t kNameBytesMax = 64;
  const std::size_t bar = name.substr(0, kNameBytesMax).find('|');
  const CommandSpec* const spec = BuiltinCommands().Find(name.substr(0, bar));
  if (spec == nullptr) return std::nullopt;
  if (bar == std::string_view::npos) return Describe(*spec);
  const SubcommandDoc* const doc = FindSubcommand(*spec, name.substr(bar + 1));
  return doc != nullptr ? std::optional(Describe(Describe(*spec), *doc)) : std::nullopt;
}

bool AreMovable(KeySpec keys) {
  return keys.last == KeySpec::kCounted || keys.last == KeySpec::kAfterStreams;
}

// Returns the index of the last key as Redis reports it, where a negative index counts from the
// end.
int LastKeyOf(KeySpec keys) { return keys.last == KeySpec::kAllButLast ? -2 : keys.last; }

bool WaitsForData(const CommandSpec& spec) {
  return spec.timeout != Timeout::kNone && spec.timeout != Timeout::kUnlimited;
}

FlagWords FlagsOf(const CommandDescription& command) {
  FlagWords flags;
  if ((command.flags & kDocWrites) != 0) flags.emplace_back("write");
  if ((command.flags & kDocReads) != 0) flags.emplace_back("readonly");
  if ((command.flags & kDocAdmin) != 0) flags.emplace_back("admin");
  if ((command.flags & kDocPubsub) != 0) flags.emplace_back("pubsub");
  if ((command.flags & kDocFast) != 0) flags.emplace_back("fast");
  if (WaitsForData(*command.spec)) flags.emplace_back("blocking");
  if (command.spec->has(kBeforeLogin)) flags.emplace_back("no_auth");
  // Clients that see this flag find the keys with COMMAND GETKEYS.
  if (AreMovable(command.keys) || FirstStoreOption(*command.spec) != 0)
    flags.emplace_back("movablekeys");
  return flags;
}

FlagWords UsualCategoriesOf(const CommandDescription& command) {
  constexpr std::pair<std::string_view, std::string_view> kGroupCategories[] = {
      {"generic", "@keyspace"},
      {"string", "@string"},
      {"bitmap", "@bitmap"},
      {"hash", "@hash"},
      {"list", "@list"},
      {"set", "@set"},
      {"sorted-set", "@sortedset"},
      {"geo", "@geo"},
      {"stream", "@stream"},
      {"hyperloglog", "@hyperloglog"},
      {"json", "@json"},
      {"bf", "@bloom"},
      {"scripting", "@scripting"},
      {"connection", "@connection"},
      {"search", "@search"},
      {"transactions", "@transaction"}};
  FlagWords categories;
  if ((command.flags & kDocWrites) != 0) categories.emplace_back("@write");
  if ((command.flags & kDocReads) != 0) categories.emplace_back("@read");
  if ((command.flags & kDocAdmin) != 0) categories.emplace_back("@admin");
  if ((command.flags & kDocPubsub) != 0) categories.emplace_back("@pubsub");
  for (const auto& [group, category] : kGroupCategories) {
    if (group == command.group && command.subcommands.empty()) categories.push_back(category);
  }
  categories.emplace_back((command.flags & kDocFast) != 0 ? "@fast" : "@slow");
  if (WaitsForData(*command.spec)) categories.emplace_back("@blocking");
  if ((command.flags & (kDocAdmin | kDocDangerous)) != 0) categories.emplace_back("@dangerous");
  return categories;
}

FlagWords SplitFlags(std::string_view text) {
  FlagWords words;
  for (std::size_t at = 0; at < text.size(); at += words.back().size() + 1)
    words.push_back(text.substr(at, text.find(' ', at) - at));
  return words;
}

// ACL rules need exactly the categories of Redis. Those of a few commands do not follow from their
// flags, which say what a user of the users file may do.
FlagWords CategoriesOf(const CommandDescription& command) {
  static const auto kExceptions = [] {
    std::map<std::string_view, FlagWords> categories;
    const auto add = [&](std::string_view names, std::string_view words) {
      for (const std::string_view name : SplitFlags(names)) categories[name] = SplitFlags(words);
    };
    add("bgrewriteaof bgsave config|get module|list psync replconf save sync",
        "@admin @slow @dangerous");
    add("lastsave role", "@admin @fast @dangerous");
    add("client|no-evict", "@admin @connection @slow @dangerous");
    add("command", "@connection @slow");
    add("wait waitaof", "@connection @slow @blocking");
    add("eval_ro evalsha_ro fcall_ro function|dump script|flush", "@scripting @slow");
    add("function|delete function|flush function|load function|restore", "@write @scripting @slow");
    add("latency latency|help slowlog slowlog|help", "@slow");
    add("sort", "@write @list @set @sortedset @slow @dangerous");
    add("sort_ro", "@read @list @set @sortedset @slow @dangerous");
    return categories;
  }();
  const auto exception = kExceptions.find(command.name);
  return exception != kExceptions.end() ? exception->second : UsualCategoriesOf(command);
}

void WriteFlagWords(const FlagWords& words, protocol::Reply& reply) {
  reply.Array(words.size());
  for (const std::string_view word : words) reply.Word(word);
}

void WriteKeySpec(KeySpec keys, std::string_view flags, protocol::Reply& reply) {
  const bool counted = keys.last == KeySpec::kCounted;
  WriteFlagWords(SplitFlags(flags), reply.Map(3).Bytes("flags"));
  const bool after_streams = keys.last == KeySpec::kAfterStreams;
  reply.Bytes("begin_search").Map(2).Bytes("type");
  if (after_streams) {
    reply.Bytes("keyword").Bytes("spec").Map(2).Bytes("keyword").Bytes("STREAMS");
    reply.Bytes("startfrom").Integer(keys.first);
  } else {
    reply.Bytes("index").Bytes("spec").Map(1);
    reply.Bytes("index").Integer(counted ? keys.first - 1 : keys.first);
  }
  reply.Bytes("find_keys").Map(2).Bytes("type").Bytes(counted ? "keynum" : "range");
  reply.Bytes("spec").Map(3);
  if (counted) {
    reply.Bytes("keynumidx").Integer(0).Bytes("firstkey").Integer(1);
    reply.Bytes("keystep").Integer(keys.step);
  } else {
    reply.Bytes("lastkey").Integer(after_streams   ? -1
                                   : keys.last < 0 ? LastKeyOf(keys)
                                                   : keys.last - keys.first);
    reply.Bytes("keystep").Integer(keys.step).Bytes("limit").Integer(after_streams ? 2 : 0);
  }
}

// Describes a destination that follows `keyword`, which can be argument `from` or a later one.
void WriteDestinationSpec(std::string_view keyword, std::size_t from, protocol::Reply& reply) {
  WriteFlagWords(SplitFlags(kReplacesValue), reply.Map(3).Bytes("flags"));
  reply.Bytes("begin_search").Map(2).Bytes("type").Bytes("keyword").Bytes("spec").Map(2);
  reply.Bytes("keyword").Bytes(keyword).Bytes("startfrom").Integer(static_cast<std::int64_t>(from));
  reply.Bytes("find_keys").Map(2).Bytes("type").Bytes("range").Bytes("spec").Map(3);
  reply.Bytes("lastkey").Integer(0).Bytes("keystep").Integer(1).Bytes("limit").Integer(0);
}

void WriteCommandInfo(const CommandDescription& command, protocol::Reply& reply) {
  const KeySpec keys = command.keys;
  const KeySpec fixed = keys.has_destination                  ? kOneKey
                        : keys.first == 0 || AreMovable(keys) ? KeySpec{0, 0, 0}
                                                              : keys;
  WriteFlagWords(FlagsOf(command), reply.Array(10).Bytes(command.name).Integer(command.arity));
  reply.Integer(fixed.first).Integer(LastKeyOf(fixed)).Integer(fixed.step);
  WriteFlagWords(CategoriesOf(command), reply);
  // This field lists the command's "tips". It is left empty, because only Redis Cluster clients use
  // tips.
  reply.Array(0);
  if (keys.first == 0) {
    reply.Array(0);
  } else if (const std::size_t from = FirstStoreOption(*command.spec);
             from != 0 && command.name != "sort") {
    WriteKeySpec(keys, command.key_flags, reply.Array(3));
    WriteDestinationSpec("STORE", from, reply);
    WriteDestinationSpec("STOREDIST", from, reply);
  } else if (command.second_key_flags.empty()) {
    WriteKeySpec(keys, command.key_flags, reply.Array(1));
  } else {
    const int first = keys.has_destination ? 1 : keys.first;
    WriteKeySpec({first, first}, command.key_flags, reply.Array(2));
    WriteKeySpec({std::max(keys.first, first + 1), keys.last}, command.second_key_flags, reply);
  }
  reply.Array(command.subcommands.size());
  for (const SubcommandDoc& doc : command.subcommands)
    WriteCommandInfo(Describe(command, doc), reply);
}

// Writes one entry of the COMMAND DOCS reply. The whole syntax is reported as a single argument, so
// that redis-cli shows it as the hint for the command.
void WriteCommandDocs(const CommandDescription& command, protocol::Reply& reply) {
  reply.Bytes(command.name);
  reply.Map(2 + (command.syntax.empty() ? 0 : 1) + (command.subcommands.empty() ? 0 : 1));
  reply.Bytes("summary").Bytes(command.summary).Bytes("group").Bytes(command.group);
  if (!command.syntax.empty()) {
    reply.Bytes("arguments").Array(1).Map(2);
    reply.Bytes("name").Bytes(command.syntax).Bytes("type").Bytes("string");
  }
  if (!command.subcommands.empty()) reply.Bytes("subcommands").Map(command.subcommands.size());
  for (const SubcommandDoc& doc : command.subcommands)
    WriteCommandDocs(Describe(command, doc), reply);
}

// Returns the commands that the arguments name, with nullopt for an unknown name. Returns all
// commands if no name is given.
Result<std::vector<std::optional<CommandDescription>>> CommandsAskedFor(const Call& call) {
  constexpr std::size_t kNamesMax = 1000;
  if (call.args.size() > 2 + kNamesMax)
    return InvalidArgument(
        "too many command names: the limit is 1000; give none to get all commands");
  std::vector<std::optional<CommandDescription>> commands;
  for (std::size_t i = 2; i < call.args.size(); ++i)
    commands.push_back(DescribeByName(call.args[i]));
  if (commands.empty()) {
    for (const CommandSpec& spec : BuiltinCommands().all()) commands.emplace_back(Describe(spec));
  }
  return commands;
}

Status CommandInfo(Call& call) {
  ASSIGN_OR_RETURN(const auto commands, CommandsAskedFor(call));
  call.reply.Array(commands.size());
  for (const std::optional<CommandDescription>& command : commands) {
    if (call.reply.overflowed()) break;
    command ? WriteCommandInfo(*command, call.reply) : static_cast<void>(call.reply.Null());
  }
  return OkStatus();
}

Status CommandDocs(Call& call) {
  ASSIGN_OR_RETURN(auto commands, CommandsAskedFor(call));
  std::erase(commands, std::nullopt);
  call.reply.Map(commands.size());
  for (const std::optional<CommandDescription>& command : commands) {
    if (command && !call.reply.overflowed()) WriteCommandDocs(*command, call.reply);
  }
  return OkStatus();
}

Status CommandList(Call& call) {
  constexpr std::size_t kFilterBytesMax = 256;
  const bool filtered = call.args.size() > 2;
  if (filtered && (call.args.size() != 5 || !call.Is(2, "filterby") ||
                   !(call.Is(3, "module") || call.Is(3, "aclcat") || call.Is(3, "pattern"))))
    return SyntaxError();
  if (filtered && call.args[4].size() > kFilterBytesMax)
    return InvalidArgument("the filter is too long: the limit is 256 bytes");
  const std::string filter = filtered ? protocol::Lower(call.args[4]) : "";
  const std::size_t mark = call.reply.mark();
  std::size_t count = 0;
  const auto add_if_matching = [&](const CommandDescription& command) {
    const FlagWords categories = CategoriesOf(command);
    if (call.Is(3, "module") ||
        (call.Is(3, "pattern") && !protocol::GlobMatches(filter, command.name)) ||
        (call.Is(3, "aclcat") &&
         std::find(categories.begin(), categories.end(), "@" + filter) == categories.end()))
      return;
    call.reply.Bytes(command.name);
    ++count;
  };
  for (const CommandSpec& spec : BuiltinCommands().all()) {
    const CommandDescription command = Describe(spec);
    add_if_matching(command);
    for (const SubcommandDoc& doc : command.subcommands) add_if_matching(Describe(command, doc));
  }
  call.reply.EncloseSince(mark, count);
  return OkStatus();
}

Status CommandGetKeys(Call& call) {
  const Arguments args = call.args.subspan(2);
  const CommandSpec* const spec = BuiltinCommands().Find(args[0]);
  if (spec == nullptr) return InvalidArgument("Invalid command specified");
  CommandDescription command = Describe(*spec);
  if (!command.subcommands.empty() && args.size() > 1) {
    const SubcommandDoc* const doc = FindSubcommand(*spec, args[1]);
    if (doc == nullptr) return InvalidArgument("Invalid command specified");
    command = Describe(command, *doc);
  }
  if (command.keys.first == 0) return InvalidArgument("The command has no key arguments");
  if (!FitsArity(command.arity, args))
    return InvalidArgument("Invalid number of arguments specified for command");
  const KeyIndexes keys = spec->KeysOf(args);
  if (keys.end <= keys.first && !(spec->has(kScripting) && args[keys.first - 1] == "0"))
    return InvalidArgument("Invalid arguments specified for command");
  const bool with_flags = call.Is(1, "getkeysandflags");
  const FlagWords first_flags = SplitFlags(command.key_flags);
  const FlagWords later_flags =
      command.second_key_flags.empty() ? first_flags : SplitFlags(command.second_key_flags);
  const FlagWords store_flags = SplitFlags(kReplacesValue);
  const std::size_t store = FindStoreKey(*spec, args);
  call.reply.Array(keys.count() + (store != 0 ? 1 : 0));
  VisitRequestKeys(*spec, args, KeyForm::kAsSent, [&](std::size_t i, std::string_view key) {
    if (call.reply.overflowed()) return;
    if (with_flags) call.reply.Array(2);
    call.reply.Bytes(key);
    const FlagWords& flags = i == keys.Front() ? first_flags : later_flags;
    if (with_flags) WriteFlagWords(i == store ? store_flags : flags, call.reply);
  });
  return OkStatus();
}

Status RunCommandCommand(Call& call) {
  if (call.args.size() == 1) return CommandInfo(call);
  ASSIGN_OR_RETURN(const std::string_view subcommand, CheckSubcommand(call));
  if (subcommand == "count") return call.ReplyInteger(std::ssize(BuiltinCommands().all()));
  if (subcommand == "info") return CommandInfo(call);
  if (subcommand == "docs") return CommandDocs(call);
  if (subcommand == "list") return CommandList(call);
  return subcommand == "help" ? ReplyHelp(call) : CommandGetKeys(call);
}

}  // namespace

std::map<std::string_view, std::vector<std::string>> CommandsByCategory() {
  std::map<std::string_view, std::vector<std::string>> names;
  const auto add = [&names](const CommandDescription& command) {
    for (const std::string_view category : CategoriesOf(command))
      names[category.substr(1)].push_back(command.name);
  };
  for (const CommandSpec& spec : BuiltinCommands().all()) {
    const CommandDescription command = Describe(spec);
    add(command);
    for (const SubcommandDoc& doc : command.subcommands) add(Describe(command, doc));
  }
  return names;
}

std::span<const CommandRow> IntrospectionCommands() {
  static constexpr CommandRow kCommands[] = {
      {{.name = "command", .arity = -1, .route = Route::kRead, .run = RunCommandCommand},
       {.syntax = "[subcommand [argument ...]]",
        .summary = "Describes the commands of the server.",
        .cost = "O(m) for m described commands"}},
  };
  return kCommands;
}

}  // namespace beachdb::service
