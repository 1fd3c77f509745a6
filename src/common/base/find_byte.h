// Searches for the bytes that pass a test, 16 bytes at a time.
#pragma once

#include <bit>
#include <cstdint>
#include <cstring>
#include <string_view>

namespace beachdb {

// GCC and Clang compile the operators of this type to the vector instructions of any processor.
using ByteVector = signed char __attribute__((vector_size(16)));

inline constexpr int kLanes = sizeof(ByteVector);
// The number of bytes that HitsInBlock tests.
inline constexpr int kBlockBytes = 64;

// Returns one bit for each of the kLanes bytes at `at`. The lowest bit belongs to the first byte.
template <typename Test>
unsigned HitsInVector(const char* at, Test is_hit) {
  ByteVector bytes;
  std::memcpy(&bytes, at, sizeof bytes);
  const ByteVector hits = is_hit(bytes);
#if defined(__SSE2__)
  using Chars = char __attribute__((vector_size(16)));
  return static_cast<unsigned>(__builtin_ia32_pmovmskb128(reinterpret_cast<Chars>(hits)));
#else
  std::uint64_t halves[2];
  std::memcpy(halves, &hits, sizeof halves);
  // Each lane keeps a different bit, and the product adds up the lanes in its highest byte.
  const auto gather = [](std::uint64_t half) {
    return static_cast<unsigned>((half & 0x8040201008040201) * 0x0101010101010101 >> 56);
  };
  return gather(halves[0]) | gather(halves[1]) << 8;
#endif
}

template <typename Test>
std::uint64_t HitsInBlock(const char* at, Test is_hit) {
  std::uint64_t hits = 0;
  for (int i = 0; i < kBlockBytes; i += kLanes)
    hits |= std::uint64_t{HitsInVector(at + i, is_hit)} << i;
  return hits;
}

// Returns the first hit in [at, end), or `end`. `is_hit` must accept both a signed char and a
// ByteVector.
template <typename Test>
inline const char* FindByte(const char* at, const char* end, Test is_hit) {
  for (; end - at >= kLanes; at += kLanes) {
    if (const unsigned hits = HitsInVector(at, is_hit)) return at + std::countr_zero(hits);
  }
  while (at < end && !is_hit(static_cast<signed char>(*at))) ++at;
  return at;
}

// Returns the bytes before the first hit, or all bytes if there is none.
template <typename Test>
std::string_view BytesBefore(std::string_view bytes, Test is_hit) {
  return {bytes.data(), FindByte(bytes.data(), bytes.data() + bytes.size(), is_hit)};
}

template <typename Test>
bool HasByte(std::string_view bytes, Test is_hit) {
  return BytesBefore(bytes, is_hit).size() < bytes.size();
}

}  // namespace beachdb
