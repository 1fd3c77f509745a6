#include "commands/collections.h"

#include <algorithm>
#include <array>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "base/try.h"
#include "commands/option_parser.h"
#include "service/errors.h"
#include "types/member_records.h"

namespace beachdb::service {

Status NotifyChange(Call& call, EventClass event_class, std::string_view event,
                    const types::Collection& collection) {
  RETURN_IF_ERROR(call.Notify(event_class, event, collection.name()));
  return collection.is_stored() ? OkStatus() : call.Notify(kGenericEvent, "del", collection.name());
}

void PrefetchFromArgument(Call& call, const types::Collection& collection, std::size_t i,
                          MemberArguments members) {
  std::size_t& prefetched = call.prefetched_members();
  if (!collection.has_body() || (prefetched > 0 && --prefetched > 0)) return;
  std::array<std::string_view, types::Records::kPrefetchMax> names;
  const std::vector<Command>& commands = call.pipeline.commands();
  // The commands of a script are not in the pipeline.
  std::size_t next = &call.command == &commands[call.index()] ? call.index() + 1 : commands.size();
  for (Arguments args = call.args;; i = members.first) {
    for (; i < std::min(args.size(), members.end) && prefetched < names.size(); i += members.step)
      names[prefetched++] = args[i];
    if (prefetched == names.size() || next == commands.size()) break;
    const Command& later = commands[next++];
    args = call.pipeline.ArgsOf(later);
    if (later.spec != call.command.spec || args.size() != call.args.size() ||
        !EqualBytes(args[1], call.args[1]))
      break;
  }
  if (prefetched > 1) types::PrefetchMembers(collection, {names.data(), prefetched});
}

Result<std::uint64_t> IntegerAtLeast(const Call& call, std::size_t i, std::int64_t min,
                                     const char* message) {
  const std::optional<std::int64_t> number = protocol::ParseInteger(call.args[i]);
  if (!number || *number < min) return InvalidArgument(message);
  return static_cast<std::uint64_t>(*number);
}

Result<std::int64_t> ParseSignedCount(const Call& call, std::size_t i) {
  ASSIGN_OR_RETURN(const std::int64_t count, call.Integer(i));
  if (count != INT64_MIN) return count;
  return InvalidArgument(
      "value is out of range, value must between -9223372036854775807 and 9223372036854775807");
}

Result<MultiPop> ParseMultiPop(const Call& call, std::string_view front, std::string_view back) {
  const bool is_blocking = call.command.spec->timeout != Timeout::kNone;
  const std::size_t first_key = is_blocking ? 3 : 2;
  ASSIGN_OR_RETURN(const std::uint64_t keys,
                   IntegerAtLeast(call, first_key - 1, 1, "numkeys should be greater than 0"));
  if (keys >= call.args.size() - first_key) return SyntaxError();
  OptionParser options(call.args, first_key + keys);
  MultiPop pop{.from_front = options.TakeFlag(front)};
  if (!pop.from_front && !options.TakeFlag(back)) return SyntaxError();
  if (options.TakeValue("count")) {
    ASSIGN_OR_RETURN(pop.count,
                     IntegerAtLeast(call, options.index(), 1, "count should be greater than 0"));
  }
  if (!options.done()) return SyntaxError();
  if (is_blocking) RETURN_IF_ERROR(ParseTimeoutSeconds(call.args[1]));
  return pop;
}

Result<types::Collection> OpenAwaited(Call& call, std::size_t i, types::Type type) {
  ASSIGN_OR_RETURN(Found value, call.Inspect(i));
  if (value && !call.wait_memo().empty() &&
      !(value->is_metadata && types::TypeOfMetadata(value->bytes) == type))
    value.reset();
  return call.Open(call.args[i], value, type);
}

Result<MemberScanOptions> ParseMemberScanOptions(const Call& call,
                                                 std::string_view names_only_flag) {
  MemberScanOptions parsed;
  for (OptionParser options(call.args, 3); !options.done();) {
    if (options.TakeValue("match")) {
      parsed.pattern = options.value();
    } else if (options.TakeValue("count")) {
      ASSIGN_OR_RETURN(const std::int64_t count, call.Integer(options.index()));
      if (count < 1) return SyntaxError();
      parsed.count = static_cast<std::uint64_t>(count);
    } else if (!names_only_flag.empty() && options.TakeFlag(names_only_flag)) {
      parsed.names_only = true;
    } else {
      return SyntaxError();
    }
  }
  return parsed;
}

Result<bool> MatchesPattern(Call& call, std::string_view pattern, std::string_view name) {
  constexpr std::uint64_t kStepsPerCheck = 4096;
  for (protocol::GlobMatcher matcher(pattern, name);;) {
    std::uint64_t steps = 0;
    const std::optional<bool> matches = matcher.Advance(steps, kStepsPerCheck);
    RETURN_IF_ERROR(call.Spend(steps * kGlobStepWork));
    if (matches) return *matches;
  }
}

Status FinishScanReply(Call& call, std::size_t mark, std::size_t count, std::uint64_t cursor) {
  const std::size_t end = call.reply.mark();
  call.reply.Array(2).Bytes(std::to_string(cursor)).Array(count);
  call.reply.MoveBefore(mark, end);
  return OkStatus();
}

}  // namespace beachdb::service
