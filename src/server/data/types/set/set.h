// A set holds distinct strings. See docs/internals/formats/collections-set.md.
#pragma once

#include <functional>
#include <string_view>

#include "types/collection.h"
#include "types/hash/member_table.h"

namespace beachdb::types {

// Use Visit to read all members, and Add and Save to build a set.
class Set : public MemberTable {
 public:
  using MemberTable::MemberTable;

  // Adds the member, and returns whether it is new.
  Result<bool> Add(std::string_view member) { return Put(member, {}); }
  // Visits the members until `visit` returns false. A member is valid only during the call.
  Status Visit(const std::function<Result<bool>(std::string_view)>& visit) const {
    return VisitPairs([&](std::string_view member, std::string_view) { return visit(member); });
  }
};

// Returns kCorruption if the set violates an invariant of its layout.
inline Status CheckSet(const Collection& collection) { return Set(collection).Check(); }

}  // namespace beachdb::types
