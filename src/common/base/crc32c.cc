#include "base/crc32c.h"

#include <algorithm>

#include <isa-l/crc.h>

#if defined(__SSE4_2__)
#include <nmmintrin.h>
#elif defined(__aarch64__)
#include <sys/auxv.h>
#endif

#include "base/coding.h"

namespace beachdb::crc32c {

#if defined(__SSE4_2__) || defined(__aarch64__)
namespace {

// Inputs of at least this many bytes use the ISA-L library, and shorter ones use a loop over the
// CPU's CRC instruction. ISA-L is faster for long inputs because it processes several parts in
// parallel, but each call has a startup cost of 13 ns.
constexpr std::size_t kLong = 256;

#if defined(__SSE4_2__)
constexpr bool kHasInstructions = true;

std::uint64_t AddWord(std::uint64_t crc, std::uint64_t word) { return _mm_crc32_u64(crc, word); }
std::uint32_t AddHalfWord(std::uint32_t crc, std::uint32_t half) {
  return _mm_crc32_u32(crc, half);
}
std::uint32_t AddByte(std::uint32_t crc, unsigned char byte) { return _mm_crc32_u8(crc, byte); }
#else
// The instructions are optional in ARMv8.0. Until this constant is initialized, it is false, and
// ISA-L handles all inputs. ISA-L makes the same check at run time.
const bool kHasInstructions = (::getauxval(AT_HWCAP) & HWCAP_CRC32) != 0;

// These functions use assembly, because clang 14 offers the intrinsics only if the whole program
// may use the instructions. `volatile` keeps the compiler from moving them before the check.
std::uint64_t AddWord(std::uint64_t crc, std::uint64_t word) {
  asm volatile(".arch_extension crc\n crc32cx %w0, %w0, %x1" : "+r"(crc) : "r"(word));
  return crc;
}
std::uint32_t AddHalfWord(std::uint32_t crc, std::uint32_t half) {
  asm volatile(".arch_extension crc\n crc32cw %w0, %w0, %w1" : "+r"(crc) : "r"(half));
  return crc;
}
std::uint32_t AddByte(std::uint32_t crc, unsigned char byte) {
  asm volatile(".arch_extension crc\n crc32cb %w0, %w0, %w1" : "+r"(crc) : "r"(byte));
  return crc;
}
#endif

// Computes the CRC with the CPU's instructions. Standard CRC-32C inverts the bits of the initial
// and the final value, but this function does not. In that respect it matches ISA-L's crc32_iscsi.
std::uint32_t ExtendShort(std::uint32_t crc, std::string_view data) {
  const char* p = data.data();
  const char* const end = p + data.size();
  std::uint64_t words = crc;
  for (; end - p >= 32; p += 32) {
    for (int i = 0; i < 32; i += 8) words = AddWord(words, LoadFixed64(p + i));
  }
  for (; end - p >= 8; p += 8) words = AddWord(words, LoadFixed64(p));
  crc = static_cast<std::uint32_t>(words);
  if (end - p >= 4) {
    crc = AddHalfWord(crc, LoadFixed32(p));
    p += 4;
  }
  for (; p < end; ++p) crc = AddByte(crc, static_cast<unsigned char>(*p));
  return crc;
}

}  // namespace
#endif

std::uint32_t Extend(std::uint32_t crc, std::string_view data) {
#if defined(__SSE4_2__) || defined(__aarch64__)
  if (kHasInstructions && data.size() < kLong) return ~ExtendShort(~crc, data);
#endif
  // The code below works around three quirks of ISA-L's crc32_iscsi. First, the length parameter is
  // an int, so long inputs are split into pieces. Second, crc32_iscsi does not invert the initial
  // and final CRC as standard CRC-32C requires, so we invert them here. Third, the data pointer is
  // not const, so a const_cast is needed. The cast is safe because the data is only read.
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
