// The rows of the commands for sorted sets.
#include "tests/server/model/rows.h"

namespace beachdb::server_model {

Family SortedSetFamily() {
  using enum Row::Oracle;
  using enum Match;
  // Redis keeps a score of -0 in some layouts, so no weight is zero or negative.
  const std::string sources =
      " 1,<zset>|1,<zset>,WEIGHTS,<weight>|2,<zset>,<zset>|2,<zset>,<set>|"
      "2,<zset>,<zset>,WEIGHTS,<weight>,<weight>";
  const std::string aggregated = sources + " AGGREGATE,SUM|AGGREGATE,MIN|AGGREGATE,MAX?";
  const std::string operands = " 1,<zset>|2,<zset>,<zset>|2,<set>,<zset>|3,<zset>,<zset>,<set>";
  const std::string limit = " LIMIT,<rank>,<signed-count>?";
  Family family;
  family.rows = {
      {"ZADD <zset> <score> <member>"},
      {"ZADD <zset> <scored>"},
      {"ZADD <zset> <scored> <scored>"},
      {"ZADD <zset> NX|XX? GT|LT? CH? <scored>"},
      {"ZADD <zset> NX|XX|GT|LT? INCR <score> <member>"},
      {"ZADD <zset> NX,XX,1,a|GT,LT,1,a|INCR,1,a,2,b|1,a,2|1,a,x,b"},
      {"ZINCRBY <zset> <score> <member>"},
      // Redis 7.0 prints 17 digits, so only this key has scores that are not short binary
      // fractions.
      Since(kRedis72, {"ZINCRBY floats 0.1|-0.3|1e-7|1e22|-1e22|1700000000000123|3.14e15 a|b|ab"}),
      {"ZREM <zset> <member>|<members>"},
      {"ZCARD <zset>"},
      {"ZSCORE <zset> <member>"},
      {"ZMSCORE <zset> <members>"},
      {"ZRANK <zset> <member>"},
      {"ZREVRANK <zset> <member>"},
      Since(kRedis72, {"ZRANK <zset> <member> WITHSCORE"}),
      Since(kRedis72, {"ZREVRANK <zset> <member> WITHSCORE"}),
      {"ZCOUNT <zset> <score-bound> <score-bound>"},
      {"ZRANGE <zset> <rank> <rank> REV? WITHSCORES?"},
      {"ZRANGE <zset> <score-bound> <score-bound> BYSCORE REV? WITHSCORES?" + limit},
      {"ZREVRANGE <zset> <rank> <rank> WITHSCORES?"},
      {"ZRANGEBYSCORE <zset> -inf|<score-bound> <score-bound> WITHSCORES?" + limit},
      {"ZREVRANGEBYSCORE <zset> inf|<score-bound> <score-bound> WITHSCORES?" + limit},
      {"ZRANGESTORE <zset> <zset> 0|<rank> -1|<rank> REV?"},
      {"ZRANGESTORE <zset> <zset> -inf|<score-bound> <score-bound> BYSCORE" + limit},
      {"ZREMRANGEBYRANK <zset> <rank> <rank>"},
      {"ZREMRANGEBYSCORE <zset> <score-bound> <score-bound>"},
      {"ZPOPMIN <zset> <count>?"},
      {"ZPOPMAX <zset> <count>?"},
      {"ZMPOP 1,<zset>|2,<zset>,<zset> MIN|MAX COUNT,<count>?"},
      {"BZPOPMIN <zset> <zset>? <timeout>"},
      {"BZPOPMAX <zset> <zset>? <timeout>"},
      {"BZMPOP <timeout> 1,<zset>|2,<zset>,<zset> MIN|MAX COUNT,<count>?"},
      {"ZRANDMEMBER <zset> <signed-count>|<signed-count>,WITHSCORES?", kChoice, kRandomMembers},
      Matching(kAnyPairOrder, {"ZSCAN <zset> 0 COUNT 100000 MATCH,<pattern>|MATCH,m1*?"}),
      {"ZUNION" + aggregated + " WITHSCORES?"},
      {"ZINTER" + aggregated + " WITHSCORES?"},
      {"ZDIFF" + operands + " WITHSCORES?"},
      {"ZUNIONSTORE <zset>" + aggregated},
      {"ZINTERSTORE <zset>" + aggregated},
      Since(kRedis88, {"ZUNION" + sources + " AGGREGATE COUNT WITHSCORES"}),
      Since(kRedis88, {"ZINTER" + sources + " AGGREGATE COUNT WITHSCORES"}),
      Since(kRedis88, {"ZUNIONSTORE <zset>" + sources + " AGGREGATE COUNT"}),
      Since(kRedis88, {"ZINTERSTORE <zset>" + sources + " AGGREGATE COUNT"}),
      {"ZDIFFSTORE <zset>" + operands},
      {"ZINTERCARD" + operands + " LIMIT,<count>?"},
      // Ranges of names are only defined if all scores are equal, as they are in the key "names".
      {"ZADD names <unscored> <unscored>"},
      {"ZLEXCOUNT names <lex-bound> <lex-bound>"},
      {"ZRANGE names <lex-bound> <lex-bound> BYLEX REV?" + limit},
      {"ZRANGEBYLEX names -|<lex-bound> <lex-bound>" + limit},
      {"ZREVRANGEBYLEX names +|<lex-bound> <lex-bound>" + limit},
      {"ZRANGESTORE <zset> names -|<lex-bound> <lex-bound> BYLEX" + limit},
      {"ZREMRANGEBYLEX names <lex-bound> <lex-bound>"},
  };
  family.rights = {
      {"ZADD <w> 1 a"},
      {"ZINCRBY <w> 1 a"},
      {"ZREM <w> a"},
      {"ZCARD <r>"},
      {"ZSCORE <r> a"},
      {"ZMSCORE <r> a b"},
      {"ZRANK <r> a"},
      {"ZREVRANK <r> a"},
      {"ZCOUNT <r> 0 1"},
      {"ZLEXCOUNT <r> - +"},
      {"ZRANGE <r> 0 -1"},
      {"ZREVRANGE <r> 0 -1"},
      {"ZRANGEBYSCORE <r> 0 1"},
      {"ZREVRANGEBYSCORE <r> 1 0"},
      {"ZRANGEBYLEX <r> - +"},
      {"ZREVRANGEBYLEX <r> + -"},
      {"ZRANGESTORE <w> <r> 0 -1"},
      {"ZREMRANGEBYRANK <w> 0 -1"},
      {"ZREMRANGEBYSCORE <w> 0 1"},
      {"ZREMRANGEBYLEX <w> - +"},
      {"ZPOPMIN <w>"},
      {"ZPOPMAX <w>"},
      {"ZMPOP 2 <w> <w> MIN"},
      {"BZPOPMIN <w> <w> 1"},
      {"BZPOPMAX <w> <w> 1"},
      {"BZMPOP 1 2 <w> <w> MIN"},
      {"ZRANDMEMBER <r>"},
      {"ZSCAN <r> 0"},
      {"ZUNION 2 <r> <r>"},
      {"ZINTER 2 <r> <r>"},
      {"ZDIFF 2 <r> <r>"},
      {"ZINTERCARD 2 <r> <r>"},
      {"ZUNIONSTORE <w> 2 w:key <r>"},
      {"ZINTERSTORE <w> 2 <r> w:key"},
      {"ZDIFFSTORE <w> 2 w:key <r>"},
  };
  family.type = {
      .name = "zset",
      .key = "z1",
      .length = {"ZCARD KEY"},
      .contents = {"ZRANGE KEY 0 -1 WITHSCORES"},
      .scan = "ZSCAN",
      .growth = {"ZADD KEY,<many-scored>|KEY,<many-scored>|names,<many-unscored>"},
      .waits = {{"BZPOPMIN|BZPOPMAX none? KEY 0"}, {"BZMPOP 0 2 none KEY MIN|MAX COUNT,2?"}},
      .wake = {"ZADD KEY <scored>"}};
  return family;
}

}  // namespace beachdb::server_model
