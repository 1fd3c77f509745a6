#include "commands/bits/hyperloglog.h"

#include <algorithm>
#include <bit>
#include <cmath>
#include <functional>
#include <numbers>

#include "base/coding.h"
#include "base/try.h"
#include "service/errors.h"

namespace beachdb::service {
namespace {

constexpr std::string_view kHllMagic = "HYLL";
constexpr std::size_t kEncodingOffset = 4, kCacheOffset = 8, kHllHeaderSize = 16;
constexpr char kDense = 0, kSparse = 1;
constexpr std::size_t kRegisterBits = 6;
constexpr unsigned kRegisterMask = (1u << kRegisterBits) - 1;
constexpr std::size_t kDenseSize = kHllHeaderSize + HyperLogLog::kRegisters * kRegisterBits / 8;
constexpr std::size_t kSparseSizeMax = 3000;  // the default of Redis's hll-sparse-max-bytes
constexpr unsigned kLongZeroRun = 0x40, kValueRun = 0x80;
constexpr std::size_t kShortZeroRunMax = 64, kValueRunMax = 4, kSparseRankMax = 32;
// The lowest bits of a hash select the register, and the other bits give the rank.
constexpr int kIndexBits = 14, kRankBits = 64 - kIndexBits;

// Computes Austin Appleby's MurmurHash64A, with the seed that Redis uses.
std::uint64_t HashElement(std::string_view bytes) {
  constexpr std::uint64_t kSeed = 0xadc83b19, kFactor = 0xc6a4a7935bd1e995;
  const auto fold = [](std::uint64_t word) { return word ^ word >> 47; };
  std::uint64_t hash = kSeed ^ bytes.size() * kFactor;
  for (; bytes.size() >= 8; bytes.remove_prefix(8))
    hash = (hash ^ fold(LoadFixed64(bytes.data()) * kFactor) * kFactor) * kFactor;
  if (!bytes.empty()) {
    char tail[8] = {};
    bytes.copy(tail, bytes.size());
    hash = (hash ^ LoadFixed64(tail)) * kFactor;
  }
  return fold(fold(hash) * kFactor);
}

// Four dense registers share three bytes. These functions access such a group as one number.
std::uint32_t LoadGroup(const char* stored, std::size_t group) {
  const auto* const bytes =
      reinterpret_cast<const unsigned char*>(stored) + kHllHeaderSize + 3 * group;
  return static_cast<std::uint32_t>(bytes[0] | bytes[1] << 8 | bytes[2] << 16);
}
void StoreGroup(char* stored, std::size_t group, std::uint32_t bits) {
  for (std::size_t i = 0; i < 3; ++i)
    stored[kHllHeaderSize + 3 * group + i] = static_cast<char>(bits >> 8 * i);
}

// Returns eight dense registers with a byte for each. REQUIRES: `first` is a multiple of 8.
std::uint64_t LoadEightRanks(const char* stored, std::size_t first) {
  // The load starts two bytes early, so that it never passes the end of the value.
  std::uint64_t bits = LoadFixed64(stored + kHllHeaderSize + first / 8 * kRegisterBits - 2) >> 16;
  bits = (bits & 0x0000'0000'00ff'ffff) | (bits & 0x0000'ffff'ff00'0000) << 8;
  bits = (bits & 0x0000'0fff'0000'0fff) | (bits & 0x00ff'f000'00ff'f000) << 4;
  return (bits & 0x003f'003f'003f'003f) | (bits & 0x0fc0'0fc0'0fc0'0fc0) << 2;
}

// Returns the maximum of each pair of bytes. REQUIRES: all bytes are below 128.
std::uint64_t HigherRanks(std::uint64_t a, std::uint64_t b) {
  constexpr std::uint64_t kHighBits = 0x8080'8080'8080'8080;
  const std::uint64_t a_is_higher = ((a | kHighBits) - b) & kHighBits;
  return b ^ ((a ^ b) & (a_is_higher - (a_is_higher >> 7)));
}

void InvalidateCache(std::string& stored) { stored[kHllHeaderSize - 1] |= '\x80'; }

// Sigma and Tau correct the estimate for the registers that are 0 and for those that are full. They
// and Count follow Otmar Ertl, "New cardinality estimation algorithms for HyperLogLog sketches".
// REQUIRES: x < 1.
double Sigma(double x) {
  double sum = x;
  for (double weight = 1, before = -1; sum != before; weight *= 2) {
    before = sum;
    x *= x;
    sum += x * weight;
  }
  return sum;
}

double Tau(double x) {
  if (x == 0) return 0;
  double sum = 1 - x;
  for (double weight = 0.5, before = -1; sum != before; weight /= 2) {
    before = sum;
    x = std::sqrt(x);
    sum -= (1 - x) * (1 - x) * weight;
  }
  return sum / 3;
}

}  // namespace

HyperLogLog::Observation HyperLogLog::Observe(std::string_view element) {
  const std::uint64_t hash = HashElement(element);
  const int zeros = std::min(std::countr_zero(hash >> kIndexBits), kRankBits);
  return {hash % kRegisters, static_cast<std::uint8_t>(zeros + 1)};
}

Status HyperLogLog::CheckHeader(std::string_view stored) {
  if (stored.size() >= kHllHeaderSize && stored.starts_with(kHllMagic) &&
      (IsDense(stored) ? stored.size() == kDenseSize : stored[kEncodingOffset] == kSparse))
    return OkStatus();
  return InvalidArgument("WRONGTYPE Key is not a valid HyperLogLog string value.");
}

bool HyperLogLog::IsDense(std::string_view stored) { return stored[kEncodingOffset] == kDense; }

std::optional<std::int64_t> HyperLogLog::CachedCount(std::string_view stored) {
  const auto count = static_cast<std::int64_t>(LoadFixed64(&stored[kCacheOffset]));
  return count >= 0 ? std::optional(count) : std::nullopt;
}

bool HyperLogLog::Covers(std::string_view stored, Observation observation) {
  const std::uint32_t group = LoadGroup(stored.data(), observation.index / 4);
  return (group >> observation.index % 4 * kRegisterBits & kRegisterMask) >= observation.rank;
}

void HyperLogLog::AddToDense(std::string& stored, Observation observation) {
  if (Covers(stored, observation)) return;
  const std::size_t group = observation.index / 4;
  const std::size_t shift = observation.index % 4 * kRegisterBits;
  const std::uint32_t others = LoadGroup(stored.data(), group) & ~(kRegisterMask << shift);
  StoreGroup(stored.data(), group, others | std::uint32_t{observation.rank} << shift);
  InvalidateCache(stored);
}

Status HyperLogLog::Merge(std::string_view stored) {
  RETURN_IF_ERROR(CheckHeader(stored));
  if (!IsDense(stored)) return MergeSparse(stored.substr(kHllHeaderSize));
  is_dense_ = true;
  for (std::size_t first = 0; first < kRegisters; first += 8) {
    char* const ranks = reinterpret_cast<char*>(&registers_[first]);
    StoreFixed64(ranks, HigherRanks(LoadFixed64(ranks), LoadEightRanks(stored.data(), first)));
  }
  return OkStatus();
}

Status HyperLogLog::MergeSparse(std::string_view runs) {
  const auto damaged = [] { return InvalidArgument("INVALIDOBJ Corrupted HLL object detected"); };
  std::size_t index = 0;
  for (std::size_t at = 0; at < runs.size();) {
    const unsigned code = static_cast<unsigned char>(runs[at++]);
    std::size_t length = code + 1;
    std::uint8_t rank = 0;
    if (code >= kValueRun) {
      length = code % kValueRunMax + 1;
      rank = static_cast<std::uint8_t>((code - kValueRun) / kValueRunMax + 1);
    } else if (code >= kLongZeroRun) {
      if (at == runs.size()) return damaged();
      length = ((code - kLongZeroRun) << 8 | static_cast<unsigned char>(runs[at++])) + 1;
    }
    if (length > kRegisters - index) return damaged();
    for (std::size_t i = 0; rank != 0 && i < length; ++i) Add({index + i, rank});
    index += length;
  }
  return index == kRegisters ? OkStatus() : damaged();
}

bool HyperLogLog::Add(Observation observation) {
  if (registers_[observation.index] >= observation.rank) return false;
  registers_[observation.index] = observation.rank;
  raised_[observation.index / 64] |= std::uint64_t{1} << observation.index % 64;
  return true;
}

HyperLogLog::Histogram HyperLogLog::CountRanks() const {
  Histogram histogram = {};
  if (!is_dense_) {
    histogram[0] = kRegisters;
    for (std::size_t word = 0; word < raised_.size(); ++word) {
      for (std::uint64_t bits = raised_[word]; bits != 0; bits &= bits - 1, --histogram[0])
        ++histogram[registers_[64 * word + static_cast<std::size_t>(std::countr_zero(bits))]];
    }
    return histogram;
  }
  // Neighbors often have the same rank. With one counter, each would wait for the previous one.
  std::array<Histogram, 4> parts = {};
  for (std::size_t i = 0; i < kRegisters; i += parts.size()) {
    ++parts[0][registers_[i]];
    ++parts[1][registers_[i + 1]];
    ++parts[2][registers_[i + 2]];
    ++parts[3][registers_[i + 3]];
  }
  for (const Histogram& part : parts)
    std::ranges::transform(histogram, part, histogram.begin(), std::plus());
  return histogram;
}

std::int64_t HyperLogLog::Count() const {
  const Histogram histogram = CountRanks();
  if (histogram[0] == kRegisters) return 0;
  constexpr auto kSize = static_cast<double>(kRegisters);
  double sum = kSize * Tau(1 - histogram[kRankBits + 1] / kSize);
  for (int rank = kRankBits; rank > 0; --rank) sum = (sum + histogram[rank]) / 2;
  sum += kSize * Sigma(histogram[0] / kSize);
  constexpr double kScale = 0.5 / std::numbers::ln2 * kSize * kSize;
  // Only a value that a client has forged can give an estimate beyond the range of the result.
  return sum > kScale / 0x1p63 ? std::llround(kScale / sum) : INT64_MAX;
}

bool HyperLogLog::AppendSparse(std::string& out) const {
  const auto next_raised = [this](std::size_t from) {
    std::size_t word = from / 64;
    std::uint64_t bits = raised_[word] >> from % 64 << from % 64;
    while (bits == 0 && ++word < raised_.size()) bits = raised_[word];
    return bits == 0 ? kRegisters : 64 * word + static_cast<std::size_t>(std::countr_zero(bits));
  };
  for (std::size_t begin = 0, end = 0; begin < kRegisters; begin = end) {
    const std::size_t rank = registers_[begin];
    if (rank == 0) end = next_raised(begin);
    while (end < std::min(begin + kValueRunMax, kRegisters) && registers_[end] == rank) ++end;
    const std::size_t extra = end - begin - 1;
    if (rank != 0) {
      out += static_cast<char>(kValueRun + (rank - 1) * kValueRunMax + extra);
    } else {
      if (extra >= kShortZeroRunMax) out += static_cast<char>(kLongZeroRun + (extra >> 8));
      out += static_cast<char>(extra);
    }
    if (rank > kSparseRankMax || out.size() > kSparseSizeMax) return false;
  }
  return true;
}

std::string HyperLogLog::Encode() const {
  std::string out(kHllMagic);
  out.resize(kHllHeaderSize);
  InvalidateCache(out);
  out[kEncodingOffset] = kSparse;
  if (!is_dense_ && AppendSparse(out)) return out;
  out[kEncodingOffset] = kDense;
  out.resize(kDenseSize);
  for (std::size_t group = 0; group < kRegisters / 4; ++group) {
    std::uint32_t bits = 0;
    for (std::size_t i = 0; i < 4; ++i)
      bits |= std::uint32_t{registers_[4 * group + i]} << i * kRegisterBits;
    StoreGroup(out.data(), group, bits);
  }
  return out;
}

}  // namespace beachdb::service
