// A Bloom filter for a memtable. It rules out most absent keys by reading a single 64-bit word. A
// lookup of such a key then need not search the memtable, which would cause several CPU cache
// misses. The filter is small enough to stay in the CPU cache.
//
// Each key sets four bits in one 64-bit word. The top bits of the key's hash select the word, and
// its lowest four 6-bit groups select the bits. This is a blocked Bloom filter with one-word blocks
// (F. Putze, P. Sanders and J. Singler, "Cache-, hash- and space-efficient Bloom filters", 2007).
//
// Thread safety: one thread may call Add while any number of threads call MayContain, without
// locks. The filter itself uses relaxed atomics. A reader is guaranteed to see a key only if the
// writer did a release store after Add and the reader saw that store with an acquire load.
#pragma once

#include <atomic>
#include <bit>
#include <cstddef>
#include <cstdint>
#include <memory>

namespace beachdb {

class KeyFilter {
 public:
  // Creates a filter of `bytes` bytes, rounded down to a power of two. About two bytes per key give
  // a false positive rate of 1 in 200.
  explicit KeyFilter(std::size_t bytes)
      : bits_of_index_(bytes < 16 ? 1 : std::bit_width(bytes / sizeof(Word)) - 1),
        words_(std::make_unique<Word[]>(words())) {}

  void Add(std::uint64_t hash) {
    Word& word = words_[IndexOf(hash)];
    word.store(word.load(std::memory_order_relaxed) | BitsOf(hash), std::memory_order_relaxed);
  }
  void Prefetch(std::uint64_t hash) const { __builtin_prefetch(&words_[IndexOf(hash)]); }
  bool MayContain(std::uint64_t hash) const {
    const std::uint64_t bits = BitsOf(hash);
    return (words_[IndexOf(hash)].load(std::memory_order_relaxed) & bits) == bits;
  }

  std::size_t MemoryUsage() const { return words() * sizeof(Word); }

 private:
  using Word = std::atomic<std::uint64_t>;

  std::size_t words() const { return std::size_t{1} << bits_of_index_; }
  std::size_t IndexOf(std::uint64_t hash) const { return hash >> (64 - bits_of_index_); }
  static std::uint64_t BitsOf(std::uint64_t hash) {
    return std::uint64_t{1} << (hash & 63) | std::uint64_t{1} << (hash >> 6 & 63) |
           std::uint64_t{1} << (hash >> 12 & 63) | std::uint64_t{1} << (hash >> 18 & 63);
  }

  const int bits_of_index_;
  const std::unique_ptr<Word[]> words_;  // initially all zero
};

}  // namespace beachdb
