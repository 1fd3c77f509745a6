// Keeps one node of three sick for longer than every timeout, and checks what clients and operators
// may rely on: the other two nodes serve, the status tells the truth, and the sick node lets its
// clients go.
#include <algorithm>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <tuple>

#include "daemon/http_routes.h"
#include "reports/cluster_diagnosis.h"
#include "reports/topology.h"
#include "tests/cluster/simulated/scenario_steps.h"
#include "tests/cluster/simulated/sim_cluster.h"

namespace beachdb::cluster_test {
namespace {

constexpr std::uint64_t kReactionNanosMax = 5 * kSecond;

std::string HttpBodyOf(SimCluster& sim, int i, const char* path) {
  return server::Respond(sim.ServiceOf(i), {.method = "GET", .path = path}).body;
}

// Returns what /ready says, after checking that the other indicators agree with it.
bool SaysReady(SimCluster& sim, int i) {
  const auto probe = [&] { return HttpBodyOf(sim, i, "/ready") == "ready\n"; };
  const bool before = probe();
  const std::string status = HttpBodyOf(sim, i, "/status");
  const std::string metrics = HttpBodyOf(sim, i, "/metrics");
  if (probe() == before) {
    EXPECT_NE(status.find(before ? R"("ready":true)" : R"("ready":false)"), std::string::npos);
    EXPECT_NE(metrics.find(before ? "\nbeachd_ready 1" : "\nbeachd_ready 0"), std::string::npos);
  }
  return before;
}

bool SaysHealthy(SimCluster& sim, int i) {
  return sim.IsRunning(i) && service::DiagnoseCluster(sim.StatusOf(i)).healthy;
}

std::string ProblemsSeenBy(SimCluster& sim, int i) {
  std::string text;
  for (const std::string& problem : service::DiagnoseCluster(sim.StatusOf(i)).problems)
    text += problem + "\n";
  return text;
}

// Returns whether node `i` sends the clients of Sentinel and Redis Cluster to node `target`.
bool OffersNode(SimCluster& sim, int i, int target) {
  const auto nodes = service::TopologyOf(sim.StatusOf(i));
  return std::any_of(nodes.begin(), nodes.end(), [&](const service::TopologyNode& node) {
    return node.client.port == SimCluster::Port(target);
  });
}

void ExpectToServeSoon(SimCluster& sim, int i) {
  const std::uint64_t began = sim.NowMs();
  const std::string value = std::to_string(began);
  sim.WaitUntil(
      "node " + std::to_string(i) + " serves writes and reads",
      [&] {
        return sim.Connect(i, kSecond).Ask("SET probe " + value + "\nGET probe") ==
               "OK, \"" + value + '"';
      },
      kReactionNanosMax);
}

CLUSTER_TEST(StoppedNodeTest, TheStatusIsNotHealthyOnceANodeHasClosedItsLinks) {
  Form(3);
  for (std::uint64_t phase_ms = 0; phase_ms < 100; phase_ms += 25) {
    WaitUntil("the cluster is healthy", [&] { return SaysHealthy(*this, 0); });
    Pass(phase_ms);
    machine(2).Kill();
    Pass(2);
    EXPECT_FALSE(SaysHealthy(*this, 0));
    Crash(2);
    Start(2);
  }
}

CLUSTER_TEST(ExpiredCertificateTest, TheOtherNodesNameItBeforeALinkBreaks) {
  Form(3);
  service::Metrics& metrics = ServiceOf(2).metrics;
  const std::uint64_t now = world.clock().WallMicros() / 1'000'000;
  metrics.peer_ca_expiry = now + 1000;
  metrics.tls_cert_expiry = now + 2;
  WaitUntil("the cluster is healthy", [&] { return SaysHealthy(*this, 0); });
  WaitUntil("the certificate has expired", [&] { return !SaysHealthy(*this, 0); });
  EXPECT_THAT(ProblemsSeenBy(*this, 0), HasSubstr("has an expired certificate"));
  EXPECT_EQ(Ask(2, "SET a 1"), "OK");
}

// ---- every fault, on a leader and on a follower -------------------------------------------------

enum class Sickness : std::uint8_t { kHangingDisk, kHangingEngine, kFullDisk, kPartition };

class SickNodeRun : public SimCluster {
 public:
  SickNodeRun(Sickness sickness, bool hits_leader)
      : sickness_(sickness), sick_(hits_leader ? 0 : 1), first_(hits_leader ? 1 : 0) {}

