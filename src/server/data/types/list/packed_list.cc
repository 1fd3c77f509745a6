#include "types/list/packed_list.h"

#include <algorithm>
#include <string>

#include "base/coding.h"
#include "base/try.h"

namespace beachdb::types::packed_list {
namespace {

Error Mismatch(const Collection& list) {
  return list.Damaged("its packed elements do not match its count");
}

// Takes `count` elements off the front of `rest`. Returns false if there are fewer.
bool Skip(std::string_view& rest, std::uint64_t count) {
  for (std::string_view element; count > 0; --count) {
    if (!GetPackedString(rest, element)) return false;
  }
  return true;
}

}  // namespace

std::uint64_t SizeOf(ListElements elements) {
  std::uint64_t bytes = 0;
  for (const std::string_view element : elements)
    bytes += static_cast<std::uint64_t>(VarintLength(element.size())) + element.size();
  return bytes;
}

Result<std::vector<std::string_view>> Split(const Collection& list) {
  std::string_view rest = list.metadata.payload;
  if (list.metadata.count > rest.size()) return Mismatch(list);
  RETURN_IF_ERROR(list.records().Hold(list.metadata.count * sizeof(std::string_view)));
  std::vector<std::string_view> elements(list.metadata.count);
  for (std::string_view& element : elements) {
    if (!GetPackedString(rest, element)) return Mismatch(list);
  }
  if (!rest.empty()) return Mismatch(list);
  return elements;
}

Status Visit(const Collection& list, ListRange range, ListEnd from, const ListVisitor& visit) {
  if (from == ListEnd::kRight && range.count > 1) {
    ASSIGN_OR_RETURN(const std::vector<std::string_view> elements, Split(list));
    for (std::uint64_t i = range.end(); i-- > range.first;) {
      ASSIGN_OR_RETURN(const bool wants_more, visit(elements[i]));
      if (!wants_more) break;
    }
    return OkStatus();
  }
  std::string_view rest = list.metadata.payload;
  if (!Skip(rest, range.first)) return Mismatch(list);
  for (std::string_view element; range.count > 0; --range.count) {
    if (!GetPackedString(rest, element)) return Mismatch(list);
    ASSIGN_OR_RETURN(const bool wants_more, visit(element));
    if (!wants_more) break;
  }
  return OkStatus();
}

Status Push(Collection& list, ListEnd end, ListElements elements) {
  std::string& payload = list.metadata.payload;
  list.metadata.count += elements.size();
  if (end == ListEnd::kRight) {
    for (const std::string_view element : elements) PutLengthPrefixed(payload, element);
    return OkStatus();
  }
  payload.insert(0, SizeOf(elements), '\0');
  char* out = payload.data();
  for (std::size_t i = elements.size(); i-- > 0;)
    out = std::copy(elements[i].begin(), elements[i].end(), StoreVarint64(out, elements[i].size()));
  return OkStatus();
}

Status Replace(Collection& list, ListRange range, std::string_view element) {
  std::string& payload = list.metadata.payload;
  std::string_view rest = payload;
  if (!Skip(rest, range.first)) return Mismatch(list);
  const std::size_t bytes_from_range = rest.size();
  if (!Skip(rest, range.count)) return Mismatch(list);
  std::string encoded;
  PutLengthPrefixed(encoded, element);
  payload.replace(payload.size() - bytes_from_range, bytes_from_range - rest.size(), encoded);
  list.metadata.count = list.metadata.count - range.count + 1;
  return OkStatus();
}

Status Erase(Collection& list, std::span<const ListRange> ranges) {
  std::string kept;
  kept.reserve(list.metadata.payload.size());
  std::string_view rest = list.metadata.payload;
  std::uint64_t index = 0;
  for (const ListRange& range : ranges) {
    const char* const begin = rest.data();
    if (!Skip(rest, range.first - index)) return Mismatch(list);
    kept.append(begin, rest.data());
    if (!Skip(rest, range.count)) return Mismatch(list);
    index = range.end();
    list.metadata.count -= range.count;
  }
  kept.append(rest);
  list.metadata.payload.swap(kept);
  return OkStatus();
}

}  // namespace beachdb::types::packed_list
