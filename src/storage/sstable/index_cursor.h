// Finds the positions of a table's data blocks, whether the table's index is resident or
// partitioned. For a partitioned index, the cursor holds the part that it used last, and loads
// another part when it needs one. For a resident index, no call reads the file or fails.
//
// Thread safety: not thread-safe.
// Lifetime: the table must outlive every call.
// REQUIRES: the caller holds no EpochGuard, because a call may block on I/O.
#pragma once

#include <cstdint>
#include <string_view>

#include "beachdb/result.h"
#include "cache/cached_block.h"
#include "sstable/block_loader.h"
#include "sstable/index_part.h"
#include "sstable/table_format.h"
#include "sstable/table_parts.h"

namespace beachdb {

// Background jobs read parts without caching them, so that they do not evict the parts of readers.
inline constexpr PartRead kUncachedPartRead{.fill_cache = false};

class IndexCursor {
 public:
  explicit IndexCursor(const BlockLoader& blocks) : blocks_(&blocks) {}

  // Returns the only block that can hold the internal key (key, trailer). See TableIndex::Find.
  Result<BlockPlace> Find(std::string_view key, std::uint64_t trailer, const PartRead& read);
  // REQUIRES: the table has a block with this number.
  Result<BlockPlace> AtNumber(std::uint32_t number, const PartRead& read);
  // REQUIRES: a data block contains the byte at this file offset.
  Result<BlockPlace> AtOffset(std::uint64_t offset, const PartRead& read);

  // After a successful call of a function above, `place` returns the position of any block from
  // first() to last() without I/O. That range includes the block that the call returned.
  std::uint32_t first() const { return part_ ? run_.first : 0; }
  std::uint32_t last() const { return (part_ ? run_.first + run_.count : blocks_->size()) - 1; }
  BlockPlace place(std::uint32_t number) const {
    return part_ ? IndexPart(*part_.block(), run_).place(number) : blocks_->ResidentPlace(number);
  }

 private:
  Status Enter(std::uint32_t part, const PartRead& read);

  const BlockLoader* blocks_;
  BlockRef part_;  // empty if the index is resident
  PartDirectory::BlockRun run_;
};

}  // namespace beachdb
