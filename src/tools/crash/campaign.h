// Plans the scenarios that one run of the crash harness executes.
//
// The profile `ci` triggers each failpoint once with each action that the failpoint supports (crash
// before, crash after, error). It also kills the worker process at random moments. The profile
// `full` has many more random kills, and also crashes when a failpoint is reached for the second or
// a later time. Every listed failpoint must be reachable, so the run fails if a failpoint is never
// hit.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "base/failpoint_list.h"
#include "tools/crash/scenario.h"

namespace beachdb::tools::crash {

enum class Profile : std::uint8_t { kCi, kFull };

struct CampaignOptions {
  std::uint64_t seed = 1;
  Profile profile = Profile::kCi;
  // `crash_points` lists the failpoints to test with a crash, and `fault_points` lists those to
  // test with an injected error. If both lists are empty, all failpoints are tested.
  std::vector<std::string> crash_points;
  std::vector<std::string> fault_points;
  std::uint32_t threads = 0;  // number of writer threads; 0 picks 1 or 3 threads at random
  std::uint64_t ops = 0;      // operations in each run of a worker; 0 selects the default of 200
  // The number of test cycles in which the worker process is killed at a random moment. 0 selects
  // the default of the profile (`ci` or `full`).
  std::uint64_t random_kills = 0;
};

// CrashPoints returns the names of the failpoints that can crash the process. FaultPoints returns
// the names of the failpoints that can inject an error.
std::vector<std::string> CrashPoints();
std::vector<std::string> FaultPoints();

// Returns the scenarios to run. The same options always produce the same scenarios.
std::vector<Scenario> PlanCampaign(const CampaignOptions& options);

}  // namespace beachdb::tools::crash
