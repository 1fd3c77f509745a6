// A simulated machine that restores from a simulated bucket.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include <gtest/gtest.h>

#include "archive/restore/model_test_util.h"
#include "archive/restore/restore.h"
#include "archive/restore/verify.h"
#include "base/try.h"
#include "sim/fault_environment.h"
#include "sim/sim_disk.h"
#include "sim/sim_network.h"
#include "sim/sim_store.h"
#include "sim/sim_world.h"

namespace beachdb::archive {

struct RestoreSite {
  static constexpr std::uint64_t kNowMs = ModelLog::kStartMs + 86'400'000;

  // Runs `body` in a new simulation on `disk`.
  static void Run(SimDisk& disk, SimBucket& objects, std::uint64_t seed,
                  const std::function<void(RestoreSite&)>& body) {
    SimWorld simulation(disk, seed, SimWorld::Threads::kInterleaved);
    simulation.Run([&] {
      RestoreSite site{simulation, objects};
      body(site);
    });
  }
  // Runs `body` with an empty disk and an empty bucket.
  static void Run(std::uint64_t seed, const std::function<void(RestoreSite&)>& body) {
    SCOPED_TRACE("BEACHDB_SEED=" + std::to_string(seed));
    SimDisk disk;
    SimBucket objects;
    Run(disk, objects, seed, body);
  }

  RestoreOptions options() { return {ModelDbOptions(faulty), &network}; }

  Result<RestoreReport> Restore(const RestoreRequest& request, const std::string& directory) {
    ASSIGN_OR_RETURN(const std::vector<LogSurvey> logs, SurveyArchive(store));
    ASSIGN_OR_RETURN(const RestorePlan plan, PlanRestore(logs, request, kNowMs));
    return RestoreFromArchive(store, plan, directory, options());
  }

  // Restores into a new directory, and returns its keys.
  Result<ModelState> StateOf(const RestoreRequest& request) {
    const std::string directory = "/restored-" + std::to_string(++restores);
    RETURN_IF_ERROR(Restore(request, directory));
    return StateOfDatabase(world, directory);
  }

  testing::AssertionResult Gives(const RestoreRequest& request, const ModelState& wanted) {
    const Result<ModelState> state = StateOf(request);
    if (!state.ok()) return testing::AssertionFailure() << state.error().ToString();
    return testing::AssertionResult(*state == wanted)
           << testing::PrintToString(*state).substr(0, 300);
  }

  // Checks all objects, and makes trial restores if `scratch` is not empty.
  ArchiveCheckReport Verify(const std::string& scratch = {}) {
    const std::vector<LogSurvey> logs = SurveyArchive(store).value();
    return VerifyArchive(store, logs, {.restore = options(), .scratch = scratch}).value();
  }

  SimWorld& world;
  SimBucket& bucket;
  FaultEnvironment faulty{world};  // the environment of the restores
  SimNetwork network{world};
  SimStore store{bucket, world};
  int restores = 0;
};

template <typename T>
testing::AssertionResult FailsWithText(const Result<T>& result, Code code, std::string_view text) {
  if (result.ok()) return testing::AssertionFailure() << "the call succeeded";
  const Error& error = result.error();
  return testing::AssertionResult(error.code() == code &&
                                  error.message().find(text) != std::string::npos)
         << error.ToString();
}

}  // namespace beachdb::archive
