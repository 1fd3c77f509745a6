#include "types/bloom/bloom_layout.h"

#include <algorithm>
#include <bit>
#include <cmath>
#include <numbers>

#include "base/coding.h"
#include "types/string/string.h"

namespace beachdb::types {
namespace {

// This limit keeps all sizes and offsets below 2^61.
constexpr std::uint64_t kSubFilterCapacityMax = std::uint64_t{1} << 40;
// The error rate is halved for this many sub-filters. All later ones together add less than 0.1% to
// the requested rate, which the margin in BlockErrorRate covers.
constexpr std::size_t kTighteningsMax = 20;

// Rounds up to a size that a sub-filter can have.
std::uint64_t RoundToBlocks(std::uint64_t bytes) {
  if (bytes <= kStringChunkBytes) return bytes;
  return ((bytes - 1) / kStringChunkBytes + 1) * kStringChunkBytes;
}

// Returns a size below which the sub-filter cannot meet its error rate.
std::uint64_t SubFilterBytesMin(const SubFilter& filter) {
  return (filter.capacity * filter.hashes + 7) / 8;
}

// Returns the error rate of a block that holds `items` items. The share of its bits that are set
// varies by chance, so the formula adds three standard deviations to the expected share.
double BlockErrorRate(const SubFilter& filter, double items) {
  const auto bits = static_cast<double>(8 * filter.block_bytes());
  const auto hashes = static_cast<double>(filter.hashes);
  const double share = 1 - std::pow(1 - 1 / bits, hashes * items) + 1 / std::sqrt(bits);
  return std::pow(std::min(share, 1.0), hashes);
}

// Returns the error rate of a full sub-filter. The loads of its blocks have a Poisson distribution;
// see Putze, Sanders and Singler, "Cache-, Hash- and Space-Efficient Bloom Filters".
double FullErrorRate(const SubFilter& filter) {
  // False positives do not count towards the capacity, so more items arrive than are counted.
  const double items = static_cast<double>(filter.capacity) / (1 - filter.error_rate);
  if (filter.blocks() == 1) return BlockErrorRate(filter, items);
  const double mean = items / static_cast<double>(filter.blocks());
  // Most errors come from blocks that hold up to `hashes` more items than the mean.
  const double peak = mean + static_cast<double>(filter.hashes);
  const auto first = static_cast<std::uint64_t>(std::max(0.0, mean - 5 * std::sqrt(mean)));
  const auto last = static_cast<std::uint64_t>(peak + 6 * std::sqrt(peak));
  double weight = 1;
  double weights = 0;
  double errors = 0;
  for (std::uint64_t load = first; load <= last; ++load) {
    weights += weight;
    errors += weight * BlockErrorRate(filter, static_cast<double>(load));
    weight *= mean / static_cast<double>(load + 1);
  }
  return errors / weights;
}

// Starts at the size of an ideal Bloom filter, and adds 2% until the error rate is met.
SubFilter WithSufficientSize(SubFilter filter) {
  const double ideal_bits =
      static_cast<double>(filter.capacity) * -std::log2(filter.error_rate) / std::numbers::ln2;
  filter.bytes = RoundToBlocks(
      std::max(static_cast<std::uint64_t>(ideal_bits / 8), SubFilterBytesMin(filter)));
  while (FullErrorRate(filter) > filter.error_rate)
    filter.bytes = RoundToBlocks(filter.bytes + filter.bytes / 50 + 1);
  return filter;
}

Error ImpossibleLayout(const char* cause) { return {Code::kInvalidArgument, cause}; }

}  // namespace

std::uint64_t SubFilter::blocks() const { return bytes / block_bytes(); }

std::uint64_t SubFilter::block_bytes() const {
  return std::min<std::uint64_t>(bytes, kStringChunkBytes);
}

BloomLayout::BloomLayout(const BloomOptions& options) : options_(options) { Grow(); }

Result<BloomLayout> BloomLayout::Decode(std::string_view bytes) {
  BloomLayout layout;
  BloomOptions& options = layout.options_;
  std::uint64_t error_bits = 0;
  if (!GetFixed64(bytes, error_bits) || !GetVarint64(bytes, options.capacity) ||
      !GetVarint64(bytes, options.expansion) || !GetVarint64(bytes, layout.items_) || bytes.empty())
    return ImpossibleLayout("its parameters are truncated");
  options.error_rate = std::bit_cast<double>(error_bits);
  if (!(options.error_rate >= BloomOptions::kErrorRateMin &&
        options.error_rate <= BloomOptions::kErrorRateMax))
    return ImpossibleLayout("its error rate is out of range");
  if (options.capacity == 0 || options.capacity > BloomOptions::kCapacityMax)
    return ImpossibleLayout("its capacity is out of range");
  if (options.expansion > BloomOptions::kExpansionMax)
    return ImpossibleLayout("its expansion is out of range");
  while (!bytes.empty()) {
    if (!layout.sub_filters_.empty() && (!layout.can_grow() || layout.items_ <= layout.capacity_))
      return ImpossibleLayout("it has too many sub-filters");
    SubFilter next = layout.NextSubFilter();
    if (!GetVarint64(bytes, next.bytes) || next.bytes < SubFilterBytesMin(next) ||
        next.bytes > next.capacity * kStringChunkBytes || next.bytes != RoundToBlocks(next.bytes))
      return ImpossibleLayout("the size of a sub-filter is impossible");
    layout.Append(next);
  }
  if (layout.items_ > layout.capacity_) return ImpossibleLayout("its items exceed its capacity");
  return layout;
}

std::string BloomLayout::Encode() const {
  std::string bytes;
  PutFixed64(bytes, std::bit_cast<std::uint64_t>(options_.error_rate));
  PutVarint64(bytes, options_.capacity);
  PutVarint64(bytes, options_.expansion);
  PutVarint64(bytes, items_);
  for (const SubFilter& filter : sub_filters_) PutVarint64(bytes, filter.bytes);
  return bytes;
}

std::uint64_t BloomLayout::EndOffset() const {
  return sub_filters_.back().first_chunk * kStringChunkBytes + sub_filters_.back().bytes;
}

std::uint64_t BloomLayout::EstimateStoredBytes() const {
  std::uint64_t bytes = 0;
  std::uint64_t items_left = items_;
  for (const SubFilter& filter : sub_filters_) {
    const std::uint64_t items = std::min(items_left, filter.capacity);
    items_left -= items;
    // Each item falls into a random block.
    const auto blocks = static_cast<double>(filter.blocks());
    const double used = blocks * (1 - std::pow(1 - 1 / blocks, static_cast<double>(items)));
    bytes += static_cast<std::uint64_t>(std::llround(used)) * filter.block_bytes();
  }
  return bytes;
}

std::uint64_t BloomLayout::BlockBytesAt(std::uint64_t chunk) const {
  const auto filter = std::partition_point(sub_filters_.begin(), sub_filters_.end(),
                                           [chunk](const SubFilter& earlier) {
                                             return earlier.first_chunk + earlier.blocks() <= chunk;
                                           });
  return filter == sub_filters_.end() ? 0 : filter->block_bytes();
}

void BloomLayout::Grow() { Append(WithSufficientSize(NextSubFilter())); }

// The results are not stored, so this function may use only exact arithmetic.
SubFilter BloomLayout::NextSubFilter() const {
  SubFilter next{.capacity = options_.capacity, .error_rate = options_.error_rate};
  if (!sub_filters_.empty()) {
    const SubFilter& last = sub_filters_.back();
    next.capacity = std::min(last.capacity * options_.expansion, kSubFilterCapacityMax);
    next.error_rate = last.error_rate;
    next.first_chunk = last.first_chunk + last.blocks();
  }
  if (options_.expansion != 0 && sub_filters_.size() < kTighteningsMax) next.error_rate /= 2;
  next.hashes = static_cast<std::uint64_t>(-std::ilogb(next.error_rate));
  return next;
}

void BloomLayout::Append(const SubFilter& sub_filter) {
  sub_filters_.push_back(sub_filter);
  capacity_ += sub_filter.capacity;
}

}  // namespace beachdb::types
