// Implements the commands that work at the ends of lists: pushes, pops and moves, including their
// blocking forms.
#include <optional>
#include <string>

#include "base/try.h"
#include "commands/collections.h"
#include "commands/lists/list_commands.h"
#include "commands/option_parser.h"
#include "service/errors.h"
#include "service/limits/write_limit.h"

namespace beachdb::service::lists {
namespace {

using types::ListEnd;

std::string_view PushEvent(ListEnd end) { return end == ListEnd::kLeft ? "lpush" : "rpush"; }
std::string_view PopEvent(ListEnd end) { return end == ListEnd::kLeft ? "lpop" : "rpop"; }

bool IsBlocking(const Call& call) { return call.command.spec->timeout != Timeout::kNone; }

Result<ListEnd> ParseEnd(const Call& call, std::size_t i) {
  if (call.Is(i, "left")) return ListEnd::kLeft;
  if (call.Is(i, "right")) return ListEnd::kRight;
  return SyntaxError();
}

enum class IfMissing : std::uint8_t { kCreate, kSkip };

Status Push(Call& call, ListEnd end, IfMissing if_missing) {
  ASSIGN_OR_RETURN(types::List list, OpenList(call, 1));
  if (list.empty() && if_missing == IfMissing::kSkip) return call.ReplyInteger(0);
  RETURN_IF_ERROR(list.Push(end, call.args.subspan(2)));
  call.reply.Integer(static_cast<std::int64_t>(list.size()));
  return SaveList(call, list, PushEvent(end));
}

// Pops `count` elements into an array of the reply. Without a count, it pops one element and
// writes no array. REQUIRES: the list is not empty.
Status PopIntoReply(Call& call, types::List& list, ListEnd end,
                    std::optional<std::uint64_t> count) {
  const types::ListRange range = list.Outermost(end, count.value_or(1));
  if (count) call.reply.Array(range.count);
  if (range.count == 0) return OkStatus();
  if (count && list.collection().has_body())
    RETURN_IF_ERROR(CheckCost(call, {.reads = range.count}));
  RETURN_IF_ERROR(WriteElements(call, list, range, end));
  RETURN_IF_ERROR(list.Erase(range));
  return SaveList(call, list, PopEvent(end));
}

Status Pop(Call& call, ListEnd end) {
  if (call.args.size() > 3) return WrongArity(call.command.spec->name);
  std::optional<std::uint64_t> count;
  if (call.args.size() == 3) {
    ASSIGN_OR_RETURN(count, IntegerAtLeast(call, 2, 0, "value is out of range, must be positive"));
  }
  ASSIGN_OR_RETURN(types::List list, OpenList(call, 1));
  if (list.empty()) return Call::Replied(count ? call.reply.NullArray() : call.reply.Null());
  return PopIntoReply(call, list, end, count);
}

// Pops from the first of the command's keys that exists, and replies with that key and the result.
Status PopFromFirstList(Call& call, ListEnd end, std::optional<std::uint64_t> count) {
  const KeyIndexes keys = call.command.spec->KeysOf(call.args);
  for (std::size_t i = keys.Front(); i != 0; i = keys.After(i)) {
    ASSIGN_OR_RETURN(types::List list, OpenList(call, i));
    if (list.empty()) continue;
    call.reply.Array(2).Bytes(ClientKey(call.args[i]));
    return PopIntoReply(call, list, end, count);
  }
  return IsBlocking(call) ? call.Block({types::Type::kList})
                          : Call::Replied(call.reply.NullArray());
}

Status BlockingPop(Call& call, ListEnd end) {
  RETURN_IF_ERROR(ParseTimeoutSeconds(call.args.back()));
  return PopFromFirstList(call, end, std::nullopt);
}

// Moves an element from one end of a list to an end of the same list.
Status Rotate(Call& call, types::List& list, ListEnd from, ListEnd to, std::string_view element) {
  // A list of one element must not be emptied, because it would lose its TTL.
  if (from != to && list.size() > 1) {
    RETURN_IF_ERROR(list.Erase(list.Outermost(from, 1)));
    RETURN_IF_ERROR(list.Push(to, {&element, 1}));
  }
  RETURN_IF_ERROR(SaveList(call, list, PushEvent(to)));
  return call.Notify(kListEvent, PopEvent(from), call.args[1]);
}

Status Move(Call& call, ListEnd from, ListEnd to) {
  if (IsBlocking(call)) RETURN_IF_ERROR(ParseTimeoutSeconds(call.args.back()));
  ASSIGN_OR_RETURN(types::List source, OpenList(call, 1));
  if (source.empty()) {
    if (!IsBlocking(call) || !call.may_block()) return Call::Replied(call.reply.Null());
    return call.Block({.type = types::Type::kList, .only_first_key = true});
  }
  const types::ListRange range = source.Outermost(from, 1);
  ASSIGN_OR_RETURN(const std::string moved, source.Get(range.first));
  const std::string_view element = moved;
  call.reply.Bytes(element);
  if (call.args[1] == call.args[2]) return Rotate(call, source, from, to, element);

  ASSIGN_OR_RETURN(types::List destination, OpenList(call, 2));
  RETURN_IF_ERROR(destination.Push(to, {&element, 1}));
  RETURN_IF_ERROR(SaveList(call, destination, PushEvent(to)));
  RETURN_IF_ERROR(source.Erase(range));
  return SaveList(call, source, PopEvent(from));
}

}  // namespace

Status LPush(Call& call) { return Push(call, ListEnd::kLeft, IfMissing::kCreate); }
Status RPush(Call& call) { return Push(call, ListEnd::kRight, IfMissing::kCreate); }
Status LPushX(Call& call) { return Push(call, ListEnd::kLeft, IfMissing::kSkip); }
Status RPushX(Call& call) { return Push(call, ListEnd::kRight, IfMissing::kSkip); }
Status LPop(Call& call) { return Pop(call, ListEnd::kLeft); }
Status RPop(Call& call) { return Pop(call, ListEnd::kRight); }
Status BLPop(Call& call) { return BlockingPop(call, ListEnd::kLeft); }
Status BRPop(Call& call) { return BlockingPop(call, ListEnd::kRight); }

Status LMPop(Call& call) {
  ASSIGN_OR_RETURN(const MultiPop pop, ParseMultiPop(call, "left", "right"));
  return PopFromFirstList(call, pop.from_front ? ListEnd::kLeft : ListEnd::kRight, pop.count);
}

Status LMove(Call& call) {
  ASSIGN_OR_RETURN(const ListEnd from, ParseEnd(call, 3));
  ASSIGN_OR_RETURN(const ListEnd to, ParseEnd(call, 4));
  return Move(call, from, to);
}

Status RPopLPush(Call& call) { return Move(call, ListEnd::kRight, ListEnd::kLeft); }

}  // namespace beachdb::service::lists
