// Implements the list commands that address elements by index. A negative index counts from the
// right end, so -1 is the last element.
#include <algorithm>
#include <optional>
#include <string>

#include "base/try.h"
#include "commands/lists/list_commands.h"
#include "service/errors.h"

namespace beachdb::service::lists {
namespace {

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

}  // namespace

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
  RETURN_IF_ERROR(list.Erase({kept.end(), list.size() - kept.end()}));
  RETURN_IF_ERROR(list.Erase({0, kept.first}));
  return SaveList(call, list, "ltrim");
}

}  // namespace beachdb::service::lists
