// Joins the CRC-32C values of pieces that were computed independently, for pieces of a fixed size.
// A CPU computes three independent CRCs as fast as one.
//
// This class is thread-safe.
#pragma once

#include <array>
#include <bit>
#include <cstddef>
#include <cstdint>
#include <string>

#include "base/crc32c.h"

namespace beachdb::crc32c {

class Joiner {
 public:
  // A CRC is linear, so the effect of the second piece's length on the first piece's CRC can be
  // tabulated for each byte of that CRC.
  explicit Joiner(std::size_t second_size) {
    const std::string zeros(second_size, '\0');
    const std::uint32_t of_zeros = Value(zeros);
    for (std::size_t byte = 0; byte < tables_.size(); ++byte) {
      std::array<std::uint32_t, 256>& table = tables_[byte];
      for (std::uint32_t bits = 1; bits < table.size(); ++bits) {
        const std::uint32_t highest = std::bit_floor(bits);
        table[bits] = bits == highest ? Extend(bits << (8 * byte), zeros) ^ of_zeros
                                      : table[highest] ^ table[bits ^ highest];
      }
    }
  }

  // Returns the CRC of two pieces in a row, given the CRC of each.
  std::uint32_t Join(std::uint32_t first, std::uint32_t second) const {
    return tables_[0][first & 0xff] ^ tables_[1][first >> 8 & 0xff] ^
           tables_[2][first >> 16 & 0xff] ^ tables_[3][first >> 24] ^ second;
  }

 private:
  std::array<std::array<std::uint32_t, 256>, 4> tables_{};
};

}  // namespace beachdb::crc32c
