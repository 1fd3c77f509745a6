// Chooses how many cases a suite that enumerates faults tries. `make test` runs the full sample.
// A sanitizer makes each case about ten times slower, and finds its faults in the first cases, so
// `make sanitize` runs a smaller one.
#pragma once

#include <cstdint>

namespace beachdb {

// Returns `sanitized` in a build with a sanitizer, and `full` in every other build.
constexpr std::uint64_t SampleSize([[maybe_unused]] std::uint64_t full,
                                   [[maybe_unused]] std::uint64_t sanitized) {
#if defined(BEACHDB_SANITIZED)
  return sanitized;
#else
  return full;
#endif
}

}  // namespace beachdb
