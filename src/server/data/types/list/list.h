// A list: a sequence of strings with cheap changes at both ends, and cheap access by index. A small
// list is packed into its metadata (packed_list.h). A large list has one record for each element
// (list_body.h). See docs/internals/formats/collections-list.md.
//
// Call Save after the changes of a command. After an error, the list must not be used any more.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>

#include "beachdb/result.h"
#include "types/collection.h"
#include "types/list/elements.h"

namespace beachdb::types {

class List {
 public:
  // REQUIRES: the collection's type is Type::kList.
  explicit List(Collection collection) : collection_(std::move(collection)) {}

  const Collection& collection() const { return collection_; }
  std::uint64_t size() const { return collection_.metadata.count; }
  bool empty() const { return size() == 0; }
  // Returns the range of the `count` outermost elements, or of all elements if there are fewer.
  ListRange Outermost(ListEnd end, std::uint64_t count) const {
    if (count >= size()) return {0, size()};
    return {end == ListEnd::kLeft ? 0 : size() - count, count};
  }

  // Visits the elements of `range`, starting at its end `from`. REQUIRES: range.end() <= size().
  Status Visit(ListRange range, ListEnd from, const ListVisitor& visit) const;
  // Visits all elements from left to right.
  Status Visit(const ListVisitor& visit) const { return Visit({0, size()}, ListEnd::kLeft, visit); }
  // Returns the element at `index`. REQUIRES: index < size().
  Result<std::string> Get(std::uint64_t index) const;
  // Returns the index of the leftmost element that equals `element`, or nullopt if there is none.
  Result<std::optional<std::uint64_t>> Find(std::string_view element) const;

  // Adds the elements one after the other, so that the last one becomes the outermost.
  Status Push(ListEnd end, ListElements elements);
  Status Append(std::string_view element) { return Push(ListEnd::kRight, {&element, 1}); }
  // Inserts an element so that it has the given index. REQUIRES: index <= size().
  Status Insert(std::uint64_t index, std::string_view element);
  // Replaces the element at `index`. REQUIRES: index < size().
  Status Set(std::uint64_t index, std::string_view element);
  // Deletes the elements of `range` without reading them. Deleting all elements removes the
  // collection, together with its TTL. REQUIRES: range.end() <= size().
  Status Erase(ListRange range) { return EraseRanges({&range, 1}, range.count); }
  // Deletes the first `limit` elements that equal `element`, searching from the end `from`. Returns
  // how many it deleted. REQUIRES: limit > 0.
  Result<std::uint64_t> Remove(std::string_view element, std::uint64_t limit, ListEnd from);

  // Writes the metadata, or removes the collection if the list is empty.
  Status Save() { return collection_.Save(); }

 private:
  // Moves the list to a body if it cannot grow by this much within its metadata.
  Status Reserve(std::uint64_t more_elements, std::uint64_t more_bytes);
  // REQUIRES: the ranges are ascending and disjoint, and have `total` elements together.
  Status EraseRanges(std::span<const ListRange> ranges, std::uint64_t total);

  Collection collection_;
};

// Checks all invariants of a list, and returns kCorruption if one is broken.
Status CheckList(const Collection& collection);

}  // namespace beachdb::types
