// Plans the scenarios that one run of the crash harness executes.
//
// The profile `ci` triggers each failpoint once with each action that it supports (crash before,
// crash after, error), and also kills the worker at random moments. The profile `full` has many
// more random kills, and also crashes when a failpoint is reached for the second or a later time.
// The run fails if a failpoint is never hit, because every listed failpoint must be reachable.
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
  // The failpoints to test with a crash and with an injected error. If both lists are empty, all
  // failpoints are tested.
  std::vector<std::string> crash_points;
  std::vector<std::string> fault_points;
  std::uint32_t threads = 0;  // writer threads; 0 chooses 1 or 3 at random
  std::uint64_t ops = 0;      // operations per cycle; 0 means 200
  // The number of cycles in which the worker is killed at a random moment; 0 for the profile's
  // default.
  std::uint64_t random_kills = 0;
};

// CrashPoints returns the names of the failpoints that can crash the process, and FaultPoints the
// names of those that can inject an error.
std::vector<std::string> CrashPoints();
std::vector<std::string> FaultPoints();

// Returns the scenarios to run. The same options always produce the same scenarios.
std::vector<Scenario> PlanCampaign(const CampaignOptions& options);

}  // namespace beachdb::tools::crash
