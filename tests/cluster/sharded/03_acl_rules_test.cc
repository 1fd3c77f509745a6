// Checks the ACL rules of Redis for requests that another node runs.
#include <string>
#include <vector>

#include <fmt/format.h>

#include "commands/clients/acl_parser.h"
#include "tests/cluster/sharded/sharded_cluster.h"

namespace beachdb::cluster_test::acl_rules_test {
namespace {

void SetRules(ShardedCluster& sim, int nodes, const std::string& rules) {
  const auto users = service::ParseAclFile(
      "user default on nopass ~* &* +@all\nuser u on >pw " + rules, service::FirstChannels::kNone);
  for (int i = 0; i < nodes; ++i) sim.ServiceOf(i).users.Replace(*users);
}

SHARDED_TEST(AclRulesTest, ARequestNeedsNoRightToTheStepsThatServeIt) {
  FormFixed();
  const std::string a = KeyIn(4, "a"), b = KeyIn(7, "b");
  const std::string digest = Ask(kOutsider, "SCRIPT LOAD 'return 1'");
  const std::vector<std::string> lines = {
      fmt::format("MGET {} {}", a, b),
      fmt::format("DEL {} {}", a, b),
      "SET " + a + " 1",
      "KEYS *",
      "SCAN 0",
      "DBSIZE",
      "RANDOMKEY",
      "INFO keyspace",
      "FLUSHDB",
      "FLUSHALL",
      "PUBLISH c x",
      "WATCH " + a,
      "BEACH.RANGE a b",
      "BEACH.COUNT",
      "EVALSHA " + digest + " 1 " + b,
      "SCRIPT FLUSH",
      R"(FUNCTION LOAD "#!lua name=l\nredis.register_function('f', function() end) ")",
      "FCALL f 1 " + b,
      "FUNCTION FLUSH",
      "CONFIG SET notify-keyspace-events KEA"};
  for (const std::string& line : lines) {
    SetRules(*this, kOutsider + 1, "~* &c +" + line.substr(0, line.find(' ')));
    EXPECT_THAT(Ask(kOutsider, "AUTH u pw\n" + line), testing::ContainsRegex("^OK, [^-]")) << line;
  }
  SetRules(*this, kOutsider + 1, "~* +@transaction +incr +client|setname");
  EXPECT_THAT(Ask(kOutsider, "AUTH u pw\nMULTI\nCLIENT SETNAME x\nINCR " + a + "\nEXEC"),
              testing::EndsWith("[OK 1]"));
}

SHARDED_TEST(AclRulesTest, TheLeaderAppliesItsOwnRules) {
  FormFixed();
  SetRules(*this, kOutsider + 1, "~* +@all");
  SetRules(*this, kOutsider, "~*a +@all -incr");
  RespClient client = Connect(kOutsider);
  EXPECT_EQ(client.Ask("AUTH u pw\nSELECT 1\nSET a 1"), "OK, OK, OK");
  for (const char* line :
       {"SET b 1", "INCR a", "EVAL 'return redis.call(ARGV[1], KEYS[1])' 1 a incr"})
    EXPECT_THAT(client.Ask(line), HasSubstr("NOPERM")) << line;
}

}  // namespace
}  // namespace beachdb::cluster_test::acl_rules_test
