// Checks that the popped element decides in a cluster without job-queues, with and without shards.
#include <cstdint>
#include <optional>
#include <string>

#include "tests/cluster/sharded/sharded_cluster.h"
#include "tests/support/job_samples.h"

namespace beachdb::cluster_test::popped_elements_test {
namespace {

using namespace job_samples;  // NOLINT(*-using-namespace)

class ElementCluster : public ShardedCluster {
 public:
  // The queue is in this shard. The root stands for a cluster without shards.
  explicit ElementCluster(ShardNumber home) : ShardedCluster(SeedFromEnvironment(1)), shard(home) {
    settings.job_queues_hold = 2 * kSecond;
  }

 protected:
  static constexpr std::uint64_t kUntilReturnMs = 9000;

  void FormNodes() { shard == kRootShard ? Form(3) : FormFixed(); }
  // Returns a node that forwards its pops. In a sharded cluster, it has no replica.
  int Forwarder() { return shard == kRootShard ? FollowerOf(shard, 1) : kOutsider; }
  RespClient Take(int i, const std::string& element) {
    RespClient worker = Connect(i);
    EXPECT_EQ(worker.AskWords({"RPUSH", queue, element}), "1");
    EXPECT_THAT(worker.AskWords({"BLPOP", queue, "1"}), HasSubstr(element));
    return worker;
  }
  std::string Elements() { return Connect(Forwarder()).AskWords({"LRANGE", queue, "0", "-1"}); }

  const ShardNumber shard;
  const std::string queue = KeyIn(shard, "mail");
};

#define ELEMENT_TEST(name)                                        \
  struct Elements##name : ElementCluster {                        \
    using ElementCluster::ElementCluster;                         \
    void Body();                                                  \
  };                                                              \
  TEST(PoppedElementsTest, name) {                                \
    for (const ShardNumber home : {kRootShard, ShardNumber{5}}) { \
      SCOPED_TRACE(home);                                         \
      Elements##name test(home);                                  \
      test.RunChecked([&test] { test.Body(); });                  \
    }                                                             \
  }                                                               \
  void Elements##name::Body()

ELEMENT_TEST(ANewLeaderEndsTheReceiptOfARecordedTaskAndReturnsAnother) {
  FormNodes();
  const int leader = LeaderOf(shard), follower = FollowerOf(shard);
  Take(Forwarder(), CeleryTask("recorded"));
  Take(Forwarder(), CeleryTask("dropped"));
  WaitUntil("a follower knows of the job", [&] { return ServiceOf(follower).jobs.HasHadJobs(0); });
  Crash(leader);
  EXPECT_EQ(Connect(follower).AskWords(CeleryRecord("recorded", KeyIn(shard, "unacked"))), "1");
  Start(leader);
  Pass(kUntilReturnMs);
  EXPECT_EQ(Elements(), "[\"" + CeleryTask("dropped") + "\"]");
}

ELEMENT_TEST(OnlyTheElementsWhoseRepliesCannotLeaveAForwarderReturn) {
  FormNodes();
  const std::string padding(1u << 20, 'x');
  for (const std::string& element : {Message(padding), "token" + padding}) {
    Take(Forwarder(), element);
    {
      RespClient stuck = Connect(Forwarder());
      EXPECT_EQ(stuck.AskWords({"RPUSH", queue, element}), "1");
      stuck.Send("BLPOP " + queue + " 1");
      Pass(kUntilReturnMs);
      EXPECT_TRUE(Elements() == "[]");
    }
    Pass(kUntilReturnMs);
    EXPECT_EQ(Ask(Forwarder(), "LLEN " + queue + "\nDEL " + queue), "1, 1");
  }
}

SHARDED_TEST(PoppedElementsTest, ATaskWhoseRecordIsInAnotherShardIsConfirmedByItsConnection) {
  FormFixed();
  const std::string queue = KeyIn(5, "mail");
  std::optional worker(Connect(kOutsider));
  for (const std::string tag : {"first", "last"}) {
    worker->AskWords({"RPUSH", queue, CeleryTask(tag)});
    worker->AskWords({"BLPOP", queue, "1"});
    EXPECT_EQ(Connect(0).AskWords(CeleryRecord(tag, KeyIn(6, "unacked"))), "1");
    if (tag == "first") worker->AskWords({"BLPOP", queue, "0.1"});
  }
  worker.reset();
  WaitUntil("both are confirmed", [&] { return ServiceOf(LeaderOf(5)).jobs.confirmed == 2; });
}

CLUSTER_TEST(PoppedElementsTest, NoElementDecidesUntilTheLastOldNodeIsUpgraded) {
  for (int i = 0; i < 3; ++i) node(AddNode()).version = cluster::kOldestVersion;
  Form(3);
  for (int upgraded = 0; upgraded < 3; ++upgraded) {
    node(upgraded).version = cluster::kProtocolVersion;
    Restart(upgraded);
    AwaitVoters(3);
    Pass(2000);
    RespClient worker = Connect(Follower());
    worker.AskWords({"RPUSH", "q", SidekiqJob(), Message()});
    worker.Ask("LPOP q\nLPOP q");
    EXPECT_EQ(ServiceOf(Leader()).jobs.written, upgraded == 2 ? 2u : 0u);
  }
}

ELEMENT_TEST(ALoweredHoldTimeReturnsAReceiptAfterACrashAndConfirmsOneOfAHealthyWorker) {
  settings.job_queues_hold = 3600 * kSecond;
  FormNodes();
  const RespClient lost = Take(Forwarder(), SidekiqJob("1"));
  Pass(2000);
  EXPECT_EQ(Ask(0, "CONFIG SET job-queues-hold 1s"), "OK");
  for (int i = 0; i < size(); ++i) machine(i).CutPower({});
  for (int i = 0; i < size(); ++i) CutPower(i);
  for (int i = 0; i < size(); ++i) Start(i);
  Pass(2 * kUntilReturnMs);
  EXPECT_EQ(Ask(0, "DEL " + queue), "1");

  EXPECT_EQ(Ask(0, "CONFIG SET job-queues-hold 1h"), "OK");
  Pass(300);
  const RespClient healthy = Take(Forwarder(), SidekiqJob("2"));
  EXPECT_EQ(Ask(0, "CONFIG SET job-queues-hold 1s"), "OK");
  Pass(2 * kUntilReturnMs);
  EXPECT_EQ(Elements(), "[]");
}

}  // namespace
}  // namespace beachdb::cluster_test::popped_elements_test
