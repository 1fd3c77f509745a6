// The parameters of a Bloom filter, and the sizes and places of its sub-filters. The encoded layout
// is the payload of the filter's metadata. See docs/internals/formats/collections-bloom.md.
//
//   size    field
//   8       error rate   an IEEE 754 double
//   varint  capacity     of the first sub-filter
//   varint  expansion    0 if the filter does not scale
//   varint  items
//   varint  bytes        once for each sub-filter, up to the end
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "beachdb/result.h"

namespace beachdb::types {

// The defaults are those of Redis, and so are the limits except for kErrorRateMin.
struct BloomOptions {
  // Below this rate, collisions of the items' 128-bit hashes would begin to matter.
  static constexpr double kErrorRateMin = 1e-20;
  static constexpr double kErrorRateMax = 0.25;
  static constexpr std::uint64_t kCapacityMax = 1u << 30;
  static constexpr std::uint64_t kExpansionMax = 32768;

  double error_rate = 0.01;
  std::uint64_t capacity = 100;
  std::uint64_t expansion = 2;  // 0 if the filter does not scale
};

// A sub-filter consists of blocks, and each block has a chunk of its own. All bits of an item lie
// in one block. A sub-filter is either one block of any size, or several blocks of a whole chunk.
struct SubFilter {
  std::uint64_t blocks() const;
  std::uint64_t block_bytes() const;

  std::uint64_t capacity = 0;
  double error_rate = 0;
  std::uint64_t hashes = 0;  // the number of bits that an item sets
  std::uint64_t first_chunk = 0;
  std::uint64_t bytes = 0;
};

// Invariant: there is at least one sub-filter, and all but the last are full.
class BloomLayout {
 public:
  static constexpr std::size_t kSubFiltersMax = 1024;

  // Creates the layout of an empty filter. REQUIRES: the options are within their limits.
  explicit BloomLayout(const BloomOptions& options);
  // Accepts untrusted bytes. Returns kInvalidArgument with the cause if they are impossible.
  static Result<BloomLayout> Decode(std::string_view bytes);
  std::string Encode() const;

  const BloomOptions& options() const { return options_; }
  const std::vector<SubFilter>& sub_filters() const { return sub_filters_; }
  std::uint64_t items() const { return items_; }
  std::uint64_t capacity() const { return capacity_; }  // of all sub-filters together
  bool is_full() const { return items_ == capacity_; }
  bool can_grow() const { return options_.expansion != 0 && sub_filters_.size() < kSubFiltersMax; }

  // Returns the offset at which the last sub-filter ends.
  std::uint64_t EndOffset() const;
  // Estimates the bytes of the blocks that have an item. The other blocks are not stored.
  std::uint64_t EstimateStoredBytes() const;
  // Returns the size of the block in this chunk, or 0 if the chunk lies beyond the filter.
  std::uint64_t BlockBytesAt(std::uint64_t chunk) const;

  // Appends a sub-filter. REQUIRES: is_full() && can_grow().
  void Grow();
  // REQUIRES: !is_full().
  void CountItem() { ++items_; }

 private:
  BloomLayout() = default;

  // Returns the sub-filter that follows the present ones, without its size.
  SubFilter NextSubFilter() const;
  void Append(const SubFilter& sub_filter);

  BloomOptions options_;
  std::vector<SubFilter> sub_filters_;
  std::uint64_t items_ = 0;
  std::uint64_t capacity_ = 0;
};

}  // namespace beachdb::types
