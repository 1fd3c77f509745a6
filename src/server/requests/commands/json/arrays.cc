// Implements the JSON commands for arrays. A negative index counts from the end of its array.
#include <algorithm>
#include <optional>
#include <string>

#include "base/try.h"
#include "commands/json/handlers.h"
#include "commands/json/target.h"
#include "json/compare.h"
#include "service/errors.h"

namespace beachdb::service {
namespace {

// Returns the element at this position. CountJsonItems has counted the work of such a pass.
// REQUIRES: the element exists.
std::string_view JsonElementAt(std::string_view array, std::int64_t position) {
  json::Items items(array);
  for (; position > 0; --position) ++items;
  return (*items).value;
}

// Returns the position of the element that is nearest to the index, or 0 if the array is empty.
std::int64_t NearestJsonPosition(std::int64_t index, std::int64_t size) {
  return std::max<std::int64_t>(index < 0 ? index + size : std::min(index, size - 1), 0);
}

Result<std::int64_t> OptionalJsonIndex(const Call& call, std::size_t i, std::int64_t otherwise) {
  return i < call.args.size() ? call.Integer(i) : otherwise;
}

// Inserts the values in the arguments from `first` on before the element at `index`, or at the end.
Status InsertJsonElements(Call& call, std::size_t first, std::optional<std::int64_t> index) {
  JsonTarget target(call);
  RETURN_IF_ERROR(target.Open(1, 2));
  std::string values;  // A comma follows each of them.
  std::size_t depth = 0;
  for (std::size_t i = first; i < call.args.size(); ++i) {
    RETURN_IF_ERROR(call.Spend(kEntryWork));
    ASSIGN_OR_RETURN(const std::string value, ParseJsonArgument(call, i));
    RETURN_IF_ERROR(json::MakeRoom(values, value.size() + 1, target.meter()));
    values.append(value) += ',';
    depth = std::max(depth, json::DepthOf(value));
  }
  return EditMatches(call, target, json::Kind::kArray, [&](const json::Match& array) -> Status {
    RETURN_IF_ERROR(CheckJsonDepth(array.depth + 1, depth));
    ASSIGN_OR_RETURN(const std::int64_t size, CountJsonItems(call, array.value));
    const std::int64_t position = !index ? size : *index < 0 ? *index + size : *index;
    if (position < 0 || position > size) return InvalidArgument("index out of bounds");
    call.reply.Integer(size + static_cast<std::int64_t>(call.args.size() - first));
    if (position < size)
      return target.edit().Replace(JsonElementAt(array.value, position).substr(0, 0), values);
    return target.edit().Append(array.value, std::string_view(values).substr(0, values.size() - 1));
  });
}

}  // namespace

Status JsonArrLen(Call& call) {
  if (call.args.size() > 3) return WrongArity("json.arrlen");
  JsonTarget target(call);
  RETURN_IF_ERROR(target.Open(1, 2));
  const auto write_size = [&](const json::Match& array) -> Status {
    ASSIGN_OR_RETURN(const std::int64_t size, CountJsonItems(call, array.value));
    return call.ReplyInteger(size);
  };
  return ReadMatches(call, target, json::Kind::kArray, WithoutMatch::kFail, write_size);
}

Status JsonArrIndex(Call& call) {
  if (call.args.size() > 6) return WrongArity("json.arrindex");
  ASSIGN_OR_RETURN(const std::string wanted, ParseJsonArgument(call, 3));
  ASSIGN_OR_RETURN(const std::int64_t start, OptionalJsonIndex(call, 4, 0));
  ASSIGN_OR_RETURN(const std::int64_t stop, OptionalJsonIndex(call, 5, 0));
  JsonTarget target(call);
  RETURN_IF_ERROR(target.Open(1, 2));
  if (!target.exists()) return target.NoSuchPath();
  const auto search = [&](const json::Match& array) -> Status {
    ASSIGN_OR_RETURN(const std::int64_t size, CountJsonItems(call, array.value));
    const std::int64_t first = NearestJsonPosition(start, size);
    const std::int64_t end = stop > 0 ? std::min(stop, size) : stop + size;
    json::Items items(array.value);
    for (std::int64_t position = 0; position < end; ++position, ++items) {
      if (position < first) continue;
      ASSIGN_OR_RETURN(
          const bool equal,
          json::AreEqual((*items).value, wanted, json::Numbers::kByValueAndType, target.meter()));
      if (equal) return call.ReplyInteger(position);
    }
    return call.ReplyInteger(-1);
  };
  return ReadMatches(call, target, json::Kind::kArray, WithoutMatch::kFail, search);
}

Status JsonArrAppend(Call& call) { return InsertJsonElements(call, 3, std::nullopt); }

Status JsonArrInsert(Call& call) {
  ASSIGN_OR_RETURN(const std::int64_t index, call.Integer(3));
  return InsertJsonElements(call, 4, index);
}

Status JsonArrPop(Call& call) {
  if (call.args.size() > 3 && call.Is(2, "format"))
    return LimitExceeded("FORMAT is not supported: omit it to get JSON text");
  if (call.args.size() > 4) return WrongArity("json.arrpop");
  ASSIGN_OR_RETURN(const std::int64_t index, OptionalJsonIndex(call, 3, -1));
  JsonTarget target(call);
  RETURN_IF_ERROR(target.Open(1, 2));
  return EditMatches(call, target, json::Kind::kArray, [&](const json::Match& array) -> Status {
    ASSIGN_OR_RETURN(const std::int64_t size, CountJsonItems(call, array.value));
    if (size == 0) return call.ReplyValue({});
    const std::string_view element = JsonElementAt(array.value, NearestJsonPosition(index, size));
    call.reply.Bytes(element);
    return target.edit().Remove(element);
  });
}

Status JsonArrTrim(Call& call) {
  ASSIGN_OR_RETURN(const std::int64_t start, call.Integer(3));
  ASSIGN_OR_RETURN(const std::int64_t stop, call.Integer(4));
  JsonTarget target(call);
  RETURN_IF_ERROR(target.Open(1, 2));
  return EditMatches(call, target, json::Kind::kArray, [&](const json::Match& array) -> Status {
    ASSIGN_OR_RETURN(const std::int64_t size, CountJsonItems(call, array.value));
    const std::int64_t first = start >= size ? size : NearestJsonPosition(start, size);
    const std::int64_t last = NearestJsonPosition(stop, size);
    if (size == 0 || first > last) {
      call.reply.Integer(0);
      return target.edit().Replace(array.value, "[]");
    }
    call.reply.Integer(last - first + 1);
    // As in Redis, a trim that keeps all elements counts as a write.
    if (last - first + 1 == size) return target.edit().Replace(array.value.substr(0, 1), "[");
    const std::string_view elements = array.value.substr(1, array.value.size() - 2);
    // A removed range must not include the comma that follows it.
    if (first > 0) {
      const char* const kept = JsonElementAt(array.value, first).data();
      RETURN_IF_ERROR(target.edit().Remove({elements.begin(), kept - 1}));
    }
    if (last + 1 == size) return OkStatus();
    return target.edit().Remove({JsonElementAt(array.value, last + 1).data(), elements.end()});
  });
}

}  // namespace beachdb::service
