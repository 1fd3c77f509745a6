// Checks the checkpoints that clients download from the nodes of a cluster.
#include <string>
#include <vector>

#include "tests/cluster/simulated/sim_cluster.h"

namespace beachdb::cluster_test {
namespace {

bool HasDownload(SimCluster& sim, int i) {
  const std::vector<std::string> names =
      *sim.machine(i).file_system().List(sim.node(i).settings.dir);
  return testing::Value(names, testing::Contains(StartsWith("backup-download-")));
}

CLUSTER_TEST(ClusterDownloadTest, AFollowerWaitsForTheWritesThatWereAcknowledgedBefore) {
  Form(3);
  RespClient client = Connect(1);
  Block(0, 1);
  EXPECT_EQ(Ask(0, "SET a new"), "OK");
  client.Send("BEACH.DOWNLOAD");
  Pass(50);
  EXPECT_FALSE(client.HasReply());
  Heal();
  EXPECT_THAT(client.Read(), HasSubstr(".sst"));

  // The rest of the download needs no quorum.
  Isolate(1);
  Pass(5000);
  EXPECT_EQ(client.Ask("BEACH.PIECE CURRENT 0 8\nBEACH.RELEASE SAVED"), "\"MANIFEST\", 1");
  EXPECT_THAT(Ask(1, "BEACH.DOWNLOAD"), StartsWith("-TRYAGAIN"));
  WaitUntil("the follower has removed the checkpoint", [&] { return !HasDownload(*this, 1); });
}

CLUSTER_TEST(ClusterDownloadTest, ANodeRemovesTheCheckpointThatACrashHasLeft) {
  Form(3);
  RespClient client = Connect(1);
  EXPECT_THAT(client.Ask("BEACH.DOWNLOAD"), HasSubstr("CURRENT"));
  EXPECT_TRUE(HasDownload(*this, 1));
  Crash(1);
  Start(1);
  EXPECT_FALSE(HasDownload(*this, 1));
}

}  // namespace
}  // namespace beachdb::cluster_test
