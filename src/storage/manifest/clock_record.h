// ClockRecord is the MANIFEST's record of the clock to which the database's TTLs refer. It protects
// the values from a program that opens the database without setting that clock.
//
// It is plain data, which any thread may copy and read.
#pragma once

#include <cstdint>

namespace beachdb {

enum class ClockKind : std::uint8_t {
  kSystem = 0,
  kNearSystem = 1,  // The application's clock agreed with the system clock, or had not started.
  kOwn = 2,         // The application's clock differed from the system clock.
};

struct ClockRecord {
  ClockKind kind = ClockKind::kSystem;
  // The time of the application's clock, in seconds, up to which expired values could be removed.
  std::uint64_t horizon = 0;
  friend bool operator==(const ClockRecord&, const ClockRecord&) = default;
};

// Returns the time, in seconds, that stands in for the application's clock while the application is
// not running. It is never 0, which would mean a clock that has not started.
inline std::uint64_t StoppedTime(const ClockRecord& clock) {
  return clock.horizon > 0 ? clock.horizon : 1;
}

}  // namespace beachdb
