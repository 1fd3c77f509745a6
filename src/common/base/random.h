// A small, fast, seeded random number generator (xoshiro256**, Blackman and Vigna 2018). It is
// neither cryptographically secure nor thread-safe.
#pragma once

#include <cstdint>

namespace beachdb {

class Random {
 public:
  explicit Random(std::uint64_t seed);
  std::uint64_t Next();
  // Returns a uniformly distributed number in [0, n). REQUIRES: n > 0.
  std::uint64_t Uniform(std::uint64_t n) {
    // Multiply a random 64-bit number by `n` and keep the high 64 bits of the product. The result
    // is in [0, n), and no division is needed (Lemire 2019).
    __extension__ using Wide = unsigned __int128;
    return static_cast<std::uint64_t>((static_cast<Wide>(Next()) * n) >> 64);
  }
  bool OneIn(std::uint64_t n) { return Uniform(n) == 0; }

 private:
  std::uint64_t state_[4];
};

}  // namespace beachdb
