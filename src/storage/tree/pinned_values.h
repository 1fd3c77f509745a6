// The values that Db::GetPinned has given out: each holds the memtables or the block that it lies
// in, and is counted, so that Close can refuse while one lives.
//
// A PinnedValue has room for one pointer to what it holds; that knows this object.
//
// Thread safety: all of it. Lifetime: outlives the values (Engine, invariant 2).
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
  // Not counted as gone before it is.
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
