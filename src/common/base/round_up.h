// Sizes and offsets in whole pages, sectors or words.
#pragma once

#include <cstdint>

namespace beachdb {

constexpr std::uint64_t RoundUp(std::uint64_t n, std::uint64_t unit) {
  return (n + unit - 1) / unit * unit;
}

}  // namespace beachdb
