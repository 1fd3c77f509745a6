#include "commands/scripts/request_rights.h"

#include <algorithm>
#include <cstddef>
#include <string>
#include <string_view>

#include "base/try.h"
#include "commands/lists/sort_options.h"
#include "protocol/batch_steps.h"
#include "protocol/words.h"
#include "search/schema.h"
#include "service/auth/login.h"
#include "service/command_docs.h"
#include "service/notify/client_tracking.h"
#include "service/request_keys.h"

namespace beachdb::service {
namespace {

bool MayReadAll(const User& user, Arguments names) {
  return std::ranges::all_of(names,
                             [&](std::string_view name) { return user.May(Right::kRead, name); });
}

bool MaySubscribe(const User& user, const CommandSpec& spec, Arguments args) {
  return std::ranges::all_of(args.subspan(1), [&](std::string_view name) {
    if (spec.name == "psubscribe") return user.May(Right::kRead, protocol::GlobPrefix(name));
    return (spec.name == "subscribe" && name == kInvalidationChannel) ||
           user.May(Right::kRead, name);
  });
}

// A pattern may name any key that starts with the part before its '*'.
bool MaySort(const User& user, const CommandSpec& spec, Arguments args) {
  const Result<SortOptions> options = ParseSortOptions(spec.name, args);
  if (!options.ok()) return true;  // The request fails, but not for its rights.
  const auto may_read = [&](std::string_view pattern) {
    const std::size_t star = pattern.find('*');
    return star == std::string_view::npos || user.May(Right::kRead, pattern.substr(0, star));
  };
  return may_read(options->by.value_or("")) && std::ranges::all_of(options->gets, may_read);
}

// The arguments are "from to", followed by options. Without them, the range has all keys.
bool MayUseRange(const User& user, Right right, Arguments args) {
  KeyRange range;
  if (args.size() > 2) range = {std::string(args[1]), std::string(args[2])};
  for (std::size_t i = 3; i + 1 < args.size(); ++i) {
    if (protocol::Is(args[i], "prefix")) range.NarrowTo(KeyRange::OfPrefix(args[++i]));
  }
  return user.Check(right, range).ok();
}

bool MayWriteBatch(const User& user, std::string_view batch) {
  using enum protocol::BatchStep::What;
  const auto check = [&](const protocol::BatchStep& step) -> Status {
    if (step.what == kDeleteRange) RETURN_IF_ERROR(user.CheckRule("beach.delrange"));
    if (step.what == kDeleteRange)
      return user.Check(Right::kWrite, KeyRange{std::string(step.key), std::string(step.value)});
    return user.Check(step.what >= kPut ? Right::kWrite : Right::kRead, step.key);
  };
  return protocol::VisitBatch(batch, check).ok();
}

bool MayCreateIndex(const User& user, Arguments args) {
  const Result<search::Schema> schema = search::Schema::Parse(args.subspan(2));
  return !schema.ok() || std::ranges::all_of(schema->prefixes, [&](std::string_view prefix) {
    return user.Check(Right::kWrite, KeyRange::OfPrefix(prefix)).ok();
  });
}

// Checks the channels, ranges, patterns and batches that the command table does not describe.
bool MayUseOtherArguments(const User& user, const CommandSpec& spec, Arguments args) {
  const std::string_view name = spec.name;
  if (name == "publish" || name == "spublish") return user.MayUseChannel(Right::kWrite, args[1]);
  if (name == "subscribe" || name == "psubscribe" || name == "ssubscribe")
    return user.rules || MaySubscribe(user, spec, args);
  if (name == "pubsub")
    return user.rules || !protocol::Lower(args[1]).ends_with("numsub") ||
           MayReadAll(user, args.subspan(2));
  if (name == "flushall" || name == "flushdb") return user.Check(Right::kWrite, KeyRange()).ok();
  if (name == "sort" || name == "sort_ro") return MaySort(user, spec, args);
  if (name == "beach.range" || name == "beach.count" || name == "beach.open")
    return MayUseRange(user, Right::kRead, args);
  if (name == "beach.delrange") return MayUseRange(user, Right::kWrite, args);
  if (name == "beach.write") return MayWriteBatch(user, args[1]);
  return name != "ft.create" || MayCreateIndex(user, args);
}

}  // namespace

bool MayRunRequest(const User& user, const CommandSpec& spec, Arguments args) {
  if (!CheckRules(&user, spec, args, KeyForm::kAsSent).ok()) return false;
  if (user.admin) return true;
  if (!CheckCommandRight(&user, spec).ok()) return false;
  const SubcommandDoc* const subcommand = args.size() > 1 ? FindSubcommand(spec, args[1]) : nullptr;
  if (subcommand != nullptr && (subcommand->flags & kDocAdmin) != 0 && !user.rules) return false;
  bool may_use_keys = true;
  VisitRequestKeys(spec, args, KeyForm::kAsSent, [&](std::size_t i, std::string_view key) {
    may_use_keys = may_use_keys && CheckKeyRight(user, spec, i, key).ok();
  });
  return may_use_keys && MayUseOtherArguments(user, spec, args);
}

}  // namespace beachdb::service
