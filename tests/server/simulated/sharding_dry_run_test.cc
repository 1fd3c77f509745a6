// Tests what a node reports to the dry run of `beach cluster shard`.
#include <cstddef>
#include <cstdint>
#include <initializer_list>
#include <string>

#include <fmt/format.h>

#include "service/sharded/shard_audit.h"
#include "tests/server/simulated/fake_cluster.h"

namespace beachdb::server_test::sharding_dry_run_test {
namespace {

using service::ShardAudit;
using testing::ContainsRegex;
using testing::Not;

ShardAudit::Report ReportOf(SimServer& server, std::initializer_list<std::size_t> hashed) {
  cluster::Layout layout;
  for (const std::size_t database : hashed) layout.kinds[database] = cluster::Layout::kHashed;
  return server.service().shard_audit.ReportFor(layout, server.service().clock.MonotonicNanos());
}

FAKE_CLUSTER_TEST(ShardingDryRunTest, ItListsTheRefusedRequestsFromBeforeItsStart) {
  service().sharding = &sharding;
  RespClient client = Connect();
  for (const char* line : {"MSET a 1 b 2", "RENAME {a}1 {a}2", "RENAME a b", "RENAME c d",  //
                           "MULTI", "SET a secret", "SET b secret", "EXEC",                 //
                           "WATCH a", "MULTI", "SET b 1", "EXEC",                           //
                           "MULTI", "SET b 1", "EXEC", "SORT l STORE m", "SELECT 1", "RENAME a b"})
    client.Ask(line);
  const std::string findings = Ask("BEACH.CLUSTER SHARD 0 DRY-RUN");
  EXPECT_THAT(findings,
              HasSubstr(R"({"requests":0,"refused":[{"command":"exec","database":0,)"
                        R"("reason":"cross-slot","count":2,"example":"set a; set b; exec")"));
  EXPECT_THAT(findings, HasSubstr(R"({"command":"rename","database":0,"reason":"cross-slot",)"
                                  R"("count":2,"example":"rename a b")"));
  EXPECT_THAT(findings, HasSubstr(R"("example":"sort l m")"));
  EXPECT_THAT(findings,
              HasSubstr(R"("seconds_ago":10,"open":0}],"pipelines":[],"counted_seconds":10})"));
  EXPECT_THAT(findings, Not(HasSubstr(R"("database":1)")));
  EXPECT_THAT(findings, Not(HasSubstr("mset")));
  EXPECT_TRUE(sharding.requests.empty());

  Ask("RENAME e f");
  EXPECT_THAT(Ask("BEACH.CLUSTER SHARD 0 DRY-RUN NOW"),
              ContainsRegex(R"("example":"rename e f",[^}]*"seconds_ago":0,)"));
  EXPECT_THAT(ReportOf(*this, {0}).refused,
              ContainsRegex(R"("count":3,"example":"rename e f",[^}]*"seconds_ago":0,)"));
}

FAKE_CLUSTER_TEST(ShardingDryRunTest, AFindingHoldsOnlyForTheLayoutsThatRefuseItsRequest) {
  Ask("MULTI\nSELECT 3\nSET a 1\nSET b 1\nEXEC");
  EXPECT_EQ(ReportOf(*this, {0}).refused, "[]");
  EXPECT_THAT(ReportOf(*this, {3}).refused, HasSubstr("exec"));
  Ask("MOVE a 1");
  EXPECT_EQ(ReportOf(*this, {0, 1}).refused, "[]");
  for (const std::size_t hashed : {0u, 1u, 2u})
    EXPECT_THAT(ReportOf(*this, {hashed}).refused, HasSubstr("move")) << hashed;
  Ask("WATCH a\nSELECT 2\nMULTI\nSET a 1\nEXEC");
  EXPECT_THAT(ReportOf(*this, {0, 1}).refused, HasSubstr(R"("exec","database":2)"));
  EXPECT_EQ(ReportOf(*this, {0, 1, 2}).refused, "[]");
  Ask("MULTI\nFLUSHALL\nEXEC\nBEACH.FOLLOW POSITION");
  EXPECT_THAT(ReportOf(*this, {5}).refused, ContainsRegex("unsupported.*flushall; exec"));
}

FAKE_CLUSTER_TEST(ShardingDryRunTest, AWaitOrAWatchIsSeenUntilItEnds) {
  const auto expect_both = [this](int seconds_ago, int open) {
    Pass(3500);
    const std::string end = fmt::format(R"("seconds_ago":{},"open":{})", seconds_ago, open);
    EXPECT_THAT(ReportOf(*this, {0}).refused, ContainsRegex("blpop.*" + end + ".*watch.*" + end));
  };
  RespClient worker = Connect(), watcher = Connect();
  worker.Send("BLPOP high low 0");
  watcher.Ask("WATCH a\nWATCH b\nWATCH c");
  {
    RespClient leaving = Connect();
    leaving.Ask("WATCH a b");
    leaving.Send("BLPOP high low 0");
    expect_both(0, 2);
  }
  expect_both(0, 1);
  Ask("RPUSH low job");
  watcher.Ask("UNWATCH");
  expect_both(3, 0);
}

FAKE_CLUSTER_TEST(ShardingDryRunTest, OnlyAPipelineThatWouldWaitForSeveralCommitsIsListed) {
  for (const char* lines : {"GET a\nGET b", "SET {t}a 1\nPING\nSET {t}b 1", "MSET a 1 b 2",
                            "BEACH.ORDER SLOT\nSET a 1\nSET b 1"})
    Ask(lines);
  EXPECT_EQ(ReportOf(*this, {0}).pipelines, "[]");
  // The network may deliver the commands apart, and they are then no pipeline.
  const auto send_until_listed = [this](const char* lines, std::size_t hashed) {
    for (int i = 0; i < 20 && ReportOf(*this, {hashed}).pipelines == "[]"; ++i) Ask(lines);
    return ReportOf(*this, {hashed}).pipelines;
  };
  EXPECT_THAT(
      send_until_listed("SET a 1\nSET b 1\nSET c 1", 0),
      testing::ContainsRegex(R"("database":0,"count":1,"example":"set (a; set b|b; set c))"));
  EXPECT_EQ(ReportOf(*this, {1}).pipelines, "[]");
  EXPECT_THAT(send_until_listed("SET a 1\nSELECT 2\nSET a 1", 1), StartsWith(R"([{"database":2,)"));
  EXPECT_EQ(ReportOf(*this, {0}).refused, "[]");
}

FAKE_CLUSTER_TEST(ShardingDryRunTest, RequestsBeyondTheLimitOfFindingsShareOne) {
  std::size_t findings = 0;
  for (std::uint16_t databases = 1; databases <= 3000; ++databases) {
    service().shard_audit.Note({.command = "exec", .databases = databases}, 0, "client",
                               [&findings] { return std::to_string(++findings); });
  }
  EXPECT_EQ(findings, ShardAudit::kExactFindingsMax + 1);
  EXPECT_THAT(ReportOf(*this, {0}).refused, HasSubstr(R"("count":3000,)"));
}

}  // namespace
}  // namespace beachdb::server_test::sharding_dry_run_test
