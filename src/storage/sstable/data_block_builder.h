// Collects the entries of one data block and encodes them in the format of data_block.h.
//
// Thread safety: not thread-safe.
// Memory: holds a copy of the block's keys and values, in a buffer that is reused for the next
// block.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <span>
#include <string_view>
#include <vector>

namespace beachdb {

struct EntryView {
  std::string_view user_key;
  std::uint64_t trailer = 0;
  std::string_view value;
};

// Returns the exact number of bytes that EncodeDataBlock writes.
// REQUIRES: `entries` is not empty and is in internal key order.
std::size_t DataBlockSize(std::span<const EntryView> entries);
// Encodes the block at `out`, which must hold `size` bytes. `size` must equal
// DataBlockSize(entries).
void EncodeDataBlock(std::span<const EntryView> entries, std::size_t size, char* out);

class DataBlockBuilder {
 public:
  // Adds a copy of `entry` and returns true, or returns false if the block would then exceed
  // `target` bytes. The first entry is always accepted.
  // REQUIRES: `entry` sorts after every entry added since Clear.
  bool Add(const EntryView& entry, std::size_t target);
  void Clear();

  bool empty() const { return entries_.empty(); }
  // Returns the size of the block if it were finished now. The result is exact if all keys have the
  // same length. Otherwise it may be up to 4 bytes per entry too high.
  std::size_t EstimatedSize() const { return size_; }

  // Returns the added entries in order. The span is valid until the next Add, and the keys and
  // values that it points to are valid until Clear.
  std::span<const EntryView> Entries() const { return entries_; }

 private:
  struct Totals {
    std::size_t entries = 0;
    std::size_t key_bytes = 0;
    std::size_t value_bytes = 0;
    std::size_t prefix_size = 0;
    std::size_t shortest_key = 0;
    std::size_t longest_key = 0;

    std::size_t BlockSize() const;
  };
  Totals TotalsWith(const EntryView& entry) const;
  std::string_view Copy(std::string_view bytes);
  void NewChunk(std::size_t at_least);

  std::vector<EntryView> entries_;  // keys and values point into chunks_
  // Buffers that hold the copies of the keys and values. Each is larger than the previous one.
  std::vector<std::unique_ptr<char[]>> chunks_;
  std::size_t chunk_size_ = 0;  // size in bytes of the last buffer in chunks_
  char* free_ = nullptr;        // start of the free space in the last buffer of chunks_
  char* end_ = nullptr;         // end of the last buffer in chunks_
  Totals totals_;
  std::size_t size_ = 0;
};

// Returns the length of the common prefix of `a` and `b`.
std::size_t SharedPrefix(std::string_view a, std::string_view b);

}  // namespace beachdb
