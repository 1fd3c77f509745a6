#include "sstable/table_iterator.h"

#include <algorithm>
#include <utility>

#include "kv/iterator.h"

namespace beachdb {

static_assert(EntryIterator<TableIterator>);

void TableIterator::SeekToFirst() {
  status_ = OkStatus();
  if (EnterBlock(0, ScanStep::kSeek)) LoadEntry();
}

void TableIterator::SeekToLast() {
  status_ = OkStatus();
  if (!EnterBlock(scanner_.blocks() - 1, ScanStep::kSeek)) return;
  position_ = size_ - 1;
  LoadEntry();
}

void TableIterator::Locate(std::string_view key, std::uint64_t trailer) {
  located_ = scanner_.FindInMemory(key, Stored(trailer));
}

void TableIterator::Approach() {
  if (located_ == kNoBlock || located_ == block_index_) return;
  if (const char* block = scanner_.Peek(located_)) DataBlock::Prefetch(block);
}

void TableIterator::Aim(std::string_view key) {
  if (!EnterLocated()) return;
  aim_ = block_.Aim(key);
  block_.PrefetchFrom(aim_);
}

void TableIterator::AimForPrev(std::string_view key) {
  if (!EnterLocated()) return;
  aim_ = block_.Aim(key);
  block_.PrefetchBefore(aim_);
}

void TableIterator::Seek(std::string_view key, std::uint64_t trailer) {
  status_ = OkStatus();
  trailer = Stored(trailer);
  if (!EnterBlockOf(key, trailer)) return;
  if (block_.sparse()) LookAhead(ScanStep::kForward);
  position_ = block_.LowerBound(std::exchange(aim_, size_), key, trailer);
  if (position_ < size_) {
    LoadEntry();
  } else {
    NextBlock();
  }
}

void TableIterator::SeekForPrev(std::string_view key, std::uint64_t trailer) {
  status_ = OkStatus();
  trailer = Stored(trailer);
  if (!EnterBlockOf(key, trailer)) return;
  if (block_.sparse()) {
    LookAhead(ScanStep::kBackward);
  } else {
    // Make each step prefetch the memory before the current entry, by using a negative distance.
    // The CPU's own prefetcher does not follow a reverse scan.
    ahead_ = 0 - 2 * kWithinBlock;
  }
  position_ = block_.LowerBound(std::exchange(aim_, size_), key, trailer);
  const bool exact = position_ < size_ && block_.KeyEquals(position_, key) &&
                     block_.At(position_).trailer == trailer;
  if (exact) {
    LoadEntry();
  } else {
    Prev();  // position_ is after the target, so the previous entry is the result
  }
}

bool TableIterator::ReadIndexAndEnter(std::string_view key, std::uint64_t trailer) {
  const Result<std::uint32_t> number = scanner_.Find(key, trailer);
  if (number.ok()) return EnterBlock(*number, ScanStep::kSeek);
  Invalidate();
  status_ = number.error();
  return false;
}

bool TableIterator::EnterBlock(std::uint32_t i, ScanStep step) {
  if (i != block_index_) {
    auto block = scanner_.Fetch(i, step);
    if (!block.ok()) {
      Invalidate();
      status_ = block.error();
      return false;
    }
    block_ = *block;
    block_index_ = i;
    aim_ = block_.size();
    if (block_.sparse()) block_.PrefetchEntries();
    const std::string_view prefix = block_.prefix();
    prefix_size_ = static_cast<std::uint32_t>(prefix.size());
    key_size_ = 0;  // the old key is no longer needed
    GrowKey(prefix.size() + kShortRemainder);
    if (!prefix.empty()) std::memcpy(key_.get(), prefix.data(), prefix.size());
    LookAhead(step);
  }
  position_ = 0;
  size_ = block_.size();
  return true;
}

void TableIterator::LookAhead(ScanStep step) {
  ahead_ = kWithinBlock;
  if (step == ScanStep::kSeek) return;
  const bool back = step == ScanStep::kBackward;
  if (back ? block_index_ == 0 : block_index_ + 1 == scanner_.blocks()) return;
  const char* next = scanner_.Peek(back ? block_index_ - 1 : block_index_ + 1);
  if (next == nullptr) return;
  // Prefetch the start of the next block, which holds the key prefixes and offsets that are needed
  // to read any of its entries. A forward scan normally does not need this extra prefetch. Its
  // steps prefetch the next block piece by piece, from the start of that block onward. However, a
  // reverse scan would prefetch the start last. A scan of a block with few entries would take too
  // few steps to prefetch all of those arrays.
  if (back || block_.sparse()) DataBlock::Prefetch(next);
  ahead_ = reinterpret_cast<std::uintptr_t>(next) -
           reinterpret_cast<std::uintptr_t>(back ? block_.base() : block_.entries());
}

void TableIterator::NextBlock() {
  if (block_index_ + 1 == scanner_.blocks()) {
    size_ = position_ = 0;
    return;
  }
  if (EnterBlock(block_index_ + 1, ScanStep::kForward)) LoadEntry();
}

void TableIterator::PrevBlock() {
  if (block_index_ == 0) {
    size_ = position_ = 0;
    return;
  }
  if (!EnterBlock(block_index_ - 1, ScanStep::kBackward)) return;
  position_ = size_ - 1;
  LoadEntry();
}

void TableIterator::Invalidate() {
  block_index_ = kNoBlock;
  size_ = position_ = 0;
}

// Grows the key buffer to hold a key of `size` bytes. It adds spare space, because LoadEntry copies
// 16 bytes at a time and may write past the end of the key.
void TableIterator::GrowKey(std::size_t size) {
  const std::size_t wanted = size + 2 * kBlockSlack;
  if (wanted <= key_capacity_) return;
  const std::size_t capacity = std::max(wanted, 2 * key_capacity_);
  auto key = std::make_unique_for_overwrite<char[]>(capacity);
  if (key_ != nullptr)
    std::memcpy(key.get(), key_.get(), std::min(key_capacity_, std::size_t{prefix_size_}));
  key_ = std::move(key);
  key_capacity_ = capacity;
}

}  // namespace beachdb
