// Keeps the last ten minutes of a server's counters in memory, so that the page's charts are filled
// when it opens. A sample has about 1 KiB. Thread safety: thread-safe.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <string>

#include "base/mutex.h"
#include "service/time_units.h"

namespace beachdb::service {
struct Service;
}

namespace beachdb::inspector {

class SampleLog {
 public:
  static constexpr std::uint64_t kIntervalNanos = 4 * service::kSecond;
  static constexpr std::size_t kSamplesMax = 150;

  // Takes a sample, unless the latest one is younger than kIntervalNanos. The owner must call this
  // function at least that often, from one thread. REQUIRES: the database is open.
  void Record(service::Service& running) EXCLUDES(mu_);
  // Returns the samples as a JSON array, oldest first.
  std::string Json() const EXCLUDES(mu_);

 private:
  std::uint64_t due_at_ = 0;  // in monotonic nanoseconds; only Record uses it
  mutable Mutex mu_;
  std::deque<std::string> samples_ GUARDED_BY(mu_);
};

}  // namespace beachdb::inspector
