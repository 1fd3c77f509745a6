// Checks that all shards and nodes get what receipts need: the cluster version, the options and the
// tickets.
#include <string>

#include "tests/cluster/sharded/sharded_cluster.h"
#include "tests/cluster/simulated/job_steps.h"
#include "tests/cluster/simulated/option_steps.h"
#include "tests/support/job_samples.h"

namespace beachdb::cluster_test {
namespace {

void ExpectReceiptsInAllShards(ShardedCluster& sim, int via) {
  for (const ShardNumber shard : sim.Leaves())
    ExpectConfirmedPop(sim, sim.Connect(via), KeyIn(shard, "q"), sim.LeaderOf(shard));
}

SHARDED_TEST(ShardedJobQueuesTest, AnOlderNodeWithoutReplicasHoldsTheVersionOfAllShards) {
  settings.job_queues = "*q";
  for (int i = 0; i <= kOutsider; ++i) node(AddNode()).version = cluster::kOldestVersion;
  FormFixed();
  const auto upgrade = [this](int i) {
    node(i).version = cluster::kProtocolVersion;
    Restart(i);
    AwaitSettled();
  };
  for (int i = 0; i < kOutsider; ++i) upgrade(i);
  Split(4);
  AwaitSettled();
  Stop(kOutsider);
  Pass(2000);
  for (const ShardNumber shard : Leaves())
    EXPECT_EQ(StatusOf(LeaderOf(shard), shard).version, cluster::kOldestVersion);

  upgrade(kOutsider);
  Split(5);
  Move(6, 0, kOutsider);
  AwaitSettled();
  for (const ShardNumber shard : Leaves()) {
    WaitUntil("the shard has the new version", [&] {
      return StatusOf(LeaderOf(shard), shard).version == cluster::kProtocolVersion;
    });
  }
  ExpectReceiptsInAllShards(*this, kOutsider);
}

SHARDED_TEST(ShardedJobQueuesTest, StoredOptionsReachNewShardsAndANodeWithoutReplicas) {
  FormFixed();
  EXPECT_EQ(Ask(0, "CONFIG SET job-queues *q"), "OK");
  for (int i = 0; i <= kOutsider; ++i) AwaitJobQueues(*this, i, "*q");
  Split(4);
  AwaitSettled();
  for (int i = 0; i <= kOutsider; ++i) Stop(i);
  // Without any leader, a node has only its own replicas to ask.
  for (int i = 0; i <= kOutsider; ++i) {
    Start(i);
    AwaitJobQueues(*this, i, "*q");
  }
  AwaitSettled();
  ExpectReceiptsInAllShards(*this, kOutsider);
  EXPECT_EQ(Ask(kOutsider, R"(CONFIG SET job-queues "")"), "OK");
  for (int i = 0; i <= kOutsider; ++i) AwaitJobQueues(*this, i, "");
}

SHARDED_TEST(ShardedJobQueuesTest, AReloadReachesPresentAndFutureReplicas) {
  Form(1);
  Shard();
  AwaitSettled();
  ReloadFlags(*this, 0, {{"job-queues", "*q"}});
  Split(2);
  AwaitSettled();
  ExpectReceiptsInAllShards(*this, 0);
}

SHARDED_TEST(ShardedJobQueuesTest, ADigestHasTheTicketOfALostReply) {
  settings.job_queues = "*q";
  FormFixed();
  const std::string queue = KeyIn(4, "q");
  const int leader = LeaderOf(4);
  RespClient worker = Connect(kOutsider);
  EXPECT_EQ(worker.Ask("RPUSH " + queue + " job"), "1");
  Block(leader, kOutsider);
  worker.Send("LPOP " + queue);
  WaitUntil("the pop is committed", [&] { return ServiceOf(leader).jobs.written == 1; });
  ResetLinks(leader, kOutsider);
  Heal();
  EXPECT_EQ(worker.Read(), "\"job\"");
  ConfirmByNextPop(*this, worker, queue, leader);
}

// Celery drops its task if it cannot record it on the lost node.
SHARDED_TEST(ShardedJobQueuesTest, AfterTheLossOfAnObserverACloseConfirmsAllButATaskOfCelery) {
  settings.job_queues = "*q";
  settings.job_queues_hold = 4 * kSecond;
  FormFixed();
  const std::string queue = KeyIn(4, "q"), task = job_samples::CeleryTask("dropped");
  EXPECT_EQ(Connect(0).AskWords({"RPUSH", queue, "first", task}), "2");
  Crash(kOutsider);
  EXPECT_THAT(Ask(0, "BLPOP " + queue + " 1"), HasSubstr("first"));
  WaitUntil("the close has confirmed", [&] { return ServiceOf(LeaderOf(4)).jobs.confirmed == 1; });
  EXPECT_THAT(Ask(0, "BLPOP " + queue + " 1"), HasSubstr("dropped"));
  EXPECT_THAT(Ask(0, "BLPOP " + queue + " 20"), HasSubstr("dropped"));
}

}  // namespace
}  // namespace beachdb::cluster_test
