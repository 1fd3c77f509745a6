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

// From this input size on, ISA-L is faster than a loop over the CPU's CRC instruction. ISA-L
// processes several parts of a long input in parallel, but has a startup cost of 13 ns.
constexpr std::size_t kLong = 256;

// Computes the CRC with SSE 4.2 instructions. Like ISA-L's crc32_iscsi, it inverts neither the
// initial nor the final value.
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
  // ISA-L takes the length as an int, so long inputs are split. It does not invert the initial and
  // final values as standard CRC-32C does. It takes a non-const pointer but does not write through
  // it.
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
