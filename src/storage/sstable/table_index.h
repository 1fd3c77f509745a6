// The in-memory index of an open table, laid out for fast searches.
//
// The index holds one separator key for each data block, which is a lower bound for the keys in
// that block. The common prefix of the separators is stored once. The next 8 bytes of each
// separator, read as a number, are its "head". The heads are the leaves of a static B-tree without
// pointers, in which each node is one cache line of 8 heads (the layout of Khuong and Morin 2017).
// A search over 8000 blocks reads five cache lines, and the upper three are almost always in the
// CPU cache. The rest of a separator is read only if its head equals that of the search key.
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

  // Returns the number of the only block that can hold the newest version of `key` whose trailer is
  // at most `trailer`. If every entry of that block sorts before (key, trailer), the table has no
  // such version, and a seek continues at the first entry of the next block.
  //
  // A caller that will look up the block in the block cache should pass the table's array of cache
  // slots as `slots`. Find then prefetches the block's slot during the last step of the search.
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
  // The common prefix of the separator keys, which are the lower bounds of the blocks. This field
  // and the ones below omit the first block, which needs no lower bound.
  std::string prefix_;
  // The levels of the B-tree, leaves first. The leaves hold the first 8 bytes after prefix_ of each
  // separator key, as integers. Each higher level holds the greatest value of every node in the
  // level below.
  std::vector<std::vector<Node>> levels_;
  std::vector<std::uint32_t> tail_at_;  // start of each separator in tails_
  // The parts of the separator keys that the B-tree does not hold. Each separator is encoded as
  // follows:
  //   - a varint with the value (key length after prefix_) << 1 | IndexEntry::continues
  //   - the key bytes that follow prefix_ and the 8 bytes in the B-tree
  //   - the 8-byte trailer, only if IndexEntry::continues is set
  std::string tails_;
};

}  // namespace beachdb
