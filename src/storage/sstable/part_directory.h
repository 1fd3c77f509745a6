// The part directory divides a table's index block and filter block into parts that can be read and
// verified separately. It is stored as a table property, which older releases skip. The format is
// specified in docs/internals/formats/part_directory.md.
//
//   offset  size  field
//        0     4  part size         P, a multiple of 64 from 64 to 16384
//        4     4  index part count  n, at least 1
//        8     4  probes            as in the filter block, or 0 if the table has no filter
//       12     4  line count        as in the filter block, or 0 if the table has no filter
//       16   12n  index parts       for each part: entry count, size in bytes, checksum
//      ...    4m  filter checksums  one for each P bytes of the filter's lines
//      ...   ...  top index         an index block (index_block.h) with one entry per index part
//
// An entry of the top index has the separator of the part's first entry, and the total stored size
// of the part's data blocks. Each checksum is the BoundChecksum of the part, at the part's offset.
//
// Thread safety: immutable after Decode, and therefore thread-safe.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "beachdb/result.h"
#include "sstable/filter.h"
#include "sstable/table_format.h"
#include "sstable/table_index.h"

namespace beachdb {

inline constexpr std::size_t kPartDirectoryHeaderSize = 16;  // bytes
inline constexpr std::uint32_t kMaxPartSize = 16u << 10;     // bytes

// The contents of a table's index block and filter block. `filter` is empty if there is no filter.
struct IndexAndFilter {
  std::string_view index;
  std::string_view filter;
};

// Returns the encoded directory for `blocks`, whose offsets are in `footer`. `seed` is the file's
// IdentityChecksum. Returns kCorruption if a block is malformed or `part_size` is invalid.
Result<std::string> BuildPartDirectory(const IndexAndFilter& blocks, const Footer& footer,
                                       std::uint32_t seed, std::uint32_t part_size);

class PartDirectory {
 public:
  // The position of a part in the file, and the part's checksum.
  struct Extent {
    std::uint64_t offset = 0;
    std::uint32_t size = 0;
    std::uint32_t checksum = 0;
  };
  // The data blocks that one index part lists.
  struct BlockRun {
    std::uint32_t first = 0;  // the number of the first block
    std::uint32_t count = 0;
    BlockHandle bytes;  // the range of the file that the blocks fill
  };

  // Returns kCorruption if `contents` is malformed, or if its parts do not exactly fill the index
  // block and the filter block of `footer`.
  static Result<PartDirectory> Decode(std::string_view contents, const Footer& footer);

  std::uint32_t part_size() const { return part_size_; }
  std::uint32_t blocks() const { return index_.back().first_block; }

  std::uint32_t index_parts() const { return top_.blocks(); }
  Extent index_extent(std::uint32_t part) const {
    return {index_offset_ + index_[part].start, index_[part + 1].start - index_[part].start,
            index_[part].checksum};
  }
  BlockRun run(std::uint32_t part) const {
    const std::uint32_t first = index_[part].first_block;
    return {first, index_[part + 1].first_block - first, top_.block(part)};
  }
  // These functions return the index part that lists a data block. The block is given by an
  // internal key, by its number, or by a file offset within it.
  std::uint32_t PartOfKey(std::string_view key, std::uint64_t trailer) const {
    return top_.Find(key, trailer);
  }
  std::uint32_t PartOfBlock(std::uint32_t number) const;
  std::uint32_t PartOfOffset(std::uint64_t offset) const;

  // Returns the filter's parameters. The line count is 0 if the table has no filter.
  const FilterShape& filter() const { return filter_; }
  std::uint32_t filter_parts() const { return static_cast<std::uint32_t>(filter_sums_.size()); }
  std::uint32_t lines_per_part() const { return part_size_ / std::uint32_t{kFilterLineSize}; }
  Extent filter_extent(std::uint32_t part) const;

  std::size_t memory_usage() const;

 private:
  struct IndexPartInfo {
    std::uint32_t first_block = 0;
    std::uint32_t start = 0;  // the part's offset within the index block
    std::uint32_t checksum = 0;
  };

  Status DecodeIndexParts(std::string_view records, const BlockHandle& index);
  Status DecodeFilterParts(std::string_view& in, const BlockHandle& filter);

  std::uint32_t part_size_ = 0;
  std::uint64_t index_offset_ = 0;
  std::uint64_t filter_offset_ = 0;
  FilterShape filter_;
  std::vector<IndexPartInfo> index_;  // one element per part, and one that marks the end
  std::vector<std::uint32_t> filter_sums_;
  TableIndex top_;
};

}  // namespace beachdb
