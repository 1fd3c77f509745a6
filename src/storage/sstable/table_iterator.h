// Walks the entries of one table, both ways. An EntryIterator (kv/iterator.h), concrete.
//
// Within a block a step is a handful of instructions: the offset, the size of the key's remainder,
// 4 bytes of head and the rest of the key copied behind the prefix, which stands in the key buffer
// since the block was entered.
//
// Thread safety: none; movable, not copyable.
// Lifetime: the Table must outlive it. Holds one block (a BlockRef) at a time.
// Long walks read ahead in growing steps (block_scanner.h).
// Errors: make it invalid, and stay in status() until the next seek.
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
  // REQUIRES: Valid(), here and below.
  std::string_view user_key() const { return {key_.get(), key_size_}; }
  std::uint64_t trailer() const { return trailer_; }
  std::string_view value() const { return value_; }
  // Whether value() stays good through the next Prev().
  bool PrevKeepsValue() const {
    return position_ > 0 || (block_index_ > 0 && scanner_.KeepsBehind());
  }
  Status status() const { return status_; }
  // Whether the entry's block was in the cache. REQUIRES: ScanKind::kCompact.
  bool from_cache() const { return scanner_.from_cache(); }
  const ScanCost& cost() const { return scanner_.cost(); }

  // Steps that may come before a seek, so that the misses of several sources overlap. First: this
  // will be its target, either way; finds the block.
  void Locate(std::string_view key, std::uint64_t trailer);
  // Then asks for the lines of the block that a search touches first.
  void Approach();
  // Then enters the block and asks for the lines of the entry and of those that follow it, either
  // way.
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

  // How many steps forward there are to entries of this block whose keys come before `end`; empty:
  // to all. REQUIRES: Valid().
  std::uint32_t StepsBefore(std::string_view end) const {
    const std::uint32_t first = end.empty() ? size_ : block_.LowerBound(end, ~std::uint64_t{0});
    return first > position_ ? first - position_ - 1 : 0;
  }
  // Takes one of those steps, if it leads to another key. False: it does not, and was not taken.
  bool StepToNewKey() {
    if (block_.NextHasSameKey(position_)) [[unlikely]]
      return false;
    ++position_;
    LoadEntry();
    return true;
  }

 private:
  static constexpr std::uint32_t kNoBlock = UINT32_MAX;
  static constexpr std::uint32_t kShortRemainder = 128;
  static constexpr std::uintptr_t kWithinBlock = 512;  // bytes

  std::uint32_t BlockOf(std::string_view key, std::uint64_t trailer) {
    return located_ != kNoBlock ? std::exchange(located_, kNoBlock) : scanner_.Find(key, trailer);
  }
  // An error is for the seek to meet again, and to tell.
  bool EnterLocated() { return located_ != kNoBlock && EnterBlock(located_, ScanStep::kSeek); }
  // Makes block i the current one; false: an error, and the iterator is invalid.
  bool EnterBlock(std::uint32_t i, ScanStep step);
  // The block has been entered by this step: where will the walk go on? After a seek in this block,
  // most likely; of a sparse one the seek itself guesses that it goes on beyond it.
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
    // Whole words, past the end of the key if need be: the buffer and the block have room.
    char* key = key_.get() + prefix_size_;
    const std::uint32_t head = __builtin_bswap32(block_.Head(position_));
    std::memcpy(key, &head, 4);
    for (std::uint32_t i = 0; i < entry.tail_size(); i += 16) {
      std::memcpy(key + 4 + i, entry.tail + i, 16);
    }
    const auto next = reinterpret_cast<const char*>(  // NOLINT(performance-no-int-to-ptr)
        reinterpret_cast<std::uintptr_t>(entry.tail) + ahead_);
    __builtin_prefetch(next);
    __builtin_prefetch(next + 64);
    key_size_ = prefix_size_ + entry.remainder_size;
    trailer_ = entry.trailer + base_trailer_;
    // By halves: copied as a whole it would wait for the two halves that have just been written.
    value_ = {entry.value.data(), entry.value.size()};
  }
  // Table::StoredTrailer
  std::uint64_t Stored(std::uint64_t trailer) const {
    return trailer >= base_trailer_ ? trailer - base_trailer_ : 0;
  }

  BlockScanner scanner_;
  std::uint64_t base_trailer_;
  DataBlock block_;
  std::uint32_t block_index_ = kNoBlock;
  std::uint32_t located_ = kNoBlock;
  std::uint32_t aim_ = 0;  // what DataBlock::Aim has found for the next seek; size_: nothing
  std::uint32_t position_ = 0;
  std::uint32_t size_ = 0;  // entries of the block; 0: invalid
  std::uint32_t prefix_size_ = 0;
  // From here to what is asked for meanwhile: the same place in the block that comes next, if that
  // is cached, as hardware stops at the end of a page; else what comes next in this one.
  std::uintptr_t ahead_ = 0;

  std::unique_ptr<char[]> key_;  // prefix, then the current remainder
  std::size_t key_capacity_ = 0;
  std::size_t key_size_ = 0;
  std::uint64_t trailer_ = 0;
  std::string_view value_;
  Status status_;
};

}  // namespace beachdb
