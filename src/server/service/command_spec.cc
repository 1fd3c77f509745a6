#include "service/command_spec.h"

#include <algorithm>
#include <unordered_map>
#include <utility>
#include <vector>

#include "protocol/words.h"
#include "service/errors.h"

namespace beachdb::service {

CommandTable::CommandTable(std::vector<CommandSpec> commands) : commands_(std::move(commands)) {
  for (const CommandSpec& spec : commands_) by_name_[spec.name] = &spec;
}

const CommandSpec* CommandTable::Find(std::string_view name) const {
  constexpr std::size_t kLongerThanAny = 32;
  const auto found = by_name_.find(protocol::Lower(name.substr(0, kLongerThanAny)));
  return found == by_name_.end() ? nullptr : found->second;
}

bool FitsArity(int arity, Arguments args) {
  return arity > 0 ? std::cmp_equal(args.size(), arity)
                   : std::cmp_greater_equal(args.size(), -arity);
}

Status CommandSpec::CheckArity(Arguments args) const {
  return FitsArity(arity, args) ? OkStatus() : WrongArity(name);
}

std::size_t CommandSpec::KeysEnd(Arguments args) const {
  if (keys.first == 0) return 0;
  if (keys.last == KeySpec::kToTheEnd) return args.size();
  if (keys.last != KeySpec::kCounted) return std::min<std::size_t>(keys.last + 1, args.size());
  const std::int64_t count = protocol::ParseInteger(args[keys.first - 1]).value_or(0);
  const bool possible =
      count > 0 && std::cmp_less_equal(count, (args.size() - keys.first) / keys.step);
  return possible ? keys.first + count * keys.step : 0;
}

bool CommandSpec::LooksUp(Arguments args) const {
  if (!is(Special::kSet)) return !has(kBlind);
  return args.size() != 3 &&
         !(args.size() == 5 && (protocol::Is(args[3], "ex") || protocol::Is(args[3], "px")));
}

}  // namespace beachdb::service
