// Assigns keys to slots, and slots to shards. Shard numbers form a binary tree: shard 1 has all
// slots, and shard n splits into 2n and 2n + 1, which own its lower and its upper half. No other
// file derives ownership or ancestry from a shard's number.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

namespace beachdb::cluster {

using Slot = std::uint16_t;
using ShardNumber = std::uint32_t;

inline constexpr std::size_t kSlots = 16384;
inline constexpr ShardNumber kRootShard = 1;
inline constexpr std::size_t kShardsMax = 256;
inline constexpr std::size_t kShardedNodesMax = 32;

// The slots from `first` to `last`, both included.
struct SlotRange {
  bool Contains(Slot slot) const { return first <= slot && slot <= last; }
  bool Overlaps(SlotRange other) const { return first <= other.last && other.first <= last; }
  std::size_t size() const { return std::size_t{last} - first + 1; }

  friend bool operator==(SlotRange, SlotRange) = default;

  Slot first = 0;
  Slot last = kSlots - 1;
};

// Returns the slot that Redis Cluster assigns to a client's key, taking its hash tag into account.
Slot HashSlot(std::string_view key);
// Returns the slot of all keys of a whole database. Early splits separate these slots.
Slot HomeSlot(int database);

// Says for each logical database how its keys are spread. It never changes in a cluster.
struct Layout {
  static constexpr int kDatabases = 16;
  static constexpr char kWhole = 'w';
  static constexpr char kHashed = 'h';

  bool IsHashed(int database) const { return kinds[static_cast<std::size_t>(database)] == kHashed; }
  // `key` is the key as the client knows it, without the prefix of its database.
  Slot SlotOf(int database, std::string_view key) const {
    return IsHashed(database) ? HashSlot(key) : HomeSlot(database);
  }
  // Returns whether this build understands the layout. Check this after decoding one.
  bool is_valid() const;

  friend bool operator==(const Layout&, const Layout&) = default;
  static void Fields(auto& self, auto& visit) { visit(self.kinds); }

  std::string kinds = std::string(kDatabases, kWhole);  // one byte for each database
};

// Returns whether a shard with this number can exist. The functions below require that.
inline bool IsShardNumber(ShardNumber shard) { return shard >= kRootShard && shard < 2 * kSlots; }
SlotRange SlotsOf(ShardNumber shard);
inline bool CanSplit(ShardNumber shard) { return shard < kSlots; }
inline ShardNumber LowerChildOf(ShardNumber shard) { return 2 * shard; }
inline ShardNumber UpperChildOf(ShardNumber shard) { return 2 * shard + 1; }
// REQUIRES: `shard` is not the root.
inline ShardNumber ParentOf(ShardNumber shard) { return shard / 2; }
// Returns whether `shard` has come from one or more splits of `ancestor`.
bool DescendsFrom(ShardNumber shard, ShardNumber ancestor);

}  // namespace beachdb::cluster
