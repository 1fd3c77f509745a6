// Supplies the seeds for a randomised test. A normal run uses a few seeds. A campaign, which is a
// long run with a time limit, uses as many as fit into that time.
//
//   BEACHDB_SEED=n      runs only seed n, or starts a campaign at seed n
//   BEACHDB_SECONDS=n   runs a campaign of n seconds
//
// The class is not thread-safe.
#pragma once

#include <cstdint>
#include <cstdlib>
#include <optional>

#include "io/clock.h"
#include "tests/support/test_world.h"

namespace beachdb {

class CampaignSeeds {
 public:
  // `quick` is the number of seeds to run if neither environment variable is set.
  explicit CampaignSeeds(std::uint64_t quick)
      : first_(SeedFromEnvironment(1)),
        quick_(std::getenv("BEACHDB_SEED") != nullptr ? 1 : quick),
        started_(SystemClock().MonotonicNanos()) {}

  static bool IsCampaign() { return std::getenv("BEACHDB_SECONDS") != nullptr; }

  // Returns the next seed, or nullopt if the test should stop.
  std::optional<std::uint64_t> Next() {
    if (IsCampaign() ? given_ > 0 && TimeIsUp() : given_ == quick_) return std::nullopt;
    return first_ + given_++;
  }
  std::uint64_t first() const { return first_; }
  std::uint64_t given() const { return given_; }

 private:
  bool TimeIsUp() const {
    const std::uint64_t seconds = std::strtoull(std::getenv("BEACHDB_SECONDS"), nullptr, 10);
    return SystemClock().MonotonicNanos() - started_ >= seconds * 1'000'000'000;
  }

  const std::uint64_t first_;
  const std::uint64_t quick_;
  const std::uint64_t started_;
  std::uint64_t given_ = 0;
};

}  // namespace beachdb
