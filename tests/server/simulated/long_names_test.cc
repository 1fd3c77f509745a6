// Tests the commands with fields and members that are too long for an engine key.
#include <sstream>
#include <string>
#include <vector>

#include "tests/server/simulated/collection_checks.h"
#include "tests/server/simulated/scenario.h"

namespace beachdb::server_test {
namespace {

// Runs one command in which each '@' stands for `prefix`, and abbreviates the reply in the same
// way.
std::string AskWithPrefix(RespClient& client, const std::string& line, const std::string& prefix) {
  std::vector<std::string> words;
  std::istringstream in(line);
  for (std::string word; in >> word; words.push_back(word)) {
    if (const std::size_t at = word.find('@'); at != std::string::npos) word.replace(at, 1, prefix);
  }
  std::string reply = client.AskWords(words);
  for (std::size_t at = 0; (at = reply.find(prefix, at)) != std::string::npos;)
    reply.replace(at, prefix.size(), "@");
  return reply;
}

// No reply depends on the order of a hash or set.
constexpr const char* kCommandsWithNames[] = {
    "HSET h @a 1 @b 2",
    "HSETNX h @a 3",
    "HSETNX h @c 3",
    "HINCRBY h @b 5",
    "HINCRBY h @d 5",
    "HMGET h @a @b @c @d @e",
    "HGETDEL h FIELDS 2 @a @e",
    "HSCAN h 0 MATCH *b",
    "HDEL h @b @c",
    "HRANDFIELD h -2 WITHVALUES",
    "HGETALL h",
    "SADD s @a @b @c @a",
    "SADD t @b short",
    "SMISMEMBER s @a @d",
    "SINTER s t",
    "SUNIONSTORE u s t",
    "SORT u ALPHA DESC",
    "SORT u BY weight:* GET # GET missing:* ALPHA STORE sorted",
    "SMOVE s t @a",
    "SDIFF s t",
    "SREM s @c @d",
    "SRANDMEMBER s",
    "SPOP s",
    "ZADD z 0 @d 0 @b 0 @ 0 @e 0 @a 0 @c 0 a 0 z",
    "ZRANGE z 0 -1",
    "ZRANK z @c",
    "ZRANGEBYLEX z (@a [@d",
    "ZREVRANGEBYLEX z (@cc - LIMIT 1 2",
    "ZLEXCOUNT z [@b [@b",
    "ZREMRANGEBYLEX z [@b [@b",
    "ZINCRBY z 2 @e",
    "ZADD z GT CH 3 z 1 @d",
    "ZRANGEBYLEX z [@c (@e",
    "ZMSCORE z @e @b",
    "ZSCAN z 0 MATCH *e",
    "COPY z y",
    "RENAME y x",
    "ZUNION 2 x t WITHSCORES",
    "ZINTERSTORE i 2 x t",
    "ZRANDMEMBER i -2",
    "ZDIFF 2 x t",
    "ZRANGESTORE r x 1 4 REV",
    "SORT r BY nosort",
    "ZPOPMIN x 3",
    "BZPOPMAX r 0",
    "ZREMRANGEBYSCORE x 1 2",
    "ZREM z @a @b",
    "EVAL redis.call('RESTORE','d',0,redis.call('DUMP','z')) 0",
    "ZRANGE d 0 -1 WITHSCORES",
    "ZREVRANGEBYSCORE x +inf -inf",
};

SIM_TEST(LongNameCommandsTest, RepliesAreTheSameAsForShortNames) {
  RespClient short_names = scenario::ConnectAfter(*this, "SELECT 1");
  RespClient long_names = Connect();
  const std::string prefix(70'000, 'p');
  for (const char* line : kCommandsWithNames) {
    const std::string expected = AskWithPrefix(short_names, line, "ppp");
    EXPECT_THAT(expected, testing::Not(StartsWith("-"))) << line;
    EXPECT_EQ(AskWithPrefix(long_names, line, prefix), expected) << line;
  }
  ExpectSoundCollections(db());
  EXPECT_GT(std::stoi(Ask("MEMORY USAGE h")), 70'000);
  const std::string before = Ask("ZRANGE z 0 -1");
  CutPower();
  EXPECT_TRUE(Ask("ZRANGE z 0 -1") == before);
  ExpectSoundCollections(db());
}

SIM_TEST(LongNameCommandsTest, ANameMayBeAsLargeAsAValue) {
  RespClient client = scenario::ConnectAfter(*this, "CONFIG SET max-value-size 100000");
  const std::string largest(100'000, 'p');
  for (const std::string command : {"HSET h @ 1", "SADD s @", "ZADD z 1 @"}) {
    EXPECT_THAT(AskWithPrefix(client, command, largest + 'p'), HasSubstr("max-value-size"));
    EXPECT_EQ(AskWithPrefix(client, command, largest), "1");
  }
  ExpectSoundCollections(db());
}

}  // namespace
}  // namespace beachdb::server_test
