// The rates that INFO reports as instantaneous, from periodic samples of their counters.
// Thread safety: thread-safe.
#pragma once

#include <cstdint>
#include <deque>

#include "base/mutex.h"

namespace beachdb::service {

class Rates {
 public:
  struct Sample {
    std::uint64_t at = 0;  // monotonic nanoseconds
    std::uint64_t commands = 0;
    std::uint64_t bytes_received = 0;
    std::uint64_t bytes_sent = 0;
  };
  struct PerSecond {
    double commands = 0;
    double bytes_received = 0;
    double bytes_sent = 0;
  };

  // Keeps the sample, unless the previous one is very recent.
  void Add(const Sample& sample) EXCLUDES(mu_);
  // Returns the averages between `now` and the newest sample that is at least a second older, or
  // the oldest sample if there is no such sample yet.
  PerSecond Until(const Sample& now) const EXCLUDES(mu_);

 private:
  mutable Mutex mu_;
  std::deque<Sample> samples_ GUARDED_BY(mu_);  // the oldest first
};

}  // namespace beachdb::service
