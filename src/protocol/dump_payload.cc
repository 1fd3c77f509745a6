#include "protocol/dump_payload.h"

#include <algorithm>
#include <cstdint>
#include <optional>

#include <isa-l/crc64.h>
extern "C" {
#include <liblzf/lzf.h>
}

#include "base/coding.h"

namespace beachdb::protocol {
namespace {

constexpr std::uint16_t kRdbVersion = 6;  // Redis 2.6 and later can read this version.
constexpr std::size_t kDumpFooterSize = 10;
// The highest compression ratio of LZF: 3 compressed bytes expand to at most 264.
constexpr std::size_t kLzfExpansionMax = 88;

// Returns the CRC-64 that Redis uses. The ISA-L library inverts the bits of the CRC before and
// after its computation, but Redis does not. Passing UINT64_MAX and inverting the result cancels
// both inversions.
std::uint64_t DumpChecksum(std::string_view bytes) {
  return ~crc64_jones_refl(UINT64_MAX, reinterpret_cast<const unsigned char*>(bytes.data()),
                           bytes.size());
}

// Consumes and returns a big-endian RDB length, or nullopt if it is invalid. The first two bits
// tell whether the length has 6, 14 or 32 bits.
std::optional<std::uint32_t> TakeRdbLength(std::string_view& in) {
  const unsigned first = in.empty() ? 0xff : static_cast<unsigned char>(in.front());
  const std::size_t more = first == 0x80 ? 4 : first >> 6;
  if (first > 0x80 || in.size() <= more) return std::nullopt;
  std::uint32_t length = first & 0x3f;
  for (const char byte : in.substr(1, more))
    length = length << 8 | static_cast<unsigned char>(byte);
  in.remove_prefix(1 + more);
  return length;
}

std::optional<std::string> RdbString(std::string_view in, std::size_t bytes_max) {
  if (in.size() == 2 && in[0] == '\xc0') return std::to_string(LoadFixed<std::int8_t>(&in[1]));
  if (in.size() == 3 && in[0] == '\xc1') return std::to_string(LoadFixed<std::int16_t>(&in[1]));
  if (in.size() == 5 && in[0] == '\xc2') return std::to_string(LoadFixed<std::int32_t>(&in[1]));
  const bool compressed = in.starts_with('\xc3');
  if (compressed) in.remove_prefix(1);
  const std::optional<std::uint32_t> stored = TakeRdbLength(in);
  const std::optional<std::uint32_t> size = compressed ? TakeRdbLength(in) : stored;
  if (!size || stored != in.size()) return std::nullopt;
  if (!compressed) return std::string(in);
  if (in.empty() || *size == 0 || *size > std::min(bytes_max, kLzfExpansionMax * in.size()))
    return std::nullopt;
  std::string value(*size, '\0');
  if (lzf_decompress(in.data(), *stored, value.data(), *size) != *size) return std::nullopt;
  return value;
}

}  // namespace

std::string EncodeDump(std::string_view value) {
  std::string payload("\x00\x80", 2);
  payload.reserve(payload.size() + 4 + value.size() + kDumpFooterSize);
  PutFixed32(payload, __builtin_bswap32(static_cast<std::uint32_t>(value.size())));
  payload += value;
  PutFixed16(payload, kRdbVersion);
  PutFixed64(payload, DumpChecksum(payload));
  return payload;
}

std::size_t DumpValueBytesMax(std::string_view payload) {
  if (!payload.starts_with(std::string_view("\x00\xc3", 2))) return payload.size();
  payload.remove_prefix(2);
  if (!TakeRdbLength(payload)) return 0;
  const std::size_t claimed = TakeRdbLength(payload).value_or(0);
  return std::min(claimed, kLzfExpansionMax * payload.size());
}

Result<std::string> DecodeDump(std::string_view payload, std::size_t bytes_max) {
  const std::size_t size = payload.size();
  if (size <= kDumpFooterSize ||
      DumpChecksum(payload.substr(0, size - 8)) != LoadFixed64(&payload[size - 8])) {
    return Error(Code::kInvalidArgument, "DUMP payload version or checksum are wrong");
  }
  if (payload.front() != 0)
    return Error(Code::kInvalidArgument, "Bad data format: only strings can be restored");
  std::optional<std::string> value =
      RdbString(payload.substr(1, size - 1 - kDumpFooterSize), bytes_max);
  if (!value)
    return Error(Code::kInvalidArgument, "Bad data format, or the value exceeds max-value-size");
  return *std::move(value);
}

}  // namespace beachdb::protocol
