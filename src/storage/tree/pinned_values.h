// Creates and counts the values that Db::GetPinned returns. Each value keeps alive the memtables or
// the block that stores it. Db::Close checks the count, and fails while any pinned value exists.
//
// A PinnedValue has room for only one owner pointer, which points to the ReadState or the cached
// block. To find the counter when a value is released, the ReadState or block stores a pointer back
// to this PinnedValues object.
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
  static void ReleaseState(void* owner) {
    auto* const held = static_cast<ReadState*>(owner);
    static_cast<PinnedValues*>(held->keeper())->Release([held] { held->Unref(); });
  }
  static void ReleaseBlock(void* block) {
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
