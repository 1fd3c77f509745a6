// Runs a sharded cluster under overlapping random faults, while shards split and move, and nodes
// join, leave and are lost. The oracles here need no knowledge of which node is fit.
#include <cstdint>
#include <memory>
#include <optional>

#include "tests/cluster/sharded/sharded_campaign.h"
#include "tests/cluster/sharded/test_load.h"
#include "tests/cluster/simulated/random_clients.h"
#include "tests/cluster/simulated/random_faults.h"
#include "tests/cluster/simulated/random_operator.h"
#include "tests/cluster/simulated/random_queues.h"
#include "tests/support/sample_size.h"

namespace beachdb::cluster_test {
namespace {

class ShardedRandomRun final : public ShardedCampaignRun {
 public:
  using ShardedCampaignRun::ShardedCampaignRun;

 private:
  static constexpr int kQueueDatabase = 3;

  void Body() override {
    settings.deadline = random.OneIn(2) ? 2 * kSecond : 30 * kSecond;
    DrawCluster();
    Form(3);
    WriteSample(*this, 0, random.OneIn(2) ? 100 : 20'000);
    // In the other runs, sharding begins during the faults.
    if (size() > 5 || !random.OneIn(3)) Shard();
    GrowTo(size());
    StartJobOracle();

    RandomQueues queues(*this, random.Next(), kQueueDatabase);
    RandomFaults& faults = faults_.emplace(*this, random.Next(), run.counts);
    RandomClients load(*this, random.Next(), tags);
    StartOracles({StartDurabilityOracle, StartStreamOracle, StartWatchOracle});
    RandomOperator admin(*this, faults, random.Next(), run.counts,
                         {.voters_min = 3, .voters_max = 8, .replace_command = "REMOVE"});
    StartResharding();
    const std::uint64_t fault_count = random.OneIn(4) ? run.Between(10, 30) : run.Between(3, 8);
    for (std::uint64_t left = fault_count; left > 0; --left) {
      if (random.OneIn(6)) PassIdlePeriod([&faults] { faults.Tend(); });
      faults.InjectOne();
    }
    admin.Stop();
    faults.EndAll();
    Recover(admin);
    StopResharding();
    load.Stop();
    queues.Stop();
    if (random.OneIn(3)) {
      faults.CutAllPower();
      Recover(admin);
    }
    for (const auto& oracle : oracles) oracle->RequestStop();
    ExpectBalance(admin.voters());

    FinishOracles();
    load.ReadEverything(admin.DrawMember());
    if (testing::Test::HasFailure()) return;
    EXPECT_EQ(FindViolation(load.history()), "");
    run.counts["operations"] += load.history().size();
    run.counts["delivered_jobs"] += queues.Check(admin.DrawMember());
    load.ExpectCorrectExpiry(admin.DrawMember());
    ExpectSample(*this, admin.DrawMember());
  }

  // Waits until the operator is done, and all nodes are running and have caught up with the root.
  void Recover(const RandomOperator& admin) {
    const auto all_run = [&] {
      faults_->Tend();
      for (int i = 0; i < size(); ++i) {
        if (!IsRunning(i) && !faults_->IsWiped(i)) return false;
      }
      return admin.done();
    };
    WaitUntil("the operator is done and all nodes run", all_run, 3 * kRetirementTimeout);
    AwaitVoters(admin.voters());
  }

  std::optional<RandomFaults> faults_;  // The nodes' disks may call it until the nodes have ended.
};

void RunShardedRandomCampaign(std::uint64_t part) {
  RunShardedCampaign("sharded_simulation", part, SampleSize(3, 1),
                     [](std::uint64_t seed, EventCounts& counts) {
                       return std::make_unique<ShardedRandomRun>(seed, counts);
                     });
}

TEST(ShardedCampaignTest, Part1) { RunShardedRandomCampaign(0); }
TEST(ShardedCampaignTest, Part2) { RunShardedRandomCampaign(1); }

TEST(ShardedCampaignTest, TheSameSeedGivesTheSameTrace) {
  const auto trace_of = [](std::uint64_t seed) {
    ShardedCluster sim(seed);
    sim.RunChecked([&] {
      sim.FormFixed();
      SteadyLoad load(sim, {0, ShardedCluster::kOutsider});
      sim.Move(4, 0, ShardedCluster::kOutsider);
      load.Finish();
    });
    return sim.trace();
  };
  EXPECT_EQ(trace_of(7), trace_of(7));
}

}  // namespace
}  // namespace beachdb::cluster_test
