#include "commands/bits/count_ones.h"

#include <bit>

#if defined(__x86_64__)
#include <immintrin.h>
#endif

#include "base/coding.h"

namespace beachdb::service {
namespace {

#if defined(__x86_64__)
// Counts whole vectors, and takes them off `bytes`. It looks each half of a byte up in a register
// (W. Mula, N. Kurz and D. Lemire, "Faster population counts using AVX2 instructions", 2018).
[[gnu::target("avx2")]] std::uint64_t TakeOnesOfVectors(std::string_view& bytes) {
  const __m256i ones =
      _mm256_broadcastsi128_si256(_mm_setr_epi8(0, 1, 1, 2, 1, 2, 2, 3, 1, 2, 2, 3, 2, 3, 3, 4));
  const __m256i half = _mm256_set1_epi8(0x0f);
  __m256i sums = _mm256_setzero_si256();
  const std::size_t size = bytes.size() - bytes.size() % sizeof sums;
  for (std::size_t at = 0; at < size; at += sizeof sums) {
    const __m256i bits = _mm256_loadu_si256(reinterpret_cast<const __m256i*>(&bytes[at]));
    const __m256i low = _mm256_shuffle_epi8(ones, bits & half);
    const __m256i high = _mm256_shuffle_epi8(ones, _mm256_srli_epi16(bits, 4) & half);
    sums += _mm256_sad_epu8(_mm256_add_epi8(low, high), _mm256_setzero_si256());
  }
  bytes.remove_prefix(size);
  return static_cast<std::uint64_t>(sums[0] + sums[1] + sums[2] + sums[3]);
}
#endif

}  // namespace

std::uint64_t CountOnes(std::string_view bytes) {
  std::uint64_t count = 0;
#if defined(__x86_64__)
  if (__builtin_cpu_supports("avx2")) count = TakeOnesOfVectors(bytes);
#endif
  for (; bytes.size() >= sizeof count; bytes.remove_prefix(sizeof count))
    count += std::popcount(LoadFixed64(bytes.data()));
  for (const unsigned char byte : bytes) count += std::popcount(byte);
  return count;
}

}  // namespace beachdb::service
