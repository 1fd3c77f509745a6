#include "search/vector/dot_product.h"

#if defined(__x86_64__)
#include <immintrin.h>
#endif

namespace beachdb::search {
namespace {

// Compilers translate the inner loop to SSE or NEON. Unsigned sums may wrap for a damaged code.
std::int32_t PortableDotProduct(const std::int16_t* query, const char* scales, const char* elements,
                                std::size_t blocks) {
  std::uint32_t sum = 0;
  for (std::size_t block = 0; block < blocks; ++block) {
    std::int32_t block_sum = 0;
    for (std::size_t i = 0; i < kBlockDimensions; ++i) {
      block_sum += query[i] * static_cast<std::int8_t>(elements[i]);
    }
    sum += static_cast<std::uint32_t>(block_sum) * static_cast<std::uint8_t>(scales[block]);
    query += kBlockDimensions;
    elements += kBlockDimensions;
  }
  return static_cast<std::int32_t>(sum);
}

#if defined(__x86_64__)

[[gnu::target("avx2")]] std::int32_t SumOfLanes(__m256i lanes) {
  __m128i sum = _mm_add_epi32(_mm256_castsi256_si128(lanes), _mm256_extracti128_si256(lanes, 1));
  sum = _mm_add_epi32(sum, _mm_srli_si128(sum, 8));
  return _mm_cvtsi128_si32(_mm_add_epi32(sum, _mm_srli_si128(sum, 4)));
}

// An element times its scale fits in 16 bits, so one instruction multiplies and adds the pairs.
[[gnu::target("avx2")]] std::int32_t Avx2DotProduct(const std::int16_t* query, const char* scales,
                                                    const char* elements, std::size_t blocks) {
  __m256i sum = _mm256_setzero_si256();
  for (std::size_t block = 0; block < blocks; ++block) {
    const __m256i scale = _mm256_set1_epi16(static_cast<std::uint8_t>(scales[block]));
    for (int half = 0; half < 2; ++half, query += 16, elements += 16) {
      const __m128i bytes = _mm_loadu_si128(reinterpret_cast<const __m128i*>(elements));
      const __m256i scaled = _mm256_mullo_epi16(_mm256_cvtepi8_epi16(bytes), scale);
      const __m256i factors = _mm256_loadu_si256(reinterpret_cast<const __m256i*>(query));
      sum = _mm256_add_epi32(sum, _mm256_madd_epi16(scaled, factors));
    }
  }
  return SumOfLanes(sum);
}

[[gnu::target("avx512bw")]] std::int32_t Avx512DotProduct(const std::int16_t* query,
                                                          const char* scales, const char* elements,
                                                          std::size_t blocks) {
  __m512i sum = _mm512_setzero_si512();
  for (std::size_t block = 0; block < blocks; ++block, query += 32, elements += 32) {
    const __m512i scale = _mm512_set1_epi16(static_cast<std::uint8_t>(scales[block]));
    const __m256i bytes = _mm256_loadu_si256(reinterpret_cast<const __m256i*>(elements));
    const __m512i scaled = _mm512_mullo_epi16(_mm512_cvtepi8_epi16(bytes), scale);
    sum = _mm512_add_epi32(sum, _mm512_madd_epi16(scaled, _mm512_loadu_si512(query)));
  }
  // The unmasked form of these instructions causes a false warning in GCC 12.
  return SumOfLanes(_mm256_add_epi32(_mm512_maskz_extracti64x4_epi64(0xff, sum, 0),
                                     _mm512_maskz_extracti64x4_epi64(0xff, sum, 1)));
}

#endif

}  // namespace

std::vector<DotProduct> SupportedDotProducts() {
  std::vector<DotProduct> supported = {PortableDotProduct};
#if defined(__x86_64__)
  if (__builtin_cpu_supports("avx2")) supported.push_back(Avx2DotProduct);
  if (__builtin_cpu_supports("avx512bw")) supported.push_back(Avx512DotProduct);
#endif
  return supported;
}

}  // namespace beachdb::search
