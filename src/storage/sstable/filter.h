// A table's Bloom filter. It rules out most absent keys by reading a single cache line. The format
// is specified in docs/internals/formats/filter.md.
//
//   offset  size  field
//        0     4  filter kind         1: blocked Bloom
//        4     4  probes              k, the number of bits set per key, from 1 to 14
//        8     4  line count          n, at least 1
//       12     4  zero
//       16   64n  lines               512 bits each; bit b of a line is bit b%8 of its byte b/8
//
// This is a blocked Bloom filter (Putze, Sanders and Singler 2007), in which all bits of one key
// are in the same 64-byte line. The key's line and its bit positions within that line are computed
// as follows:
//
//  h        = Hash64(user key)
//  line     = (h * n) >> 64
//  product  = h * kProbeMultiplier mod 2^64
//  bit i    = (product >> (55 - 9i)) & 511, for i = 0 to 6
//
// Bits 7 to 13 come from product * kProbeMultiplier in the same way.
//
// Thread safety: a Filter is immutable and thread-safe. A FilterBuilder is not thread-safe.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <string>
#include <string_view>

#include "beachdb/result.h"

namespace beachdb {

inline constexpr std::size_t kFilterHeaderSize = 16;
inline constexpr std::size_t kFilterLineSize = 64;  // bytes
inline constexpr std::uint32_t kFilterKindBlockedBloom = 1;
inline constexpr int kMaxFilterProbes = 14;
inline constexpr std::uint64_t kProbeMultiplier = 0x9e3779b97f4a7c15;  // 2^64 / golden ratio, odd

__extension__ using Uint128 = unsigned __int128;

// Returns how many bits the filter should set for each key (the number of probes) in order to
// minimise false positives, given a filter size of `bits_per_key` bits per key.
int FilterProbes(int bits_per_key);

// Calls `visit(bit)` for each Bloom filter bit that belongs to the key with this hash. All of a
// key's bits are in one 64-byte part of the filter, so `bit` is between 0 and 511. Stops and
// returns false as soon as `visit` returns false, and otherwise returns true.
template <typename Visit>
inline bool VisitFilterBits(std::uint64_t hash, int probes, Visit visit) {
  constexpr int kProbesPerProduct = 7;  // A probe takes 9 of a product's 64 bits.
  const auto visit_product = [&visit](std::uint64_t product, int count) {
    for (; count > 0; --count, product <<= 9) {
      if (!visit(static_cast<unsigned>(product >> 55))) return false;
    }
    return true;
  };
  const std::uint64_t product = hash * kProbeMultiplier;
  if (probes <= kProbesPerProduct) [[likely]]
    return visit_product(product, probes);
  return visit_product(product, kProbesPerProduct) &&
         visit_product(product * kProbeMultiplier, probes - kProbesPerProduct);
}

// The parameters in the header of a filter block.
struct FilterShape {
  // Validates the filter block `contents` and returns its parameters.
  static Result<FilterShape> Decode(std::string_view contents);

  // Returns whether the parameters are valid for a filter block of `size` bytes.
  bool Describes(std::uint64_t size) const {
    return probes != 0 && probes <= kMaxFilterProbes && lines != 0 &&
           size == kFilterHeaderSize + std::uint64_t{lines} * kFilterLineSize;
  }
  // Returns the number of the line that holds the bits of the key with this hash.
  std::uint32_t LineOf(std::uint64_t hash) const {
    return static_cast<std::uint32_t>((Uint128{hash} * lines) >> 64);
  }

  std::uint32_t probes = 0;
  std::uint32_t lines = 0;
};

class FilterBuilder {
 public:
  explicit FilterBuilder(int bits_per_key) : bits_per_key_(bits_per_key) {}

  // Adds a key's hash. Call it once for each distinct user key.
  void AddHash(std::uint64_t hash) { hashes_.push_back(hash); }
  std::size_t EstimatedSize() const;
  // Returns the contents of the filter block. REQUIRES: at least one key was added.
  std::string Finish() const;

 private:
  std::size_t Lines() const;

  int bits_per_key_;
  // The hashes of all added keys. Unlike a vector, a deque grows without copying its elements.
  std::deque<std::uint64_t> hashes_;
};

class Filter {
 public:
  // Creates an empty filter, for which MayContain is always true.
  Filter() = default;
  // Validates the Bloom filter block `contents` and returns the filter. The filter's bits are
  // copied into memory that is aligned to 64-byte cache lines.
  static Result<Filter> Decode(std::string_view contents);

  void Prefetch(std::uint64_t hash) const {
    if (lines_ != 0) __builtin_prefetch(&bits_[Line(hash)]);
  }
  bool MayContain(std::uint64_t hash) const {
    if (lines_ == 0) return true;
    const std::uint64_t* words = bits_[Line(hash)].words;
    return VisitFilterBits(hash, probes_, [words](unsigned bit) {
      return ((words[bit / 64] >> (bit % 64)) & 1) != 0;
    });
  }

  int probes() const { return probes_; }
  std::uint32_t lines() const { return lines_; }
  std::size_t memory_usage() const { return std::size_t{lines_} * kFilterLineSize; }

 private:
  struct alignas(kFilterLineSize) Bits {
    std::uint64_t words[8];
  };
  std::size_t Line(std::uint64_t hash) const {
    return static_cast<std::size_t>((Uint128{hash} * lines_) >> 64);
  }

  std::unique_ptr<Bits[]> bits_;
  std::uint32_t lines_ = 0;
  int probes_ = 0;
};

}  // namespace beachdb
