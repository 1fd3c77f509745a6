// Implements the commands that access bytes within a value. Changing any part of a value rewrites
// the whole value.
#include "commands/strings/substrings.h"

#include <algorithm>
#include <string>

#include "base/try.h"
#include "commands/table.h"
#include "service/errors.h"

namespace beachdb::service {
namespace {

// Stores a copy of `old` in which `bytes` replace the data at `offset`, and replies with its size.
// If `old` is shorter than `offset`, the gap is filled with zeros.
Status Overwrite(Call& call, const Value& old, std::uint64_t offset, std::string_view bytes) {
  ASSIGN_OR_RETURN(std::string* const changed, PaddedCopy(call, old, offset + bytes.size()));
  bytes.copy(changed->data() + offset, bytes.size());
  call.reply.Integer(std::ssize(*changed));
  return call.Put(call.args[1], {*changed, old.expires_at_ms});
}

Status StrLen(Call& call) {
  ASSIGN_OR_RETURN(const Value value, StringOrEmpty(call, 1));
  return call.ReplyInteger(std::ssize(value.bytes));
}

Status Append(Call& call) {
  ASSIGN_OR_RETURN(const Value value, StringOrEmpty(call, 1));
  RETURN_IF_ERROR(Overwrite(call, value, value.bytes.size(), call.args[2]));
  return call.Notify(kStringEvent, "append", call.args[1]);
}

Status GetRange(Call& call) {
  ASSIGN_OR_RETURN(const std::int64_t first, call.Integer(2));
  ASSIGN_OR_RETURN(const std::int64_t last, call.Integer(3));
  ASSIGN_OR_RETURN(const Value value, StringOrEmpty(call, 1));
  const IndexSpan span =
      AreCrossed(first, last) ? IndexSpan() : ClampIndexes(first, last, value.bytes.size());
  return call.ReplyValue(Value{value.bytes.substr(span.begin, span.end - span.begin)});
}

Status SetRange(Call& call) {
  ASSIGN_OR_RETURN(const std::int64_t offset, call.Integer(2));
  if (offset < 0) return InvalidArgument("offset is out of range");
  ASSIGN_OR_RETURN(const Value value, StringOrEmpty(call, 1));
  if (call.args[3].empty()) return call.ReplyInteger(std::ssize(value.bytes));
  RETURN_IF_ERROR(Overwrite(call, value, offset, call.args[3]));
  return call.Notify(kStringEvent, "setrange", call.args[1]);
}

}  // namespace

Result<Value> StringOrEmpty(Call& call, std::size_t i) {
  ASSIGN_OR_RETURN(const Found found, call.Get(i));
  return found.value_or(Value());
}

IndexSpan ClampIndexes(std::int64_t first, std::int64_t last, std::size_t size) {
  const auto length = static_cast<std::int64_t>(size);
  if (first < 0) first = std::max<std::int64_t>(first + length, 0);
  if (last < 0) last = std::max<std::int64_t>(last + length, 0);
  last = std::min(last, length - 1);
  if (first > last) return {};
  return {static_cast<std::size_t>(first), static_cast<std::size_t>(last) + 1};
}

Result<std::string*> PaddedCopy(Call& call, const Value& old, std::uint64_t size) {
  RETURN_IF_ERROR(call.CheckValueSize(size));
  size = std::max<std::uint64_t>(size, old.bytes.size());
  ASSIGN_OR_RETURN(std::string* const copy, call.NewBuffer(size));
  copy->resize(size);
  old.bytes.copy(copy->data(), old.bytes.size());
  return copy;
}

std::span<const CommandSpec> SubstringCommands() {
  using enum Route;
  static constexpr CommandSpec kCommands[] = {
      {"strlen", 2, kRead, kOneKey, StrLen, "key"},
      {"append", 3, kWrite, kOneKey, Append, "key value"},
      {"getrange", 4, kRead, kOneKey, GetRange, "key start end"},
      {"substr", 4, kRead, kOneKey, GetRange, "key start end"},
      {"setrange", 4, kWrite, kOneKey, SetRange, "key offset value"},
  };
  return kCommands;
}

}  // namespace beachdb::service
