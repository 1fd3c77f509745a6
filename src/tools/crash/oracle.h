// Decides whether the contents of a database are valid after a crash.
//
// Every acknowledged operation must be present. An operation that failed, or that was started but
// not acknowledged, is "uncertain", and must be present completely or not at all. Nothing else may
// be present, so neither a deleted key nor a key that was never written may appear.
//
// Each thread writes its own keys (workload.h), so each thread is checked separately. A thread's
// keys must match the result of applying all of its acknowledged operations and some subset of its
// uncertain operations, in their original order.
//
// This class is not thread-safe.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "tools/crash/workload.h"

namespace beachdb::tools::crash {

using State = std::map<std::string, std::string>;

enum class Fate : std::uint8_t {
  kNotStarted,
  kUncertain,  // the operation failed, or was started but never acknowledged
  kAcknowledged,
};

// The maximum number of failed or unacknowledged operations per thread. A worker stops any thread
// that reaches this limit. The limit is needed because the checker (Oracle) tries every subset of
// these operations, which takes exponential time.
inline constexpr std::size_t kUncertainMax = 8;

class Oracle {
 public:
  // Checks that `found` is a valid state of the database after `ops`, where `fates[i]` is the
  // outcome of `ops[i]`. Returns a description of the violation, or nullopt if the state is valid.
  // A valid state becomes the starting state for the next call. Each thread may have at most
  // kUncertainMax operations that failed or were not acknowledged.
  std::optional<std::string> Judge(const std::vector<Op>& ops, const std::vector<Fate>& fates,
                                   const State& found);

  const State& state() const { return state_; }

 private:
  State state_;  // the database contents that Judge last accepted as valid
};

}  // namespace beachdb::tools::crash
