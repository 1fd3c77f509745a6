// The layout of a large list. Each element is one record, whose key ends with the element's number.
// The metadata payload maps indexes to numbers (list_runs.h). The functions that change the list
// also update its count.
//
// REQUIRES for all functions: the collection has a body, and all indexes are within the list.
#pragma once

#include <cstdint>
#include <span>
#include <string_view>

#include "beachdb/result.h"
#include "types/collection.h"
#include "types/list/elements.h"

namespace beachdb::types::list_body {

Status Visit(const Collection& list, ListRange range, ListEnd from, const ListVisitor& visit);

// Also accepts a new body whose count is 0. REQUIRES: `elements` is not empty.
Status Push(Collection& list, ListEnd end, ListElements elements);
// REQUIRES: index > 0.
Status Insert(Collection& list, std::uint64_t index, std::string_view element);
Status Set(Collection& list, std::uint64_t index, std::string_view element);
// REQUIRES: the ranges are ascending, disjoint and not empty, and they leave at least one element.
Status Erase(Collection& list, std::span<const ListRange> ranges);
// Works like Erase, but copies the other elements into a new body, where they form one run.
Status CopyWithout(Collection& list, std::span<const ListRange> ranges);

// Deletes the body if it is one short run. The caller must then call Collection::Remove, which
// deletes any other body. A queue can become empty very often, and this spares it a range delete or
// a scan over the tombstones of its pops.
Status DeleteIfShort(Collection& list);

Status Check(const Collection& list);

}  // namespace beachdb::types::list_body
