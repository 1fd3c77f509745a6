// Registers and describes the sorted set commands.
#include "commands/table.h"

#include "commands/sorted_sets/sorted_set_commands.h"

namespace beachdb::service {

std::span<const CommandRow> SortedSetCommands() {
  using enum Route;
  constexpr KeySpec kKeysBeforeTimeout{1, KeySpec::kAllButLast};
  constexpr KeySpec kCountedKeys{2, KeySpec::kCounted};
  constexpr KeySpec kDestinationAndKeys{3, KeySpec::kCounted, 1, /*has_destination=*/true};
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
  static constexpr CommandRow kCommands[] = {
      {{"zadd", -4, kWrite, kOneKey, sorted_sets::ZAdd, "key [NX|XX] [GT|LT] [CH] [INCR] score member [score member ...]"}, {"sorted-set", kFastWrite, "Adds members to a sorted set, or changes their scores.", kEachCost, kEditsValue}},
      {{"zincrby", 4, kWrite, kOneKey, sorted_sets::ZIncrBy, "key increment member"}, {"sorted-set", kFastWrite, "Adds a number to the score of a member.", kSeekCost, kExchangesValue}},
      {{"zrem", -3, kWrite, kOneKey, sorted_sets::ZRem, "key member [member ...]", kRemoves}, {"sorted-set", kFastWrite, "Removes members from a sorted set.", kEachCost, kDeletesValue}},
      {{"zcard", 2, kRead, kOneKey, sorted_sets::ZCard, "key"}, {"sorted-set", kFastRead, "Returns the number of members of a sorted set.", "O(1)", kInspectsKey}},
      {{"zscore", 3, kRead, kOneKey, sorted_sets::ZScore, "key member", kReadsBodies}, {"sorted-set", kFastRead, "Returns the score of a member.", "O(1)", kReadsValue}},
      {{"zmscore", -3, kRead, kOneKey, sorted_sets::ZMScore, "key member [member ...]", kReadsBodies}, {"sorted-set", kFastRead, "Returns the scores of several members.", "O(m) for m given members", kReadsValue}},
      {{"zrank", -3, kRead, kOneKey, sorted_sets::ZRank, "key member [WITHSCORE]", kReadsBodies}, {"sorted-set", kFastRead, "Returns the rank of a member, counted from the lowest score.", kSeekCost, kReadsValue}},
      {{"zrevrank", -3, kRead, kOneKey, sorted_sets::ZRevRank, "key member [WITHSCORE]", kReadsBodies}, {"sorted-set", kFastRead, "Returns the rank of a member, counted from the highest score.", kSeekCost, kReadsValue}},
      {{"zcount", 4, kRead, kOneKey, sorted_sets::ZCount, "key min max", kReadsBodies}, {"sorted-set", kFastRead, "Counts the members in a range of scores.", kSeekCost, kReadsValue}},
      {{"zlexcount", 4, kRead, kOneKey, sorted_sets::ZLexCount, "key min max", kReadsBodies}, {"sorted-set", kFastRead, "Counts the members in a range of names, if all scores are equal.", kSeekCost, kReadsValue}},
      {{"zrange", -4, kRead, kOneKey, sorted_sets::ZRange, "key start stop [BYSCORE|BYLEX] [REV] [LIMIT offset count] [WITHSCORES]", kReadsBodies}, {"sorted-set", kDocReads, "Returns the members in a range of ranks, scores or names.", kRangeCost, kReadsValue}},
      {{"zrangestore", -5, kWrite, kTwoKeys, sorted_sets::ZRangeStore, "destination source start stop [BYSCORE|BYLEX] [REV] [LIMIT offset count]", kWritesFirstKey}, {"sorted-set", kDocWrites, "Stores the result of ZRANGE as a sorted set.", "O(log n + m log m) for m stored members", kReplacesValue, kReadsValue}},
      {{"zrevrange", -4, kRead, kOneKey, sorted_sets::ZRevRange, "key start stop [WITHSCORES]", kReadsBodies}, {"sorted-set", kDocReads, "Works like ZRANGE with REV.", kRangeCost, kReadsValue}},
      {{"zrangebyscore", -4, kRead, kOneKey, sorted_sets::ZRangeByScore, "key min max [WITHSCORES] [LIMIT offset count]", kReadsBodies}, {"sorted-set", kDocReads, "Works like ZRANGE with BYSCORE.", kRangeCost, kReadsValue}},
      {{"zrevrangebyscore", -4, kRead, kOneKey, sorted_sets::ZRevRangeByScore, "key max min [WITHSCORES] [LIMIT offset count]", kReadsBodies}, {"sorted-set", kDocReads, "Works like ZRANGE with BYSCORE and REV.", kRangeCost, kReadsValue}},
      {{"zrangebylex", -4, kRead, kOneKey, sorted_sets::ZRangeByLex, "key min max [LIMIT offset count]", kReadsBodies}, {"sorted-set", kDocReads, "Works like ZRANGE with BYLEX.", kRangeCost, kReadsValue}},
      {{"zrevrangebylex", -4, kRead, kOneKey, sorted_sets::ZRevRangeByLex, "key max min [LIMIT offset count]", kReadsBodies}, {"sorted-set", kDocReads, "Works like ZRANGE with BYLEX and REV.", kRangeCost, kReadsValue}},
      {{"zremrangebyrank", 4, kWrite, kOneKey, sorted_sets::ZRemRangeByRank, "key start stop", kRemoves}, {"sorted-set", kDocWrites, "Removes the members in a range of ranks.", kRemoveCost, kDeletesValue}},
      {{"zremrangebyscore", 4, kWrite, kOneKey, sorted_sets::ZRemRangeByScore, "key min max", kRemoves}, {"sorted-set", kDocWrites, "Removes the members in a range of scores.", kRemoveCost, kDeletesValue}},
      {{"zremrangebylex", 4, kWrite, kOneKey, sorted_sets::ZRemRangeByLex, "key min max", kRemoves}, {"sorted-set", kDocWrites, "Removes the members in a range of names, if all scores are equal.", kRemoveCost, kDeletesValue}},
      {{"zpopmin", -2, kWrite, kOneKey, sorted_sets::ZPopMin, "key [count]", kPops}, {"sorted-set", kFastWrite, "Removes and returns the members with the lowest scores.", kRangeCost, kTakesValue}},
      {{"zpopmax", -2, kWrite, kOneKey, sorted_sets::ZPopMax, "key [count]", kPops}, {"sorted-set", kFastWrite, "Removes and returns the members with the highest scores.", kRangeCost, kTakesValue}},
      {{"zmpop", -4, kWrite, kCountedKeys, sorted_sets::ZMPop, "numkeys key [key ...] MIN|MAX [COUNT count]", kPops}, {"sorted-set", kDocWrites, "Pops members from the first of several sorted sets that exists.", kMultiPopCost, kTakesValue}},
      {{"bzpopmin", -3, kWrite, kKeysBeforeTimeout, sorted_sets::BZPopMin, "key [key ...] timeout", kPops, Special::kNone, Timeout::kLastArgument}, {"sorted-set", kFastWrite, "Pops the lowest member of one of several sorted sets, or waits for one.", "O(k + log n) for k keys", kTakesValue}},
      {{"bzpopmax", -3, kWrite, kKeysBeforeTimeout, sorted_sets::BZPopMax, "key [key ...] timeout", kPops, Special::kNone, Timeout::kLastArgument}, {"sorted-set", kFastWrite, "Pops the highest member of one of several sorted sets, or waits for one.", "O(k + log n) for k keys", kTakesValue}},
      {{"bzmpop", -5, kWrite, {3, KeySpec::kCounted}, sorted_sets::ZMPop, "timeout numkeys key [key ...] MIN|MAX [COUNT count]", kPops, Special::kNone, Timeout::kFirstArgument}, {"sorted-set", kDocWrites, "Works like ZMPOP, but waits for a member.", kMultiPopCost, kTakesValue}},
      {{"zrandmember", -2, kRead, kOneKey, sorted_sets::ZRandMember, "key [count [WITHSCORES]]", kReadsBodies}, {"sorted-set", kDocReads, "Returns random members of a sorted set.", "O(m log n) for m returned members", kReadsValue}},
      {{"zscan", -3, kRead, kOneKey, sorted_sets::ZScan, "key cursor [MATCH pattern] [COUNT count] [NOSCORES]", kReadsBodies}, {"sorted-set", kDocReads, "Lists the members of a sorted set, one page at a time.", "O(m) for a page of m members", kReadsValue}},
      {{"zunion", -3, kRead, kCountedKeys, sorted_sets::ZUnion, "numkeys key [key ...] [WEIGHTS weight [weight ...]] [AGGREGATE SUM|MIN|MAX|COUNT] [WITHSCORES]", kReadsBodies}, {"sorted-set", kDocReads, "Returns the union of sorted sets or sets.", kUnionCost, kReadsValue}},
      {{"zunionstore", -4, kWrite, kDestinationAndKeys, sorted_sets::ZUnion, "destination numkeys key [key ...] [WEIGHTS weight [weight ...]] [AGGREGATE SUM|MIN|MAX|COUNT]", kWritesFirstKey}, {"sorted-set", kDocWrites, "Stores the result of ZUNION as a sorted set.", kUnionCost, kReplacesValue, kReadsValue}},
      {{"zinter", -3, kRead, kCountedKeys, sorted_sets::ZInter, "numkeys key [key ...] [WEIGHTS weight [weight ...]] [AGGREGATE SUM|MIN|MAX|COUNT] [WITHSCORES]", kReadsBodies}, {"sorted-set", kDocReads, "Returns the intersection of sorted sets or sets.", kIntersectionCost, kReadsValue}},
      {{"zinterstore", -4, kWrite, kDestinationAndKeys, sorted_sets::ZInter, "destination numkeys key [key ...] [WEIGHTS weight [weight ...]] [AGGREGATE SUM|MIN|MAX|COUNT]", kWritesFirstKey}, {"sorted-set", kDocWrites, "Stores the result of ZINTER as a sorted set.", kIntersectionCost, kReplacesValue, kReadsValue}},
      {{"zdiff", -3, kRead, kCountedKeys, sorted_sets::ZDiff, "numkeys key [key ...] [WITHSCORES]", kReadsBodies}, {"sorted-set", kDocReads, "Returns the members of the first sorted set or set that no other has.", kDifferenceCost, kReadsValue}},
      {{"zdiffstore", -4, kWrite, kDestinationAndKeys, sorted_sets::ZDiff, "destination numkeys key [key ...]", kWritesFirstKey}, {"sorted-set", kDocWrites, "Stores the result of ZDIFF as a sorted set.", kDifferenceCost, kReplacesValue, kReadsValue}},
      {{"zintercard", -3, kRead, kCountedKeys, sorted_sets::ZInterCard, "numkeys key [key ...] [LIMIT limit]", kReadsBodies}, {"sorted-set", kDocReads, "Counts the members of the intersection of sorted sets or sets.", "O(k n) for k keys, of which the smallest has n members", kReadsValue}},
  };
  // clang-format on
  return kCommands;
}

}  // namespace beachdb::service
