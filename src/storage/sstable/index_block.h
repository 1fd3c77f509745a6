// Writes and reads the index block, which holds the stored size and the separator key of every data
// block. The format is specified in docs/internals/formats/sstable.md.
//
//   offset  size  field
//        0     4  block count  n, at least 1
//        4     4  zero
//        8   ...  entries      one for each data block, in file order
//
// Each entry has these fields:
//
//   4       stored size     includes the block trailer; data blocks are contiguous from offset 64
//   varint  separator size  k << 1 | continues
//   k       separator key
//   8       trailer         present only if continues is 1
//
// A block's separator is a lower bound for the internal keys in that block. It is greater than the
// last entry of the previous block, and less than or equal to the first entry of its own block.
//
// If those two entries have different user keys, the separator is the shortest prefix of the later
// key that is greater than the earlier key. It has no trailer and sorts before all versions of that
// prefix. If both entries are versions of one user key, the separator is that key with the earlier
// entry's trailer minus one, and `continues` is 1. The first block has an empty separator.
// Separators can thus distinguish the versions of a key, so a lookup reads exactly one block,
// however many versions the key has.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "beachdb/result.h"

namespace beachdb {

inline constexpr std::size_t kIndexHeaderSize = 8;
inline constexpr std::size_t kMinIndexEntrySize = 5;

struct IndexEntry {
  std::uint32_t stored_size = 0;  // size of the data block in the file
  std::string_view separator;
  // True if the previous block ends with the same user key that this block starts with. `separator`
  // is then that key, and `trailer` marks the boundary between its versions in the two blocks. If
  // `continues` is false, the separator sorts before all versions of the key `separator`.
  bool continues = false;
  std::uint64_t trailer = UINT64_MAX;
};

class IndexBlockBuilder {
 public:
  IndexBlockBuilder();
  // Starts the index entry of a new data block. `last_key` and `last_trailer` identify the last
  // entry of the previous block, and `first_key` is the first user key of the new block. For the
  // table's first block, both keys must be empty.
  void AddSeparator(std::string_view last_key, std::uint64_t last_trailer,
                    std::string_view first_key);
  // Completes the index entry that AddSeparator started, by adding the data block's size in the
  // file.
  void AddSize(std::uint32_t stored_size);
  // Adds a complete entry.
  void Add(const IndexEntry& entry);

  std::uint32_t blocks() const { return blocks_; }
  // Returns the size of the index block so far, in bytes.
  std::size_t size() const { return block_.size(); }
  std::string Finish();

 private:
  void SetSeparator(const IndexEntry& entry);

  std::string block_;
  // the encoded key of the index entry that AddSeparator started and AddSize will complete
  std::string separator_;
  std::uint32_t blocks_ = 0;
};

// Iterates over an index block that was read from a file. The reader checks the entry count and the
// sizes, and that the index keys are in ascending order.
class IndexBlockReader {
 public:
  explicit IndexBlockReader(std::string_view contents) : rest_(contents) {}
  // Creates a reader for consecutive entries without a header, starting with entry number `first`.
  IndexBlockReader(std::string_view entries, std::uint32_t first)
      : rest_(entries), position_(first) {}
  // Reads the header and returns the number of entries. Returns kCorruption if that many entries
  // cannot fit in the block.
  Result<std::uint32_t> ReadCount();
  Result<IndexEntry> Next();
  // Returns kCorruption if bytes are left over after the last entry.
  Status Finish() const;
  std::size_t bytes_left() const { return rest_.size(); }

 private:
  std::string_view rest_;
  std::uint32_t position_ = 0;
  IndexEntry previous_;
};

}  // namespace beachdb
