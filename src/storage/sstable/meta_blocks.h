// Reads adjacent metadata blocks of a table (Bloom filter, index, range tombstones and properties)
// with one read, and verifies them individually.
//
// Thread safety: immutable, and therefore thread-safe.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "beachdb/result.h"
#include "io/file_system.h"
#include "sstable/part_directory.h"
#include "sstable/table_format.h"

namespace beachdb {

class MetaBlocks {
 public:
  // Reads the range [begin, end) of `file`. `seed` is the file's IdentityChecksum.
  static Result<MetaBlocks> Read(File& file, std::uint32_t seed, std::uint64_t begin,
                                 std::uint64_t end);

  // Verifies a block and returns its contents, which are valid as long as this object exists.
  // REQUIRES: the block is within the range that was read.
  Result<std::string_view> Open(const BlockHandle& handle, BlockType type) const;
  // Calls Open for the index block and for the filter block, if there is one.
  Result<IndexAndFilter> OpenIndexAndFilter(const Footer& footer) const;
  std::string_view bytes() const { return bytes_; }

 private:
  std::uint32_t seed_ = 0;
  std::uint64_t begin_ = 0;
  std::string bytes_;
};

}  // namespace beachdb
