// Creates and counts the values that Db::GetPinned returns. Each value keeps alive the memtables or
// the block that stores it. Close uses the count to fail while a pinned value exists.
//
// A PinnedValue can store only one pointer, to the read state or block. That object in turn stores
// a pointer to this one.
//
// Thread safety: thread-safe.
// Lifetime: this object outlives the values (see invariant 2 of Engine).
#pragma once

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

 private:
  static void ReleaseState(void* state) {
    auto* const held = static_cast<ReadState*>(state);
    static_cast<PinnedValues*>(held->keeper())->Release([held] { held->Unref(); });
  }
  static void ReleaseBlock(void* block) {
    static_cast<PinnedValues*>(BlockRef::KeeperOf(block))->Release([block] {
      BlockRef::ReleaseLeaked(block);
    });
  }
  // Decrements the count only after the memory is released. Does nothing in a forked child.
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
