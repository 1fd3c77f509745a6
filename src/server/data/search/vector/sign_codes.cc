#include "search/vector/sign_codes.h"

#if defined(__x86_64__)
#include <immintrin.h>
#endif

#include <algorithm>
#include <array>
#include <bit>
#include <cmath>
#include <span>

#include "base/coding.h"
#include "base/random.h"

namespace beachdb::search {
namespace {

constexpr std::size_t kWordBits = 64, kSignHeaderBytes = 16;

std::size_t PaddedDimensions(std::size_t dimensions) {
  return (dimensions + kWordBits - 1) / kWordBits * kWordBits;
}

// Replaces each a in `low` and b in `high` with a + b and a - b. Compilers vectorize the fixed
// size.
template <std::size_t kSize>
void Butterfly(double* __restrict low, double* __restrict high) {
  for (std::size_t i = 0; i < kSize; ++i) {
    const double a = low[i], b = high[i];
    low[i] = a + b;
    high[i] = a - b;
  }
}

// Negates random elements, and applies the Walsh-Hadamard transform. The size is a power of two.
void Mix(std::span<double> elements, Random& random) {
  const double scale = 1 / std::sqrt(static_cast<double>(elements.size()));
  const std::array<double, 2> factors = {scale, -scale};
  for (std::size_t first = 0; first < elements.size(); first += kWordBits) {
    std::uint64_t signs = random.Next();
    for (double* at = &elements[first]; at != &elements[first] + kWordBits; at += 4, signs >>= 4) {
      const double a = at[0] * factors[signs & 1], b = at[1] * factors[signs >> 1 & 1];
      const double c = at[2] * factors[signs >> 2 & 1], d = at[3] * factors[signs >> 3 & 1];
      at[0] = (a + b) + (c + d);
      at[1] = (a - b) + (c - d);
      at[2] = (a + b) - (c + d);
      at[3] = (a - b) - (c - d);
    }
  }
  for (std::size_t half = 4; half < elements.size(); half *= 2) {
    for (std::size_t first = 0; first < elements.size(); first += 2 * half) {
      for (std::size_t i = first; i < first + half; i += 4)
        Butterfly<4>(&elements[i], &elements[i + half]);
    }
  }
}

// The sums flip the sign bit of each byte, which adds 128 and makes it unsigned.
constexpr std::int64_t kBiasOfWord = 128 * kWordBits;

// For each byte, this table has eight bytes whose bits are all set if the byte's bit is.
constexpr auto kByteMasks = [] {
  std::array<std::uint64_t, 256> masks = {};
  for (std::size_t byte = 0; byte < masks.size(); ++byte) {
    for (std::size_t bit = 0; bit < 8; ++bit) masks[byte] |= (byte >> bit & 1) * 0xff << 8 * bit;
  }
  return masks;
}();

// The sums of one word fit into four lanes of 16 bits, which a multiplication adds up.
std::int64_t PortableMaskedSum(const char* numbers, const char* bits, std::size_t words) {
  constexpr std::uint64_t kSignBits = 0x8080808080808080;
  constexpr std::uint64_t kEvenBytes = 0x00ff00ff00ff00ff, kAllLanes = 0x0001000100010001;
  std::int64_t sum = 0;
  for (std::size_t word = 0; word < words; ++word) {
    std::uint64_t lanes = 0;
    for (int byte = 0; byte < 8; ++byte, numbers += 8, ++bits) {
      const std::uint64_t chosen =
          (LoadFixed64(numbers) & kByteMasks[LoadFixed<std::uint8_t>(bits)]) ^ kSignBits;
      lanes += (chosen & kEvenBytes) + (chosen >> 8 & kEvenBytes);
    }
    sum += static_cast<std::int64_t>(lanes * kAllLanes >> 48) - kBiasOfWord;
  }
  return sum;
}

#if defined(__x86_64__)

// Each of 32 lanes gets the byte with its bit, and tests that bit.
[[gnu::target("avx2")]] std::int64_t Avx2MaskedSum(const char* numbers, const char* bits,
                                                   std::size_t words) {
  const __m256i byte_of_lane =
      _mm256_setr_epi64x(0, 0x0101010101010101, 0x0202020202020202, 0x0303030303030303);
  const __m256i bit_of_lane = _mm256_set1_epi64x(static_cast<long long>(0x8040201008040201));
  const __m256i zero = _mm256_setzero_si256();
  const __m256i sign_bits = _mm256_set1_epi8(INT8_MIN);
  __m256i sums = zero;
  for (std::size_t i = 0; i < 2 * words; ++i, numbers += 32, bits += 4) {
    const __m256i bytes =
        _mm256_shuffle_epi8(_mm256_set1_epi32(LoadFixed<std::int32_t>(bits)), byte_of_lane);
    const __m256i is_clear = _mm256_cmpeq_epi8(_mm256_and_si256(bytes, bit_of_lane), zero);
    const __m256i lanes = _mm256_loadu_si256(reinterpret_cast<const __m256i*>(numbers));
    const __m256i chosen = _mm256_xor_si256(_mm256_andnot_si256(is_clear, lanes), sign_bits);
    sums = _mm256_add_epi64(sums, _mm256_sad_epu8(chosen, zero));
  }
  const __m128i half =
      _mm_add_epi64(_mm256_castsi256_si128(sums), _mm256_extracti128_si256(sums, 1));
  return _mm_cvtsi128_si64(_mm_add_epi64(half, _mm_unpackhi_epi64(half, half))) -
         kBiasOfWord * static_cast<std::int64_t>(words);
}

#endif

}  // namespace

std::size_t SignCodeBytes(std::size_t dimensions) {
  return kSignHeaderBytes + PaddedDimensions(dimensions) / 8;
}

// The two transforms overlap, and together cover all dimensions.
Vector Rotated(Vector point) {
  point.resize(PaddedDimensions(point.size()));
  const std::size_t size = std::bit_floor(point.size());
  Random random(1);
  for (int round = 0; round < 2; ++round) {
    Mix(std::span(point).first(size), random);
    if (size < point.size()) Mix(std::span(point).last(size), random);
  }
  return point;
}

// For the difference r and its signs s, the product of r and any y is about that of s and y, times
// |r|^2 / (s r). A query q needs y = q - centroid for kL2, and y = q for kInnerProduct.
void AppendSignCode(Metric metric, const Vector& point, const Vector& centroid, std::string& out) {
  const std::size_t start = out.size();
  out.resize(start + SignCodeBytes(point.size()));
  char* const code = out.data() + start;
  double squares = 0, magnitudes = 0, projection = 0;
  for (std::size_t first = 0; first < point.size(); first += kWordBits) {
    std::uint64_t signs = 0;
    for (std::size_t i = first; i < first + kWordBits; ++i) {
      const double difference = point[i] - centroid[i];
      signs |= static_cast<std::uint64_t>(!std::signbit(difference)) << (i - first);
      squares += difference * difference;
      magnitudes += std::abs(difference);
      projection += std::copysign(1.0, difference) * centroid[i];
    }
    StoreFixed64(code + kSignHeaderBytes + first / 8, signs);
  }
  const double factor = magnitudes == 0 ? 0 : squares / magnitudes;
  const bool is_l2 = metric == Metric::kL2;
  StoreFixed64(code, std::bit_cast<std::uint64_t>(is_l2 ? squares + 2 * factor * projection : 0));
  StoreFixed64(code + 8, std::bit_cast<std::uint64_t>(is_l2 ? 2 * factor : factor));
}

std::vector<MaskedSum> SupportedMaskedSums() {
  std::vector<MaskedSum> supported = {PortableMaskedSum};
#if defined(__x86_64__)
  if (__builtin_cpu_supports("avx2")) supported.push_back(Avx2MaskedSum);
#endif
  return supported;
}

SignProbe::SignProbe(const Vector& query) {
  const Vector rotated = Rotated(query);
  for (const double element : rotated) unit_ = std::max(unit_, std::abs(element) / 127);
  for (const double element : rotated) {
    const double units = std::isnormal(unit_) ? std::nearbyint(element / unit_) : 0;
    numbers_ += static_cast<char>(units);
    total_ += units;
  }
}

double SignProbe::ExcessOf(const char* code) const {
  const auto positive = static_cast<double>(
      masked_sum_(numbers_.data(), code + kSignHeaderBytes, numbers_.size() / kWordBits));
  return LoadFixed<double>(code) - LoadFixed<double>(code + 8) * unit_ * (2 * positive - total_);
}

}  // namespace beachdb::search
