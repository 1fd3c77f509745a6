// Lists the rare situations that the simulation must reach. A test repeats its scenario with new
// seeds until each of its counters has risen, and fails if one never does. The server counts some
// of them with Service::NoteHazard, and the scenarios count the others.
#include <cstdint>
#include <cstdio>
#include <ostream>
#include <string>
#include <vector>

#include "tests/cluster/sharded/hazard_scenarios.h"

namespace beachdb::cluster_test {
namespace {

struct HazardCase {
  const char* name;
  void (*scenario)(ShardedCluster&);
  std::vector<std::string> counters;

  friend void PrintTo(const HazardCase& hazard, std::ostream* out) { *out << hazard.name; }
};

#define HAZARD(scenario, ...)            \
  {                                      \
#scenario, scenario, { __VA_ARGS__ } \
  }

std::vector<HazardCase> AllHazards() {
  return {
      HAZARD(LoseTheDigestOfAForward, "forward-meets-gap"),
      HAZARD(LoseTheLeaderOfAForward, "forward-meets-new-leader"),
      HAZARD(ChangeTheSourceOfAForward, "forward-meets-new-source"),
      HAZARD(SealWatchesAndBlockedCommands, "watch-meets-seal", "wait-meets-seal"),
      HAZARD(SealReadsAfterTheirBarriers, "read-meets-seal"),
      HAZARD(SealForwardsWithLostMessages, "lost-reply-meets-seal", "forward-meets-seal"),
      HAZARD(MoveAroundASeal, "change-before-seal", "move-after-seal"),
      HAZARD(ChangeTheRootAroundItsSeal, "change-before-seal", "change-after-seal"),
      HAZARD(ExpireForeignCollections, "expiry-during-purge"),
      HAZARD(LosePowerWhenARemovalIsApplied, "power-cut-after-removal"),
      HAZARD(LosePowerWhenAReplicaIsDeleted, "power-cut-after-deletion"),
      HAZARD(ReturnWhileOldMessagesAreDelayed, "outdated-generation", "outdated-notice"),
      HAZARD(DeliverAnOutdatedStep, "outdated-step"),
      HAZARD(PurgeWithLittleSpace, "low-space-during-purge"),
      HAZARD(FillDisksDuringAPurge, "full-disk-during-purge"),
      HAZARD(FillDisksAtTheSeal, "full-disk-after-seal"),
      HAZARD(InstallASealedParent, "snapshot-of-sealed-parent"),
      HAZARD(InstallTheEmptiedRoot, "snapshot-of-emptied-root"),
      HAZARD(ReturnAfterTwoSplits, "vote-of-empty-replica", "return-after-two-splits"),
      HAZARD(RecoverBehindAnObserver, "observer-ahead-of-survivor"),
  };
}

#undef HAZARD

class ShardHazardTest : public testing::TestWithParam<HazardCase> {};

TEST_P(ShardHazardTest, IsReachedAndHarmless) {
  constexpr std::uint64_t kAttemptsMax = 8;
  const std::uint64_t first_seed = SeedFromEnvironment(1);
  std::vector<std::string> missing = GetParam().counters;
  for (std::uint64_t seed = first_seed; !missing.empty() && !HasFailure(); ++seed) {
    std::printf("seed %lu\n", seed);
    std::fflush(stdout);
    ShardedCluster sim(seed);
    sim.RunChecked([&] {
      GetParam().scenario(sim);
      std::erase_if(missing, [&](const std::string& name) { return sim.hazards[name] > 0; });
      if (seed + 1 < first_seed + kAttemptsMax) return;
      EXPECT_THAT(missing, testing::IsEmpty()) << "no seed has reached these hazards";
    });
  }
}

INSTANTIATE_TEST_SUITE_P(All, ShardHazardTest, testing::ValuesIn(AllHazards()),
                         testing::PrintToStringParamName());

}  // namespace
}  // namespace beachdb::cluster_test
