// Checks when the receipts of job queues return, in a cluster without shards and in one with them.
// A JobLedger fails each test in which a job is doubled, or is confirmed without the test's
// consent.
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "tests/cluster/sharded/sharded_cluster.h"
#include "tests/cluster/simulated/job_ledger.h"
#include "tests/cluster/simulated/job_oracle.h"

namespace beachdb::cluster_test {
namespace {

class ReceiptCluster : public ShardedCluster {
 public:
  // The queue is in this shard. The root stands for a cluster without shards.
  explicit ReceiptCluster(ShardNumber home) : ShardedCluster(SeedFromEnvironment(1)), shard(home) {
    settings.job_queues = JobLedger::kQueues;
    settings.job_queues_hold = kHoldMs * kMillisecond;
  }

 protected:
  static constexpr std::uint64_t kHoldMs = 4000;

  void FormNodes() { shard == kRootShard ? Form(3) : FormFixed(); }
  void FormWithLedger() {
    FormNodes();
    ledger = std::make_unique<JobLedger>(*this, truth);
  }
  // Returns a node that forwards its pops. In a sharded cluster, it has no replica.
  int Forwarder() { return shard == kRootShard ? FollowerOf(shard, 1) : kOutsider; }

  // Pushes a new job, pops it again, and returns it.
  std::string TakeJob(RespClient& worker, const std::string& from) {
    std::string job = ledger->NewJob();
    EXPECT_EQ(worker.AskWords({"LPUSH", from, job}), "1");
    EXPECT_EQ(worker.AskWords({"BRPOP", from, "1"}), fmt::format(R"(["{}" "{}"])", from, job));
    return job;
  }
  void AwaitConfirmed(std::uint64_t jobs) {
    WaitUntil("the jobs are confirmed", [&] { return ledger->confirmed() == jobs; });
  }
  void ExpectReturn(const std::string& job, const std::string& to) {
    const std::string once = fmt::format(R"(["{}"])", job);
    const auto obstacle = [&] {
      const std::string reply = Connect(Leader()).AskWords({"LRANGE", to, "0", "-1"});
      return reply == once ? "" : "the queue is " + reply;
    };
    WaitFor(job + " has returned", obstacle, (2 * kHoldMs + 5000) * kMillisecond);
  }

