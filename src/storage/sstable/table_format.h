// Defines the overall layout of a table file: the order of its parts, the trailer of every block,
// and the footer. The format is specified in docs/internals/formats/sstable.md, and
// table_doc_test.cc checks that page against the code.
//
// A file consists of the header (format/file_header.h, magic BEACHSST), the data blocks, the filter
// block, the index block, the range tombstones block (if there are any), the properties block and
// the footer. There are no gaps between the parts and no bytes after the footer.
//
// A stored block has this layout:
//   offset  size  field
//        0     n  contents            possibly compressed
//        n     1  type                BlockType
//      n+1     1  compression         0 none, 1 lz4, 2 zstd
//      n+2     2  zero
//      n+4     4  raw size            size of the contents before compression
//      n+8     4  checksum            BoundChecksum of the first n+8 bytes, at the block's offset
//
// A block handle has this layout:
//   offset  size  field
//        0     8  offset              position of the block in the file
//        8     4  size                stored size, including the trailer
//       12     4  zero
//
// The footer is the last 128 bytes of the file:
//   offset  size  field
//        0     8  magic               BEACHSST
//        8     4  format version      1
//       12     4  zero
//       16    16  index               handle
//       32    16  filter              handle; all zero if there is no filter
//       48    16  properties          handle
//       64    16  range tombstones    handle; all zero if there are none
//       80     8  file size           in bytes, including the footer
//       88    36  zero
//      124     4  checksum            BoundChecksum of the first 124 bytes, at the footer's offset
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "beachdb/options.h"
#include "beachdb/result.h"
#include "format/file_header.h"

namespace beachdb {

enum class BlockType : std::uint8_t {
  kData = 1,
  kIndex = 2,
  kFilter = 3,
  kProperties = 4,
  kRangeTombstones = 5,
};

// Returns a name for messages, such as "data" or "index".
std::string_view BlockTypeName(BlockType type);
// Returns "none", "lz4" or "zstd".
std::string_view CompressionName(Compression compression);

inline constexpr std::size_t kBlockTrailerSize = 12;  // bytes
inline constexpr std::size_t kHandleSize = 16;
inline constexpr std::size_t kFooterSize = 128;
// The maximum uncompressed size of a block, which is enough for the largest entry. Readers check a
// block's recorded size against this limit before they allocate memory for the block.
inline constexpr std::size_t kMaxBlockSize = kMaxValueSize + (1u << 20);

struct BlockHandle {
  std::uint64_t offset = 0;
  std::uint32_t size = 0;  // stored size, including the trailer

  std::uint64_t end() const { return offset + size; }
  friend bool operator==(const BlockHandle&, const BlockHandle&) = default;
};

// The number of a data block within its table, and the block's position in the file.
struct BlockPlace {
  std::uint32_t number = 0;
  BlockHandle handle;
};
// Stands for the number of a data block that is not known.
inline constexpr std::uint32_t kNoBlock = UINT32_MAX;

// A stored block whose checksum has been verified.
struct StoredBlock {
  std::string_view contents;
  Compression compression = Compression::kNone;
  std::uint32_t raw_size = 0;
};

// Completes a block by appending its trailer (type, compression, uncompressed size and checksum)
// after the first `size` bytes of `contents`. `offset` is the block's position in the file.
// `contents` must have space for kBlockTrailerSize more bytes.
void SealBlock(char* contents, std::size_t size, BlockType type, Compression compression,
               std::uint32_t raw_size, std::uint32_t seed, std::uint64_t offset);

// Verifies a stored block and returns its parts. Returns kCorruption if the block is too short, has
// the wrong type or impossible sizes, or fails its checksum. The checksum also fails for an intact
// block from another file or offset. Returns kNotSupported for an unknown compression type.
Result<StoredBlock> OpenBlock(std::string_view stored, BlockType want, std::uint32_t seed,
                              std::uint64_t offset);
// Works like OpenBlock for a block whose checksum the caller has verified.
// REQUIRES: stored.size() > kBlockTrailerSize.
Result<StoredBlock> OpenVerifiedBlock(std::string_view stored, BlockType want);

struct Footer {
  BlockHandle index;
  BlockHandle filter;  // size is 0 if there is no filter
  BlockHandle properties;
  BlockHandle ranges;  // size is 0 if there are no range tombstones
  std::uint64_t file_size = 0;

  // Returns the offset at which the data blocks end.
  std::uint64_t data_end() const { return filter.size != 0 ? filter.offset : index.offset; }
  friend bool operator==(const Footer&, const Footer&) = default;
};

// Returns the encoded footer. `seed` is the file's IdentityChecksum. The footer's offset is derived
// from footer.file_size.
std::string EncodeFooter(const Footer& footer, std::uint32_t seed);

// Decodes `bytes`, the last kFooterSize bytes of a file of `file_size` bytes, and checks that the
// table's parts are contiguous. Returns kCorruption with the expected and actual values if a check
// fails, or kNotSupported for a newer format version.
Result<Footer> DecodeFooter(std::string_view bytes, std::uint32_t seed, std::uint64_t file_size);

}  // namespace beachdb
