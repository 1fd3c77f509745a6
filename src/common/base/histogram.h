// A histogram of 64-bit values, in any unit, that gives percentiles with a relative error of at
// most 1/16.
//
// The buckets are log-linear. Values below 16 have one bucket each, and each higher power of two is
// divided into 16 equal buckets. That makes 976 buckets (8 KiB) in total, and adding a value takes
// a few instructions with no unpredictable branch.
//
// This class is not thread-safe. Use one histogram per thread and merge them afterwards.
#pragma once

#include <array>
#include <bit>
#include <cstddef>
#include <cstdint>

namespace beachdb {

class Histogram {
 public:
  void Add(std::uint64_t value) {
    ++buckets_[BucketOf(value)];
    ++count_;
    sum_ += static_cast<double>(value);
    if (value < min_) min_ = value;
    if (value > max_) max_ = value;
  }
  void Merge(const Histogram& other);
  void Clear() { *this = Histogram(); }

  std::uint64_t Count() const { return count_; }
  std::uint64_t Min() const { return count_ == 0 ? 0 : min_; }
  std::uint64_t Max() const { return max_; }
  double Mean() const { return count_ == 0 ? 0 : sum_ / static_cast<double>(count_); }
  // Returns the given percentile. The result is rounded up to the upper bound of its histogram
  // bucket, but is never above Max(). Returns 0 if the histogram is empty. REQUIRES: 0 <= percent
  // <= 100.
  std::uint64_t Percentile(double percent) const;

 private:
  static constexpr int kPartBits = 4;
  static constexpr std::size_t kParts = std::size_t{1} << kPartBits;
  static constexpr std::size_t kBuckets = (64 - kPartBits + 1) * kParts;

  static std::size_t BucketOf(std::uint64_t value) {
    if (value < kParts) return static_cast<std::size_t>(value);
    const int shift = std::bit_width(value) - 1 - kPartBits;
    return (static_cast<std::size_t>(shift) << kPartBits) +
           static_cast<std::size_t>(value >> shift);
  }
  static std::uint64_t BucketUpper(std::size_t bucket);

  std::array<std::uint64_t, kBuckets> buckets_{};
  std::uint64_t count_ = 0;
  double sum_ = 0;
  std::uint64_t min_ = UINT64_MAX;
  std::uint64_t max_ = 0;
};

}  // namespace beachdb
