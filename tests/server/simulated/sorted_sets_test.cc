// Tests the commands that share the decoded state of a large sorted set: the pops of one turn, and
// the reads of one state of the database.
#include <string>

#include "tests/server/simulated/collection_checks.h"

namespace beachdb::server_test {
namespace {

// Returns a command that adds the members 0 to 199 to `key`, with their numbers as scores.
std::string AddNumberedMembers(const std::string& key) {
  std::string command = "ZADD " + key;
  for (int i = 0; i < 200; ++i) command += " " + std::to_string(i) + " " + std::to_string(i);
  return command;
}

SIM_TEST(SortedSetPopTest, APopSeesWhatOtherCommandsOfItsTurnHaveDone) {
  const struct {
    std::string commands;
    const char* next;  // the member that is then the second lowest
  } cases[] = {
      {"ZCARD z", "3"},
      {"ZADD z 2.5 new", "new"},
      {"ZINCRBY z -96.5 99", "99"},
      {"ZREM z 3", "4"},
      {"ZREMRANGEBYSCORE z 3 5", "6"},
      {"ZPOPMAX z", "3"},
      {"COPY z copy\nZPOPMIN copy 5", "3"},
      {"RENAME z other\nZPOPMIN other\nRENAME other z", "4"},
      {"DEL z\n" + AddNumberedMembers("z"), "1"},
      {"ZRANGESTORE z z 10 -1", "13"},
      {"MULTI\nZPOPMIN z\nZADD z 3.5 new\nEXEC", "new"},
      {R"lua(EVAL "redis.call('ZPOPMIN','z');redis.call('ZREM','z',4)" 0)lua", "5"},
      // A script keeps its pops after an error, but not after it has exceeded a limit.
      {R"lua(EVAL "redis.call('ZPOPMIN','z');error('stays')" 0)lua", "4"},
      {R"lua(EVAL "redis.call('ZPOPMIN','z',3);string.rep('x',2^30)" 0)lua", "3"},
  };
  RespClient client = Connect();
  for (const auto& [commands, next] : cases) {
    SCOPED_TRACE(commands.substr(0, 60));
    client.Ask("DEL z copy\n" + AddNumberedMembers("z"));
    const std::string replies =
        client.Ask("ZPOPMIN z\nZPOPMIN z\n" + commands + "\nZPOPMIN z\nZPOPMIN z");
    EXPECT_THAT(replies.substr(replies.rfind('[')),
                testing::StartsWith("[\"" + std::string(next) + '"'));
    ExpectSoundCollections(db());
  }
}

SIM_TEST(SortedSetRankTest, ARankSeesEachWriteSinceTheLastRead) {
  RespClient client = Connect();
  client.Ask(AddNumberedMembers("z"));
  for (int added = 0; added < 150; ++added) {
    const std::string rank = std::to_string(199 + added);
    ASSERT_EQ(client.Ask("ZRANK z 198"), std::to_string(198 + added));
    ASSERT_EQ(client.Ask("ZRANGE z " + rank + " " + rank), R"(["199"])");
    client.Ask("ZADD z 50.5 new" + std::to_string(added));
  }
  // This write changes the counts of two buckets, but not their total.
  client.Ask("ZRANK z 150\nZADD z 190.5 1");
  EXPECT_EQ(client.Ask("ZRANK z 150"), "299");
}

}  // namespace
}  // namespace beachdb::server_test
