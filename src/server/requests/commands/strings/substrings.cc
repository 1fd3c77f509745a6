// Implements the commands that access bytes within a value.
#include "commands/strings/substrings.h"

#include <algorithm>

#include "base/try.h"
#include "commands/strings/string_editor.h"
#include "commands/strings/string_reader.h"
#include "commands/table.h"
#include "service/errors.h"

namespace beachdb::service {
namespace {

// Stores `bytes` at `offset`, and replies with the new size. If the string is shorter than
// `offset`, the gap is filled with zeros.
Status Overwrite(Call& call, StringEditor& string, std::uint64_t offset, std::string_view bytes) {
  RETURN_IF_ERROR(string.Extend(offset + bytes.size()));
  RETURN_IF_ERROR(string.Write(offset, bytes));
  call.reply.Integer(static_cast<std::int64_t>(string.size()));
  return string.Save();
}

Status StrLen(Call& call) {
  ASSIGN_OR_RETURN(const Found value, call.Inspect(1));
  if (!value || !value->is_metadata)
    return call.ReplyInteger(value ? static_cast<std::int64_t>(value->size()) : 0);
  if (!types::IsChunkedString(RecordOf(call.args[1], *value))) return WrongType();
  ASSIGN_OR_RETURN(const types::String string, OpenString(call, call.args[1], value));
  return call.ReplyInteger(static_cast<std::int64_t>(string.size()));
}

Status Append(Call& call) {
  ASSIGN_OR_RETURN(StringEditor string, StringEditor::Open(call));
  RETURN_IF_ERROR(Overwrite(call, string, string.size(), call.args[2]));
  return call.Notify(kStringEvent, "append", call.args[1]);
}

Status GetRange(Call& call) {
  ASSIGN_OR_RETURN(const std::int64_t first, call.Integer(2));
  ASSIGN_OR_RETURN(const std::int64_t last, call.Integer(3));
  ASSIGN_OR_RETURN(const types::String string, OpenString(call, 1));
  const IndexSpan span =
      AreCrossed(first, last) ? IndexSpan() : ClampIndexes(first, last, string.size());
  StringReader reader(call);
  ASSIGN_OR_RETURN(const std::string_view bytes, reader.Read(string, span.begin, span.end));
  return call.ReplyValue(Value{bytes});
}

Status SetRange(Call& call) {
  ASSIGN_OR_RETURN(const std::int64_t offset, call.Integer(2));
  if (offset < 0) return InvalidArgument("offset is out of range");
  ASSIGN_OR_RETURN(StringEditor string, StringEditor::Open(call));
  if (call.args[3].empty()) return call.ReplyInteger(static_cast<std::int64_t>(string.size()));
  RETURN_IF_ERROR(Overwrite(call, string, offset, call.args[3]));
  return call.Notify(kStringEvent, "setrange", call.args[1]);
}

}  // namespace

IndexSpan ClampIndexes(std::int64_t first, std::int64_t last, std::size_t size) {
  const auto length = static_cast<std::int64_t>(size);
  if (first < 0) first = std::max<std::int64_t>(first + length, 0);
  if (last < 0) last = std::max<std::int64_t>(last + length, 0);
  last = std::min(last, length - 1);
  if (first > last) return {};
  return {static_cast<std::size_t>(first), static_cast<std::size_t>(last) + 1};
}

std::span<const CommandRow> SubstringCommands() {
  using enum Route;
  constexpr const char* kEditCost =
      "O(c) for c new bytes; the first change of a whole value of b bytes is O(b)";
  // clang-format off
  static constexpr CommandRow kCommands[] = {
      {{"strlen", 2, kRead, kOneKey, StrLen, "key"}, {"string", kFastRead, "Returns the size of a value in bytes.", "O(1)", kInspectsKey}},
      {{"append", 3, kWrite, kOneKey, Append, "key value"}, {"string", kFastWrite, "Adds bytes to the end of a value.", kEditCost, kInsertsValue}},
      {{"getrange", 4, kRead, kOneKey, GetRange, "key start end"}, {"string", kDocReads, "Returns a range of the bytes of a value.", "O(r) for a range of r bytes", kReadsValue}},
      {{"substr", 4, kRead, kOneKey, GetRange, "key start end"}, {"string", kDocReads, "Is an alias of GETRANGE.", "O(r) for a range of r bytes", kReadsValue}},
      {{"setrange", 4, kWrite, kOneKey, SetRange, "key offset value"}, {"string", kDocWrites, "Overwrites the bytes of a value, starting at an offset.", kEditCost, kEditsValue}},
  };
  // clang-format on
  return kCommands;
}

}  // namespace beachdb::service
