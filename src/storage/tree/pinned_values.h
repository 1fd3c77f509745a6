// Creates and counts the values that Db::GetPinned returns. Each value keeps alive the memtables or
// the block that stores it. Db::Close checks the count, and fails while any pinned value exists.
//
// A PinnedValue has room for only one owner pointer, which points to the ReadState or the cached
// block. To find the counter when a value is released, the ReadState or block stores a pointer back
// to this PinnedValues object. The lowest bit of the owner pointer holds the mark of a marked put.
//
// Thread safety: thread-safe.
// Lifetime: this object outlives the values (see invariant 2 of Engine).
#pragma once

#include <bit>
#include <cstdint>
#include <string_view>
#include <utility>

#include "base/counter.h"
#include "base/home_process.h"
#include "beachdb/db.h"
#include "cache/cached_block.h"
#include "tree/read_state.h"

namespace beachdb {

class PinnedValues {
 public:
  std::uint64_t count() const { return alive_.Sum(); }

  PinnedValue Pin(std::string_view value, ReadState& state) {
    alive_.Add(1);
    state.Ref(this);
    return {value, &state, ReleaseState};
  }
  PinnedValue Pin(std::string_view value, BlockRef block) {
    alive_.Add(1);
    return {value, std::move(block).Leak(this), ReleaseBlock};
  }

  // Returns the empty stand-in for an unread value of `size` bytes (see KeyLookup::value_size).
  static PinnedValue Skipped(std::uint64_t size) {
    return {{}, std::bit_cast<void*>(static_cast<std::uintptr_t>(size << 1)), nullptr};
  }

  // Makes KeyLookup::marked true for `value`. REQUIRES: Pin returned `value`, and it has no mark.
  static void Mark(PinnedValue& value) {
    value.owner_ = static_cast<char*>(value.owner_) + PinnedValue::kMarkBit;
  }

 private:
  static_assert(alignof(ReadState) > PinnedValue::kMarkBit);
  static_assert(alignof(CachedBlock) > PinnedValue::kMarkBit);

  static void* WithoutMark(void* owner) {
    return static_cast<char*>(owner) -
           (reinterpret_cast<std::uintptr_t>(owner) & PinnedValue::kMarkBit);
  }
  static void ReleaseState(void* owner) {
    auto* const held = static_cast<ReadState*>(WithoutMark(owner));
    static_cast<PinnedValues*>(held->keeper())->Release([held] { held->Unref(); });
  }
  static void ReleaseBlock(void* owner) {
    void* const block = WithoutMark(owner);
    static_cast<PinnedValues*>(BlockRef::KeeperOf(block))->Release([block] {
      BlockRef::ReleaseLeaked(block);
    });
  }
  // Calls `unpin` to release a value's memory, and then decrements the count. This order keeps the
  // database from closing while the memory is still being released. In a forked child process, the
  // function does nothing.
  template <typename Unpin>
  void Release(Unpin unpin) {
    if (!home_.IsHere()) [[unlikely]]
      return;
    unpin();
    alive_.Subtract(1);
  }

  Counter alive_;
  const HomeProcess home_;
};

}  // namespace beachdb
