// Keeps one node sick while shards split and move. Because only one node is unfit at a time, the
// oracles can also judge each shard's availability, health and leases.
#include <cstdint>
#include <iterator>
#include <memory>
#include <optional>
#include <utility>

#include "tests/cluster/sharded/sharded_campaign.h"
#include "tests/cluster/simulated/lasting_fault.h"
#include "tests/cluster/simulated/service_oracle.h"
#include "tests/cluster/simulated/supervisor.h"
#include "tests/support/sample_size.h"

namespace beachdb::cluster_test {
namespace {

class ShardedLastingRun final : public ShardedCampaignRun {
 public:
  ShardedLastingRun(std::uint64_t seed, EventCounts& counts)
      : ShardedCampaignRun(seed, counts), fault_(run, KindOf(seed)) {
    ++counts[LastingFault::NameOf(KindOf(seed))];
  }

 private:
  // The two remaining kinds assume that each node has all keys in one database.
  static LastingFault::Kind KindOf(std::uint64_t seed) {
    using enum LastingFault::Kind;
    constexpr LastingFault::Kind kKinds[] = {
        kJumpingClock, kCutOff,     kHungLog,  kFullDisk,    kBrokenLink,   kWrongClock,
        kSlowDisk,     kHungEngine, kThinLink, kThinNetwork, kLateMessages, kOneWay};
    return kKinds[seed % std::size(kKinds)];
  }

  void Body() override {
    settings.deadline = 10 * kSecond;   // A lost request then ends before the run does.
    settings.inline_size = UINT32_MAX;  // SETRANGE then writes whole values.
    DrawCluster();
    for (int i = 0; i < size(); ++i) node(i).may_fail = true;  // The supervisor checks the cause.
    fault_.PrepareMachines();
    FormSharded();
    GrowTo(size());
    StartJobOracle();
    if (random.OneIn(2)) PassIdlePeriod([] {});
    truth.NoteEvent("the start of the clients");
    auto probes = std::make_unique<ServiceOracle>(run, tags);
    ServiceOracle& service = *probes;
    oracles.push_back(std::move(probes));
    Supervisor supervisor(run, fault_, service);
    StartOracles({StartDurabilityOracle, StartLeaseOracle, StartQueueOracle, StartStreamOracle,
                  StartSubscriberOracle, StartWatchOracle});
    StartResharding();

    Pass(run.Between(500, 1500));
    if (random.OneIn(2)) {
      const int i = run.DrawNode();
      supervisor.EndNode(i, static_cast<Supervisor::Ending>(random.Uniform(3)));
      Pass(random.OneIn(3) ? run.Between(6000, 7000) : run.Between(50, 2500));
      supervisor.StartNode(i);
      WaitUntil("the restarted node serves", [&] { return service.HasReacted(i); });
      supervisor.StopOneIfHealthy(5000);
      AwaitVoters(size());
      Pass(2000);
    }
    fault_.Begin(run.DrawNode());
    Pass(run.Between(0, 500));
    fault_.WriteBacklog();
    Pass(run.Between(6000, 9000));
    StopResharding();
    supervisor.StopOneIfHealthy(0);
    supervisor.Recover();
    FinishOracles();
    ExpectBalance(size());
    for (int i = 0; i < size(); ++i) supervisor.CheckExit(i);
  }

  LastingFault fault_;
};

void RunShardedLastingCampaign(std::uint64_t part) {
  RunShardedCampaign("sharded_lasting_faults", part, SampleSize(2, 1),
                     [](std::uint64_t seed, EventCounts& counts) {
                       return std::make_unique<ShardedLastingRun>(seed, counts);
                     });
}

TEST(ShardedLastingCampaignTest, Part1) { RunShardedLastingCampaign(0); }
TEST(ShardedLastingCampaignTest, Part2) { RunShardedLastingCampaign(1); }

}  // namespace
}  // namespace beachdb::cluster_test
