// Rounds a size or offset up to a multiple of a unit, such as a page or a sector.
#pragma once

#include <cstdint>

namespace beachdb {

constexpr std::uint64_t RoundUp(std::uint64_t n, std::uint64_t unit) {
  return (n + unit - 1) / unit * unit;
}

}  // namespace beachdb
