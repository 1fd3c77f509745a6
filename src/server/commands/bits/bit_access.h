// Addresses the bits of a string. Bit 0 is the most significant bit of the first byte.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "protocol/words.h"
#include "service/errors.h"

namespace beachdb::service::bits {

// Parses an offset that is given in units of `unit_bits` bits, and returns it in bits.
inline Result<std::size_t> ParseBitOffset(std::string_view text, unsigned unit_bits = 1) {
  const std::int64_t offset = protocol::ParseInteger(text).value_or(-1);
  if (offset < 0 || offset > UINT32_MAX / unit_bits)
    return InvalidArgument("bit offset is not an integer or out of range");
  return static_cast<std::size_t>(offset) * unit_bits;
}

// Returns bit i, or 0 if it is past the end.
inline unsigned BitAt(std::string_view bytes, std::size_t i) {
  return i / 8 < bytes.size() ? static_cast<unsigned char>(bytes[i / 8]) >> (7 - i % 8) & 1u : 0u;
}

// REQUIRES: bit i is within `bytes`, and `bit` is 0 or 1.
inline void SetBitAt(std::string& bytes, std::size_t i, unsigned bit) {
  const unsigned shift = 7 - i % 8;
  const unsigned byte = static_cast<unsigned char>(bytes[i / 8]);
  bytes[i / 8] = static_cast<char>((byte & ~(1u << shift)) | bit << shift);
}

}  // namespace beachdb::service::bits
