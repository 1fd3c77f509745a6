// Plans the scenarios that one run of the crash harness executes.
//
// The profile `ci` triggers each failpoint once with each action that it supports (crash before,
// crash after, error), and adds kills at random moments. The profile `full` also crashes at later
// passes of each failpoint, and has many more random kills. The run fails if a failpoint is never
// hit, because every listed failpoint must be reachable.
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
  // If either list is set, only the listed failpoints are tested.
  std::vector<std::string> crash_points;
  std::vector<std::string> fault_points;
  std::uint32_t threads = 0;       // 0 chooses 1 or 3 threads at random
  std::uint64_t ops = 0;           // operations per cycle; 0 means 200
  std::uint64_t random_kills = 0;  // cycles that are killed at random; 0 for the profile's default
};

// These functions return the names of the failpoints that support a crash or an error.
std::vector<std::string> CrashPoints();
std::vector<std::string> FaultPoints();

// Returns the scenarios to run. The same options always produce the same scenarios.
std::vector<Scenario> PlanCampaign(const CampaignOptions& options);

}  // namespace beachdb::tools::crash
