// The records of a body that are found by name: the fields of a hash, and the members of a set or
// sorted set. They are ordered by a seeded hash of the name. That order gives HSCAN, SSCAN and
// ZSCAN a numeric cursor that is valid on every node, and it allows nearly uniform random choices.
//
// The keys of a set also contain a generation. A set with many tombstones moves its members, a few
// at a time, to the next generation, so that seeks no longer pass those tombstones. The payload of
// its metadata tracks the progress. See docs/internals/formats/collections-set.md.
//
// The key of a member with a long name holds the digest of that name (see long_names.h).
//
// REQUIRES for all functions: the collection has a body.
#pragma once

#include <cstdint>
#include <functional>
#include <span>
#include <string>
#include <string_view>

#include "types/collection.h"

namespace beachdb::types {

// Receives a name and its value, which are valid during the call. Returns whether to continue.
using MemberVisitor = std::function<Result<bool>(std::string_view name, std::string_view value)>;

// Returns the engine key of the member's record. No two stored members have the same key. A long
// name that is absent may share the key of another, so use GetMember to test for a member.
PartKey MemberKey(const Collection& collection, std::string_view name);
// Returns the key of the member whose long name has this digest.
PartKey MemberKeyOfDigest(const Collection& collection, std::string_view digest);

// Returns whether the member exists, and copies its value into `value` if it does.
Result<bool> GetMember(const Collection& collection, std::string_view name, std::string& value);
// Hints that these members will soon be looked up, so that their cache misses overlap.
// REQUIRES: there are 1 to Records::kPrefetchMax names.
void PrefetchMembers(const Collection& collection, std::span<const std::string_view> names);
// Stores a member, or replaces its value. The caller maintains the count in the metadata. Returns
// kNotSupported if another long name has the same digest.
Status PutMember(Collection& collection, std::string_view name, std::string_view value);
// Deletes the member with this MemberKey, and its long name. REQUIRES: the member exists.
Status DeleteMemberAt(const Collection& collection, std::string_view key);

// Visits all members.
Status VisitMembers(const Collection& collection, const MemberVisitor& visit);

// The cursors that ScanMembers returns end with this many zero bits.
inline constexpr int kZeroBitsOfCursor = 24;

// Visits about `count` members from `cursor` on, and returns the next cursor. The first cursor is
// 0, and a result of 0 means that the scan is complete. A cursor is the upper 52 bits of a hash.
// The result of `visit` is ignored unless it is an error.
Result<std::uint64_t> ScanMembers(const Collection& collection, std::uint64_t cursor,
                                  std::uint64_t count, const MemberVisitor& visit);
// Works like ScanMembers in the opposite order. The cursors of the two functions differ.
// REQUIRES: count > 0.
Result<std::uint64_t> ScanMembersBackward(const Collection& collection, std::uint64_t cursor,
                                          std::uint64_t count, const MemberVisitor& visit);

// Visits the members in a random range of hashes that holds `expected` members on average. Every
// member is equally likely to be in the range. REQUIRES: 0 < expected < the number of members.
Status VisitRandomMembers(const Collection& collection, std::uint64_t expected,
                          const MemberVisitor& visit);

struct Member {
  std::string name;
  std::string value;
};
// Returns one member, chosen nearly uniformly.
Result<Member> RandomMember(const Collection& collection);

// Counts `removed` deleted members of a set, and moves some members to the next generation if the
// tombstones far outnumber the members. The caller then saves the metadata.
Status LimitTombstones(Collection& collection, std::uint64_t removed);

// Checks the payload of a hash or set, on which MemberKey depends. It takes constant time.
Status CheckMemberState(const Collection& collection);
// Checks that each member is stored under its hash, that their number equals the count in the
// metadata, and that the long names match them.
Status CheckMembers(const Collection& collection);

}  // namespace beachdb::types
