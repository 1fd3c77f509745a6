// The storage that hashes and sets share: distinct names, each with a value. The values of a set
// are empty. See docs/internals/formats/collections-hash.md and collections-set.md.
//
// A small table is packed into the payload of its metadata. A large one has one record per member
// (see member_records.h).
//
//   payload of a hash = (varint size, name, varint size, value)*     in insertion order
//   payload of a set  = (varint size, name)*                         integers first, ascending
//
// Call Save after the last change. A visitor must not change the table.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "types/collection.h"
#include "types/member_records.h"

namespace beachdb::types {

// Returns the number if `name` is a 64-bit integer in canonical decimal form.
std::optional<std::int64_t> IntegerOfMember(std::string_view name);

class MemberTable {
 public:
  explicit MemberTable(const Collection& collection) : collection_(collection) {}
  explicit MemberTable(Collection&& collection) : collection_(std::move(collection)) {}

  const Collection& collection() const { return collection_; }
  Collection& mutable_collection() { return collection_; }
  std::uint64_t size() const { return collection_.metadata.count; }

  // Returns whether the member exists, and copies its value into `value` if it does.
  Result<bool> Get(std::string_view name, std::string& value) const;
  Result<bool> Contains(std::string_view name) const;
  // Visits all members in their stored order.
  Status VisitPairs(const MemberVisitor& visit) const;
  // Works like ScanMembers. A packed table is visited completely, whatever the cursor and count.
  Result<std::uint64_t> Scan(std::uint64_t cursor, std::uint64_t count,
                             const MemberVisitor& visit) const;
  // Returns `count` distinct random members in random order, or all members if there are no more.
  Result<std::vector<Member>> Sample(std::uint64_t count) const;
  // Returns a random member that the caller is about to remove. REQUIRES: size() > 0.
  Result<std::string> ChooseForPop() const;
  // Visits `count` independently chosen members. REQUIRES: size() > 0.
  Status SampleWithRepeats(std::uint64_t count, const MemberVisitor& visit) const;

  // Stores the value, and returns whether the member is new. An existing member of a set is not
  // written again.
  Result<bool> Put(std::string_view name, std::string_view value);
  // Works like Put, but saves a lookup. REQUIRES: the member does not exist.
  Status PutNew(std::string_view name, std::string_view value);
  // Deletes the member, and returns whether it existed.
  Result<bool> Remove(std::string_view name);
  // Works like Remove, but saves a lookup. REQUIRES: the member exists.
  Status RemoveExisting(std::string_view name);
  // Moves the `packed_count` members of the payload to a new body, and leaves size() unchanged.
  // REQUIRES: the table has no body.
  Status MoveToBody(std::uint64_t packed_count);
  // Writes the metadata, or removes the collection if it is empty.
  Status Save();
  // Removes the whole collection. No Save is needed.
  Status Clear() { return collection_.Remove(); }

  // Checks all invariants of the layout.
  Status Check() const;

 private:
  // One member in the payload, which occupies the bytes [begin, end).
  struct Packed {
    std::string_view name = {};
    std::string_view value = {};
    std::size_t begin = 0;
    std::size_t end = 0;
  };

  bool is_set() const { return collection_.metadata.type == Type::kSet; }
  // Advances `entry` to the next member. Returns false at the end, or if the bytes are malformed.
  bool NextPacked(Packed& entry) const;
  // Checks that an iteration that ended at `end` has read the whole payload and `count` members.
  Status CheckPackedEnd(std::size_t end, std::uint64_t count) const;
  Result<std::optional<Packed>> FindPacked(std::string_view name) const;
  // Returns the position in the payload at which a new member belongs.
  std::size_t PositionFor(std::string_view name) const;
  // Replaces the bytes [begin, end) of the payload by a member, or moves the table to a body if the
  // result would be too large. The metadata must already count the member.
  Status PutPacked(std::size_t begin, std::size_t end, std::string_view name,
                   std::string_view value);
  Status CheckPacked() const;

  Collection collection_;
  std::uint64_t removed_records_ = 0;  // since the last Save
};

}  // namespace beachdb::types
