// Implements the commands of lists.
#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "base/try.h"
#include "commands/collections.h"
#include "commands/option_parser.h"
#include "commands/table.h"
#include "service/call.h"
#include "service/errors.h"
#include "service/limits/write_limit.h"
#include "types/list/list.h"

namespace beachdb::service {
namespace {

// Returns the list under the key in argument i. It is empty if the key does not exist.
Result<types::List> OpenList(Call& call, std::size_t i) {
  ASSIGN_OR_RETURN(types::Collection && collection, call.Open(i, types::Type::kList));
  return types::List(std::move(collection));
}

// Saves a list that the command has changed, and publishes the keyspace event.
Status SaveList(Call& call, types::List& list, std::string_view event) {
  RETURN_IF_ERROR(list.Save());
  return NotifyChange(call, kListEvent, event, list.collection());
}

// Appends the elements of `range` to the reply, and to `jobs` unless that is null. It starts at the
// end `from`.
Status WriteElements(Call& call, const types::List& list, types::ListRange range,
                     types::ListEnd from, TakenJobs* jobs = nullptr) {
  return list.Visit(range, from, [&call, jobs](std::string_view element) -> Result<bool> {
    if (jobs != nullptr) jobs->Add(element);
    return !call.reply.Bytes(element).overflowed();
  });
}

// ---- pushes, pops and moves, including their blocking forms -------------------------------------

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

template <ListEnd kEnd, IfMissing kIfMissing>
Status Push(Call& call) {
  ASSIGN_OR_RETURN(types::List list, OpenList(call, 1));
  if (list.empty() && kIfMissing == IfMissing::kSkip) return call.ReplyInteger(0);
  RETURN_IF_ERROR(list.Push(kEnd, call.args.subspan(2)));
  call.reply.Integer(static_cast<std::int64_t>(list.size()));
  return SaveList(call, list, PushEvent(kEnd));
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
  RETURN_IF_ERROR(WriteElements(call, list, range, end, call.TakeJobs(list.collection(), end)));
  RETURN_IF_ERROR(list.Erase(range));
  return SaveList(call, list, PopEvent(end));
}

template <ListEnd kEnd>
Status Pop(Call& call) {
  if (call.args.size() > 3) return WrongArity(call.command.spec->name);
  std::optional<std::uint64_t> count;
  if (call.args.size() == 3) {
    ASSIGN_OR_RETURN(count, IntegerAtLeast(call, 2, 0, "value is out of range, must be positive"));
  }
  ASSIGN_OR_RETURN(types::List list, OpenList(call, 1));
  if (list.empty()) return Call::Replied(count ? call.reply.NullArray() : call.reply.Null());
  return PopIntoReply(call, list, kEnd, count);
}

// Pops from the first of the command's keys that exists, and replies with that key and the result.
Status PopFromFirstList(Call& call, ListEnd end, std::optional<std::uint64_t> count) {
  const KeyIndexes keys = call.command.spec->KeysOf(call.args);
  for (std::size_t i = keys.Front(); i != 0; i = keys.After(i)) {
    ASSIGN_OR_RETURN(types::Collection awaited, OpenAwaited(call, i, types::Type::kList));
    types::List list(std::move(awaited));
    if (list.empty()) continue;
    call.reply.Array(2).Bytes(ClientKey(call.args[i]));
    return PopIntoReply(call, list, end, count);
  }
  return IsBlocking(call) ? call.Block({.type = types::Type::kList, .memo = kHasWaited})
                          : Call::Replied(call.reply.NullArray());
}

template <ListEnd kEnd>
Status BlockingPop(Call& call) {
  RETURN_IF_ERROR(ParseTimeoutSeconds(call.args.back()));
  return PopFromFirstList(call, kEnd, std::nullopt);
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
  ASSIGN_OR_RETURN(types::Collection awaited, OpenAwaited(call, 1, types::Type::kList));
  types::List source(std::move(awaited));
  if (source.empty()) {
    if (!IsBlocking(call) || !call.may_block()) return Call::Replied(call.reply.Null());
    return call.Block({.type = types::Type::kList, .only_first_key = true, .memo = kHasWaited});
  }
  const types::ListRange range = source.Outermost(from, 1);
  ASSIGN_OR_RETURN(const std::string moved, source.Get(range.first));
  const std::string_view element = moved;
  call.reply.Bytes(element);
  if (call.args[1] == call.args[2]) return Rotate(call, source, from, to, element);

  if (TakenJobs* const jobs =
          MovesJobOfRq(call) ? call.TakeJobs(source.collection(), from) : nullptr)
    jobs->Add(element);
  ASSIGN_OR_RETURN(types::List destination, OpenList(call, 2));
  RETURN_IF_ERROR(destination.Push(to, {&element, 1}));
  RETURN_IF_ERROR(SaveList(call, destination, PushEvent(to)));
  RETURN_IF_ERROR(source.Erase(range));
  return SaveList(call, source, PopEvent(from));
}

// Runs LMPOP and BLMPOP.
Status LMPop(Call& call) {
  ASSIGN_OR_RETURN(const MultiPop pop, ParseMultiPop(call, "left", "right"));
  return PopFromFirstList(call, pop.from_front ? ListEnd::kLeft : ListEnd::kRight, pop.count);
}

// Runs LMOVE and BLMOVE.
Status LMove(Call& call) {
  ASSIGN_OR_RETURN(const ListEnd from, ParseEnd(call, 3));
  ASSIGN_OR_RETURN(const ListEnd to, ParseEnd(call, 4));
  return Move(call, from, to);
}

// Runs RPOPLPUSH and BRPOPLPUSH.
Status RPopLPush(Call& call) { return Move(call, ListEnd::kRight, ListEnd::kLeft); }

// ---- access by index ----------------------------------------------------------------------------

// A negative index counts from the right end, so -1 is the last element.
std::int64_t FromLeft(const types::List& list, std::int64_t index) {
  return index < 0 ? index + static_cast<std::int64_t>(list.size()) : index;
}

// Returns the index from the left, or nullopt if the list has no such element.
std::optional<std::uint64_t> ResolveIndex(const types::List& list, std::int64_t index) {
  const auto resolved = static_cast<std::uint64_t>(FromLeft(list, index));
  return resolved < list.size() ? std::optional(resolved) : std::nullopt;
}

// Returns the part of the list from `start` up to and including `stop`.
types::ListRange ResolveRange(const types::List& list, std::int64_t start, std::int64_t stop) {
  start = std::max<std::int64_t>(FromLeft(list, start), 0);
  stop = std::min(FromLeft(list, stop), FromLeft(list, -1));
  if (start > stop) return {};
  return {static_cast<std::uint64_t>(start), static_cast<std::uint64_t>(stop - start) + 1};
}

Status LLen(Call& call) {
  ASSIGN_OR_RETURN(const types::List list, OpenList(call, 1));
  return call.ReplyInteger(static_cast<std::int64_t>(list.size()));
}

Status LIndex(Call& call) {
  ASSIGN_OR_RETURN(const types::List list, OpenList(call, 1));
  if (list.empty()) return Call::Replied(call.reply.Null());
  ASSIGN_OR_RETURN(const std::int64_t given, call.Integer(2));
  const std::optional<std::uint64_t> index = ResolveIndex(list, given);
  if (!index) return Call::Replied(call.reply.Null());
  ASSIGN_OR_RETURN(const std::string element, list.Get(*index));
  return Call::Replied(call.reply.Bytes(element));
}

Status LSet(Call& call) {
  ASSIGN_OR_RETURN(types::List list, OpenList(call, 1));
  if (list.empty()) return InvalidArgument("no such key");
  ASSIGN_OR_RETURN(const std::int64_t given, call.Integer(2));
  const std::optional<std::uint64_t> index = ResolveIndex(list, given);
  if (!index) return InvalidArgument("index out of range");
  RETURN_IF_ERROR(list.Set(*index, call.args[3]));
  call.reply.Ok();
  return SaveList(call, list, "lset");
}

Status LRange(Call& call) {
  ASSIGN_OR_RETURN(const std::int64_t start, call.Integer(2));
  ASSIGN_OR_RETURN(const std::int64_t stop, call.Integer(3));
  ASSIGN_OR_RETURN(const types::List list, OpenList(call, 1));
  const types::ListRange range = ResolveRange(list, start, stop);
  call.reply.Array(range.count);
  return WriteElements(call, list, range, types::ListEnd::kLeft);
}

Status LTrim(Call& call) {
  ASSIGN_OR_RETURN(const std::int64_t start, call.Integer(2));
  ASSIGN_OR_RETURN(const std::int64_t stop, call.Integer(3));
  ASSIGN_OR_RETURN(types::List list, OpenList(call, 1));
  call.reply.Ok();
  if (list.empty()) return OkStatus();
  const types::ListRange kept = ResolveRange(list, start, stop);
  // Redis publishes the event even if the command deletes nothing.
  if (kept.count == list.size()) return call.Notify(kListEvent, "ltrim", call.args[1]);
  if (kept.first == 0 || kept.end() == list.size()) {
    const ListEnd end =
        start == 0 || (kept.first == 0 && kept.count > 0) ? ListEnd::kRight : ListEnd::kLeft;
    if (TakenJobs* const jobs = call.TakeJobs(list.collection(), end)) {
      RETURN_IF_ERROR(list.Visit(list.Outermost(end, list.size() - kept.count), end,
                                 [jobs](std::string_view element) { return jobs->Add(element); }));
    }
  }
  RETURN_IF_ERROR(list.Erase({kept.end(), list.size() - kept.end()}));
  RETURN_IF_ERROR(list.Erase({0, kept.first}));
  return SaveList(call, list, "ltrim");
}

// ---- searches by value --------------------------------------------------------------------------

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

}  // namespace

std::span<const CommandRow> ListCommands() {
  using enum Route;
  using enum Timeout;
  constexpr KeySpec kKeysBeforeTimeout{1, KeySpec::kAllButLast};
  constexpr Special kOrdinary = Special::kNone;
  constexpr const char* kPushCost = "O(m) for m added elements";
  constexpr const char* kPopCost = "O(m) for m returned elements";
  constexpr const char* kMultiPopCost = "O(k + m) for k keys and m returned elements";
  constexpr const char* kIndexCost = "O(1); O(log n) after many changes in the middle";
  static constexpr CommandRow kCommands[] = {
      {{.name = "lpush",
        .arity = -3,
        .route = kWrite,
        .keys = kOneKey,
        .run = Push<ListEnd::kLeft, IfMissing::kCreate>,
        .flags = kPushes},
       {.syntax = "key element [element ...]",
        .summary = "Adds elements at the left end of a list.",
        .cost = kPushCost,
        .flags = kFastWrite,
        .key_flags = kInsertsValue}},
      {{.name = "rpush",
        .arity = -3,
        .route = kWrite,
        .keys = kOneKey,
        .run = Push<ListEnd::kRight, IfMissing::kCreate>,
        .flags = kPushes},
       {.syntax = "key element [element ...]",
        .summary = "Adds elements at the right end of a list.",
        .cost = kPushCost,
        .flags = kFastWrite,
        .key_flags = kInsertsValue}},
      {{.name = "lpushx",
        .arity = -3,
        .route = kWrite,
        .keys = kOneKey,
        .run = Push<ListEnd::kLeft, IfMissing::kSkip>,
        .flags = kPushes},
       {.syntax = "key element [element ...]",
        .summary = "Adds elements at the left end of a list that exists.",
        .cost = kPushCost,
        .flags = kFastWrite,
        .key_flags = kInsertsValue}},
      {{.name = "rpushx",
        .arity = -3,
        .route = kWrite,
        .keys = kOneKey,
        .run = Push<ListEnd::kRight, IfMissing::kSkip>,
        .flags = kPushes},
       {.syntax = "key element [element ...]",
        .summary = "Adds elements at the right end of a list that exists.",
        .cost = kPushCost,
        .flags = kFastWrite,
        .key_flags = kInsertsValue}},
      {{.name = "lpop",
        .arity = -2,
        .route = kWrite,
        .keys = kOneKey,
        .run = Pop<ListEnd::kLeft>,
        .flags = kPops},
       {.syntax = "key [count]",
        .summary = "Removes and returns the leftmost elements of a list.",
        .cost = kPopCost,
        .flags = kFastWrite,
        .key_flags = kTakesValue}},
      {{.name = "rpop",
        .arity = -2,
        .route = kWrite,
        .keys = kOneKey,
        .run = Pop<ListEnd::kRight>,
        .flags = kPops},
       {.syntax = "key [count]",
        .summary = "Removes and returns the rightmost elements of a list.",
        .cost = kPopCost,
        .flags = kFastWrite,
        .key_flags = kTakesValue}},
      {{.name = "lmpop",
        .arity = -4,
        .route = kWrite,
        .keys = {2, KeySpec::kCounted},
        .run = LMPop,
        .flags = kPops},
       {.syntax = "numkeys key [key ...] LEFT|RIGHT [COUNT count]",
        .summary = "Pops elements from the first of several lists that exists.",
        .cost = kMultiPopCost,
        .flags = kDocWrites,
        .key_flags = kTakesValue}},
      {{.name = "lmove",
        .arity = 5,
        .route = kWrite,
        .keys = kTwoKeys,
        .run = LMove,
        .flags = kPops},
       {.syntax = "source destination LEFT|RIGHT LEFT|RIGHT",
        .summary = "Moves an element from an end of one list to an end of another.",
        .cost = "O(1)",
        .flags = kDocWrites,
        .key_flags = kTakesValue,
        .second_key_flags = kInsertsValue}},
      {{.name = "rpoplpush",
        .arity = 3,
        .route = kWrite,
        .keys = kTwoKeys,
        .run = RPopLPush,
        .flags = kPops},
       {.syntax = "source destination",
        .summary = "Works like LMOVE with RIGHT LEFT.",
        .cost = "O(1)",
        .flags = kDocWrites,
        .key_flags = kTakesValue,
        .second_key_flags = kInsertsValue}},
      {{.name = "blpop",
        .arity = -3,
        .route = kWrite,
        .keys = kKeysBeforeTimeout,
        .run = BlockingPop<ListEnd::kLeft>,
        .flags = kPops,
        .special = kOrdinary,
        .timeout = kLastArgument},
       {.syntax = "key [key ...] timeout",
        .summary = "Pops the leftmost element of one of several lists, or waits for one.",
        .cost = "O(k) for k keys",
        .flags = kDocWrites,
        .key_flags = kTakesValue}},
      {{.name = "brpop",
        .arity = -3,
        .route = kWrite,
        .keys = kKeysBeforeTimeout,
        .run = BlockingPop<ListEnd::kRight>,
        .flags = kPops,
        .special = kOrdinary,
        .timeout = kLastArgument},
       {.syntax = "key [key ...] timeout",
        .summary = "Pops the rightmost element of one of several lists, or waits for one.",
        .cost = "O(k) for k keys",
        .flags = kDocWrites,
        .key_flags = kTakesValue}},
      {{.name = "blmpop",
        .arity = -5,
        .route = kWrite,
        .keys = {3, KeySpec::kCounted},
        .run = LMPop,
        .flags = kPops,
        .special = kOrdinary,
        .timeout = kFirstArgument},
       {.syntax = "timeout numkeys key [key ...] LEFT|RIGHT [COUNT count]",
        .summary = "Works like LMPOP, but waits for an element.",
        .cost = kMultiPopCost,
        .flags = kDocWrites,
        .key_flags = kTakesValue}},
      {{.name = "blmove",
        .arity = 6,
        .route = kWrite,
        .keys = kTwoKeys,
        .run = LMove,
        .flags = kPops,
        .special = kOrdinary,
        .timeout = kLastArgument},
       {.syntax = "source destination LEFT|RIGHT LEFT|RIGHT timeout",
        .summary = "Works like LMOVE, but waits for an element.",
        .cost = "O(1)",
        .flags = kDocWrites,
        .key_flags = kTakesValue,
        .second_key_flags = kInsertsValue}},
      {{.name = "brpoplpush",
        .arity = 4,
        .route = kWrite,
        .keys = kTwoKeys,
        .run = RPopLPush,
        .flags = kPops,
        .special = kOrdinary,
        .timeout = kLastArgument},
       {.syntax = "source destination timeout",
        .summary = "Works like BLMOVE with RIGHT LEFT.",
        .cost = "O(1)",
        .flags = kDocWrites,
        .key_flags = kTakesValue,
        .second_key_flags = kInsertsValue}},
      {{.name = "llen", .arity = 2, .route = kRead, .keys = kOneKey, .run = LLen},
       {.syntax = "key",
        .summary = "Returns the number of elements of a list.",
        .cost = "O(1)",
        .flags = kFastRead,
        .key_flags = kInspectsKey}},
      {{.name = "lindex",
        .arity = 3,
        .route = kRead,
        .keys = kOneKey,
        .run = LIndex,
        .flags = kReadsBodies},
       {.syntax = "key index",
        .summary = "Returns the element at an index of a list.",
        .cost = kIndexCost,
        .flags = kDocReads,
        .key_flags = kReadsValue}},
      {{.name = "lset", .arity = 4, .route = kWrite, .keys = kOneKey, .run = LSet},
       {.syntax = "key index element",
        .summary = "Replaces the element at an index of a list.",
        .cost = kIndexCost,
        .flags = kDocWrites,
        .key_flags = kEditsValue}},
      {{.name = "lrange",
        .arity = 4,
        .route = kRead,
        .keys = kOneKey,
        .run = LRange,
        .flags = kReadsBodies},
       {.syntax = "key start stop",
        .summary = "Returns the elements in a range of indexes of a list.",
        .cost = kPopCost,
        .flags = kDocReads,
        .key_flags = kReadsValue}},
      {{.name = "ltrim",
        .arity = 4,
        .route = kWrite,
        .keys = kOneKey,
        .run = LTrim,
        .flags = kRemoves},
       {.syntax = "key start stop",
        .summary = "Deletes the elements outside a range of indexes of a list.",
        .cost = "O(1); at most O(m) for m deleted elements after changes in the middle",
        .flags = kDocWrites,
        .key_flags = kDeletesValue}},
      {{.name = "lrem",
        .arity = 4,
        .route = kWrite,
        .keys = kOneKey,
        .run = LRem,
        .flags = kRemoves},
       {.syntax = "key count element",
        .summary = "Deletes elements with a given value from a list.",
        .cost = "O(n) for n searched elements",
        .flags = kDocWrites,
        .key_flags = kDeletesValue}},
      {{.name = "linsert",
        .arity = 5,
        .route = kWrite,
        .keys = kOneKey,
        .run = LInsert,
        .flags = kPushes},
       {.syntax = "key BEFORE|AFTER pivot element",
        .summary = "Inserts an element next to another element of a list.",
        .cost = "O(n) for n elements before the pivot",
        .flags = kDocWrites,
        .key_flags = kInsertsValue}},
      {{.name = "lpos",
        .arity = -3,
        .route = kRead,
        .keys = kOneKey,
        .run = LPos,
        .flags = kReadsBodies},
       {.syntax = "key element [RANK rank] [COUNT count] [MAXLEN length]",
        .summary = "Returns the indexes of the elements with a given value in a list.",
        .cost = "O(n) for n searched elements",
        .flags = kDocReads,
        .key_flags = kReadsValue}},
  };
  return kCommands;
}

}  // namespace beachdb::service
