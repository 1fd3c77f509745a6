// Divides points into two groups of neighbours, by the method of k-means.
#pragma once

#include <array>
#include <cstddef>
#include <span>
#include <vector>

#include "search/vector/vector.h"

namespace beachdb::search {

struct Half {
  std::vector<std::size_t> points;  // their positions in the argument of Bisect
  Vector mean;
};

// Each half gets at least a quarter of the points, even if all are equal. The work is at most
// kBisectionWork for each element of each point. REQUIRES: there are at least two points.
inline constexpr std::size_t kBisectionWork = 8;
std::array<Half, 2> Bisect(std::span<const Vector> points);

}  // namespace beachdb::search
