// Lists and describes the commands of sets.
#include "commands/table.h"

#include "commands/sets/sets.h"

namespace beachdb::service {

std::span<const CommandSpec> SetCommands() {
  using enum Route;
  constexpr KeySpec kCountedKeys{2, KeySpec::kCounted};
  constexpr const char* kStoreSyntax = "destination key [key ...]";
  static constexpr CommandSpec kCommands[] = {
      {"sadd", -3, kWrite, kOneKey, sets::SAdd, "key member [member ...]"},
      {"srem", -3, kWrite, kOneKey, sets::SRem, "key member [member ...]"},
      {"scard", 2, kRead, kOneKey, sets::SCard, "key"},
      {"sismember", 3, kRead, kOneKey, sets::SIsMember, "key member", kReadsBodies},
      {"smismember", -3, kRead, kOneKey, sets::SMIsMember, "key member [member ...]", kReadsBodies},
      {"smembers", 2, kRead, kOneKey, sets::SMembers, "key", kReadsBodies},
      {"spop", -2, kWrite, kOneKey, sets::SPop, "key [count]"},
      {"srandmember", -2, kRead, kOneKey, sets::SRandMember, "key [count]", kReadsBodies},
      {"smove", 4, kWrite, kTwoKeys, sets::SMove, "source destination member"},
      {"sscan", -3, kRead, kOneKey, sets::SScan, "key cursor [MATCH pattern] [COUNT count]",
       kReadsBodies},
      {"sinter", -2, kRead, kAllKeys, sets::SInter, "key [key ...]", kReadsBodies},
      {"sintercard", -3, kRead, kCountedKeys, sets::SInterCard,
       "numkeys key [key ...] [LIMIT limit]", kReadsBodies},
      {"sunion", -2, kRead, kAllKeys, sets::SUnion, "key [key ...]", kReadsBodies},
      {"sdiff", -2, kRead, kAllKeys, sets::SDiff, "key [key ...]", kReadsBodies},
      {"sinterstore", -3, kWrite, kAllKeys, sets::SInterStore, kStoreSyntax, kWritesFirstKey},
      {"sunionstore", -3, kWrite, kAllKeys, sets::SUnionStore, kStoreSyntax, kWritesFirstKey},
      {"sdiffstore", -3, kWrite, kAllKeys, sets::SDiffStore, kStoreSyntax, kWritesFirstKey},
  };
  return kCommands;
}

std::span<const CommandDoc> SetDocs() {
  constexpr const char* kIntersectionCost =
      "O(k * n) for k sets, of which the smallest has n members";
  constexpr const char* kUnionCost = "O(n) for n members in all sets";
  constexpr const char* kDifferenceCost = "O(k * n) for k sets, of which the first has n members";
  // clang-format off
static constexpr CommandDoc kDocs[] = {
    {"sadd", "set", kFastWrite, "Adds members, and returns how many are new.", "RW insert", {}, "O(m) for m given members"},
    {"srem", "set", kFastWrite, "Removes members, and returns how many existed.", "RW delete", {}, "O(m) for m given members"},
    {"scard", "set", kFastRead, "Returns the number of members.", kInspectsKey, {}, "O(1)"},
    {"sismember", "set", kFastRead, "Returns whether a string is a member.", kInspectsKey, {}, "O(1)"},
    {"smismember", "set", kFastRead, "Returns whether each of several strings is a member.", kReadsValue, {}, "O(m) for m given members"},
    {"smembers", "set", kDocReads, "Returns all members.", kReadsValue, {}, "O(n)"},
    {"spop", "set", kFastWrite, "Removes and returns random members.", kTakesValue, {}, "O(m) for m returned members"},
    {"srandmember", "set", kDocReads, "Returns random members.", kReadsValue, {}, "O(m) for m returned members"},
    {"smove", "set", kFastWrite, "Moves a member to another set.", kTakesValue, "RW insert", "O(1)"},
    {"sscan", "set", kDocReads, "Returns one page of members and the next cursor.", kReadsValue, {}, "O(m) for a COUNT of m"},
    {"sinter", "set", kDocReads, "Returns the intersection of sets.", kReadsValue, {}, kIntersectionCost},
    {"sintercard", "set", kDocReads, "Returns the size of the intersection of sets.", kReadsValue, {}, kIntersectionCost},
    {"sunion", "set", kDocReads, "Returns the union of sets.", kReadsValue, {}, kUnionCost},
    {"sdiff", "set", kDocReads, "Returns the members of the first set that are in no other set.", kReadsValue, {}, kDifferenceCost},
    {"sinterstore", "set", kDocWrites, "Stores the intersection of sets.", kReplacesValue, kReadsValue, kIntersectionCost},
    {"sunionstore", "set", kDocWrites, "Stores the union of sets.", kReplacesValue, kReadsValue, kUnionCost},
    {"sdiffstore", "set", kDocWrites, "Stores the members of the first set that are in no other set.", kReplacesValue, kReadsValue, kDifferenceCost},
};
  // clang-format on
  return kDocs;
}

}  // namespace beachdb::service
