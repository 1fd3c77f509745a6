// The memtable's default data structure, an adaptive radix tree that maps user keys to their
// versions. radix_node.h describes the nodes and cites the sources.
//
// Each step of a path consumes one byte of the key. A node exists only where keys diverge, so bytes
// that all keys under it share are skipped (path compression). A lookup therefore reads a few nodes
// and one entry, and compares the full key only once, at the end. Keys may contain any bytes and
// may be prefixes of other keys.
//
// The tree has three invariants:
//   1. It only grows. A filled child slot never becomes empty again. A child may be replaced by a
//      larger copy, by a new node above it or by a newer version. Every entry that was reachable
//      through the old child is also reachable through its replacement.
//   2. Everything reachable is fully initialised. Bytes are written before the release store that
//      publishes them, and readers load slots with acquire.
//   3. A replaced node is never written again and stays in the arena. A reader that is still in it
//      sees the children that it had when it was replaced.
// Readers need no memory reclamation scheme, because nothing is freed until the whole arena is.
//
// Thread safety: one writer and any number of concurrent readers, without locks.
// Lifetime: the tree lives as long as its arena, and iterators must not outlive it.
// Limits: inner nodes take at most 64 bytes per key, including nodes that have been replaced,
// because a node grows only when it is full. With random keys, they take about 30 bytes per key.
// The path to a key of n bytes has at most n nodes.
#pragma once

#include <array>
#include <cstdint>
#include <span>
#include <string_view>
#include <vector>

#include "base/arena.h"
#include "memtable/entry.h"
#include "memtable/radix_node.h"
#include "memtable/radix_place.h"

namespace beachdb {

class RadixTree {
 public:
  explicit RadixTree(Arena& arena) : arena_(arena) {}
  RadixTree(const RadixTree&) = delete;
  RadixTree& operator=(const RadixTree&) = delete;

  // Adds one version of `key`. REQUIRES: all existing versions of the key have a smaller trailer.
  void Add(std::string_view key, std::uint64_t trailer, std::string_view value);

  // Returns the newest version of `key` whose trailer (packed seqno and kind) is at most `trailer`,
  // or nullptr if there is none. If the key has n versions that are too new, skipping them takes
  // O(log n) steps.
  const Entry* Find(std::string_view key, std::uint64_t trailer) const;
  // Prefetch loads the nodes that lead to `keys` into the CPU cache. It descends one level for
  // every key before it descends to the next level, so that the cache misses of different keys
  // overlap.
  // REQUIRES: keys.size() <= kPrefetchMax.
  static constexpr std::size_t kPrefetchMax = 16;
  void Prefetch(std::span<const std::string_view> keys) const;

  class Iterator;

 private:
  friend class RangeSampler;
  using Ref = radix::Ref;
  using Slot = radix::Slot;

  void AddToNode(Slot& slot, radix::Node& node, std::uint8_t byte, Entry* entry);
  void AddVersionOrFork(Slot& slot, const Entry* old, std::uint32_t from, std::string_view key,
                        std::uint64_t trailer, std::string_view value);
  void Fork(Slot& slot, Ref old, int old_byte, Entry* entry, std::uint32_t from,
            std::uint32_t depth);

  Arena& arena_;
  Slot root_{};  // the root of the tree, which is null, a single entry or an inner node
};

// Iterates over all versions of all keys in both directions, in the order that EntryIterator
// defines.
//
// The iterator sees every entry that existed when the iterator was created, and may see later
// entries. This guarantee follows from two facts:
//  - The tree only grows. Even a node that has been replaced still leads to every entry that was
//    under it when it was last part of the tree.
//  - Every node that the iterator visits was part of the tree at some time after the iterator was
//    created. The iterator loads the root only when it seeks. It loads every other node from a
//    parent that is either still in the tree or unchanged since that parent was replaced.
//
// Within a node, the cursor (radix::Place) skips no child and moves in only one direction, so every
// scan terminates and returns the keys in order.
//
// Memory: holds one 24-byte cursor for each node between the root and the current entry. The first
// 16 cursors are stored inline and need no allocation.
class RadixTree::Iterator {
 public:
  explicit Iterator(const RadixTree& tree) : tree_(&tree) {}

  const Entry* entry() const { return entry_; }  // nullptr if the iterator is not valid
  void SeekToFirst();
  void SeekToLast();
  void Seek(std::string_view key, std::uint64_t trailer);
  void SeekForPrev(std::string_view key, std::uint64_t trailer);
  // REQUIRES: entry() is not nullptr.
  void Next();
  void Prev();

 private:
  using Place = radix::Place;

  static constexpr std::size_t kInlinePlaces = 16;

  Place& Top();
  Place& Push(const radix::Node& node);

  // These four functions move the iterator to another user key, and point newest_ at the newest
  // version of that key. If there is no key to move to, they set newest_ to nullptr.
  void ToNextKey();
  void ToPreviousKey();
  void ToFirstKeyIn(Ref ref);
  void ToLastKeyIn(Ref ref);
  // ToKeyAtLeast moves to the first key at or after `key`, and ToKeyAtMost moves to the last key at
  // or before `key`. Both return true if they find `key` itself.
  bool ToKeyAtLeast(std::string_view key);
  bool ToKeyAtMost(std::string_view key);

  void ToOldest();  // moves to the oldest version of the current key

  const RadixTree* tree_;
  const Entry* entry_ = nullptr;
  // The version of the current key that was newest when the iterator moved to that key.
  const Entry* newest_ = nullptr;
  std::size_t depth_ = 0;  // number of nodes between the root and the current entry
  std::array<Place, kInlinePlaces> places_;
  std::vector<Place> more_places_;
};

}  // namespace beachdb
