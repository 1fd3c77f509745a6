// Iterates over the entries of one table in both directions. It satisfies the EntryIterator concept
// (kv/iterator.h) without virtual calls.
//
// A step within a block takes only a few instructions. The prefix that all keys of the block share
// is copied into the key buffer once, when the iterator enters the block. Each step then reads the
// entry's offset and key size, and copies only the part of the key that follows the prefix. Long
// scans read ahead in growing chunks (block_scanner.h).
//
// Thread safety: not thread-safe. The iterator can be moved but not copied.
// Lifetime: the Table must outlive the iterator, which pins its current block with a BlockRef.
// Errors: an error makes the iterator invalid, and status() returns it until the next seek.
#pragma once

#include <cstdint>
#include <cstring>
#include <memory>
#include <string_view>
#include <utility>

#include "beachdb/result.h"
#include "sstable/block_scanner.h"
#include "sstable/data_block.h"
#include "sstable/table.h"

namespace beachdb {

class TableIterator {
 public:
  TableIterator(Table& table, ScanKind kind)
      : scanner_(table.blocks(), kind), base_trailer_(table.base_trailer()) {}

  bool Valid() const { return position_ < size_; }
  // user_key, trailer, value and PrevKeepsValue may be called only if Valid() is true.
  std::string_view user_key() const { return {key_.get(), key_size_}; }
  std::uint64_t trailer() const { return trailer_; }
  std::string_view value() const { return value_; }
  // Returns whether the current value() stays valid after the next Prev().
  bool PrevKeepsValue() const {
    return position_ > 0 || (block_index_ > 0 && scanner_.KeepsBehind());
  }
  Status status() const { return status_; }
  // Returns whether the current block came from the block cache.
  // REQUIRES: the iterator was created with ScanKind::kCompact.
  bool from_cache() const { return scanner_.from_cache(); }
  const ScanCost& cost() const { return scanner_.cost(); }

  // Locate, Approach and Aim are optional steps that prepare a seek. A caller with several
  // iterators runs each step on all of them, so that their CPU cache misses overlap.
  //
  // Locate finds the block for the target of the next Seek or SeekForPrev, if it can do so
  // without I/O.
  void Locate(std::string_view key, std::uint64_t trailer);
  // Prefetches the start of the block that Locate found into the CPU cache, because a search in the
  // block reads that part first.
  void Approach();
  // Aim and AimForPrev load the block that Locate found. They prefetch the entry for `key` and the
  // entries that a forward scan (Aim) or a reverse scan (AimForPrev) would read next.
  void Aim(std::string_view key);
  void AimForPrev(std::string_view key);

  void SeekToFirst();
  void SeekToLast();
  void Seek(std::string_view key, std::uint64_t trailer);
  void SeekForPrev(std::string_view key, std::uint64_t trailer);

  void Next() {
    if (++position_ < size_) [[likely]] {
      LoadEntry();
    } else {
      NextBlock();
    }
  }
  void Prev() {
    if (position_ > 0) [[likely]] {
      --position_;
      LoadEntry();
    } else {
      PrevBlock();
    }
  }

  // Returns how many entries after the current one are in this block and have a key less than
  // `end`. An empty `end` means no upper bound. REQUIRES: Valid().
  std::uint32_t StepsBefore(std::string_view end) const {
    const std::uint32_t first = end.empty() ? size_ : block_.LowerBound(end, ~std::uint64_t{0});
    return first > position_ ? first - position_ - 1 : 0;
  }
  // Advances to the next entry and returns true if that entry has a different user key. Otherwise
  // returns false without moving. REQUIRES: StepsBefore has shown that the block has a next entry.
  bool StepToNewKey() {
    if (block_.NextHasSameKey(position_)) [[unlikely]]
      return false;
    ++position_;
    LoadEntry();
    return true;
  }

 private:
  static constexpr std::uint32_t kShortRemainder = 128;
  // how many bytes ahead of the current entry to prefetch within the same block
  static constexpr std::uintptr_t kWithinBlock = 512;

