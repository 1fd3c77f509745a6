// Checks that the traffic of the shards does not depend on the root's Raft loop.
#include <memory>
#include <set>
#include <string>

#include "raft_store/member_directory.h"
#include "tests/cluster/sharded/sharded_cluster.h"
#include "tests/cluster/sharded/test_load.h"

namespace beachdb::cluster_test {
namespace {

// Makes every write and sync of the root's Raft log hang on all nodes, until it is destroyed.
class HungRootLogs {
 public:
  explicit HungRootLogs(ShardedCluster& sim) {
    for (int i = 0; i < sim.size(); ++i) {
      const std::string directory = cluster::RaftDirectory(sim.ShardOf(i).directory);
      sim.machine(i).faults().BeforeChanges(
          [&sim, i, directory, state = state_](const FileCall& call) {
            if (!call.path.starts_with(directory)) return;
            state->hung.insert(i);
            sim.world.scheduler().WaitForFlag("a hung log of the root", state->has_ended);
          });
    }
  }
  ~HungRootLogs() { state_->has_ended = true; }

  int hung_nodes() const { return static_cast<int>(state_->hung.size()); }

 private:
  struct State {
    std::set<int> hung;
    bool has_ended = false;
  };
  const std::shared_ptr<State> state_ = std::make_shared<State>();
};

void ExpectServiceWhileTheRootHangs(ShardedCluster& sim) {
  sim.FormFixed();
  RespClient admin = sim.Connect(sim.Leader());
  {
    const HungRootLogs logs(sim);
    admin.Send("BEACH.CLUSTER BALANCE ON");
    sim.WaitUntil("the root hangs on all nodes", [&] { return logs.hung_nodes() == sim.size(); });
    SteadyLoad before(sim, {0, 1, 2, 3});
    sim.Pass(5000);
    before.Finish(200);

    // New links need no help from the root either.
    for (int i = 1; i < sim.size(); ++i) sim.ResetLinks(0, i);
    sim.Pass(1000);
    SteadyLoad(sim, {0, 1, 2, 3}).Finish();
  }
  sim.AwaitBalanced();
}

SHARDED_TEST(LinksTest, AHungSyncOfTheRootStopsNoShard) { ExpectServiceWhileTheRootHangs(*this); }

SHARDED_TEST(LinksTest, AHungSyncOfTheRootStopsNoSideConnection) {
  settings.reactors = 3;
  ExpectServiceWhileTheRootHangs(*this);
}

SHARDED_TEST(LinksTest, NodesOfDifferentSizesShardAndRestartUnderLoad) {
  settings.reactors = 4;
  Form(3);
  SteadyLoad load(*this, {0});
  Shard();
  AwaitBalanced();
  for (const int i : {1, 2}) {
    node(i).settings.reactors = static_cast<std::uint64_t>(i);
    Restart(i);
    AwaitSettled();
  }
  load.Finish();
}

SHARDED_TEST(LinksTest, ClientsLeaveDescriptorsForTheLinksAndTheReplicas) {
  settings.max_connections = UINT64_MAX;
  FormFixed();
  const std::uint64_t before = ServiceOf(kOutsider).ConnectionsMax();
  EXPECT_EQ(before - ServiceOf(0).ConnectionsMax(), 40u) << "node 0 has four replicas";
  GrowTo(5);
  AwaitSettled();
  EXPECT_EQ(before - ServiceOf(kOutsider).ConnectionsMax(),
            1 + ServiceOf(kOutsider).settings.reactors);
}

}  // namespace
}  // namespace beachdb::cluster_test
