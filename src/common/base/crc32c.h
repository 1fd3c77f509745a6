// Computes CRC-32C (Castagnoli) with the ISA-L library. All on-disk formats use this checksum.
#pragma once

#include <cstdint>
#include <string_view>

namespace beachdb::crc32c {

// Returns the CRC of some earlier bytes followed by `data`, where `crc` is the CRC of the earlier
// bytes. Extend(0, data) is the CRC of `data` alone.
std::uint32_t Extend(std::uint32_t crc, std::string_view data);
inline std::uint32_t Value(std::string_view data) { return Extend(0, data); }

}  // namespace beachdb::crc32c
