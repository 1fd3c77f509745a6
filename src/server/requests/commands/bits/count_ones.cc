#include "commands/bits/count_ones.h"

#include <bit>

#if defined(__x86_64__)
#include <immintrin.h>
#endif

#include "base/coding.h"

namespace beachdb::service {
namespace {

#if defined(__x86_64__)
[[gnu::target("avx2")]] inline __m256i VectorAt(const char* bytes, std::size_t i) {
  return _mm256_loadu_si256(reinterpret_cast<const __m256i*>(bytes) + i);
}

// Adds two bits to each bit of `sum`, and returns the carries.
[[gnu::target("avx2")]] inline __m256i AddBits(__m256i& sum, __m256i a, __m256i b) {
  const __m256i odd = a ^ b;
  const __m256i carries = (a & b) | (odd & sum);
  sum ^= odd;
  return carries;
}

[[gnu::target("avx2")]] inline std::uint64_t OnesOf(__m256i bits) {
  std::uint64_t count = 0;
  for (int i = 0; i < 4; ++i) count += std::popcount(static_cast<std::uint64_t>(bits[i]));
  return count;
}

// Counts whole groups of eight vectors with carry-save adders, and takes them off `bytes` (W. Mula,
// N. Kurz and D. Lemire, "Faster population counts using AVX2 instructions", 2018).
[[gnu::target("avx2")]] std::uint64_t TakeOnesOfVectors(std::string_view& bytes) {
  constexpr std::size_t kGroupBytes = 8 * sizeof(__m256i);
  __m256i ones = {}, twos = {}, fours = {};
  std::uint64_t eights = 0;
  for (; bytes.size() >= kGroupBytes; bytes.remove_prefix(kGroupBytes)) {
    __m256i carries[2];
    for (std::size_t half = 0; half < 2; ++half) {
      const char* const at = &bytes[half * kGroupBytes / 2];
      const __m256i first = AddBits(ones, VectorAt(at, 0), VectorAt(at, 1));
      carries[half] = AddBits(twos, first, AddBits(ones, VectorAt(at, 2), VectorAt(at, 3)));
    }
    eights += OnesOf(AddBits(fours, carries[0], carries[1]));
  }
  return 8 * eights + 4 * OnesOf(fours) + 2 * OnesOf(twos) + OnesOf(ones);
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
