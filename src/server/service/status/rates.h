// Computes the per-second rates that INFO reports in its instantaneous_* fields, from periodic
// samples of the counters. Thread safety: thread-safe.
#pragma once

#include <cstdint>
#include <deque>

#include "base/mutex.h"

namespace beachdb::service {

class Rates {
 public:
  struct Sample {
    std::uint64_t at = 0;  // in monotonic nanoseconds
    std::uint64_t commands = 0;
    std::uint64_t bytes_received = 0;
    std::uint64_t bytes_sent = 0;
  };
  struct PerSecond {
    double commands = 0;
    double bytes_received = 0;
    double bytes_sent = 0;
  };

  // Stores the sample if at least 250 ms have passed since the previous stored sample.
  void Add(const Sample& sample) EXCLUDES(mu_);
  // Returns the average rates between an earlier sample and `now`. It uses the newest sample that
  // is at least one second old, or the oldest sample if none is that old.
  PerSecond Until(const Sample& now) const EXCLUDES(mu_);

 private:
  mutable Mutex mu_;
  std::deque<Sample> samples_ GUARDED_BY(mu_);  // oldest first
};

}  // namespace beachdb::service
