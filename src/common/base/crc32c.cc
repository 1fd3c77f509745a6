#include "base/crc32c.h"

#include <algorithm>

#include <isa-l/crc.h>

#if defined(__SSE4_2__)
#include <nmmintrin.h>

#include "base/coding.h"
#endif

namespace beachdb::crc32c {

#if defined(__SSE4_2__)
namespace {

// Where ISA-L begins to be faster than the processor's own instruction: it folds long pieces side
// by side, and takes 13 ns to get started.
constexpr std::size_t kLong = 256;

// As crc32_iscsi: neither the initial nor the final value is inverted.
std::uint32_t ExtendShort(std::uint32_t crc, std::string_view data) {
  const char* p = data.data();
  const char* const end = p + data.size();
  std::uint64_t words = crc;
  for (; end - p >= 8; p += 8) words = _mm_crc32_u64(words, LoadFixed64(p));
  crc = static_cast<std::uint32_t>(words);
  if (end - p >= 4) {
    crc = _mm_crc32_u32(crc, LoadFixed32(p));
    p += 4;
  }
  for (; p < end; ++p) crc = _mm_crc32_u8(crc, static_cast<unsigned char>(*p));
  return crc;
}

}  // namespace
#endif

std::uint32_t Extend(std::uint32_t crc, std::string_view data) {
#if defined(__SSE4_2__)
  if (data.size() < kLong) return ~ExtendShort(~crc, data);
#endif
  // ISA-L takes an int as the length, inverts neither the initial nor the final value (standard
  // CRC-32C inverts both), and does not write to the buffer that it takes as mutable.
  constexpr std::size_t kPieceMax = 1u << 30;
  crc = ~crc;
  while (!data.empty()) {
    const std::size_t piece = std::min(data.size(), kPieceMax);
    auto* bytes = reinterpret_cast<unsigned char*>(const_cast<char*>(data.data()));
    crc = crc32_iscsi(bytes, static_cast<int>(piece), crc);
    data.remove_prefix(piece);
  }
  return ~crc;
}

}  // namespace beachdb::crc32c
