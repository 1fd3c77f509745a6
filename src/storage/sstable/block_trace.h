// Records which block a point lookup searched and how much work that took, for lookup traces.
//
// Table::Get is a template that is instantiated twice from the same code, with BlockNotes and with
// NoBlockNotes. With NoBlockNotes, the tracing compiles to nothing.
#pragma once

#include <cstdint>
#include <string_view>

#include "sstable/data_block.h"
#include "sstable/table_format.h"

namespace beachdb {

struct BlockTrace {
  std::uint32_t number = 0;
  std::uint32_t blocks = 0;  // data blocks in the table
  BlockHandle handle;
  bool cached = false;
  std::uint32_t entries = 0;
  // The number of comparisons that the binary search within the block made. Each compares 4 bytes
  // of a key.
  std::uint32_t compared = 0;
  // number of versions of the key that were skipped as too new for the snapshot
  std::uint32_t newer = 0;
};

// The place where a lookup found the block.
enum class BlockSource : std::uint8_t { kCache, kFile };

struct NoBlockNotes {
  void Enter(std::uint32_t /*number*/, std::uint32_t /*blocks*/, BlockSource /*source*/) const {}
  void Search(const BlockHandle& /*handle*/, const DataBlock& /*block*/, std::string_view /*key*/,
              std::uint64_t /*trailer*/) const {}
};

class BlockNotes {
 public:
  explicit BlockNotes(BlockTrace* trace) : trace_(trace) {}
  void Enter(std::uint32_t number, std::uint32_t blocks, BlockSource source) const {
    trace_->number = number;
    trace_->blocks = blocks;
    trace_->cached = source == BlockSource::kCache;
  }
  void Search(const BlockHandle& handle, const DataBlock& block, std::string_view key,
              std::uint64_t trailer) const;

 private:
  BlockTrace* trace_;
};

}  // namespace beachdb
