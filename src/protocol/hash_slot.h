// Maps a key to its slot in a Redis Cluster.
#pragma once

#include <cstddef>
#include <string_view>

namespace beachdb::protocol {

inline constexpr int kHashSlots = 16384;

// Returns the slot that Redis Cluster assigns to a key, which is derived from the CRC-16 (XMODEM)
// of the key. If the key has text between its first '{' and the next '}', only that text is hashed.
inline int HashSlotOf(std::string_view key) {
  if (const std::size_t open = key.find('{'); open != std::string_view::npos) {
    const std::size_t close = key.find('}', open);
    if (close != std::string_view::npos && close > open + 1)
      key = key.substr(open + 1, close - open - 1);
  }
  unsigned crc = 0;
  for (const char c : key) {
    unsigned mixed = (crc >> 8) ^ static_cast<unsigned char>(c);
    mixed ^= mixed >> 4;
    crc = ((crc << 8) ^ (mixed << 12) ^ (mixed << 5) ^ mixed) & 0xffff;
  }
  return static_cast<int>(crc % kHashSlots);
}

}  // namespace beachdb::protocol
