// The layout of a small list. The metadata payload holds the elements from left to right, each as a
// varint size followed by its bytes. The functions that change the list also update its count.
//
// REQUIRES for all functions: the collection has no body, and all ranges are within the list.
#pragma once

#include <cstdint>
#include <span>
#include <string_view>
#include <vector>

#include "beachdb/result.h"
#include "types/collection.h"
#include "types/list/elements.h"

namespace beachdb::types::packed_list {

// Returns the number of bytes that the elements need in the payload.
std::uint64_t SizeOf(ListElements elements);

// Returns all elements as views into the payload. Checks that their number equals the count.
Result<std::vector<std::string_view>> Split(const Collection& list);
Status Visit(const Collection& list, ListRange range, ListEnd from, const ListVisitor& visit);

Status Push(Collection& list, ListEnd end, ListElements elements);
// Replaces the elements of `range`, which may be empty, with one element.
Status Replace(Collection& list, ListRange range, std::string_view element);
// REQUIRES: the ranges are ascending and disjoint.
Status Erase(Collection& list, std::span<const ListRange> ranges);

}  // namespace beachdb::types::packed_list
