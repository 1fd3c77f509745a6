// Checks linearizability and durability of a simulated server. One seed determines the clients'
// commands, network failures, flushes, deadlines and power cuts.
#include <cstdio>

#include "tests/server/simulated/sim_server.h"
#include "tests/support/campaign_seeds.h"
#include "tests/support/counter_history.h"

namespace beachdb::server_test {
namespace {

struct RunFigures {
  std::uint64_t answered = 0;
  std::uint64_t unknown = 0;
  std::uint64_t switches = 0;
  friend bool operator==(const RunFigures&, const RunFigures&) = default;
};

void Disturb(SimServer& sim, Random& random) {
  switch (random.Uniform(5)) {
    case 0:
      sim.Ask("BEACH.COMPACT");
      break;
    case 1:
      sim.log.HoldTurns();
      sim.Pass(random.OneIn(2) ? 1 : 31'000);
      if (random.OneIn(2)) sim.FailBatches(1 + random.Uniform(2));
      sim.log.Release();
      sim.Ask("DEL nothing");
      break;
    case 2:
      sim.fs.Inject(
          {.ops = {FileOp::kWrite}, .name = ".wal", .skip = random.Uniform(3), .times = 1});
      break;
    default:
      sim.fs.FreezeAfter(random.Uniform(6));
  }
}

RunFigures RunHistory(std::uint64_t seed) {
  SCOPED_TRACE("replay: BEACHDB_SEED=" + std::to_string(seed));
  SimServer sim(seed);
  Random random(seed);
  CounterHistory history;
  sim.settings.reactors = 1 + random.Uniform(2);
  sim.Run([&] {
    SimScheduler& threads = sim.world.scheduler();
    for (int life = 0; life < 3; ++life) {
      sim.network.BreakOneIn(random.OneIn(2) ? 0 : 60);
      std::vector<SimScheduler::ThreadId> clients;
      for (int i = 0; i < 4; ++i) {
        clients.push_back(threads.Spawn("client", [&] {
          for (int connection = 0; connection < 2; ++connection) {
            RespClient client = sim.Connect();
            history.Drive(client, random, 4);
          }
        }));
      }
      for (std::uint64_t turns = random.Uniform(6); turns > 0; --turns) sim.Ask("INCR other");
      Disturb(sim, random);
      for (const auto client : clients) threads.Join(client);
      sim.network.BreakOneIn(0);
      sim.Ask("DEL nothing");  // This write waits for the turn that is still running.
      sim.CutPower();
    }
    RespClient last = sim.Connect();
    EXPECT_EQ(history.Judge(last), "");
  });
  return {history.answered(), history.unknown(), sim.world.scheduler().switches()};
}

TEST(ServerHistoryTest, IsLinearisableAndLosesNothingAcknowledgedInAPowerCut) {
  CampaignSeeds seeds(20);
  RunFigures all;
  while (const auto seed = HasFailure() ? std::nullopt : seeds.Next()) {
    const RunFigures run = RunHistory(*seed);
    all = {all.answered + run.answered, all.unknown + run.unknown};
  }
  EXPECT_GT(all.answered, 0u);
  std::printf("PROOF server_histories seeds=%lu answered=%lu unknown=%lu\n", seeds.given(),
              all.answered, all.unknown);
}

TEST(ServerHistoryTest, TheSameSeedIsTheSameRun) {
  // Warm up first, because one-time initialization takes locks and so changes the schedule.
  RunHistory(7);
  EXPECT_TRUE(RunHistory(7) == RunHistory(7));
}

}  // namespace
}  // namespace beachdb::server_test
