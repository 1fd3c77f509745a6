// Iterates over the entries in the readable blocks of one table, in key order.
//
// A salvage may have thousands of cursors, so a cursor reopens its file for each block, and holds
// only one block in memory. In a value table it keeps at most 16 KiB, and reads a larger value
// again when the value is needed. This class is not thread-safe.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "beachdb/result.h"
#include "io/file_system.h"
#include "sstable/data_block.h"
#include "tools/salvage/table_blocks.h"

namespace beachdb::tools {

class TableCursor {
 public:
  // `blocks` must outlive the cursor.
  TableCursor(FileSystem& fs, const TableBlocks& blocks) : fs_(&fs), blocks_(&blocks) {}

  // Moves to the next entry, and returns false at the end. Fails with kIoError or kCorruption if a
  // block that was readable earlier can no longer be read.
  Result<bool> Next();
  // key(), trailer() and ReadValue() may be called only after Next has returned true. Their results
  // are valid until the next call of Next.
  const std::string& key() const { return key_; }
  std::uint64_t trailer() const { return entry_.trailer + (blocks_->base_seqno << 8); }
  Result<std::string_view> ReadValue();

 private:
  Status Load(const BlockHandle& handle);

  FileSystem* fs_;
  const TableBlocks* blocks_;
  std::size_t next_block_ = 0;
  std::string buffer_;  // holds the current block, or is empty if the block was released
  DataBlock block_;
  std::uint32_t next_entry_ = 0;
  std::uint32_t size_ = 0;  // the number of entries in the current block
  std::string key_;
  DataBlock::Entry entry_{};
};

}  // namespace beachdb::tools
