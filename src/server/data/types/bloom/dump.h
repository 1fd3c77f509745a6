// The pieces in which BF.SCANDUMP and BF.LOADCHUNK move a Bloom filter. The first piece holds the
// layout, and each later one holds chunks. See docs/internals/formats/collections-bloom.md.
//
//   size    field
//   8       magic      "BEACHBF1"
//   varint  cursor     1 in the first piece; otherwise 2 plus the index of the piece's last chunk
//   varint  size       of the layout
//   size    layout     see bloom_layout.h
//   ...     chunks     for each: a varint index, a varint size and the bytes
//   4       checksum   CRC-32C of everything before it
//
// The functions that load a piece accept untrusted bytes. They return kInvalidArgument with the
// cause for a piece that they refuse, and the caller must then discard their writes.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "beachdb/result.h"
#include "types/bloom/bloom_filter.h"

namespace beachdb::types {

inline constexpr std::uint64_t kFirstBloomCursor = 1;

struct BloomPiece {
  std::uint64_t cursor = 0;  // 0 after the last piece, and `bytes` is then empty
  std::string bytes = {};
};

// Returns the piece that follows `cursor`, which is 0 at the start. It has at most 256 chunks.
Result<BloomPiece> DumpBloomPiece(const BloomFilter& filter, std::uint64_t cursor);
// Returns the layout in the first piece of a dump.
Result<BloomLayout> LoadBloomLayout(std::string_view bytes);
// Merges the chunks of a later piece into the filter that the first piece has created.
Status LoadBloomChunks(BloomFilter& filter, std::uint64_t cursor, std::string_view bytes);

}  // namespace beachdb::types