  void Body() {
    settings.inline_size = UINT32_MAX;  // SETRANGE then writes whole values.
    Form(3);
    const std::string sick_id = IdOf(sick_);
    RespClient worker = Connect(sick_, 3 * kSecond);
    RespClient subscriber = Connect(sick_, 3 * kSecond);
    worker.Send("BLPOP jobs 0");
    ASSERT_EQ(subscriber.Ask("SUBSCRIBE news"), R"(["subscribe" "news" 1])");
    WaitUntil("the worker waits", [&] { return ServiceOf(sick_).blocked_clients > 0; });

    const std::uint64_t began = NowMs();
    BeginFault();
    ExpectToServeSoon(*this, first_);
    WaitUntil("the sick node is not ready", [&] {
      Pass(100);
      return !SaysReady(*this, sick_);
    });
    EXPECT_LE(NowMs() - began, kReactionNanosMax / kMillisecond);
    EXPECT_THAT(Connect(sick_, kSecond).Ask("GET probe"), StartsWith("-TRYAGAIN"));
    EXPECT_EQ(worker.Read(), RespClient::kClosed);
    EXPECT_EQ(subscriber.Read(), RespClient::kClosed);
    Pass(1000);
    for (int i = 0; i < 3; ++i) {
      EXPECT_FALSE(SaysHealthy(*this, i)) << "on node " << i;
      EXPECT_FALSE(OffersNode(*this, i, sick_)) << "on node " << i;
    }
    EXPECT_THAT(ProblemsSeenBy(*this, kSecondHealthy), HasSubstr("Member " + sick_id));
    EXPECT_EQ(Ask(first_, "RPUSH jobs a\nLLEN jobs"), "1, 1");

    // The backlog exceeds what a node passes to its engine, and the leader then restarts twice.
    if (sickness_ == Sickness::kHangingEngine) WriteLargeValues(*this, first_, 36);
    for (const bool crashes : {false, true}) {
      const int leader = LeaderOtherThan(sick_);
      crashes ? Crash(leader) : Stop(leader);
      Pass(4000);
      Start(leader);
      for (const int i : {first_, kSecondHealthy}) ExpectToServeSoon(*this, i);
    }

    EndFault();
    WaitUntil("the status is healthy", [&] { return SaysHealthy(*this, first_); });
    Crash(first_);
    for (const int i : {sick_, kSecondHealthy}) ExpectToServeSoon(*this, i);
    EXPECT_EQ(Ask(sick_, "LLEN jobs"), "1");
  }

 private:
  static constexpr int kSecondHealthy = 2;

  void BeginFault() {
    switch (sickness_) {
      case Sickness::kHangingDisk:
        return machine(sick_).StallDisk();
      case Sickness::kHangingEngine:
        HangEngine(*this, sick_, healed_);
        return WriteLargeValues(*this, first_, 6);
      case Sickness::kFullDisk:
        machine(sick_).faults().LimitSpace(0);
        LeaderOtherThan(sick_);
        return WriteLargeValues(*this, first_, 1);
      case Sickness::kPartition:
        return Isolate(sick_);
    }
  }

  void EndFault() {
    *healed_ = true;
    machine(sick_).ResumeDisk();
    machine(sick_).faults().LimitSpace(std::uint64_t{1} << 40);
    Heal();
  }

