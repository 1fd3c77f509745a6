// A hash maps fields to values. See docs/reference/formats/collections-hash.md.
#pragma once

#include "types/collection.h"
#include "types/hash/member_table.h"

namespace beachdb::types {

// The members of the table are the fields. Use VisitPairs to read all of them, and Put and Save to
// build a hash.
class Hash : public MemberTable {
 public:
  using MemberTable::MemberTable;
};

// Returns kCorruption if the hash violates an invariant of its layout.
inline Status CheckHash(const Collection& collection) { return Hash(collection).Check(); }

}  // namespace beachdb::types
