// Registers and describes the sorted set commands.
#include "commands/table.h"

#include "commands/sorted_sets/sorted_set_commands.h"

namespace beachdb::service {

std::span<const CommandSpec> SortedSetCommands() {
  using enum Route;
  constexpr KeySpec kKeysBeforeTimeout{1, KeySpec::kAllButLast};
  constexpr KeySpec kCountedKeys{2, KeySpec::kCounted};
  constexpr KeySpec kDestinationAndKeys{3, KeySpec::kCounted, 1, /*has_destination=*/true};
  // clang-format off
  static constexpr CommandSpec kCommands[] = {
      {"zadd", -4, kWrite, kOneKey, sorted_sets::ZAdd, "key [NX|XX] [GT|LT] [CH] [INCR] score member [score member ...]"},
      {"zincrby", 4, kWrite, kOneKey, sorted_sets::ZIncrBy, "key increment member"},
      {"zrem", -3, kWrite, kOneKey, sorted_sets::ZRem, "key member [member ...]"},
      {"zcard", 2, kRead, kOneKey, sorted_sets::ZCard, "key"},
      {"zscore", 3, kRead, kOneKey, sorted_sets::ZScore, "key member", kReadsBodies},
      {"zmscore", -3, kRead, kOneKey, sorted_sets::ZMScore, "key member [member ...]", kReadsBodies},
      {"zrank", -3, kRead, kOneKey, sorted_sets::ZRank, "key member [WITHSCORE]", kReadsBodies},
      {"zrevrank", -3, kRead, kOneKey, sorted_sets::ZRevRank, "key member [WITHSCORE]", kReadsBodies},
      {"zcount", 4, kRead, kOneKey, sorted_sets::ZCount, "key min max", kReadsBodies},
      {"zlexcount", 4, kRead, kOneKey, sorted_sets::ZLexCount, "key min max", kReadsBodies},
      {"zrange", -4, kRead, kOneKey, sorted_sets::ZRange, "key start stop [BYSCORE|BYLEX] [REV] [LIMIT offset count] [WITHSCORES]", kReadsBodies},
      {"zrangestore", -5, kWrite, kTwoKeys, sorted_sets::ZRangeStore, "destination source start stop [BYSCORE|BYLEX] [REV] [LIMIT offset count]", kWritesFirstKey},
      {"zrevrange", -4, kRead, kOneKey, sorted_sets::ZRevRange, "key start stop [WITHSCORES]", kReadsBodies},
      {"zrangebyscore", -4, kRead, kOneKey, sorted_sets::ZRangeByScore, "key min max [WITHSCORES] [LIMIT offset count]", kReadsBodies},
      {"zrevrangebyscore", -4, kRead, kOneKey, sorted_sets::ZRevRangeByScore, "key max min [WITHSCORES] [LIMIT offset count]", kReadsBodies},
      {"zrangebylex", -4, kRead, kOneKey, sorted_sets::ZRangeByLex, "key min max [LIMIT offset count]", kReadsBodies},
      {"zrevrangebylex", -4, kRead, kOneKey, sorted_sets::ZRevRangeByLex, "key max min [LIMIT offset count]", kReadsBodies},
      {"zremrangebyrank", 4, kWrite, kOneKey, sorted_sets::ZRemRangeByRank, "key start stop"},
      {"zremrangebyscore", 4, kWrite, kOneKey, sorted_sets::ZRemRangeByScore, "key min max"},
      {"zremrangebylex", 4, kWrite, kOneKey, sorted_sets::ZRemRangeByLex, "key min max"},
      {"zpopmin", -2, kWrite, kOneKey, sorted_sets::ZPopMin, "key [count]"},
      {"zpopmax", -2, kWrite, kOneKey, sorted_sets::ZPopMax, "key [count]"},
      {"zmpop", -4, kWrite, kCountedKeys, sorted_sets::ZMPop, "numkeys key [key ...] MIN|MAX [COUNT count]"},
      {"bzpopmin", -3, kWrite, kKeysBeforeTimeout, sorted_sets::BZPopMin, "key [key ...] timeout", kNoFlags, Special::kNone, Timeout::kLastArgument},
      {"bzpopmax", -3, kWrite, kKeysBeforeTimeout, sorted_sets::BZPopMax, "key [key ...] timeout", kNoFlags, Special::kNone, Timeout::kLastArgument},
      {"bzmpop", -5, kWrite, {3, KeySpec::kCounted}, sorted_sets::ZMPop, "timeout numkeys key [key ...] MIN|MAX [COUNT count]", kNoFlags, Special::kNone, Timeout::kFirstArgument},
      {"zrandmember", -2, kRead, kOneKey, sorted_sets::ZRandMember, "key [count [WITHSCORES]]", kReadsBodies},
      {"zscan", -3, kRead, kOneKey, sorted_sets::ZScan, "key cursor [MATCH pattern] [COUNT count] [NOSCORES]", kReadsBodies},
      {"zunion", -3, kRead, kCountedKeys, sorted_sets::ZUnion, "numkeys key [key ...] [WEIGHTS weight [weight ...]] [AGGREGATE SUM|MIN|MAX] [WITHSCORES]", kReadsBodies},
      {"zunionstore", -4, kWrite, kDestinationAndKeys, sorted_sets::ZUnion, "destination numkeys key [key ...] [WEIGHTS weight [weight ...]] [AGGREGATE SUM|MIN|MAX]", kWritesFirstKey},
      {"zinter", -3, kRead, kCountedKeys, sorted_sets::ZInter, "numkeys key [key ...] [WEIGHTS weight [weight ...]] [AGGREGATE SUM|MIN|MAX] [WITHSCORES]", kReadsBodies},
      {"zinterstore", -4, kWrite, kDestinationAndKeys, sorted_sets::ZInter, "destination numkeys key [key ...] [WEIGHTS weight [weight ...]] [AGGREGATE SUM|MIN|MAX]", kWritesFirstKey},
      {"zdiff", -3, kRead, kCountedKeys, sorted_sets::ZDiff, "numkeys key [key ...] [WITHSCORES]", kReadsBodies},
      {"zdiffstore", -4, kWrite, kDestinationAndKeys, sorted_sets::ZDiff, "destination numkeys key [key ...]", kWritesFirstKey},
      {"zintercard", -3, kRead, kCountedKeys, sorted_sets::ZInterCard, "numkeys key [key ...] [LIMIT limit]", kReadsBodies},
  };
  // clang-format on
  return kCommands;
}

std::span<const CommandDoc> SortedSetDocs() {
  constexpr std::string_view kDeletes = "RW delete";
  constexpr const char* kSeekCost = "O(log n)";
  constexpr const char* kEachCost = "O(m log n) for m given members";
  constexpr const char* kRangeCost = "O(log n + m) for m returned members";
  constexpr const char* kRemoveCost =
      "O(log n + m) for m removed members. Above 4,096 members, nearly all of that work runs in "
      "the background.";
  constexpr const char* kMultiPopCost = "O(k + log n + m) for k keys and m returned members";
  constexpr const char* kUnionCost = "O(n log n) for n members in all keys";
  constexpr const char* kIntersectionCost =
      "O(k n + n log n) for k keys, of which the smallest has n members";
  constexpr const char* kDifferenceCost =
      "O(k n + n log n) for k keys, of which the first has n members";
  // clang-format off
  static constexpr CommandDoc kDocs[] = {
      {"zadd", "sorted-set", kFastWrite, "Adds members to a sorted set, or changes their scores.", kEditsValue, {}, kEachCost},
      {"zincrby", "sorted-set", kFastWrite, "Adds a number to the score of a member.", kExchangesValue, {}, kSeekCost},
      {"zrem", "sorted-set", kFastWrite, "Removes members from a sorted set.", kDeletes, {}, kEachCost},
      {"zcard", "sorted-set", kFastRead, "Returns the number of members of a sorted set.", kInspectsKey, {}, "O(1)"},
      {"zscore", "sorted-set", kFastRead, "Returns the score of a member.", kReadsValue, {}, "O(1)"},
      {"zmscore", "sorted-set", kFastRead, "Returns the scores of several members.", kReadsValue, {}, "O(m) for m given members"},
      {"zrank", "sorted-set", kFastRead, "Returns the rank of a member, counted from the lowest score.", kReadsValue, {}, kSeekCost},
      {"zrevrank", "sorted-set", kFastRead, "Returns the rank of a member, counted from the highest score.", kReadsValue, {}, kSeekCost},
      {"zcount", "sorted-set", kFastRead, "Counts the members in a range of scores.", kReadsValue, {}, kSeekCost},
      {"zlexcount", "sorted-set", kFastRead, "Counts the members in a range of names, if all scores are equal.", kReadsValue, {}, kSeekCost},
      {"zrange", "sorted-set", kDocReads, "Returns the members in a range of ranks, scores or names.", kReadsValue, {}, kRangeCost},
      {"zrangestore", "sorted-set", kDocWrites, "Stores the result of ZRANGE as a sorted set.", kReplacesValue, kReadsValue, "O(log n + m log m) for m stored members"},
      {"zrevrange", "sorted-set", kDocReads, "Works like ZRANGE with REV.", kReadsValue, {}, kRangeCost},
      {"zrangebyscore", "sorted-set", kDocReads, "Works like ZRANGE with BYSCORE.", kReadsValue, {}, kRangeCost},
      {"zrevrangebyscore", "sorted-set", kDocReads, "Works like ZRANGE with BYSCORE and REV.", kReadsValue, {}, kRangeCost},
      {"zrangebylex", "sorted-set", kDocReads, "Works like ZRANGE with BYLEX.", kReadsValue, {}, kRangeCost},
      {"zrevrangebylex", "sorted-set", kDocReads, "Works like ZRANGE with BYLEX and REV.", kReadsValue, {}, kRangeCost},
      {"zremrangebyrank", "sorted-set", kDocWrites, "Removes the members in a range of ranks.", kDeletes, {}, kRemoveCost},
      {"zremrangebyscore", "sorted-set", kDocWrites, "Removes the members in a range of scores.", kDeletes, {}, kRemoveCost},
      {"zremrangebylex", "sorted-set", kDocWrites, "Removes the members in a range of names, if all scores are equal.", kDeletes, {}, kRemoveCost},
      {"zpopmin", "sorted-set", kFastWrite, "Removes and returns the members with the lowest scores.", kTakesValue, {}, kRangeCost},
      {"zpopmax", "sorted-set", kFastWrite, "Removes and returns the members with the highest scores.", kTakesValue, {}, kRangeCost},
      {"zmpop", "sorted-set", kDocWrites, "Pops members from the first of several sorted sets that exists.", kTakesValue, {}, kMultiPopCost},
      {"bzpopmin", "sorted-set", kFastWrite, "Pops the lowest member of one of several sorted sets, or waits for one.", kTakesValue, {}, "O(k + log n) for k keys"},
      {"bzpopmax", "sorted-set", kFastWrite, "Pops the highest member of one of several sorted sets, or waits for one.", kTakesValue, {}, "O(k + log n) for k keys"},
      {"bzmpop", "sorted-set", kDocWrites, "Works like ZMPOP, but waits for a member.", kTakesValue, {}, kMultiPopCost},
      {"zrandmember", "sorted-set", kDocReads, "Returns random members of a sorted set.", kReadsValue, {}, "O(m log n) for m returned members"},
      {"zscan", "sorted-set", kDocReads, "Lists the members of a sorted set, one page at a time.", kReadsValue, {}, "O(m) for a page of m members"},
      {"zunion", "sorted-set", kDocReads, "Returns the union of sorted sets or sets.", kReadsValue, {}, kUnionCost},
      {"zunionstore", "sorted-set", kDocWrites, "Stores the result of ZUNION as a sorted set.", kReplacesValue, kReadsValue, kUnionCost},
      {"zinter", "sorted-set", kDocReads, "Returns the intersection of sorted sets or sets.", kReadsValue, {}, kIntersectionCost},
      {"zinterstore", "sorted-set", kDocWrites, "Stores the result of ZINTER as a sorted set.", kReplacesValue, kReadsValue, kIntersectionCost},
      {"zdiff", "sorted-set", kDocReads, "Returns the members of the first sorted set or set that no other has.", kReadsValue, {}, kDifferenceCost},
      {"zdiffstore", "sorted-set", kDocWrites, "Stores the result of ZDIFF as a sorted set.", kReplacesValue, kReadsValue, kDifferenceCost},
      {"zintercard", "sorted-set", kDocReads, "Counts the members of the intersection of sorted sets or sets.", kReadsValue, {}, "O(k n) for k keys, of which the smallest has n members"},
  };
  // clang-format on
  return kDocs;
}

}  // namespace beachdb::service
