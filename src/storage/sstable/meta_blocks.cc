#include "sstable/meta_blocks.h"

#include <fmt/format.h>

#include "base/try.h"
#include "io/aligned_read.h"

namespace beachdb {

Result<MetaBlocks> MetaBlocks::Read(File& file, std::uint32_t seed, std::uint64_t begin,
                                    std::uint64_t end) {
  MetaBlocks meta;
  meta.seed_ = seed;
  meta.begin_ = begin;
  meta.bytes_.resize(end - begin);
  RETURN_IF_ERROR(ReadExactly(file, begin, meta.bytes_));
  return meta;
}

// Metadata blocks are never compressed, so Open rejects a compressed one. Because nothing is
// decompressed, a corrupt file cannot make Table::Open allocate a block that is larger than the
// file.
Result<std::string_view> MetaBlocks::Open(const BlockHandle& handle, BlockType type) const {
  const auto block =
      OpenBlock(bytes().substr(handle.offset - begin_, handle.size), type, seed_, handle.offset);
  if (block.ok() && block->compression == Compression::kNone) return block->contents;
  const Error error =
      block.ok() ? Error(Code::kCorruption, fmt::format("compression {}, want none",
                                                        CompressionName(block->compression)))
                 : block.error();
  return error.WithContext(
      fmt::format("{} block at offset {}: ", BlockTypeName(type), handle.offset));
}

Result<IndexAndFilter> MetaBlocks::OpenIndexAndFilter(const Footer& footer) const {
  IndexAndFilter blocks;
  ASSIGN_OR_RETURN(blocks.index, Open(footer.index, BlockType::kIndex));
  if (footer.filter.size != 0) {
    ASSIGN_OR_RETURN(blocks.filter, Open(footer.filter, BlockType::kFilter));
  }
  return blocks;
}

}  // namespace beachdb
