// Checks whether the operations on one key are linearizable, that is, whether each can be assigned
// one instant between its call and its return so that all results are explained.
//
// The search is the algorithm of Wing and Gong (1993) with the memoisation of Lowe (2017), which
// visits each combination of completed operations and resulting value only once. Linearizability is
// a local property (Herlihy and Wing, 1990), so each key can be checked separately.
//
// Times come from any counter that all threads share. If an operation's outcome is unknown because
// of a crash or an error, its return time is kNever. It may then have taken effect at any time
// after its call, or not at all. The caller must omit reads that returned no result.
#pragma once

#include <cstdint>
#include <vector>

namespace beachdb::concurrency {

inline constexpr std::uint64_t kNever = UINT64_MAX;

struct KeyOp {
  enum class Kind : std::uint8_t {
    kRead,     // returned `value`
    kWrite,    // stored `value`
    kReplace,  // a conditional write that found `found` and stored `value`
    kRefused,  // a conditional write that was rejected because it did not find `found`
  };

  Kind kind = Kind::kRead;
  std::uint64_t value = 0;  // 0 means that the key is absent or deleted
  std::uint64_t called = 0;
  std::uint64_t returned = kNever;
  std::uint64_t found = 0;
};

// Returns true if `ops` is a linearizable history of one key that was initially absent. The
// operations may be passed in any order.
bool IsLinearizable(std::vector<KeyOp> ops);

}  // namespace beachdb::concurrency