  const ShardNumber shard;
  const std::string queue = KeyIn(shard, "work:list");
  GroundTruth truth{*this};
  std::unique_ptr<JobLedger> ledger;
};

template <typename Scenario>
void RunReceiptScenario(ShardNumber shard) {
  Scenario test(shard);
  test.RunChecked([&test] { test.Body(); });
}

// Defines two tests with one body, which can use the members of ReceiptCluster directly.
#define RECEIPT_TEST(name)                                                              \
  struct Receipts##name : ReceiptCluster {                                              \
    using ReceiptCluster::ReceiptCluster;                                               \
    void Body();                                                                        \
  };                                                                                    \
  TEST(UnshardedReceiptsTest, name) { RunReceiptScenario<Receipts##name>(kRootShard); } \
  TEST(ShardedReceiptsTest, name) { RunReceiptScenario<Receipts##name>(5); }            \
  void Receipts##name::Body()

// ---- no job returns -----------------------------------------------------------------------------

RECEIPT_TEST(NoJobReturnsInARollingRestart) {
  settings.job_queues = service::Settings().job_queues;
  settings.job_queues_hold = service::Settings().job_queues_hold;
  FormNodes();
  Random random(world.Seed());
  EventCounts counts;
  JobOracle oracle({*this, truth, random, counts}, {TagIn(shard)}, JobOracle::Temper::kSteady);
  for (int i = 0; i < size(); ++i) {
    const std::uint64_t before = oracle.ledger().confirmed();
    WaitUntil("the workers are busy", [&] { return oracle.ledger().confirmed() > before + 10; });
    Restart(i);
    AwaitVoters(size());
  }
  oracle.Finish();
  EXPECT_EQ(oracle.ledger().returned(), 0u);
}

RECEIPT_TEST(AStoppingNodeConfirmsALongJob) {
  settings.job_queues_hold = 60 * kSecond;
  FormWithLedger();
  for (const int i : {Forwarder(), LeaderOf(shard)}) {
    RespClient worker = Connect(i);
    ledger->AllowConfirmation(TakeJob(worker, queue));
    const std::uint64_t began_ms = NowMs();
    Stop(i);
    EXPECT_LT(NowMs() - began_ms, 10'000u);
    EXPECT_EQ(ledger->FindOpenJob(), "");
    Start(i);
    AwaitVoters(size());
  }
}

RECEIPT_TEST(AStopDoesNotCutOffAWorkerThatWaitsForAnotherQueue) {
  settings.job_queues_hold = 60 * kSecond;
  FormWithLedger();
  const int node = Forwarder();
  RespClient worker = Connect(node);
  ledger->AllowConfirmation(TakeJob(worker, queue));
  worker.Send("BZPOPMAX " + KeyIn(shard, "elsewhere") + " 0");
  Pass(10);
  Stop(node);
  EXPECT_EQ(ledger->FindOpenJob(), "");
  Start(node);
}

RECEIPT_TEST(AJumpOfTheClocksNeitherReturnsNorConfirmsAJob) {
  FormWithLedger();
  RespClient worker = Connect(Forwarder());
  const std::string witness = KeyIn(shard, "witness");
  EXPECT_EQ(worker.Ask("SET " + witness + " 1 EX 3600"), "OK");
  const std::string job = TakeJob(worker, queue);
  for (int i = 0; i < size(); ++i) machine(i).SetClockError(86'400'000);
  Pass(1000);
  Operate("STEP-TIME FORCE");
  Pass(1500);
  EXPECT_EQ(worker.Ask("EXISTS " + witness), "0") << "the cluster's time has not jumped";
  ledger->AllowConfirmation(job);
  AwaitConfirmed(1);
  EXPECT_EQ(ledger->returned(), 0u);
}

// Lets a minute pass in which the sequencer of `key` stands still on node `i`. That thread writes
// the log line of a script, so the test can hold it there.
void PauseSequencer(SimCluster& sim, int i, const std::string& key) {
  sim.Pass(1500);  // The open receipts have begun to age.
  sim.node(i).on_log = [&sim](std::string_view line) {
    if (line.ends_with("pause now")) sim.Pass(60'000);
  };
  RespClient script = sim.Connect(i);
  script.Send("EVAL \"redis.log(redis.LOG_WARNING, 'pause now')\" 1 " + key);
  sim.Pass(60'000);
  EXPECT_THAT(sim.node(i).logged, HasSubstr("pause now\n"));
}

CLUSTER_TEST(UnshardedReceiptsTest, NoJobReturnsAfterAPauseOfTheOnlySequencer) {
  settings.job_queues = "key:q";
  Form(1);
  RespClient worker = Connect(0);
  EXPECT_EQ(worker.Ask("RPUSH q a\nLPOP q"), R"(1, "a")");
  PauseSequencer(*this, 0, "q");
  EXPECT_TRUE(ServiceOf(0).jobs.confirmed == 0);
  Pass(25'000);
  EXPECT_EQ(worker.Ask("LLEN q"), "0");
  EXPECT_TRUE(ServiceOf(0).jobs.confirmed == 1);
}

// Another member takes over. The paused node has then failed, so its own workers cannot confirm.
RECEIPT_TEST(APauseOfTheLeadersSequencerReturnsNoJobOfAnotherNode) {
  FormWithLedger();
  RespClient worker = Connect(Forwarder());
  ledger->AllowConfirmation(TakeJob(worker, queue));
  PauseSequencer(*this, LeaderOf(shard), queue);
  Pass(2000);
  EXPECT_EQ(ledger->confirmed(), 1u);
  EXPECT_EQ(worker.Ask("LLEN " + queue), "0");
}

RECEIPT_TEST(AConfirmationSurvivesAPowerCutOfAllNodes) {
  FormWithLedger();
  RespClient worker = Connect(Forwarder());
  RespClient unlucky = Connect(Forwarder());
  ledger->AllowConfirmation(TakeJob(worker, queue));
  const std::string unconfirmed = TakeJob(unlucky, queue);
  worker.Send("QUIT");
  AwaitConfirmed(1);
  for (int i = 0; i < size(); ++i) machine(i).CutPower({});
  for (int i = 0; i < size(); ++i) CutPower(i);
  for (int i = 0; i < size(); ++i) Start(i);
  ExpectReturn(unconfirmed, queue);
}

// A cluster syncs every write, so only a standalone server could buffer a confirmation.
CLUSTER_TEST(StandaloneReceiptsTest, AConfirmationIsSynced) {
  settings.job_queues = "key:q";
  node(AddNode()).settings.cluster = service::kClusterOff;
  Start(0);
  RespClient worker = Connect(0);
  RespClient unlucky = Connect(0);
  EXPECT_EQ(worker.Ask("RPUSH q a b\nLPOP q"), R"(2, "a")");
  EXPECT_EQ(unlucky.Ask("LPOP q"), R"("b")");
  worker.Send("QUIT");
  WaitUntil("the job is confirmed", [this] { return ServiceOf(0).jobs.confirmed == 1; });
  CutPower(0);
  Start(0);
  Pass(25'000);
  EXPECT_EQ(Ask(0, "LRANGE q 0 -1"), R"(["b"])");
}

RECEIPT_TEST(AConfirmationIsRepeatedUntilItCommits) {
  settings.job_queues_hold = 20 * kSecond;
  FormWithLedger();
  const int i = Forwarder();
  RespClient worker = Connect(i);
  ledger->AllowConfirmation(TakeJob(worker, queue));
  Isolate(i);
  EXPECT_EQ(worker.Ask("QUIT"), "OK");
  Pass(7000);
  for (int other = 0; other < size(); ++other) ResetLinks(i, other);
  EXPECT_EQ(ledger->confirmed(), 0u);
  Heal();
  AwaitConfirmed(1);
}

// ---- jobs return --------------------------------------------------------------------------------

RECEIPT_TEST(AJobReturnsAfterTheDeathOfAFollower) {
  FormWithLedger();
  const int follower = FollowerOf(shard);
  RespClient worker = Connect(follower);
  const std::string job = TakeJob(worker, queue);
  Crash(follower);
  ExpectReturn(job, queue);
}

RECEIPT_TEST(OnlyTheJobOfItsOwnWorkerReturnsAfterTheDeathOfTheLeader) {
  FormWithLedger();
  RespClient worker = Connect(LeaderOf(shard));
  RespClient survivor = Connect(Forwarder());
  const std::string job = TakeJob(worker, queue);
  ledger->AllowConfirmation(TakeJob(survivor, queue));
  CutPower(LeaderOf(shard));
  ExpectReturn(job, queue);
  EXPECT_EQ(ledger->confirmed(), 1u);
}

RECEIPT_TEST(TheJobOfAWorkerThatIsCutOffReturnsAndALateConfirmationLeavesItAlone) {
  FormWithLedger();
  const int i = Forwarder();
  SimLan::Host& host = lan.AddHost(world.clock());
  RespClient worker(host, Port(i));
  const std::string job = TakeJob(worker, queue);
  lan.Block(host, machine(i).network());
  ExpectReturn(job, queue);
  RespClient second = Connect(i);
  EXPECT_THAT(second.Ask("RPOP " + queue), HasSubstr(job));
  Heal();
  WaitUntil("the late confirmation has run",
            [this] { return ServiceOf(LeaderOf(shard)).jobs.late == 1; });
  EXPECT_EQ(ledger->FindOpenJob(), job);
}

RECEIPT_TEST(TheShortestHoldTimeConfirmsOnlyTheWorkerThatIsNotCutOff) {
  settings.job_queues_hold = kSecond;
  FormWithLedger();
  const int i = Forwarder();
  SimLan::Host& host = lan.AddHost(world.clock());
  RespClient healthy = Connect(i), cut_off(host, Port(i));
  ledger->AllowConfirmation(TakeJob(healthy, queue));
  const std::string job = TakeJob(cut_off, queue);
  Pass(100);
  lan.Block(host, machine(i).network());
  ExpectReturn(job, queue);
  EXPECT_EQ(ledger->confirmed(), 1u);
  Heal();
}

// Celery closes its connection as soon as it has failed to record the task, and so does a proxy
// that has dropped the reply. The new leader knows the receipts only from the database.
RECEIPT_TEST(OnlyItsRecordEndsTheReceiptOfATaskAlsoAfterAnElection) {
  settings.job_queues = service::Settings().job_queues;
  FormWithLedger();
  const int i = Forwarder();
  const auto take_task = [&](const std::string& job) {
    const std::string task = R"({"task":"t","delivery_info":{},"delivery_tag":")" + job + "\"}";
    RespClient worker = Connect(i);
    EXPECT_EQ(worker.AskWords({"LPUSH", queue, task}), "1");
    EXPECT_THAT(worker.Ask("BRPOP " + queue + " 1"), HasSubstr(job));
  };
  const std::string dropped = ledger->NewJob(), started = ledger->NewJob();
  take_task(dropped);
  take_task(started);
  Pass(1500);
  Crash(LeaderOf(shard));
  const std::string record =
      fmt::format("HSET {} {} {}", KeyIn(shard, "unacked"), started, ledger->NewRecordOf(started));
  WaitUntil("the task is recorded", [&] { return Ask(i, record) == "1"; });
  WaitUntil("the other task has returned", [this] { return ledger->returned() == 1; });
  EXPECT_EQ(ledger->confirmed(), 1u);
  EXPECT_EQ(JobLedger::JobsIn(Ask(i, "LRANGE " + queue + " 0 -1")), std::vector{dropped});
}

// redis-py closes a connection right after a pop if its node is no longer the master.
RECEIPT_TEST(ACloseConfirmsAJobThatWasPoppedAfterTheMemberHadReturned) {
  FormWithLedger();
  const int restarted = Forwarder();
  Crash(restarted);
  Start(restarted);
  Pass(1500);
  auto worker = std::make_unique<RespClient>(Connect(restarted));
  ledger->AllowConfirmation(TakeJob(*worker, queue));
  worker.reset();
  AwaitConfirmed(1);
}

// Without shards, the split is the one that turns sharding on.
RECEIPT_TEST(ReceiptsSurviveASplitAndAMove) {
  settings.job_queues_hold = 60 * kSecond;
  FormWithLedger();
  GrowTo(4);
  const ShardNumber lower = cluster::LowerChildOf(shard);
  SimLan::Host& host = lan.AddHost(world.clock());
  std::vector<RespClient> healthy, doomed;
  std::vector<std::pair<std::string, std::string>> dropped;
  for (const ShardNumber child : {lower, cluster::UpperChildOf(shard)}) {
    const std::string key = KeyIn(child, "work:list");
    ledger->AllowConfirmation(TakeJob(healthy.emplace_back(Connect(0)), key));
    dropped.emplace_back(TakeJob(doomed.emplace_back(host, Port(0)), key), key);
  }
  host.SetState(SimLan::HostState::kPoweredOff);
  if (shard == kRootShard) {
    Shard();
  } else {
    Split(shard);
    AwaitSettled();
    Move(lower, LeaderOf(lower), kOutsider);
  }
  EXPECT_EQ(ledger->confirmed() + ledger->returned(), 0u);
  for (RespClient& worker : healthy) EXPECT_EQ(worker.Ask("QUIT"), "OK");
  AwaitConfirmed(2);
  EXPECT_EQ(Ask(0, fmt::format("CONFIG SET job-queues-hold {}s", kHoldMs / 1000)), "OK");
  WaitUntil("the other jobs have returned", [this] { return ledger->returned() == 2; });
  Pass(2000);
  for (const auto& [job, key] : dropped) ExpectReturn(job, key);
}

}  // namespace
}  // namespace beachdb::cluster_test
