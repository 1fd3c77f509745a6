// Checks what clients see when nodes restart, lose their quorum, hang, fill up or diverge.
#include <string>
#include <utility>

#include "tests/cluster/simulated/scenario_steps.h"
#include "tests/cluster/simulated/sim_cluster.h"

namespace beachdb::cluster_test {
namespace {

CLUSTER_TEST(AvailabilityTest, WithoutAQuorumClientsAreSentAwayButStatusAndStaleReadsWork) {
  Form(3);
  EXPECT_EQ(Ask(0, "SET a 1"), "OK");
  EXPECT_EQ(Ask(2, "GET a"), "\"1\"");
  const std::uint64_t began = NowMs();
  machine(0).Kill();
  machine(1).Kill();
  Pass(5);
  RespClient writer = Connect(2), reader = Connect(2);
  writer.Send("SET a 2");
  reader.Send("GET a");
  Pass(2800);
  EXPECT_FALSE(reader.HasReply() || writer.HasReply());
  // A write is refused at the event loop's next periodic check, which is up to a second later.
  for (const auto& [client, limit_ms] : {std::pair{&reader, 3200u}, std::pair{&writer, 4200u}}) {
    EXPECT_THAT(client->Read(), StartsWith("-TRYAGAIN"));
    EXPECT_EQ(client->Read(), RespClient::kClosed);
    EXPECT_LT(NowMs() - began, limit_ms);
  }
  EXPECT_FALSE(ShardOf(2).log.ready());
  EXPECT_EQ(Ask(2, "PING\nREADONLY\nGET a"), "PONG, OK, \"1\"");
  EXPECT_THAT(Ask(2, "INFO"), HasSubstr("raft_role:"));
  EXPECT_THAT(Ask(2, "BEACH.CLUSTER STATUS"), HasSubstr(IdOf(2).substr(0, 4)));

  for (const int i : {0, 1}) Crash(i);
  Start(1);
  AwaitVoters(3);
  EXPECT_EQ(Ask(2, "GET a"), "\"1\"") << "TRYAGAIN promises that the write was not applied";
}

CLUSTER_TEST(AvailabilityTest, ARestartedNodeWithoutALeaderGivesWorkersTheirSignals) {
  Form(3);
  Ask(0, R"(RPUSH q '{"class":"A","args":[]}')"
         "\nLPOP q");
  EXPECT_EQ(Ask(2, "LLEN q"), "0");
  Stop(2);
  for (const int i : {0, 1}) Crash(i);
  Start(2);
  EXPECT_THAT(Ask(2, "LLEN q"), StartsWith("-LOADING TRYAGAIN"));
  EXPECT_THAT(Ask(2, "INCR n"), StartsWith("-TRYAGAIN"));
  EXPECT_THAT(Ask(2, "SELECT 1\nLLEN q"), StartsWith("OK, -TRYAGAIN"));
  EXPECT_THAT(Ask(2, "SELECT 2\nHSET rq:worker:a state idle"), StartsWith("OK, -LOADING TRYAGAIN"));
  for (const int i : {0, 1}) Start(i);
  AwaitVoters(3);
}

CLUSTER_TEST(AvailabilityTest, ARollingRestartCausesNoErrorOnTheOtherNodes) {
  Form(3);
  int count = 0;
  for (int i = 0; i < 3; ++i) {
    TransferTo(*this, i);
    const auto restart = Spawn([&] {
      Pass(10);
      Restart(i);
    });
    RespClient client = Connect((i + 1) % 3);
    const std::uint64_t began = NowMs();
    for (int round = 0; round < 20; ++round, Pass(10)) {
      const std::string next = std::to_string(++count);
      EXPECT_EQ(client.Ask("INCR n\nGET n"), next + ", \"" + next + '"');
    }
    EXPECT_LT(NowMs() - began, 500u) << "a handover does not wait for an election timeout";
    WaitUntil("the node is back",
              [&] { return IsRunning(i) && StatusOf(i).role != Role::kLeader; });
    AwaitVoters(3);
  }
}

CLUSTER_TEST(AvailabilityTest, ALeaderWhoseDiskStallsIsReplaced) {
  Form(3);
  machine(0).StallDisk();
  EXPECT_EQ(Ask(1, "INCR n"), "1");
  EXPECT_NE(Leader(), 0);
  machine(0).ResumeDisk();
  EXPECT_EQ(Ask(0, "GET n"), "\"1\"");
}

CLUSTER_TEST(AvailabilityTest, ALeaderWhoseEngineHangsIsReplacedAndIsNotReady) {
  settings.inline_size = UINT32_MAX;  // SETRANGE then writes whole values.
  Form(3);
  // The Raft log still works, but a flush never ends, so the engine soon stalls its writes.
  const auto hang = [this](const FileCall&) {
    while (!machine(0).crashed()) Pass(50);
  };
  machine(0).faults().Inject({.ops = {FileOp::kWrite}, .name = ".sst", .then = hang});
  RespClient client = Connect(1);
  for (int i = 0; i < 40 && Leader() == 0; ++i)
    ASSERT_EQ(client.Ask("SETRANGE key" + std::to_string(i) + " 100000 x"), "100001");
  ASSERT_NE(Leader(), 0);
  EXPECT_THAT(Ask(0, "BEACH.CLUSTER STATUS"), HasSubstr("engine that does not respond"));
  WaitUntil("the node is not ready", [&] { return !ShardOf(0).log.ready(); });
}

CLUSTER_TEST(AvailabilityTest, ALeaderThatIsLowOnSpaceHandsOver) {
  Form(3);
  machine(0).faults().LimitSpace(200'000);
  EXPECT_EQ(Ask(LeaderOtherThan(0), "SET a 1"), "OK");
}

CLUSTER_TEST(AvailabilityTest, DeletionsAndReadsWorkOnAFullDisk) {
  Form(1);
  EXPECT_EQ(Ask(0, "MSET a 1 b 2 c 3"), "OK");
  // The Raft log still has room, but the engine cannot write a table.
  machine(0).faults().LimitSpace(100'000);
  WaitUntil("values are refused", [&] { return Ask(0, "SET c 3").starts_with("-TRYAGAIN"); });
  machine(0).faults().Inject(
      {.ops = {FileOp::kWrite, FileOp::kAllocate}, .name = ".sst", .code = Code::kNoSpace});
  EXPECT_THAT(Ask(0, "BEACH.FLUSH"), StartsWith("-"));
  EXPECT_EQ(Ask(0, "DEL a\nMGET a b"), "1, [nil \"2\"]");
  EXPECT_EQ(Ask(0, "FLUSHALL\nGET b"), "OK, nil");

  machine(0).faults().Heal();
  WaitUntil("values are accepted", [&] { return Ask(0, "SET a 1") == "OK"; });
}

CLUSTER_TEST(AvailabilityTest, AFastWriterIsRefusedBeforeItFillsTheDisksOfTheMajority) {
  Form(3);
  for (const int i : {1, 2}) machine(i).faults().LimitSpace(3u << 20);
  Pass(300);  // The nodes measure and report their free space.
  RespClient client = Connect(0, 2 * kSecond);
  std::string reply = "OK";
  for (std::uint64_t n = 0; reply == "OK"; ++n)
    reply = client.AskWords({"SET", "key" + std::to_string(n), RandomLetters(100'000, n)});
  EXPECT_THAT(reply, HasSubstr("the disks of too many voters"));
  EXPECT_EQ(Ask(1, "DEL key0"), "1");
  for (int i = 0; i < 3; ++i) EXPECT_EQ(Ask(i, "EXISTS key0 key1"), "1");
}

CLUSTER_TEST(AvailabilityTest, AWriteThatIsLargerThanTheFreeSpaceBlocksNoOtherWrite) {
  settings.inline_size = UINT32_MAX;  // SETRANGE then writes whole values.
  Form(1);
  machine(0).faults().LimitSpace(700'000);
  Pass(250);  // The node measures its free space.
  EXPECT_THAT(Ask(0, "SETRANGE large 900000 x"), StartsWith("-TRYAGAIN"));
  WaitUntil(
      "a small value is accepted", [&] { return Ask(0, "SET a 1") == "OK"; }, kSecond);
  EXPECT_EQ(Ask(0, "EXISTS large"), "0");
}

CLUSTER_TEST(AvailabilityTest, ADivergedReplicaIsFoundAndStopsServingAndLeading) {
  Form(3);
  EXPECT_EQ(Ask(0, "SET a 1"), "OK");
  ExpectEqualReplicas(*this, 3);
  ASSERT_TRUE(ShardOf(0).db.Current()->Put("a", "wrong").ok());
  EXPECT_THAT(Ask(1, "BEACH.CLUSTER COMPARE"), HasSubstr("the replicas differ"));
  EXPECT_EQ(Ask(LeaderOtherThan(0), "GET a"), "\"1\"");
  for (int starts = 0; starts < 2; ++starts) {
    if (starts > 0) Restart(0);
    EXPECT_THAT(Ask(0, "GET a"), StartsWith("-TRYAGAIN this node's data differs"));
    EXPECT_THAT(StaleGet(*this, 0, "a"), StartsWith("-TRYAGAIN"));
    EXPECT_FALSE(ShardOf(0).log.ready());
  }
}

CLUSTER_TEST(AvailabilityTest, AReadErrorDuringAComparisonIsNoDivergence) {
  Form(3);
  EXPECT_EQ(Ask(2, "SET a 1\nGET a\nBEACH.FLUSH"), "OK, \"1\", OK");
  machine(2).faults().Inject({.ops = {FileOp::kRead}, .name = ".sst"});
  EXPECT_THAT(Ask(0, "BEACH.CLUSTER COMPARE"), HasSubstr("2 of 3 replicas"));
  EXPECT_THAT(node(2).logged, HasSubstr("cannot compare the data"));
  machine(2).faults().Heal();
  ExpectEqualReplicas(*this, 3);
  EXPECT_EQ(Ask(2, "GET a"), "\"1\"");
}

}  // namespace
}  // namespace beachdb::cluster_test