  // Works like EnterBlock, for the block that can hold (key, trailer).
  bool EnterBlockOf(std::string_view key, std::uint64_t trailer) {
    const std::uint32_t i = located_ != kNoBlock ? std::exchange(located_, kNoBlock)
                                                 : scanner_.FindInMemory(key, trailer);
    if (i == kNoBlock) [[unlikely]]
      return ReadIndexAndEnter(key, trailer);
    return EnterBlock(i, ScanStep::kSeek);
  }
  bool ReadIndexAndEnter(std::string_view key, std::uint64_t trailer);
  // Makes the block that Locate found the current block, and returns whether that succeeded. The
  // caller can ignore a failure, because the seek that follows reads the block again and reports
  // the error.
  bool EnterLocated() { return located_ != kNoBlock && EnterBlock(located_, ScanStep::kSeek); }
  // Makes block i the current block. On an error, it invalidates the iterator and returns false.
  bool EnterBlock(std::uint32_t i, ScanStep step);
  // Chooses the memory that each following step will prefetch, by setting ahead_. It is called
  // after the iterator has entered a block. With kSeek, the steps prefetch within the current
  // block, where the scan most likely continues. With kForward or kBackward, they prefetch the
  // adjacent block in that direction, if that block is cached.
  //
  // If a seek lands in a block with few entries, the scan will probably leave that block soon. The
  // seek then calls LookAhead a second time, with the direction of the scan.
  void LookAhead(ScanStep step);
  void NextBlock();
  void PrevBlock();
  void Invalidate();
  void GrowKey(std::size_t size);

  void LoadEntry() {
    const DataBlock::Entry entry = block_.At(position_);
    if (entry.remainder_size >= kShortRemainder) [[unlikely]] {
      GrowKey(prefix_size_ + entry.remainder_size);
    }
    // Copy the key in fixed-size pieces, which is faster than copying its exact length. The copy
    // may run past the end of the key. That is safe, because both the key buffer and the block are
    // followed by spare bytes.
    char* key = key_.get() + prefix_size_;
    const std::uint32_t key_prefix = __builtin_bswap32(block_.KeyPrefix(position_));
    std::memcpy(key, &key_prefix, 4);
    for (std::uint32_t i = 0; i < entry.tail_size(); i += 16) {
      std::memcpy(key + 4 + i, entry.tail + i, 16);
    }
    const auto next = reinterpret_cast<const char*>(  // NOLINT(performance-no-int-to-ptr)
        reinterpret_cast<std::uintptr_t>(entry.tail) + ahead_);
    __builtin_prefetch(next);
    __builtin_prefetch(next + 64);
    key_size_ = prefix_size_ + entry.remainder_size;
    trailer_ = entry.trailer + base_trailer_;
    // Copy the value's pointer and size separately. Copying the whole string_view would use one
    // 16-byte load right after two 8-byte stores have written it, which stalls the CPU (a
    // store-forwarding stall).
    value_ = {entry.value.data(), entry.value.size()};
  }
  // Converts the trailer (seqno << 8 | kind) of a search target to the numbering that the file
  // uses. An ingested table stores its seqnos relative to a base seqno, so the function subtracts
  // that base, as Table::StoredTrailer does.
  std::uint64_t Stored(std::uint64_t trailer) const {
    return trailer >= base_trailer_ ? trailer - base_trailer_ : 0;
  }

  BlockScanner scanner_;
  std::uint64_t base_trailer_;
  DataBlock block_;
  std::uint32_t block_index_ = kNoBlock;
  std::uint32_t located_ = kNoBlock;
  // The index of the entry in the current block at which the next seek starts its search. Aim
  // computes this index. If Aim has not been called, aim_ equals size_.
  std::uint32_t aim_ = 0;
  std::uint32_t position_ = 0;
  std::uint32_t size_ = 0;  // entries in the current block; 0 if the iterator is invalid
  std::uint32_t prefix_size_ = 0;
  // The distance in bytes from the current entry to the address that each step prefetches. If the
  // next block is in the block cache, each step prefetches the same relative position in that
  // block. The CPU's own prefetcher would not reach that block, because it stops at page
  // boundaries. If the next block is not cached, each step prefetches a little further on in the
  // current block.
  std::uintptr_t ahead_ = 0;

  // buffer for the current key; starts with the prefix that all keys of the block share
  std::unique_ptr<char[]> key_;
  std::size_t key_capacity_ = 0;
  std::size_t key_size_ = 0;
  std::uint64_t trailer_ = 0;
  std::string_view value_;
  Status status_;
};

}  // namespace beachdb
