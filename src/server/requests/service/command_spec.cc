#include "service/command_spec.h"

#include <bit>
#include <cmath>
#include <utility>
#include <vector>

#include "protocol/words.h"
#include "service/command_docs.h"
#include "service/errors.h"

namespace beachdb::service {
namespace {

// Returns the index of the last `keyword` among the options of XREAD or XREADGROUP, or the number
// of arguments if there is none. The options end with STREAMS.
std::size_t FindStreamOption(Arguments args, std::string_view keyword) {
  std::size_t found = args.size();
  for (std::size_t i = 1; i < args.size();) {
    if (protocol::Is(args[i], keyword)) found = i;
    if (protocol::Is(args[i], "streams")) break;
    i += protocol::Is(args[i], "group") ? 3 : protocol::Is(args[i], "noack") ? 1 : 2;
  }
  return found;
}

}  // namespace

CommandTable::CommandTable(std::vector<CommandSpec> commands)
    : commands_(std::move(commands)), by_name_(std::bit_ceil(4 * commands_.size())) {
  for (CommandSpec& spec : commands_) {
    by_name_[SlotOf(spec.name)] = &spec;
    spec.has_subcommands = !SubcommandsOf(spec).empty();
    spec.is_plain = IsBatchable(spec.route) && spec.timeout != Timeout::kBlockOption &&
                    (spec.is(Special::kNone) || spec.is(Special::kSet) || spec.is(Special::kPing));
  }
}

std::size_t CommandTable::SlotOf(std::string_view name) const {
  constexpr std::size_t kLongerThanAny = 32;
  constexpr unsigned kLowercaseBit = 0x20;
  std::size_t hash = 0;
  for (const unsigned char c : name.substr(0, kLongerThanAny))
    hash = 31 * hash + (c | kLowercaseBit);
  const std::size_t mask = by_name_.size() - 1;
  std::size_t slot = hash & mask;
  while (by_name_[slot] != nullptr && !protocol::Is(name, by_name_[slot]->name))
    slot = (slot + 1) & mask;
  return slot;
}

const CommandSpec* CommandTable::Find(std::string_view name) const {
  return by_name_[SlotOf(name)];
}

Status CommandSpec::ArityError() const { return WrongArity(name); }

KeyIndexes CommandSpec::MovableKeysOf(Arguments args) const {
  KeyIndexes found{static_cast<std::size_t>(keys.first), 0, static_cast<std::size_t>(keys.step),
                   keys.has_destination};
  if (keys.last == KeySpec::kToTheEnd) {
    found.end = args.size();
  } else if (keys.last == KeySpec::kAllButLast) {
    found.end = args.size() - 1;
  } else if (keys.last == KeySpec::kAfterStreams) {
    found.first = FindStreamOption(args, "streams") + 1;
    if (found.first < args.size() && (args.size() - found.first) % 2 == 0)
      found.end = (found.first + args.size()) / 2;
  } else {
    const std::int64_t count = protocol::ParseInteger(args[found.first - 1]).value_or(0);
    if (count > 0 && std::cmp_less_equal(count, (args.size() - found.first) / found.step))
      found.end = found.first + static_cast<std::size_t>(count) * found.step;
  }
  return found;
}

Result<std::uint64_t> ParseTimeoutSeconds(std::string_view text) {
  const std::optional<long double> seconds = protocol::ParseFloat(text);
  if (!seconds) return InvalidArgument("timeout is not a float or out of range");
  const long double ms = std::ceil(*seconds * 1000);
  if (ms < 0) return InvalidArgument("timeout is negative");
  if (ms >= static_cast<long double>(INT64_MAX) / 2)
    return InvalidArgument("timeout is out of range");
  return static_cast<std::uint64_t>(ms);
}

std::optional<std::uint64_t> CommandSpec::WaitMs(Arguments args) const {
  if (timeout == Timeout::kNone) return std::nullopt;
  if (timeout == Timeout::kUnlimited) return 0;
  if (timeout != Timeout::kBlockOption) {
    const auto ms = ParseTimeoutSeconds(timeout == Timeout::kFirstArgument ? args[1] : args.back());
    return ms.ok() ? std::optional(*ms) : std::nullopt;
  }
  const std::size_t value = FindStreamOption(args, "block") + 1;
  const std::int64_t ms =
      value < args.size() ? protocol::ParseInteger(args[value]).value_or(-1) : -1;
  return ms >= 0 ? std::optional(static_cast<std::uint64_t>(ms)) : std::nullopt;
}

bool CommandSpec::SetLooksUp(Arguments args) {
  return args.size() != 3 &&
         !(args.size() == 5 && (protocol::Is(args[3], "ex") || protocol::Is(args[3], "px")));
}

}  // namespace beachdb::service
