#include "service/verb.h"

#include <algorithm>
#include <unordered_map>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "protocol/words.h"

namespace beachdb::service {

VerbTable::VerbTable(std::vector<Verb> verbs) : verbs_(std::move(verbs)) {
  for (const Verb& verb : verbs_) by_name_[verb.name] = &verb;
}

const Verb* VerbTable::Find(std::string_view name) const {
  constexpr std::size_t kLongerThanAny = 32;
  const auto found = by_name_.find(protocol::Lower(name.substr(0, kLongerThanAny)));
  return found == by_name_.end() ? nullptr : found->second;
}

Error WrongArity(std::string_view verb) {
  return Wrong(fmt::format("wrong number of arguments for '{}' command", verb));
}

bool FitsArity(int arity, Arguments args) {
  return arity > 0 ? std::cmp_equal(args.size(), arity)
                   : std::cmp_greater_equal(args.size(), -arity);
}

Status Verb::CheckArity(Arguments args) const {
  return FitsArity(arity, args) ? OkStatus() : WrongArity(name);
}

std::size_t Verb::KeysEnd(Arguments args) const {
  if (keys.first == 0) return 0;
  if (keys.last == KeySpec::kToTheEnd) return args.size();
  if (keys.last != KeySpec::kCounted) return std::min<std::size_t>(keys.last + 1, args.size());
  const std::int64_t count = protocol::ParseInteger(args[keys.first - 1]).value_or(0);
  const bool possible =
      count > 0 && std::cmp_less_equal(count, (args.size() - keys.first) / keys.step);
  return possible ? keys.first + count * keys.step : 0;
}

bool Verb::LooksUp(Arguments args) const {
  if (name != "set") return !has(kBlind);
  return args.size() != 3 &&
         !(args.size() == 5 && (protocol::Is(args[3], "ex") || protocol::Is(args[3], "px")));
}

}  // namespace beachdb::service
