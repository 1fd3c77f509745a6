#include "types/list/list.h"

#include <algorithm>
#include <vector>

#include "base/bytes.h"
#include "base/try.h"
#include "types/list/list_body.h"
#include "types/list/packed_list.h"

namespace beachdb::types {
namespace {

// Returns whether cutting `ranges` ranges out of a list writes more than a copy of the list does.
// Each cut rewrites a node of the count tree.
bool IsCopyCheaper(std::uint64_t ranges, std::uint64_t elements, std::uint64_t element_bytes) {
  constexpr std::uint64_t kManyRanges = 256;
  constexpr std::uint64_t kBytesPerCut = 1024;
  constexpr std::uint64_t kBytesPerRecord = 96;
  return ranges > kManyRanges &&
         ranges * kBytesPerCut > elements * (kBytesPerRecord + element_bytes);
}

}  // namespace

Status List::Visit(ListRange range, ListEnd from, const ListVisitor& visit) const {
  if (range.count == 0) return OkStatus();
  return collection_.has_body() ? list_body::Visit(collection_, range, from, visit)
                                : packed_list::Visit(collection_, range, from, visit);
}

Result<std::string> List::Get(std::uint64_t index) const {
  std::string found;
  RETURN_IF_ERROR(Visit({index, 1}, ListEnd::kLeft, [&](std::string_view element) -> Result<bool> {
    found = element;
    return false;
  }));
  return found;
}

Result<std::optional<std::uint64_t>> List::Find(std::string_view element) const {
  std::uint64_t index = 0;
  RETURN_IF_ERROR(Visit([&](std::string_view candidate) -> Result<bool> {
    if (EqualBytes(candidate, element)) return false;
    ++index;
    return true;
  }));
  return index < size() ? std::optional(index) : std::nullopt;
}

Status List::Reserve(std::uint64_t more_elements, std::uint64_t more_bytes) {
  if (collection_.has_body() ||
      collection_.records().inline_limits().Allow(size() + more_elements,
                                                  collection_.metadata.payload.size() + more_bytes))
    return OkStatus();
  const Collection packed = collection_;
  ASSIGN_OR_RETURN(const std::vector<std::string_view> elements, packed_list::Split(packed));
  RETURN_IF_ERROR(collection_.AddBody());
  collection_.metadata.count = 0;
  return elements.empty() ? OkStatus() : list_body::Push(collection_, ListEnd::kRight, elements);
}

Status List::Push(ListEnd end, ListElements elements) {
  if (elements.empty()) return OkStatus();
  RETURN_IF_ERROR(Reserve(elements.size(), packed_list::SizeOf(elements)));
  if (!collection_.has_body()) return packed_list::Push(collection_, end, elements);
  return list_body::Push(collection_, end, elements);
}

Status List::Insert(std::uint64_t index, std::string_view element) {
  if (index == 0) return Push(ListEnd::kLeft, {&element, 1});
  if (index == size()) return Append(element);
  RETURN_IF_ERROR(Reserve(1, packed_list::SizeOf({&element, 1})));
  if (!collection_.has_body()) return packed_list::Replace(collection_, {index, 0}, element);
  return list_body::Insert(collection_, index, element);
}

Status List::Set(std::uint64_t index, std::string_view element) {
  // An element that is too large to be packed is not copied into the metadata first.
  if (!collection_.records().inline_limits().Allow(1, element.size()))
    RETURN_IF_ERROR(Reserve(0, element.size()));
  if (!collection_.has_body()) {
    RETURN_IF_ERROR(packed_list::Replace(collection_, {index, 1}, element));
    return Reserve(0, 0);
  }
  return list_body::Set(collection_, index, element);
}

Status List::EraseRanges(std::span<const ListRange> ranges, std::uint64_t total) {
  if (total == 0) return OkStatus();
  if (total == size()) {
    if (collection_.has_body()) RETURN_IF_ERROR(list_body::DeleteIfShort(collection_));
    return collection_.Remove();
  }
  if (!collection_.has_body()) return packed_list::Erase(collection_, ranges);
  return list_body::Erase(collection_, ranges);
}

Result<std::uint64_t> List::Remove(std::string_view element, std::uint64_t limit, ListEnd from) {
  std::vector<ListRange> matches;  // Until the search ends, the indexes count from `from`.
  std::uint64_t visited = 0;
  std::uint64_t visited_bytes = 0;
  std::uint64_t total = 0;
  RETURN_IF_ERROR(Visit({0, size()}, from, [&](std::string_view candidate) -> Result<bool> {
    const std::uint64_t index = visited++;
    visited_bytes += candidate.size();
    if (!EqualBytes(candidate, element)) return true;
    if (matches.empty() || matches.back().end() != index) {
      RETURN_IF_ERROR(collection_.records().Hold(2 * sizeof(ListRange)));
      matches.push_back({index, 0});
    }
    ++matches.back().count;
    return ++total < limit;
  }));
  if (from == ListEnd::kRight) {
    std::reverse(matches.begin(), matches.end());
    for (ListRange& match : matches) match.first = size() - match.end();
  }
  const bool copies = collection_.has_body() && total > 0 &&
                      IsCopyCheaper(matches.size(), size(), visited_bytes / visited);
  RETURN_IF_ERROR(copies ? list_body::CopyWithout(collection_, matches)
                         : EraseRanges(matches, total));
  return total;
}

Status CheckList(const Collection& collection) {
  if (collection.is_stored() && collection.metadata.count == 0)
    return collection.Damaged("it has no elements");
  if (collection.has_body()) return list_body::Check(collection);
  RETURN_IF_ERROR(packed_list::Split(collection));
  return OkStatus();
}

}  // namespace beachdb::types
