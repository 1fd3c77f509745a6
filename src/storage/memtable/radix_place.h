// A Place is a cursor within one node of the radix tree. Each move returns the child at the new
// position. An empty result means that there are no more children, and the cursor is then past that
// end of the node.
//
// The first position in a node is its "terminal" entry, whose key ends exactly at this node. That
// key is a prefix of all other keys under the node, so it sorts first. The children follow in
// ascending order of their key byte. They are laid out in memory in insertion order and not in key
// order, so most of the cost of a scan is CPU cache misses. The cursor therefore prefetches the
// next few children.
//
// Thread safety: a cursor may be used concurrently with the writer, and sees every child that
// existed when the cursor was created. For a Node4 or Node15, it follows a copy of the child order
// that it took at that time. For a larger node, it steps through the 256 byte values in order, so a
// traversal takes at most 257 steps however many children the writer adds.
#pragma once

#include <cstdint>

#include "memtable/radix_node.h"

namespace beachdb::radix {

class Place {
 public:
  Place() = default;  // creates an uninitialized cursor, which must be assigned before use
  explicit Place(const Node& node);

  Ref First();
  Ref Last();
  Ref Next();
  Ref Previous();
  // Moves to the position before all children. Returns the entry whose key ends at this node, or an
  // empty Ref if there is none.
  Ref Terminal();
  // Moves to the first child whose key byte is at least `byte`, and returns that child.
  Ref AtLeast(std::uint8_t byte);
  // Moves to the last child whose key byte is at most `byte`, and returns that child. If there is
  // no such child, it acts like Terminal().
  Ref AtMost(std::uint8_t byte);

  // Returns whether the cursor is at the entry whose key ends at this node.
  // REQUIRES: the last move returned a non-empty Ref.
  bool at_terminal() const { return position_ == kTerminal; }
  std::uint8_t byte() const;  // returns the current child's key byte; REQUIRES: !at_terminal()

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

  // The fields below are deliberately left uninitialized. Every iterator holds an array of Place
  // objects and uses only a few of them, so initializing them all would waste time.
  const Node* node_;
  // For a Node4 or Node15, a copy of the node's list of slots in key order. The constructor copies
  // the list, because a concurrent insertion shifts the positions in the node's own list.
  std::uint64_t order_;
  std::int32_t position_;
  std::int16_t ahead_;  // position of the last child that was prefetched
  std::int16_t lead_;   // children prefetched but not yet reached; at most kLead
};

}  // namespace beachdb::radix
