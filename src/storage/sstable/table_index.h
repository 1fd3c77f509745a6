// The in-memory index of an open table, laid out for fast searches.
//
// The index holds one separator key for each data block, which is a lower bound for the keys in
// that block. The common prefix of the separators is stored once. The next 8 bytes of each
// separator, read as a number, are its key prefix. The key prefixes are the leaves of a static
// B-tree without pointers (the layout of Khuong and Morin 2017). Each node holds 8 key prefixes and
// fills one 64-byte cache line.
//
// A search among 8000 blocks reads five nodes, and the top three are almost always in the CPU
// cache. The rest of a separator is read only if its key prefix equals that of the search key.
//
// Thread safety: the const functions are thread-safe.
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
  // Builds the index from `contents`, the bytes of the index block. Returns kCorruption if the
  // index block is malformed, or if the data blocks that it lists do not exactly fill the file
  // range [kFileHeaderSize, data_end).
  static Result<TableIndex> Decode(std::string_view contents, std::uint64_t data_end);

  std::uint32_t blocks() const { return static_cast<std::uint32_t>(offsets_.size() - 1); }
  BlockHandle block(std::uint32_t i) const {
    return {offsets_[i], static_cast<std::uint32_t>(offsets_[i + 1] - offsets_[i])};
  }

  // Returns the number of the only block that can hold the newest version of `key` whose trailer is
  // at most `trailer`. If every entry of that block sorts before (key, trailer), the table has no
  // such version, and a seek continues at the first entry of the next block.
  //
  // If the caller will look up the block in the block cache, it should pass `slots`, the table's
  // array of pointers to cached blocks. Find then prefetches the block's element of that array
  // during the last step of the search.
  std::uint32_t Find(std::string_view key, std::uint64_t trailer,
                     const BlockCache::Slot* slots = nullptr) const;

  // Makes Find prefetch more, for a table whose blocks and index nodes are rarely cached. Find then
  // prefetches the block's file offset, which only a block cache miss needs, and the children of
  // the lower nodes. Call this before other threads use the index.
  void ExpectCacheMisses() { expects_misses_ = true; }

  std::size_t memory_usage() const;

 private:
  static constexpr std::size_t kFanout = 8;
  struct alignas(64) Node {
    std::uint64_t key_prefixes[kFanout];

    std::size_t CountLess(std::uint64_t key_prefix) const {
      std::size_t less = 0;
      for (const std::uint64_t stored : key_prefixes) less += stored < key_prefix ? 1 : 0;
      return less;
    }
  };

  void AddSeparator(const IndexEntry& entry);
  void BuildLevels(const std::vector<std::uint64_t>& key_prefixes);
  std::uint64_t KeyPrefix(std::uint32_t i) const {
    return levels_.front()[i / kFanout].key_prefixes[i % kFanout];
  }
  void PrefetchChildren(std::size_t level, std::size_t node) const;
  std::uint32_t CountLess(std::uint64_t key_prefix, const BlockCache::Slot* slots) const;
  bool AtOrBefore(std::uint32_t i, std::string_view rest, std::uint64_t trailer) const;

  // the file offset of each data block, followed by the end offset of the last block
  std::vector<std::uint64_t> offsets_;
  bool expects_misses_ = false;
  // The common prefix of all separator keys. A separator key is the lower bound of the keys in one
  // data block. The first data block needs no lower bound, so it has no separator in prefix_,
  // levels_, tail_at_ or tails_.
  std::string prefix_;
  // The levels of the B-tree, leaves first. For each separator key, the leaves hold the 8 bytes
  // that follow prefix_, as an integer. Each higher level holds the greatest value of every node in
  // the level below.
  std::vector<std::vector<Node>> levels_;
  // for each separator key, the offset in tails_ at which its remaining bytes are stored
  std::vector<std::uint32_t> tail_at_;
  // The parts of the separator keys that the B-tree does not hold. Each separator is encoded as
  // follows:
  //   - a varint with the value (key length after prefix_) << 1 | IndexEntry::continues
  //   - the key bytes that follow prefix_ and the 8 bytes in the B-tree
  //   - the 8-byte trailer, only if IndexEntry::continues is set
  std::string tails_;
};

}  // namespace beachdb
