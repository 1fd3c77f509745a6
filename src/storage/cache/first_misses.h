// Remembers which blocks have missed the block cache once, in one bit for each hash of a block.
// Blocks that share a bit only make each other's first miss look like a second one.
//
// This class is thread-safe. Concurrent updates may be lost, which at worst costs another miss.
#pragma once

#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>

namespace beachdb {

class FirstMisses {
 public:
  // Returns false for the first miss of the block `id`. Returns true for the second miss, and then
  // forgets the block.
  bool IsSecond(std::uint64_t id) {
    constexpr std::uint64_t kGoldenRatio = 0x9e3779b97f4a7c15;
    const std::uint64_t bit = id * kGoldenRatio >> (64 - kHashBits);
    std::atomic<std::uint64_t>& word = words_[bit / 64];
    const std::uint64_t mask = std::uint64_t{1} << bit % 64;
    const std::uint64_t before = word.load(std::memory_order_relaxed);
    word.store(before ^ mask, std::memory_order_relaxed);
    return (before & mask) != 0;
  }

 private:
  static constexpr int kHashBits = 18;  // The bits take 32 KiB.

  std::array<std::atomic<std::uint64_t>, (std::size_t{1} << kHashBits) / 64> words_{};
};

}  // namespace beachdb
