// A Place is a cursor over the children of one radix tree node. Each method that moves the cursor
// returns the child at the new position. An empty result means that the cursor has moved past the
// first or the last child.
//
// The first position in a node is its "terminal" entry, whose key ends exactly at this node. That
// key is a prefix of all other keys under the node, so it sorts first. The children follow in
// ascending order of their key byte. In memory, however, the children are in insertion order, so a
// scan spends most of its time on CPU cache misses. The cursor therefore prefetches the next few
// children.
//
// Thread safety: a cursor may be used concurrently with the writer, and sees every child that
// existed when the cursor was created. For a Node4 or Node15, the constructor copies the node's
// sorted list of children, and the cursor follows that copy. For a larger node, the cursor steps
// through the 256 byte values in order. A traversal thus takes at most 257 steps, no matter how
// many children the writer adds.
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
  // no such child, moves to the position before all children and returns the result of Terminal().
  Ref AtMost(std::uint8_t byte);

  // Returns whether the cursor is at the entry whose key ends at this node.
  // REQUIRES: the last move returned a non-empty Ref.
  bool at_terminal() const { return position_ == kTerminal; }
  std::uint8_t byte() const;  // returns the current child's key byte; REQUIRES: !at_terminal()

 private:
  // Two special values of the cursor's position_. kTerminal is the position before the first child,
  // and kEnd is the position after the last child. Any other position is an index into order_ for a
  // Node4 or Node15, and a key byte for a larger node.
  static constexpr int kTerminal = -1;
  static constexpr int kEnd = 256;
  static constexpr unsigned kNoSlot = 15;
  static constexpr int kLead = 4;  // children to prefetch ahead of the cursor

  bool IsSmall() const { return node_->kind <= NodeKind::k15; }
  unsigned SlotAt(int rank) const { return order_ >> 4 * rank & 15; }
  std::uint8_t ByteOf(unsigned slot) const;
  int Count() const;  // Returns the number of children. REQUIRES: the node is a Node4 or Node15.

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
  // For a Node4 or Node15, a copy of the node's `order` field, which lists its children in key
  // order. The cursor needs a copy, because a concurrent insertion shifts the positions in the
  // node's own list.
  std::uint64_t order_;
  std::int32_t position_;
  std::int16_t ahead_;  // position of the last child that was prefetched
  // number of prefetched children that the cursor has not reached yet; at most kLead
  std::int16_t lead_;
};

}  // namespace beachdb::radix
