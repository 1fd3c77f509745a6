// A Place is a cursor within one node of the radix tree. Each move returns the child at the new
// position. An empty result means that there are no more children, and the cursor is then past that
// end of the node.
//
// Within a node, the terminal entry comes first, because a key sorts before the keys that it is a
// prefix of. The children follow in ascending order of their byte. The cursor prefetches the next
// few children. They are laid out in insertion order, not key order, so waiting for them is most of
// the cost of a scan.
//
// Thread safety: a cursor may be used concurrently with the writer, and sees every child that
// existed when it was created. It traverses a small node in the order that the node had at that
// time. It traverses a large node by byte value, which only moves one way, so a traversal ends
// after at most 257 steps.
#pragma once

#include <cstdint>

#include "memtable/radix_node.h"

namespace beachdb::radix {

class Place {
 public:
  Place() = default;  // has no node; assign to it before use
  explicit Place(const Node& node);

  Ref First();
  Ref Last();
  Ref Next();
  Ref Previous();
  Ref Terminal();                  // if empty, the cursor is before all children
  Ref AtLeast(std::uint8_t byte);  // the first child whose byte is at least `byte`
  Ref AtMost(std::uint8_t byte);   // the last child whose byte is at most `byte`, or the terminal

  // REQUIRES: the last move returned a child.
  bool at_terminal() const { return position_ == kTerminal; }
  std::uint8_t byte() const;  // REQUIRES: !at_terminal()

 private:
  // In a small node (Node4 or Node15), a position is an index into order_. In a large node, it is
  // the key byte. kTerminal comes before the first child, and kEnd after the last.
  static constexpr int kTerminal = -1;
  static constexpr int kEnd = 256;
  static constexpr unsigned kNoSlot = 15;
  static constexpr int kLead = 4;  // children to prefetch ahead of the cursor

  bool IsSmall() const { return node_->kind <= NodeKind::k15; }
  unsigned SlotAt(int rank) const { return order_ >> 4 * rank & 15; }
  std::uint8_t ByteOf(unsigned slot) const;
  int Count() const;  // number of children; only for small nodes

  int After(int position) const;   // the next position that has a child, or kEnd
  int Before(int position) const;  // the previous position that has a child, or kTerminal
  Ref ChildAt(int position) const;
  Ref MoveTo(int position);
  Ref SeekTo(int position);
  void PrefetchForward(int children);
  void PrefetchBackward(int children);

  // The fields have no default values, because every iterator holds an array of places and uses
  // only a few of them.
  const Node* node_;
  // A copy of a small node's slot order. It is taken once, because later insertions shift the
  // positions.
  std::uint64_t order_;
  std::int32_t position_;
  std::int16_t ahead_;  // the furthest position prefetched
  std::int16_t lead_;   // children prefetched but not yet reached; at most kLead
};

}  // namespace beachdb::radix
