#include "types/bloom/dump.h"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "base/coding.h"
#include "base/crc32c.h"
#include "base/try.h"

namespace beachdb::types {
namespace {

constexpr std::string_view kBloomDumpMagic = "BEACHBF1";
constexpr std::size_t kBloomPieceChunks = 256;

Error BadBloomPiece(std::string_view cause) {
  return {Code::kInvalidArgument, fmt::format("received bad data: {}", cause)};
}

BloomPiece SealBloomPiece(std::uint64_t cursor, const BloomLayout& layout,
                          std::string_view chunks) {
  std::string bytes(kBloomDumpMagic);
  PutVarint64(bytes, cursor);
  PutLengthPrefixed(bytes, layout.Encode());
  bytes += chunks;
  PutFixed32(bytes, crc32c::Value(bytes));
  return {cursor, std::move(bytes)};
}

// Checks a piece and returns its layout. `bytes` then holds only the chunks.
Result<BloomLayout> UnsealBloomPiece(std::uint64_t cursor, std::string_view& bytes) {
  constexpr std::size_t kChecksumBytes = sizeof(std::uint32_t);
  if (!bytes.starts_with(kBloomDumpMagic)) {
    return BadBloomPiece(
        "this is not a dump of BeachDB. Redis places the bits of a filter differently, so add the "
        "items of its filters again");
  }
  const std::size_t end = bytes.size() - kChecksumBytes;
  if (end < kBloomDumpMagic.size() ||
      LoadFixed32(&bytes[end]) != crc32c::Value(bytes.substr(0, end)))
    return BadBloomPiece("the checksum does not match");
  bytes = bytes.substr(0, end).substr(kBloomDumpMagic.size());
  std::uint64_t own_cursor = 0;
  std::string_view encoded;
  if (!GetVarint64(bytes, own_cursor) || !GetLengthPrefixed(bytes, encoded))
    return BadBloomPiece("the header is truncated");
  if (own_cursor != cursor)
    return BadBloomPiece(fmt::format("the data belongs to the iterator {}", own_cursor));
  Result<BloomLayout> layout = BloomLayout::Decode(encoded);
  if (!layout.ok()) return BadBloomPiece(layout.error().message());
  return layout;
}

bool PlaceBitsAlike(const BloomLayout& a, const BloomLayout& b) {
  return std::ranges::equal(a.sub_filters(), b.sub_filters(),
                            [](const SubFilter& x, const SubFilter& y) {
                              return x.bytes == y.bytes && x.hashes == y.hashes;
                            });
}

}  // namespace

Result<BloomPiece> DumpBloomPiece(const BloomFilter& filter, std::uint64_t cursor) {
  if (cursor == 0) return SealBloomPiece(kFirstBloomCursor, filter.layout(), {});
  std::string chunks;
  std::size_t count = 0;
  RETURN_IF_ERROR(filter.VisitChunks(
      cursor - kFirstBloomCursor, [&](std::uint64_t index, std::string_view bytes) -> Result<bool> {
        PutVarint64(chunks, index);
        PutLengthPrefixed(chunks, bytes);
        cursor = kFirstBloomCursor + index + 1;
        return ++count < kBloomPieceChunks;
      }));
  return count == 0 ? BloomPiece() : SealBloomPiece(cursor, filter.layout(), chunks);
}

Result<BloomLayout> LoadBloomLayout(std::string_view bytes) {
  ASSIGN_OR_RETURN(BloomLayout layout, UnsealBloomPiece(kFirstBloomCursor, bytes));
  if (!bytes.empty()) return BadBloomPiece("the first piece has bytes after its layout");
  return layout;
}

Status LoadBloomChunks(BloomFilter& filter, std::uint64_t cursor, std::string_view bytes) {
  ASSIGN_OR_RETURN(const BloomLayout layout, UnsealBloomPiece(cursor, bytes));
  if (!PlaceBitsAlike(layout, filter.layout())) {
    return BadBloomPiece(
        "the data belongs to another filter, or the filter has grown since the first piece; delete "
        "the key and start again");
  }
  std::uint64_t next = 0;
  for (std::size_t count = 0; !bytes.empty(); ++count) {
    std::uint64_t index = 0;
    std::string_view chunk;
    if (count == kBloomPieceChunks || !GetVarint64(bytes, index) ||
        !GetLengthPrefixed(bytes, chunk) || index < next)
      return BadBloomPiece("the list of chunks is malformed");
    if (chunk.empty() || chunk.size() > layout.BlockBytesAt(index))
      return BadBloomPiece("a chunk is empty or lies outside the sub-filters");
    RETURN_IF_ERROR(filter.MergeChunk(index, chunk));
    next = index + 1;
  }
  if (cursor != kFirstBloomCursor + next) return BadBloomPiece("the last chunk is missing");
  return OkStatus();
}

}  // namespace beachdb::types
