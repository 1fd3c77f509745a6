// Simulates a power cut at every disk event of a workload.
//
// The workload runs once, and the simulated disk records its events in a journal. For each event
// and each policy in kCutPolicies, the test builds the disk image that a cut at that event would
// leave. It then opens the database, compares it with the oracle, writes to it and closes it. These
// recovery runs have journals too, so the power can be cut a second time during or after recovery.
//
// The result is returned instead of asserted, so that a test which breaks the engine on purpose can
// check that the fault is detected:
//
//   const CutReport report = EnumerateCuts({.shape = {.seed = 1}});
//   EXPECT_EQ(report.failures.size(), 0u) << report.failures.front();
//
// With sanitizers, one core checks a few hundred thousand cuts per hour. See CutReport::Line.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "sim/power_cut.h"
#include "tests/support/sim_workload.h"

namespace beachdb {

inline constexpr std::array kCutPolicies = {
    CutPolicy{DataFate::kLost, NameFate::kLost},
    CutPolicy{DataFate::kKept, NameFate::kKept},  // equivalent to a process crash
    CutPolicy{DataFate::kKept, NameFate::kLost},
    CutPolicy{DataFate::kLost, NameFate::kKept},
    CutPolicy{DataFate::kSomeFiles, NameFate::kPrefix},
    CutPolicy{DataFate::kSectors, NameFate::kSubset},
    CutPolicy{DataFate::kPages, NameFate::kPrefix},
    CutPolicy{DataFate::kTornOld, NameFate::kKept},
    CutPolicy{DataFate::kTornZeros, NameFate::kPrefix},
    CutPolicy{DataFate::kTornNoise, NameFate::kSubset},
    CutPolicy{DataFate::kReordered, NameFate::kSubset},
    CutPolicy{DataFate::kLost, NameFate::kSubset},
};

// Identifies one power cut by its position in the journal and the policy that decides which
// unsynced changes survive. The position of a nested cut refers to the journal of the recovery run.
struct CutPoint {
  std::uint64_t event = 0;
  std::size_t policy = 0;  // index into kCutPolicies
};

enum class CutPlaces : std::uint8_t {
  kAnywhere,
  // Cuts directly after each call that guaranteed durability, and drops all unsynced changes. This
  // checks the guarantees of a long workload with few cuts.
  kBehindPromises,
  kInPauses,  // during idle-time flushes and compactions, for which no caller waits
};

struct CutConfig {
  WorkloadShape shape;
  CutPlaces places = CutPlaces::kAnywhere;
  // The maximum number of cuts per run. If the run has more events, a random sample is used.
  std::uint64_t cuts_max = UINT64_MAX;
  // `nested` is the number of second cuts in each recovery run: 0 for none, kAll for one at every
  // event, or a sample size. Each second cut uses a single policy.
  static constexpr std::uint64_t kAll = UINT64_MAX;
  std::uint64_t nested = 0;
  std::size_t failures_max = 1;  // the enumeration stops after this many failures
  // If not empty, syncs of files and directories whose name contains this string have no effect.
  // This is used to test the oracle itself.
  std::string forget_syncs_of;
  // If set, only this cut and this nested cut are run. This is used to replay a failure.
  std::optional<CutPoint> only;
  std::optional<CutPoint> only_nested;
};

struct CutReport {
  std::uint64_t runs = 0;    // workloads that were recorded
  std::uint64_t events = 0;  // disk events in the journals of those workloads
  std::uint64_t cuts = 0;    // events at which the power was cut
  std::uint64_t states = 0;  // disk images opened after a first cut
  std::uint64_t nested = 0;  // disk images opened after a second cut
  std::uint64_t batches = 0;
  ValueWork values;                   // the work of the recorded workloads
  std::vector<std::string> failures;  // each includes the settings that replay it

  void Add(const CutReport& other);
  // Returns the counts in the form "events=812 cuts=812 states=7012 nested=4400", for the PROOF
  // line that a campaign prints.
  std::string Line() const;
};

CutReport EnumerateCuts(const CutConfig& config);

// Configures a replay from the environment variable BEACHDB_CUT, if it is set. Its format is
// <event>:<policy>[,<event>:<policy>].
void ReadReplay(CutConfig& config);

}  // namespace beachdb
