// The inner loops of parsing and skipping. Each returns the first byte in [at, end) of a class, or
// `end`, and tests 16 bytes at a time.
#pragma once

#include <bit>
#include <cstdint>
#include <cstring>

namespace beachdb::json {

// GCC and Clang compile the operators of this type to the vector instructions of any processor.
using ByteVector = signed char __attribute__((vector_size(16)));

// Returns the index of the first lane that is not zero, or 16. Each lane is 0 or -1.
inline int FirstHit(ByteVector hits) {
#if defined(__SSE2__)
  using Chars = char __attribute__((vector_size(16)));
  return std::countr_zero(
      static_cast<unsigned>(__builtin_ia32_pmovmskb128(reinterpret_cast<Chars>(hits))) | 0x10000u);
#else
  std::uint64_t halves[2];
  std::memcpy(halves, &hits, sizeof halves);
  return halves[0] != 0 ? std::countr_zero(halves[0]) / 8 : 8 + std::countr_zero(halves[1]) / 8;
#endif
}

// `is_hit` must accept both a signed char and a ByteVector.
template <typename Test>
const char* FindByte(const char* at, const char* end, Test is_hit) {
  constexpr int kLanes = sizeof(ByteVector);
  for (; end - at >= kLanes; at += kLanes) {
    ByteVector bytes;
    std::memcpy(&bytes, at, sizeof bytes);
    if (const int lane = FirstHit(is_hit(bytes)); lane < kLanes) return at + lane;
  }
  while (at < end && !is_hit(static_cast<signed char>(*at))) ++at;
  return at;
}

inline const char* FindQuoteOrEscape(const char* at, const char* end) {
  return FindByte(at, end, [](auto c) { return (c == '"') | (c == '\\'); });
}

// Also finds control characters, and the bytes beyond ASCII, which are negative.
inline const char* FindUnusualInString(const char* at, const char* end) {
  return FindByte(at, end, [](auto c) { return (c == '"') | (c == '\\') | (c < ' '); });
}

// A square bracket differs from its curly counterpart only in the bit 0x20.
inline const char* FindQuoteOrBracket(const char* at, const char* end) {
  return FindByte(at, end,
                  [](auto c) { return (c == '"') | ((c | 0x20) == '{') | ((c | 0x20) == '}'); });
}

inline const char* FindEndOfScalar(const char* at, const char* end) {
  return FindByte(at, end, [](auto c) { return (c == ',') | ((c | 0x20) == '}'); });
}

}  // namespace beachdb::json
