// Tests what operators and clients see of a cluster on the data port and in the metrics.
#include <string>

#include "reports/cluster_diagnosis.h"
#include "reports/metric_export.h"
#include "tests/server/simulated/fake_cluster.h"

namespace beachdb::server_test::cluster_commands_test {
namespace {

using cluster::ClusterStatus;
using testing::Not;

std::string LongId(char digit) { return std::string(15, '0') + digit + std::string(24, '0'); }

TEST(ClusterDiagnosisTest, EachProblemIsExplainedWithItsRemedy) {
  EXPECT_THAT(service::DiagnoseCluster(HealthyStatus()).problems, testing::IsEmpty());
  using S = ClusterStatus&;
  const struct {
    void (*change)(S);
    const char* pattern;  // matches the problems, joined by line breaks
    bool healthy = false;
  } kCases[] = {
      {[](S s) { s.leader = 0; }, "^There is no leader, although this node reaches 3 of 3[^`]*$"},
      {[](S s) { s.leader = s.members[1].live = s.members[2].live = false; },
       "^There is no quorum: this node reaches 1 of 3.*lost for good.*`beach cluster recover DIR`"},
      {[](S s) { s.members[2] = {s.members[2].member, false, {}, 12'000, 0, "refused\n"}; },
       "^The cluster cannot tolerate another failure.*0003 .node3:16379. has been silent for 12 s "
       ".refused.x0a.*`beach cluster replace 0000000000000003`"},
      {[](S s) {
         s.members.push_back(s.members[2]);
         s.members[3].member.id = 4;
         s.members[2].live = false;
       },
       "0004 now uses its address.*by itself.*`beach cluster replace 0000000000000003`"},
      {[](S s) { s.members.push_back(LiveVoter(4)); }, "^The cluster has an even number", true},
      {[](S s) { s.members.pop_back(); }, "^The cluster has only two voters", true},
      {[](S s) {
         s.members[2].member.voter = false;
         s.members[2].report->applied_index = 40;
       },
       "0003 .* is a learner and is 60 entries behind"},
      {[](S s) { s.members[2].report->snapshot_bytes = 3u << 20; }, "snapshot and has 0 B of 3"},
      {[](S s) { s.members[0].report->low_on_space = true; }, "0001 .* is low on disk space"},
      {[](S s) { s.members[2].report->diverged = true; }, "0003 .*`beach cluster rejoin DIR`"},
      {[](S s) { s.members[2].clock_offset_ms = -2500; }, "0003 .* 2.5 s behind"},
      {[](S s) { s.members[2].clock_offset_ms = 1000; }, "^$", true},
      {[](S s) { s.members[2].report->config_digest = 0xab; }, "00ab on 0000000000000003"},
      {[](S s) { s.members[2].report->protocol_version = 99; }, "; 99 on 0000000000000003", true},
      {[](S s) { s = {.self = 1}; },
       "^This node has not joined.*`beach --connect MEMBER cluster add[^\n]*\n$"},
      {[](S s) { s.role = cluster::Role::kRemoved; }, "^This node was removed"},
      {[](S s) { s.problems = {"The log is damaged."}; }, "^The log is damaged.\n$"},
  };
  for (const auto& c : kCases) {
    ClusterStatus status = HealthyStatus();
    c.change(status);
    const service::ClusterDiagnosis diagnosis = service::DiagnoseCluster(status);
    std::string text;
    for (const std::string& problem : diagnosis.problems) text += problem + "\n";
    EXPECT_THAT(text, testing::ContainsRegex(c.pattern));
    EXPECT_EQ(diagnosis.healthy, c.healthy) << text;
  }
}

FAKE_CLUSTER_TEST(ClusterCommandsTest, StatusShowsTheMembersAndEscapesTheirText) {
  fake.view.members.pop_back();
  fake.view.members[1].report->applied_index = 90;
  EXPECT_EQ(Ask("BEACH.CLUSTER STATUS"),
            R"("Healthy: cluster 000000000000000c, term 7, leader 0000000000000002, commit )"
            R"(index 100; this node is 0000000000000001 (follower)

ID                ROLE      PEER ADDRESS  CLIENT ADDRESS  APPLIED  LAG  STATE  CONFIG
0000000000000001  follower  node1:16379   node1:6379      100      0    live   0000000000000000
0000000000000002  leader    node2:16379   node2:6379      90       10   live   0000000000000000

- The cluster has only two voters, so it cannot tolerate a failure. Start a third node with )"
            "--cluster join.\n\"");
  const std::string json = Ask("BEACH.CLUSTER STATUS JSON");
  EXPECT_THAT(json, StartsWith(R"("{"cluster":"000000000000000c","node":"0000000000000001",)"
                               R"("role":"follower","term":7,"leader":"0000000000000002",)"
                               R"("healthy":true,"problems":["The cluster has only)"));
  EXPECT_THAT(json, HasSubstr(R"({"id":"0000000000000002","voter":true,"live":true,"leader":true,)"
                              R"("peer_address":"node2:16379","client_address":"node2:6379",)"));
  EXPECT_THAT(json, HasSubstr(R"("applied_index":90,"lag":10,)"));

  settings.redis_cluster_mode = 1;
  fake.view.members[1].live = false;
  fake.view.members[1].link_error = "\x1b[2J";
  fake.view.members[1].report->addresses = {"\x1b:1", "\x1b:2"};
  for (const char* line :
       {"BEACH.CLUSTER STATUS", "BEACH.CLUSTER STATUS JSON", "INFO", "CLUSTER NODES"})
    EXPECT_THAT(Ask(line), Not(HasSubstr("\x1b"))) << line;
}

FAKE_CLUSTER_TEST(ClusterCommandsTest, OnlyWellFormedChangesReachTheCluster) {
  using enum cluster::AdminRequest::What;
  const std::pair<std::string, cluster::AdminRequest> cases[] = {
      {"ADD node4:1", {kAdd, "node4:1"}},
      {"REMOVE 3", {kRemove, "3"}},
      {"remove 3 force", {kRemove, "3", true}},
      {"REPLACE 3", {kReplace, "3"}},
      {"TRANSFER", {kTransfer}},
      {"TRANSFER 3", {kTransfer, "3"}},
      {"COMPARE", {kCompare}}};
  for (const auto& [line, want] : cases) {
    ASSERT_EQ(Ask("BEACH.CLUSTER " + line), "\"Done.\"");
    const cluster::AdminRequest& got = fake.requests.back();
    EXPECT_TRUE(got.what == want.what && got.target == want.target && got.force == want.force)
        << line;
  }
  for (const std::string line : {"ADD", "REMOVE 3 NOW", "REMOVE 3 FORCE x", "REMOVE \"\"",
                                 "TRANSFER 3 FORCE", "STATUS YAML", "GROW"})
    EXPECT_THAT(Ask("BEACH.CLUSTER " + line), StartsWith("-ERR")) << line;
  EXPECT_EQ(fake.requests.size(), std::size(cases));
  fake.outcome = Error(Code::kInvalidArgument, "no such member");
  EXPECT_EQ(Ask("BEACH.CLUSTER REMOVE 9"), "-ERR no such member");
}

FAKE_CLUSTER_TEST(ClusterCommandsTest, InfoMetricsAndWaitReportTheCluster) {
  fake.view.members[2].live = false;
  fake.view.members[2].report->applied_index = 70;
  service().metrics.commit_latency.Add(service::kMillisecond);
  const std::string info = Ask("INFO");
  for (const char* line : {"\nrole:master\r", "\nraft_role:follower\r", "\nraft_term:7\r",
                           "\nraft_leader:0000000000000002\r", "\ncluster_enabled:0\r",
                           "\nredis_mode:standalone\r", ":The cluster cannot tolerate another"})
    EXPECT_THAT(info, HasSubstr(line));
  const std::string metrics = service::MetricsText(service());
  for (const std::string line :
       {"has_leader 1", "healthy 0", "live_voters 2", R"(role{role="follower"} 1)",
        R"(member_live{member="0000000000000003"} 0)", "commit_duration_seconds_count 1",
        R"(member_lag_entries{member="0000000000000003"} 30)",
        R"(commit_duration_seconds_bucket{le="+Inf"} 1)"})
    EXPECT_THAT(metrics, HasSubstr("\nbeachd_raft_" + line + "\n"));
  EXPECT_THAT(service::StatusJson(service()), HasSubstr(R"("messages":["The cluster cannot)"));
  EXPECT_THAT(service::StatusJson(service()), HasSubstr(R"("lag":30)"));
  EXPECT_EQ(Ask("WAIT 5 0\nWAITAOF 1 5 0\nBEACH.DURABILITY BUFFERED"), "2, [1 2], OK");
  EXPECT_EQ(Ask("CLUSTER INFO"), "-ERR This instance has cluster support disabled");
}

SIM_TEST(ClusterCommandsTest, AStandaloneServerReportsNoCluster) {
  settings.redis_cluster_mode = 1;
  const std::string all =
      Ask("INFO") + service::MetricsText(service()) + service::StatusJson(service());
  EXPECT_THAT(all, Not(HasSubstr("raft_")));
  EXPECT_THAT(all, HasSubstr("cluster_enabled:0"));
  EXPECT_EQ(Ask("CONFIG GET peer-secret-file sentinel-password-hash"), "[]");
}

FAKE_CLUSTER_TEST(ClusterCommandsTest, RedisClusterClientsSeeOneShardOfTheLiveMembers) {
  settings.redis_cluster_mode = 1;
  fake.view.members[2].live = false;
  fake.view.members[1].report->addresses.client = "[fd00::2]:7000";
  const std::string one = LongId('1'), two = LongId('2');
  EXPECT_THAT(Ask("INFO"), HasSubstr("cluster_enabled:1"));
  EXPECT_THAT(Ask("INFO"), HasSubstr("redis_mode:cluster"));
  EXPECT_THAT(Ask("HELLO"), HasSubstr(R"("mode" "cluster")"));
  EXPECT_THAT(Ask("CLUSTER INFO"), HasSubstr("cluster_state:ok\r\ncluster_slots_assigned:16384"));
  EXPECT_EQ(Ask("CLUSTER MYID\nASKING"), '"' + one + "\", OK");
  EXPECT_EQ(Ask("CLUSTER SLOTS"),
            R"([[0 16383 ["fd00::2" 7000 ")" + two + R"("] ["node1" 6379 ")" + one + R"("]]])");
  EXPECT_THAT(Ask("CLUSTER NODES"),
              testing::MatchesRegex(
                  '"' + two + " fd00::2:7000@16379 master - 0 [0-9]+ 7 connected 0-16383\n" + one +
                  " node1:6379@16379 myself,slave " + two + " 0 0 7 connected\n\""));
  EXPECT_THAT(Ask("HELLO 3\nCLUSTER SHARDS"),
              HasSubstr(R"([{"slots" [0 16383] "nodes" [{"id" ")" + two +
                        R"(" "port" 7000 "ip" "fd00::2" "endpoint" "fd00::2" "role" "master" )"
                        R"("replication-offset" 100 "health" "online"} {"id" ")" +
                        one));
  // The expected slots are those that Redis returns.
  EXPECT_EQ(Ask("CLUSTER KEYSLOT 123456789\nCLUSTER KEYSLOT foo\nCLUSTER KEYSLOT a}{foo}{b}\n"
                "CLUSTER KEYSLOT {}foo"),
            "12739, 12182, 12182, 9500");

  fake.view.leader = 0;
  log.HoldBarriers();
  EXPECT_THAT(Ask("CLUSTER SLOTS"), StartsWith(R"([[0 16383 ["node1" 6379)"));
  EXPECT_THAT(Ask("CLUSTER INFO"), HasSubstr("cluster_state:fail"));
  EXPECT_THAT(Ask("BEACH.CLUSTER STATUS"), HasSubstr("There is no leader"));
  fake.view = {.self = 1};
  EXPECT_THAT(Ask("CLUSTER SLOTS"), StartsWith("-TRYAGAIN"));
}

}  // namespace
}  // namespace beachdb::server_test::cluster_commands_test
