#include "tools/live_copy/event_setting.h"

#include <algorithm>

#include <fmt/format.h>

#include "base/strings.h"
#include "base/try.h"
#include "tools/cli/exit_code.h"

namespace beachdb::tools {
namespace {

constexpr std::string_view kEventsOption = "notify-keyspace-events";

bool HasLetter(std::string_view setting, char letter) {
  return setting.find(letter) != std::string_view::npos;
}

bool HasClasses(std::string_view setting, std::string_view classes) {
  if (HasLetter(setting, 'A')) return true;
  // Some services do not offer the class of modules, d.
  const std::string_view needed = classes == kEventsOfWritesAndExpiry ? "g$lshzxet" : classes;
  return std::ranges::all_of(needed, [&](char c) { return c == 'd' || HasLetter(setting, c); });
}

}  // namespace

Result<std::string> EnableEvents(RedisConnection& node, std::string_view classes,
                                 const std::function<Status(const std::string&)>& remember) {
  const Result<Answer> read = node.Ask({"CONFIG", "GET", kEventsOption});
  if (!read.ok() && read.error().code() != Code::kInvalidArgument) return read.error();
  if (!read.ok() || read->items.size() != 2) {
    Say("beach", fmt::format("note: {} does not show its {}: make sure that it includes EA, or "
                             "--finish must copy all changes while the writers are stopped",
                             node.name(), kEventsOption));
    return std::string("__key*@*__:*");
  }
  const std::string earlier = read->items[1].bytes.value_or("");
  const bool is_by_key = HasLetter(earlier, 'K') && !HasLetter(earlier, 'E');
  const std::string pattern = is_by_key ? "__keyspace@*__:*" : "__keyevent@*__:*";
  const bool is_on = is_by_key || HasLetter(earlier, 'E');
  if (is_on && HasClasses(earlier, classes)) return pattern;
  const std::string wanted = fmt::format("{}{}{}", earlier, is_on ? "" : "E", classes);
  RETURN_IF_ERROR(remember(earlier));
  const Result<Answer> set = node.Ask({"CONFIG", "SET", kEventsOption, wanted});
  if (set.ok()) {
    Say("beach",
        fmt::format("note: {} of {} is '{}' instead of '{}' until this command ends", kEventsOption,
                    node.name(), EscapeBytes(wanted), EscapeBytes(earlier)));
    return pattern;
  }
  if (set.error().code() != Code::kInvalidArgument) return set.error();
  return Error(Code::kInvalidArgument,
               fmt::format("{}; a live copy needs keyspace events, so set {} to '{}' in the "
                           "configuration of the server or in your provider's console",
                           set.error().message(), kEventsOption, EscapeBytes(wanted)));
}

Status RestoreEvents(RedisConnection& node, std::string_view earlier) {
  // A node that has refused the change would refuse this one too.
  ASSIGN_OR_RETURN(const Answer read, node.Ask({"CONFIG", "GET", kEventsOption}));
  if (read.items.size() == 2 && read.items[1].bytes == earlier) return OkStatus();
  RETURN_IF_ERROR(node.Ask({"CONFIG", "SET", kEventsOption, earlier}));
  return OkStatus();
}

}  // namespace beachdb::tools
