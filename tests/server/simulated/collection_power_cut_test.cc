// Cuts the power while scripts change collections of all types. Afterwards the collections must be
// sound, and must reflect a whole number of the scripts, including every acknowledged one.
#include <fmt/format.h>

#include "base/random.h"
#include "tests/server/simulated/collection_checks.h"
#include "tests/support/campaign_seeds.h"

namespace beachdb::server_test {
namespace {

// Step n adds 40 elements to each collection and removes 10. Every fifth step replaces a copy.
constexpr const char* kStepScript =
    "local call = redis.call local n = call('INCR', 'steps') "
    "for i = 1, 40 do local e = n * 100 + i call('RPUSH', 'list', e) call('SADD', 'set', e) "
    "call('HSET', 'hash', e, n) call('ZADD', 'zset', e % 97, e) call('XADD', 'stream', e, 'f', e) "
    "end "
    "for i = 1, 10 do local e = n * 100 + 3 * i call('LREM', 'list', -1, e) call('SREM', 'set', e) "
    "call('HDEL', 'hash', e) call('ZPOPMIN', 'zset') call('XDEL', 'stream', e) end "
    "if n % 5 == 0 then call('COPY', 'zset', 'copy', 'REPLACE') end return n";

void RunUntilPowerCuts(SimServer& sim, std::uint64_t seed) {
  Random random(seed);
  sim.settings.inline_elements = random.OneIn(2) ? 0 : 128;
  int acknowledged = 0;
  for (int cuts = 0; cuts < 3; ++cuts) {
    RespClient client = sim.Connect();
    for (std::uint64_t left = random.Uniform(5); left > 0; --left) {
      acknowledged = std::stoi(client.AskWords({"EVAL", kStepScript, "0"}));
      if (random.OneIn(4)) client.Ask("BEACH.FLUSH");
    }
    // The write of this step reaches the file, but not its sync. The cut keeps any of its sectors.
    sim.fs.Inject({.ops = {FileOp::kSync}, .name = ".wal"});
    EXPECT_THAT(client.AskWords({"EVAL", kStepScript, "0"}), StartsWith("-"));
    sim.fs.Freeze();
    sim.server.reset();
    sim.fs.Heal();
    sim.disk.CutPower({DataFate::kSectors, NameFate::kSubset}, random.Next());
    sim.Start();

    const int steps = std::stoi(sim.Ask("INCRBY steps 0"));
    EXPECT_THAT(steps - acknowledged, testing::AnyOf(0, 1));
    acknowledged = steps;
    EXPECT_EQ(sim.Ask("LLEN list\nSCARD set\nHLEN hash\nZCARD zset\nXLEN stream\nZCARD copy"),
              fmt::format("{0}, {0}, {0}, {0}, {0}, {1}", 30 * steps, steps / 5 * 150));
    ExpectSoundCollections(sim.db());
  }
}

TEST(CollectionPowerCutTest, AScriptSurvivesWholeOrNotAtAll) {
  for (CampaignSeeds seeds(3); const auto seed = seeds.Next();) {
    SCOPED_TRACE("seed " + std::to_string(*seed));
    SimServer sim(*seed);
    sim.Run([&] { RunUntilPowerCuts(sim, *seed); });
  }
}

}  // namespace
}  // namespace beachdb::server_test
