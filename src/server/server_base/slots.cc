#include "server_base/slots.h"

#include <algorithm>
#include <bit>

#include "protocol/hash_slot.h"

namespace beachdb::cluster {
namespace {

static_assert(kSlots == protocol::kHashSlots);

// Returns the number of splits that lead from the root to the shard.
int DepthOf(ShardNumber shard) { return static_cast<int>(std::bit_width(shard)) - 1; }

}  // namespace

Slot HashSlot(std::string_view key) { return static_cast<Slot>(protocol::HashSlotOf(key)); }

Slot HomeSlot(int database) {
  int reversed = 0;
  for (int bit = 0; bit < 4; ++bit) reversed = (reversed << 1) | ((database >> bit) & 1);
  return static_cast<Slot>(reversed * 1024);
}

bool Layout::is_valid() const {
  return kinds.size() == kDatabases &&
         std::ranges::all_of(kinds, [](char kind) { return kind == kWhole || kind == kHashed; });
}

SlotRange SlotsOf(ShardNumber shard) {
  const std::size_t size = kSlots >> DepthOf(shard);
  const std::size_t first = (shard - std::bit_floor(shard)) * size;
  return {static_cast<Slot>(first), static_cast<Slot>(first + size - 1)};
}

bool DescendsFrom(ShardNumber shard, ShardNumber ancestor) {
  const int splits = DepthOf(shard) - DepthOf(ancestor);
  return splits > 0 && shard >> splits == ancestor;
}

}  // namespace beachdb::cluster
