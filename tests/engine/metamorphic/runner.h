// Runs a history on BeachDB under one configuration, and compares every result with the model.
//
// With Reopen::kCrash, a reopen step simulates a process crash: all data passed to the kernel
// survives, but no later write does. With Reopen::kPower, the simulated disk also loses a random
// part of the unsynced data. With LogOwner::kCaller, the runner keeps its own log, and replays the
// entries above DurableIndex after a crash.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>

#include "tests/engine/metamorphic/operation.h"
#include "tests/engine/metamorphic/setup.h"
#include "tests/support/value_work.h"

namespace beachdb::metamorphic {

// Simulates a buggy engine by dropping writes between the runner and the database. It is used to
// test that the comparison detects a bug and that the shrinker preserves it.
class Sabotage {
 public:
  virtual ~Sabotage() = default;
  virtual void Begins() {}                            // called at the start of each run
  virtual void Sees(const Operation&) {}              // called before each step
  virtual bool Loses(const Write&) { return false; }  // returns true to drop the write
};

struct Mismatch {
  std::size_t step = 0;  // history.size() if one of the final checks failed
  std::string what;
};

struct RunOutcome {
  std::optional<Mismatch> mismatch;
  std::uint64_t answers = 0;  // number of results that were compared
  std::uint64_t digest = 0;   // hash of all results; equal under every configuration
  ValueWork values = {};
};

// Runs `history` and returns the outcome. For Where::kReal, `directory` is emptied first and
// removed at the end. Simulated runs are deterministic.
RunOutcome RunOnBeachDb(const History& history, const Config& config, const std::string& directory,
                        Sabotage* sabotage = nullptr);

// Runs the steps that LevelDB supports on LevelDB, to validate the model. If this build has no
// LevelDB, it returns an outcome with no mismatch and no results.
RunOutcome RunOnPeer(const History& history, const std::string& directory);

}  // namespace beachdb::metamorphic
