// Lists and describes the commands of sets.
#include "commands/table.h"

#include "commands/sets/sets.h"

namespace beachdb::service {

std::span<const CommandRow> SetCommands() {
  using enum Route;
  constexpr KeySpec kCountedKeys{2, KeySpec::kCounted};
  constexpr const char* kStoreSyntax = "destination key [key ...]";
  constexpr const char* kIntersectionCost =
      "O(k * n) for k sets, of which the smallest has n members";
  constexpr const char* kUnionCost = "O(n) for n members in all sets";
  constexpr const char* kDifferenceCost = "O(k * n) for k sets, of which the first has n members";
  // clang-format off
  static constexpr CommandRow kCommands[] = {
      {{"sadd", -3, kWrite, kOneKey, sets::SAdd, "key member [member ...]"}, {"set", kFastWrite, "Adds members, and returns how many are new.", "O(m) for m given members", kInsertsValue}},
      {{"srem", -3, kWrite, kOneKey, sets::SRem, "key member [member ...]"}, {"set", kFastWrite, "Removes members, and returns how many existed.", "O(m) for m given members", kDeletesValue}},
      {{"scard", 2, kRead, kOneKey, sets::SCard, "key"}, {"set", kFastRead, "Returns the number of members.", "O(1)", kInspectsKey}},
      {{"sismember", 3, kRead, kOneKey, sets::SIsMember, "key member", kReadsBodies}, {"set", kFastRead, "Returns whether a string is a member.", "O(1)", kInspectsKey}},
      {{"smismember", -3, kRead, kOneKey, sets::SMIsMember, "key member [member ...]", kReadsBodies}, {"set", kFastRead, "Returns whether each of several strings is a member.", "O(m) for m given members", kReadsValue}},
      {{"smembers", 2, kRead, kOneKey, sets::SMembers, "key", kReadsBodies}, {"set", kDocReads, "Returns all members.", "O(n)", kReadsValue}},
      {{"spop", -2, kWrite, kOneKey, sets::SPop, "key [count]"}, {"set", kFastWrite, "Removes and returns random members.", "O(m) for m returned members", kTakesValue}},
      {{"srandmember", -2, kRead, kOneKey, sets::SRandMember, "key [count]", kReadsBodies}, {"set", kDocReads, "Returns random members.", "O(m) for m returned members", kReadsValue}},
      {{"smove", 4, kWrite, kTwoKeys, sets::SMove, "source destination member"}, {"set", kFastWrite, "Moves a member to another set.", "O(1)", kTakesValue, kInsertsValue}},
      {{"sscan", -3, kRead, kOneKey, sets::SScan, "key cursor [MATCH pattern] [COUNT count]", kReadsBodies}, {"set", kDocReads, "Returns one page of members and the next cursor.", "O(m) for a COUNT of m", kReadsValue}},
      {{"sinter", -2, kRead, kAllKeys, sets::SInter, "key [key ...]", kReadsBodies}, {"set", kDocReads, "Returns the intersection of sets.", kIntersectionCost, kReadsValue}},
      {{"sintercard", -3, kRead, kCountedKeys, sets::SInterCard, "numkeys key [key ...] [LIMIT limit]", kReadsBodies}, {"set", kDocReads, "Returns the size of the intersection of sets.", kIntersectionCost, kReadsValue}},
      {{"sunion", -2, kRead, kAllKeys, sets::SUnion, "key [key ...]", kReadsBodies}, {"set", kDocReads, "Returns the union of sets.", kUnionCost, kReadsValue}},
      {{"sdiff", -2, kRead, kAllKeys, sets::SDiff, "key [key ...]", kReadsBodies}, {"set", kDocReads, "Returns the members of the first set that are in no other set.", kDifferenceCost, kReadsValue}},
      {{"sinterstore", -3, kWrite, kAllKeys, sets::SInterStore, kStoreSyntax, kWritesFirstKey}, {"set", kDocWrites, "Stores the intersection of sets.", kIntersectionCost, kReplacesValue, kReadsValue}},
      {{"sunionstore", -3, kWrite, kAllKeys, sets::SUnionStore, kStoreSyntax, kWritesFirstKey}, {"set", kDocWrites, "Stores the union of sets.", kUnionCost, kReplacesValue, kReadsValue}},
      {{"sdiffstore", -3, kWrite, kAllKeys, sets::SDiffStore, kStoreSyntax, kWritesFirstKey}, {"set", kDocWrites, "Stores the members of the first set that are in no other set.", kDifferenceCost, kReplacesValue, kReadsValue}},
  };
  // clang-format on
  return kCommands;
}

}  // namespace beachdb::service
