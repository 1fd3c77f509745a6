// Implements the list commands that search for an element by its value.
#include <algorithm>
#include <optional>

#include "base/try.h"
#include "commands/collections.h"
#include "commands/lists/list_commands.h"
#include "commands/option_parser.h"
#include "service/errors.h"
#include "service/limits/write_limit.h"

namespace beachdb::service::lists {
namespace {

// A signed count selects the end at which a search starts, and its magnitude counts the matches.
types::ListEnd StartOf(std::int64_t count) {
  return count < 0 ? types::ListEnd::kRight : types::ListEnd::kLeft;
}
std::uint64_t MagnitudeOf(std::int64_t count) {
  return static_cast<std::uint64_t>(count < 0 ? -count : count);
}
std::uint64_t UnlimitedIfZero(std::uint64_t limit) { return limit == 0 ? UINT64_MAX : limit; }

struct PositionOptions {
  std::int64_t rank = 1;
  std::optional<std::uint64_t> count;
  std::uint64_t max_length = 0;
};

Result<PositionOptions> ParsePositionOptions(const Call& call) {
  PositionOptions parsed;
  for (OptionParser options(call.args, 3); !options.done();) {
    if (options.TakeValue("rank")) {
      ASSIGN_OR_RETURN(parsed.rank, ParseSignedCount(call, options.index()));
      if (parsed.rank == 0) {
        return InvalidArgument(
            "RANK can't be zero: use 1 to start from the first match, 2 from the second ... or use "
            "negative to start from the end of the list");
      }
    } else if (options.TakeValue("count")) {
      ASSIGN_OR_RETURN(parsed.count,
                       IntegerAtLeast(call, options.index(), 0, "COUNT can't be negative"));
    } else if (options.TakeValue("maxlen")) {
      ASSIGN_OR_RETURN(parsed.max_length,
                       IntegerAtLeast(call, options.index(), 0, "MAXLEN can't be negative"));
    } else {
      return SyntaxError();
    }
  }
  return parsed;
}

}  // namespace

Status LRem(Call& call) {
  ASSIGN_OR_RETURN(const std::int64_t count, ParseSignedCount(call, 2));
  ASSIGN_OR_RETURN(types::List list, OpenList(call, 1));
  if (list.collection().has_body()) {
    const std::uint64_t reads = std::min(list.size(), UnlimitedIfZero(MagnitudeOf(count)));
    RETURN_IF_ERROR(CheckCost(call, {.reads = reads}));
  }
  ASSIGN_OR_RETURN(const std::uint64_t removed,
                   list.Remove(call.args[3], UnlimitedIfZero(MagnitudeOf(count)), StartOf(count)));
  call.reply.Integer(static_cast<std::int64_t>(removed));
  return removed == 0 ? OkStatus() : SaveList(call, list, "lrem");
}

Status LInsert(Call& call) {
  const bool after = call.Is(2, "after");
  if (!after && !call.Is(2, "before")) return SyntaxError();
  ASSIGN_OR_RETURN(types::List list, OpenList(call, 1));
  if (list.empty()) return call.ReplyInteger(0);
  ASSIGN_OR_RETURN(const std::optional<std::uint64_t> pivot, list.Find(call.args[3]));
  if (!pivot) return call.ReplyInteger(-1);
  RETURN_IF_ERROR(list.Insert(*pivot + (after ? 1 : 0), call.args[4]));
  call.reply.Integer(static_cast<std::int64_t>(list.size()));
  return SaveList(call, list, "linsert");
}

Status LPos(Call& call) {
  ASSIGN_OR_RETURN(const PositionOptions options, ParsePositionOptions(call));
  ASSIGN_OR_RETURN(const types::List list, OpenList(call, 1));
  const types::ListEnd from = StartOf(options.rank);
  const std::uint64_t wanted = UnlimitedIfZero(options.count.value_or(1));
  const std::size_t mark = call.reply.mark();
  std::uint64_t visited = 0;
  std::uint64_t matches = 0;
  std::uint64_t reported = 0;
  RETURN_IF_ERROR(
      list.Visit(list.Outermost(from, UnlimitedIfZero(options.max_length)), from,
                 [&](std::string_view element) -> Result<bool> {
                   ++visited;
                   if (element != call.args[2] || ++matches < MagnitudeOf(options.rank))
                     return true;
                   call.reply.Integer(static_cast<std::int64_t>(
                       from == types::ListEnd::kLeft ? visited - 1 : list.size() - visited));
                   return ++reported < wanted && !call.reply.overflowed();
                 }));
  if (options.count) {
    call.reply.EncloseSince(mark, reported);
  } else if (reported == 0) {
    call.reply.Null();
  }
  return OkStatus();
}

}  // namespace beachdb::service::lists
