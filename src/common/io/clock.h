// The clock interface. The order and durability of writes never depend on the time.
#pragma once

#include <cstdint>

namespace beachdb {

class Clock {
 public:
  virtual ~Clock() = default;
  virtual std::uint64_t MonotonicNanos() = 0;
  virtual std::uint64_t WallMicros() = 0;  // time since 1970, UTC; may jump
  virtual void SleepNanos(std::uint64_t nanos) = 0;
};

Clock& SystemClock();

}  // namespace beachdb
