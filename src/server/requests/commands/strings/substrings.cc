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
  static constexpr CommandRow kCommands[] = {
      {{.name = "strlen", .arity = 2, .route = kRead, .keys = kOneKey, .run = StrLen},
       {.syntax = "key",
        .summary = "Returns the size of a value in bytes.",
        .cost = "O(1)",
        .flags = kFastRead,
        .key_flags = kInspectsKey}},
      {{.name = "append", .arity = 3, .route = kWrite, .keys = kOneKey, .run = Append},
       {.syntax = "key value",
        .summary = "Adds bytes to the end of a value.",
        .cost = kEditCost,
        .flags = kFastWrite,
        .key_flags = kInsertsValue}},
      {{.name = "getrange", .arity = 4, .route = kRead, .keys = kOneKey, .run = GetRange},
       {.syntax = "key start end",
        .summary = "Returns a range of the bytes of a value.",
        .cost = "O(r) for a range of r bytes",
        .flags = kDocReads,
        .key_flags = kReadsValue}},
      {{.name = "substr", .arity = 4, .route = kRead, .keys = kOneKey, .run = GetRange},
       {.syntax = "key start end",
        .summary = "Is an alias of GETRANGE.",
        .cost = "O(r) for a range of r bytes",
        .flags = kDocReads,
        .key_flags = kReadsValue}},
      {{.name = "setrange", .arity = 4, .route = kWrite, .keys = kOneKey, .run = SetRange},
       {.syntax = "key offset value",
        .summary = "Overwrites the bytes of a value, starting at an offset.",
        .cost = kEditCost,
        .flags = kDocWrites,
        .key_flags = kEditsValue}},
  };
  return kCommands;
}

}  // namespace beachdb::service