  const Sickness sickness_;
  const int sick_;
  const int first_;  // the healthy node that is not kSecondHealthy
  const std::shared_ptr<bool> healed_ = std::make_shared<bool>(false);
};

using SickNodeTest = testing::TestWithParam<std::tuple<Sickness, bool>>;

TEST_P(SickNodeTest, TheOthersServeAndTheSickNodeIsReportedAndDropsItsClients) {
  SickNodeRun run(std::get<0>(GetParam()), std::get<1>(GetParam()));
  run.Run([&run] { run.Body(); });
}

std::string SicknessName(const testing::TestParamInfo<SickNodeTest::ParamType>& info) {
  constexpr const char* kNames[] = {"HangingDisk", "HangingEngine", "FullDisk", "Partition"};
  return std::string(kNames[static_cast<int>(std::get<0>(info.param))]) +
         (std::get<1>(info.param) ? "OfTheLeader" : "OfAFollower");
}

INSTANTIATE_TEST_SUITE_P(
    LastingFaults, SickNodeTest,
    testing::Combine(testing::Values(Sickness::kHangingDisk, Sickness::kHangingEngine,
                                     Sickness::kFullDisk, Sickness::kPartition),
                     testing::Bool()),
    SicknessName);

// ---- verdicts -----------------------------------------------------------------------------------

CLUSTER_TEST(ClusterHealthTest, ALeaderWithSlowSyncsHandsOverAndIsNamed) {
  Form(3);
  machine(0).SetSyncTime(80 * kMillisecond);
  const std::uint64_t began = NowMs();
  LeaderOtherThan(0);
  EXPECT_LT(NowMs() - began, 20'000u);
  Pass(500);
  EXPECT_THAT(ProblemsSeenBy(*this, 2), testing::ContainsRegex(IdOf(0) + ".* slow"));
  EXPECT_TRUE(SaysReady(*this, 0));
}

CLUSTER_TEST(ClusterHealthTest, TheLeaderStaysIfEveryVoterIsDegraded) {
  Form(3);
  for (const int i : {1, 2, 0}) {
    machine(i).SetSyncTime(80 * kMillisecond);
    machine(i).faults().LimitSpace(200'000);
    Pass(300);
  }
  const std::uint64_t term = StatusOf(0).term;
  Pass(12'000);
  EXPECT_EQ(StatusOf(0).term, term);
  EXPECT_EQ(Ask(1, "DEL a"), "0");
}

TEST(ClusterHealthTest, AFastNodeWaitsForASlowOneThatItsMajorityNeeds) {
  for (std::uint64_t seed = 1; seed <= 8; ++seed) {
    SCOPED_TRACE("seed " + std::to_string(seed));
    SimCluster sim(seed);
    sim.Run([&sim] {
      sim.Form(3);
      sim.machine(1).SetSyncTime(kSecond);
      for (int i = 0; i < 4; ++i, sim.Pass(1000)) EXPECT_EQ(sim.Ask(0, "SET a 1"), "OK");
      sim.Crash(0);
      sim.WaitUntil("a write succeeds", [&sim] { return sim.Ask(2, "SET a 2") == "OK"; });
      const std::uint64_t term = sim.StatusOf(2).term;
      for (int i = 0; i < 3; ++i) EXPECT_EQ(sim.Ask(2, "SET a 3"), "OK");
      // The slow node may hand over once.
      EXPECT_LE(sim.StatusOf(2).term, term + 1);
    });
  }
}

CLUSTER_TEST(ClusterHealthTest, ALeaderThatCannotReachAVoterHandsOverToOneThatCan) {
  Form(3);
  Block(0, 1);
  Block(1, 0);
  ExpectToServeSoon(*this, 1);
  EXPECT_EQ(Leader(), 2);
  const std::uint64_t term = StatusOf(2).term;
  Pass(10'000);
  for (int i = 0; i < 3; ++i) ExpectToServeSoon(*this, i);
  // A voter that no node reaches is no reason to move the leadership.
  Isolate(1);
  Pass(10'000);
  EXPECT_EQ(StatusOf(2).term, term);
}

CLUSTER_TEST(ClusterHealthTest, TheLeaderReportsFollowersThatCannotReachEachOther) {
  Form(3);
  WaitUntil("the status is healthy", [&] { return SaysHealthy(*this, 0); });
  Block(1, 2);
  Block(2, 1);
  WaitUntil(
      "the status is not healthy", [&] { return !SaysHealthy(*this, 0); }, kReactionNanosMax);
  EXPECT_THAT(ProblemsSeenBy(*this, 0), HasSubstr("cannot reach"));
}

CLUSTER_TEST(ClusterHealthTest, ARestartedNodeIsNeitherHealthyNorOfferedBeforeItHasCaughtUp) {
  settings.snapshot_rate = 128u << 10;
  Form(3);
  const int behind = LeaveAFollowerBehind(*this);
  Start(behind);
  WaitUntil("the node has caught up", [&] {
    const bool is_trusted = SaysHealthy(*this, Leader()) || OffersNode(*this, Leader(), behind);
    if (StatusOf(behind).counters.snapshots_installed > 0) return true;
    EXPECT_FALSE(is_trusted);
    return is_trusted;
  });
}

CLUSTER_TEST(ClusterHealthTest, AnElectionDoesNotProlongTheReadinessOfANodeThatCannotCommit) {
  settings.snapshot_rate = 32u << 10;
  Form(3);
  const int behind = LeaveAFollowerBehind(*this);
  const int next = Follower();
  const std::uint64_t began = NowMs();
  Crash(Leader());
  Pass(1800);
  Start(behind);
  WaitUntil("the remaining node leads", [&] { return StatusOf(next).role == Role::kLeader; });
  ASSERT_LT(NowMs() - began, 3000u);
  WaitUntil("it is not ready", [&] { return !SaysReady(*this, next); });
  EXPECT_LT(NowMs() - began, 4000u);
}

// ---- clients ------------------------------------------------------------------------------------

CLUSTER_TEST(ClusterHealthTest, ASoleMemberWhoseDiskHangsIsNotReadyButKeepsItsClients) {
  Form(1);
  RespClient client = Connect(0);
  machine(0).StallDisk();
  client.Send("SET a 1");
  Pass(6000);
  EXPECT_FALSE(SaysReady(*this, 0));
  machine(0).ResumeDisk();
  EXPECT_EQ(client.Read(), "OK");
}

CLUSTER_TEST(ClusterHealthTest, ASubscriberIsDisconnectedIfItsNodeInstallsASnapshot) {
  // The node is not without a leader for long enough to refuse its clients.
  settings.election_timeout = 2 * kSecond;
  Form(3);
  RespClient subscriber = Connect(2, 5 * kSecond);
  ASSERT_EQ(subscriber.Ask("SUBSCRIBE news"), R"(["subscribe" "news" 1])");
  const std::uint64_t missed = StatusOf(2).log_last_index + 8;
  Isolate(2);
  ResetLinks(0, 2);
  Ask(0, "PUBLISH news missed");
  WriteBeyondTheLog(*this, "key");
  WaitUntil("the leader has dropped its log", [&] { return StatusOf(0).log_first_index > missed; });
  Heal();
  WaitUntil("the snapshot is installed",
            [&] { return StatusOf(2).counters.snapshots_installed > 0; });
  EXPECT_EQ(subscriber.Read(), RespClient::kClosed);
}

CLUSTER_TEST(ClusterHealthTest, AWaitThatOutlastsAHangOfItsNodeIsServedAfterwards) {
  settings.inline_size = UINT32_MAX;  // SETRANGE then writes whole values.
  Form(3);
  RespClient worker = Connect(1, 10 * kSecond);
  worker.Send("BLPOP jobs 0");
  WaitUntil("the worker waits", [&] { return ServiceOf(1).blocked_clients > 0; });
  const auto healed = std::make_shared<bool>(false);
  HangEngine(*this, 1, healed);
  WriteLargeValues(*this, 0, 6);
  WaitUntil("the leader has dropped the wait", [&] { return ServiceOf(0).blocked_clients == 0; });
  *healed = true;
  AwaitVoters(3);
  EXPECT_EQ(Ask(0, "RPUSH jobs a"), "1");
  // The node may have closed the connection meanwhile, and the job must then stay in the list.
  const std::string reply = worker.Read();
  EXPECT_THAT(reply + Ask(0, "LLEN jobs"), testing::AnyOf(R"(["jobs" "a"]0)", "(closed)1"));
}

CLUSTER_TEST(ClusterTransactionTest, AReadAfterReadonlyIsCurrentWhileKeysAreWatched) {
  Form(3);
  RespClient client = Connect(2);
  EXPECT_EQ(client.Ask("READONLY"), "OK");
  // The reply arrives before the follower learns that the increment is committed.
  EXPECT_EQ(client.Ask("INCR n\nWATCH n"), "1, OK");
  EXPECT_EQ(client.Ask("GET n"), "\"1\"");
}

}  // namespace
}  // namespace beachdb::cluster_test
