#include "daemon/startup/command_line.h"

#include <cstdlib>
#include <optional>
#include <utility>

#include <fmt/format.h>

#include "base/strings.h"
#include "base/try.h"
#include "protocol/resp_parser.h"
#include "protocol/words.h"
#include "service/directives/directive_table.h"
#include "service/errors.h"
#include "service/settings.h"

namespace beachdb::server {
namespace {

using service::InvalidArgument;
using CommandWords = std::span<const std::string_view>;

std::string_view TakeArgument(CommandWords& words) {
  return std::exchange(words, words.subspan(1)).front();
}

bool IsRedisProgram(std::string_view path) {
  const std::string_view name = path.substr(path.rfind('/') + 1);
  return name == "redis-server" || name == "valkey-server";
}

std::optional<Invocation::Action> ActionOf(std::string_view word) {
  using enum Invocation::Action;
  if (word == "--help" || word == "-h") return kHelp;
  if (word == "--man") return kMan;
  if (word == "--version" || word == "-v") return kVersion;
  if (word == "--check-config") return kCheckConfig;
  return word == "--hash-password" ? std::optional(kHashPassword) : std::nullopt;
}

// Takes the values of a directive as Redis does. They reach up to the next flag or a final "-".
// The first may look like a flag, as a password can, and only --save needs none.
void TakeDirectiveValues(CommandWords& words, Directive& flag) {
  while (!words.empty() && (words.size() > 1 || words.front() != "-")) {
    const bool is_needed = flag.values.empty() && flag.name != "save";
    if (!is_needed && (words.front().starts_with("--") || ActionOf(words.front()))) break;
    flag.values.emplace_back(TakeArgument(words));
  }
  if (flag.values.empty() && flag.name == "save") flag.values.emplace_back();
}

// Recognizes the command line that `--requirepass $UNSET --appendonly yes` expands to.
Status CheckForOmittedValue(const Directive& flag) {
  if (flag.values.size() < 2 || !flag.values.front().starts_with("--")) return OkStatus();
  const std::string name = flag.values.front().substr(2);
  if (service::FindDirective(name) == nullptr && !service::FindSetting(name).ok())
    return OkStatus();
  return InvalidArgument(fmt::format(
      "--{}: the value is missing before the next flag: is it in an unset variable? Set that "
      "variable, or remove this flag",
      flag.name));
}

// Takes one flag with its values. Its first argument is "--name", "--name=value" or "--name value".
Result<Directive> TakeFlag(CommandWords& words) {
  constexpr std::string_view kNameCharacters =
      "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_.";
  const std::string_view word = TakeArgument(words).substr(2);
  const std::string_view name = word.substr(0, word.find_first_not_of(kNameCharacters));
  const std::string_view rest = word.substr(name.size());
  const bool is_directive = service::FindDirective(name) != nullptr;
  const Result<const service::Setting*> option = service::FindSetting(name);
  if (!is_directive && !option.ok() && name != "config") return option.error();
  // The error omits the rest, which may hold a password.
  if (!rest.empty() && rest.find_first_of("= \t\r\n") != 0)
    return InvalidArgument(fmt::format("--{}: expected a plain space or '=' after the name", name));

  auto values = rest.starts_with('=') ? std::vector{std::string(rest.substr(1))}
                                      : protocol::SplitQuotedWords(rest);
  if (!values)
    return InvalidArgument(
        fmt::format("--{}: unbalanced quotes: pass the value as its own argument", name));
  Directive flag{protocol::Lower(name), std::move(*values), "--"};
  if (flag.values.empty() && (option.ok() || !is_directive)) {
    const bool has_value = !words.empty() && !words.front().starts_with("--");
    if (!has_value && !(option.ok() && (*option)->is_switch()))
      return InvalidArgument(fmt::format("--{} needs a value: is it in an unset variable?", name));
    flag.values.emplace_back(has_value ? TakeArgument(words) : "yes");
  }
  if (is_directive) TakeDirectiveValues(words, flag);
  if (is_directive) RETURN_IF_ERROR(CheckForOmittedValue(flag));
  if (flag.values.size() > 1 && flag.values.back().ends_with(".conf") && flag.name != "user" &&
      flag.name != "include")
    return InvalidArgument(fmt::format("--{}: a redis.conf must precede the flags", name));
  if (!is_directive && flag.values.size() > 1)
    return InvalidArgument(fmt::format("--{} takes one value", name));
  return flag;
}

Status AddRedisFile(Invocation& invocation, std::string_view word) {
  const bool is_first = invocation.flags.empty() && invocation.redis_files.empty();
  if (word != "-" && (!is_first || word.empty() || word.starts_with('-') ||
                      word.ends_with(".toml") || word.find(" --") != std::string_view::npos)) {
    // The rest of the argument may hold a password.
    return InvalidArgument(fmt::format(
        "expected an option such as --dir or --config, found '{}'; each flag is an argument of its "
        "own, and only a redis.conf may precede them (see beachd --help)",
        EscapeBytes(word.substr(0, word.find_first_of("= ")))));
  }
  invocation.redis_files.emplace_back(word);
  return OkStatus();
}

}  // namespace

Result<Invocation> ParseInvocation(std::span<const std::string_view> words,
                                   std::string_view program) {
  // An image whose entry point is beachd passes a whole command of Redis as arguments.
  if (!words.empty() && IsRedisProgram(words.front())) program = TakeArgument(words);
  Invocation invocation{.has_redis_name = IsRedisProgram(program),
                        .has_valkey_name = program.ends_with("valkey-server")};
  if (const char* file = std::getenv("BEACHD_CONFIG")) invocation.toml_file = file;
  while (!words.empty()) {
    if (const auto action = ActionOf(words.front())) {
      invocation.action = *action;
      TakeArgument(words);
    } else if (!words.front().starts_with("--")) {
      RETURN_IF_ERROR(AddRedisFile(invocation, TakeArgument(words)));
    } else {
      ASSIGN_OR_RETURN(Directive flag, TakeFlag(words));
      flag.has_own_meaning = !invocation.has_redis_name;
      if (flag.name == "config") {
        invocation.toml_file = flag.values.front();
      } else {
        invocation.flags.push_back(std::move(flag));
      }
    }
  }
  return invocation;
}

}  // namespace beachdb::server
