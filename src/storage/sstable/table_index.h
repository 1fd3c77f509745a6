// The in-memory index of an open table, laid out for fast searches.
//
// The common prefix of the separators is stored once. The 8 bytes of each separator after that
// prefix, read as a number, are its "head". The heads are the leaves of a static B-tree without
// pointers, in which each node is one cache line of 8 heads (the layout of Khuong and Morin 2017).
// A search over 8000 blocks reads five cache lines, and the upper three are almost always in the
// CPU cache. The rest of a separator is read only if its head equals the target's.
//
// Thread safety: immutable after Decode, and therefore thread-safe.
// Limits: accepts any valid index block, and uses at most a small multiple of that block's size in
// memory.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "beachdb/result.h"
#include "cache/block_cache.h"
#include "sstable/index_block.h"
#include "sstable/table_format.h"

namespace beachdb {

class TableIndex {
 public:
  // Builds the index from the `contents` of the index block. Returns kCorruption if they are
  // malformed, or if the data blocks do not exactly fill [kFileHeaderSize, data_end).
  static Result<TableIndex> Decode(std::string_view contents, std::uint64_t data_end);

  std::uint32_t blocks() const { return static_cast<std::uint32_t>(offsets_.size() - 1); }
  BlockHandle block(std::uint32_t i) const {
    return {offsets_[i], static_cast<std::uint32_t>(offsets_[i + 1] - offsets_[i])};
  }

  // Returns the number of the only block that can hold (key, trailer). The first entry at or after
  // the target is either in that block or is the first entry of the next block. In the second case,
  // the table has no version of `key` at or after the target.
  //
  // Pass the table's cache slots as `slots` if you will read the resulting block's slot next. The
  // search then prefetches the slot while it reads its own last cache line.
  std::uint32_t Find(std::string_view key, std::uint64_t trailer,
                     const BlockCache::Slot* slots = nullptr) const;

  std::size_t memory_usage() const;

 private:
  static constexpr std::size_t kFanout = 8;
  struct alignas(64) Node {
    std::uint64_t heads[kFanout];

    std::size_t CountLess(std::uint64_t head) const {
      std::size_t less = 0;
      for (const std::uint64_t h : heads) less += h < head ? 1 : 0;
      return less;
    }
  };

  void AddSeparator(const IndexEntry& entry);
  void BuildLevels(const std::vector<std::uint64_t>& heads);
  std::uint64_t Head(std::uint32_t i) const {
    return levels_.front()[i / kFanout].heads[i % kFanout];
  }
  std::uint32_t CountLess(std::uint64_t head, const BlockCache::Slot* slots) const;
  bool AtOrBefore(std::uint32_t i, std::string_view rest, std::uint64_t trailer) const;

  std::vector<std::uint64_t> offsets_;  // start of each block, then the end of the last
  // The fields below hold the separators of all blocks except the first, whose separator sorts
  // before every key.
  std::string prefix_;
  // The levels of the B-tree, leaves first. Each higher level holds the greatest head of every node
  // in the level below.
  std::vector<std::vector<Node>> levels_;
  std::vector<std::uint32_t> tail_at_;  // start of each separator in tails_
  // Holds, for each separator, a varint (length after the prefix << 1 | continues), the bytes after
  // the head, and the trailer if `continues` is set.
  std::string tails_;
};

}  // namespace beachdb
