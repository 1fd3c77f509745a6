// Simulates a power cut at every disk event while a consumer reads the change feed.
#pragma once

#include <cstdint>
#include <string>

namespace beachdb {

enum class FeedCuts : std::uint8_t {
  kQuick,  // Each event gets the policy that loses everything, and one other policy.
  // Each event gets every policy. The power is also cut at every event of some recoveries.
  kThorough,
};

// Returns a description of the first power cut that violates a guarantee, or an empty string if
// there is none.
std::string CutAroundChangeFeed(FeedCuts cuts);

}  // namespace beachdb
