#include <string>
#include <vector>

#include "tests/cluster/sharded/hazard_scenarios.h"
#include "tests/cluster/sharded/test_load.h"

namespace beachdb::cluster_test {

// The outsider has seen a write that the survivor lacks, caches its key, and waits for the reply to
// another write that is also lost. It must neither keep the cached value nor send that write again.
void RecoverBehindAnObserver(ShardedCluster& sim) {
  constexpr int kObserver = ShardedCluster::kOutsider;
  sim.FormFixed();
  WriteSample(sim, 0);
  const int leader = sim.LeaderOf(4), survivor = sim.FollowerOf(4), other = sim.FollowerOf(4, 1);
  const std::vector<cluster::NodeId> lost = {sim.StatusOf(leader).self, sim.StatusOf(other).self};
  const std::string seen = KeyIn(4, "seen"), open = KeyIn(4, "open");
  EXPECT_EQ(sim.Ask(survivor, "SET " + seen + " kept"), "OK");
  ExpectSample(sim, survivor);
  RespClient caching = sim.Connect(kObserver), waiting = sim.Connect(kObserver);
  caching.Ask("HELLO 3");
  EXPECT_EQ(caching.Ask("CLIENT TRACKING ON"), "OK");

  sim.Block(leader, survivor);
  EXPECT_EQ(waiting.Ask("SET " + seen + " lost"), "OK");
  const std::string observed = caching.Ask("GET " + seen);
  EXPECT_EQ(observed, "\"lost\"");
  sim.Block(leader, kObserver);
  waiting.Send("INCR " + open);
  sim.Pass(20);
  for (const int i : {leader, other}) sim.machine(i).CutPower({});
  for (const int i : {leader, other}) sim.CutPower(i);
  sim.Stop(survivor);
  sim.RecoverRootOn(survivor, lost);
  sim.RecoverShardsOn(survivor, sim.Leaves());
  sim.Start(survivor);

  EXPECT_THAT(waiting.Read(), StartsWith("-UNKNOWN"));
  EXPECT_THAT(caching.Read(), HasSubstr("invalidate"));
  sim.AwaitVoters(2);
  sim.AwaitBalanced();
  const std::string recovered = sim.Ask(kObserver, "GET " + seen);
  EXPECT_EQ(recovered, "\"kept\"");
  if (recovered != observed) ++sim.hazards["observer-ahead-of-survivor"];
  EXPECT_EQ(sim.Ask(kObserver, "INCR " + open), "1");
  ExpectSampleEverywhere(sim);
}

}  // namespace beachdb::cluster_test
