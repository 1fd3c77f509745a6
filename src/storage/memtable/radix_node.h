// The inner nodes of the radix tree. A node selects one of up to 4, 15, 48 or 256 children by one
// byte of the key.
//
//   node      bytes  how it finds a child
//   Node4        64  compares 4 key bytes at once, in one word
//   Node15      168  does the same with two words; a third word holds the order of the slots
//   Node48      696  uses a 256-byte index into 48 slots, and a bitmap of the bytes present
//   Node256    2104  has a slot for every byte, and the same bitmap
//
// The design follows V. Leis, A. Kemper and T. Neumann, "The adaptive radix tree", 2013. Keeping
// the order of the slots in one atomic word comes from Y. Mao, E. Kohler and R. Morris, "Masstree",
// 2012.
//
// Thread safety: one writer and any number of readers may use a node without locks. AddChild is the
// only function that adds to a node. It makes three release stores, in this order: the child
// pointer, the key byte that lookups search for, and the ordering data that iterators use. Readers
// use acquire loads in the opposite order, so a reader that finds the key byte also sees the child.
// When a node is full, Grow copies it into a larger one, and readers that are still using the old
// node can continue to do so.
// Lifetime: a node lives as long as its arena.
#pragma once

#include <array>
#include <atomic>
#include <bit>
#include <cstdint>

#include "base/arena.h"
#include "memtable/entry.h"

namespace beachdb::radix {

struct Node;

// A tagged pointer to a child in the radix tree. It is null, or points to an entry (a leaf) or to
// an inner node. The lowest bit of the address is set if it points to an entry.
class Ref {
 public:
  Ref() = default;
  static Ref To(Entry* entry) { return Ref(reinterpret_cast<char*>(entry) + 1); }
  static Ref To(Node* node) { return Ref(reinterpret_cast<char*>(node)); }

  bool none() const { return address_ == nullptr; }
  bool is_entry() const { return (reinterpret_cast<std::uintptr_t>(address_) & 1) != 0; }
  const Entry* entry() const { return reinterpret_cast<const Entry*>(address_ - 1); }
  Node* node() const { return reinterpret_cast<Node*>(address_); }
  // Prefetches the first three 64-byte cache lines of the child. That is enough for a whole Node15,
  // or for an entry with a 100-byte value.
  void Prefetch() const {
    __builtin_prefetch(address_);
    __builtin_prefetch(address_ + 64);
    __builtin_prefetch(address_ + 128);
  }

 private:
  explicit Ref(char* address) : address_(address) {}

  char* address_ = nullptr;
};

using Slot = std::atomic<Ref>;
static_assert(Slot::is_always_lock_free && sizeof(Slot) == 8);

enum class NodeKind : std::uint8_t { k4, k15, k48, k256 };

// The header of every inner node. All keys under a node have the same first `depth` bytes, and the
// next byte selects the child. `depth` counts from the start of the key and not from the parent, so
// it stays correct when another node is inserted above this one.
//
// A node can be several key bytes deeper than its parent (path compression). All keys under the
// node have the same bytes in between. If there are at most kInline such bytes, the node stores a
// copy of them. Otherwise it points to a full key that contains them.
struct Node {
  Node(NodeKind node_kind, std::uint32_t node_depth) : kind(node_kind), depth(node_depth) {}

  // Returns a pointer just past the key bytes that all keys under this node share. For example,
  // shared_end()[-1] is the byte that these keys have at index depth - 1.
  const char* shared_end() const {
    return shared_size <= kInline ? bytes + shared_size : sample + depth;
  }

  static constexpr std::uint32_t kInline = 8;

  NodeKind kind;
  // The number of key bytes that path compression skipped between the parent and this node when the
  // node was created. They are stored in `bytes` if they fit. Any value above kInline means that
  // they did not fit, and must be read from `sample`.
  std::uint8_t shared_size = 0;
  std::uint16_t count = 0;  // number of children; used only by the writer
  std::uint32_t depth;      // index of the key byte that selects the child
  union {
    char bytes[kInline] = {};
    const char* sample;  // the complete key of an entry under this node
  };
  // points to the entry whose key ends at this node (has exactly `depth` bytes), if any
  Slot terminal{};
};

struct Node4 : Node {
  static constexpr int kCapacity = 4;
  explicit Node4(std::uint32_t node_depth) : Node(NodeKind::k4, node_depth) {}

  // A packed list of the indexes into `children`, sorted by the key byte of each child. Iterators
  // use it to visit the children in key order. Each index takes 4 bits, and the value 15 marks an
  // unused position.
  std::atomic<std::uint16_t> order{0xffff};
  // Byte i of this word is the key byte that selects children[i]. If children[i] is unused, byte i
  // is a copy of byte 0. A search takes the first matching byte, so it never selects an unused
  // element of `children`.
  std::atomic<std::uint32_t> keys{0};
  std::array<Slot, kCapacity> children{};
};
static_assert(sizeof(Node4) == 64);

struct Node15 : Node {
  static constexpr int kCapacity = 15;
  explicit Node15(std::uint32_t node_depth) : Node(NodeKind::k15, node_depth) {}

  std::atomic<std::uint64_t> order{~std::uint64_t{0}};
  std::array<std::atomic<std::uint64_t>, 2> keys{};
  std::array<Slot, kCapacity> children{};
};
static_assert(sizeof(Node15) == 168);

// A bitmap of the key bytes for which a node has a child.
class ByteSet {
 public:
  void Add(std::uint8_t byte) {
    std::atomic<std::uint64_t>& word = words_[byte / 64];
    word.store(word.load(std::memory_order_relaxed) | std::uint64_t{1} << byte % 64,
               std::memory_order_release);
  }
  // Returns the smallest byte in the set that is at least `from`, or -1 if there is none. `from`
  // may be 256.
  int AtLeast(int from) const;
  // Returns the largest byte in the set that is at most `from`, or -1 if there is none. `from` may
  // be -1.
  int AtMost(int from) const;

 private:
  std::array<std::atomic<std::uint64_t>, 4> words_{};
};

struct Node48 : Node {
  static constexpr int kCapacity = 48;
  explicit Node48(std::uint32_t node_depth) : Node(NodeKind::k48, node_depth) {}

  ByteSet present;
  // For each key byte, the child's index in `children` plus 1, or 0 if there is no such child.
  std::array<std::atomic<std::uint8_t>, 256> index{};
  std::array<Slot, kCapacity> children{};
};
static_assert(sizeof(Node48) == 696);

struct Node256 : Node {
  static constexpr int kCapacity = 256;
  explicit Node256(std::uint32_t node_depth) : Node(NodeKind::k256, node_depth) {}

  ByteSet present;
  std::array<Slot, kCapacity> children{};
};
static_assert(sizeof(Node256) == 2104);

// Returns a new, empty Node4 that selects its children by the key byte at index `depth`. All keys
// under the node will share the bytes [from, depth) of `key`, and the node records those bytes
// (path compression). `key` must outlive the node.
Node4* NewNode(Arena& arena, const char* key, std::uint32_t from, std::uint32_t depth);

// Returns the address of the node's child pointer for the key byte `byte`, or nullptr if the node
// has no such child. The child pointer at a returned address is never null.
const Slot* FindSlot(const Node& node, std::uint8_t byte);
inline Slot* FindSlot(Node& node, std::uint8_t byte) {
  return const_cast<Slot*>(FindSlot(static_cast<const Node&>(node), byte));
}

bool IsFull(const Node& node);
// Adds `child` to `node` as the child for the key byte `byte`.
// REQUIRES: the node is not full and has no child for `byte`.
void AddChild(Node& node, std::uint8_t byte, Ref child);
// Returns a copy of `node` that has the next larger node type, such as a Node15 for a Node4.
// REQUIRES: the node is full and is not a Node256, which is the largest type.
Node* Grow(Arena& arena, const Node& node);

// Returns the index of the lowest byte in the word `keys` that equals `byte`, or sizeof(Word) if no
// byte matches. The XOR turns every matching byte into zero, and the subtraction then sets the top
// bit of each zero byte. A borrow in the subtraction can also set the top bit of a byte that does
// not match. That happens only above a real match, so the lowest set bit is always correct.
template <typename Word>
int FindByte(Word keys, std::uint8_t byte) {
  constexpr Word kOnes = static_cast<Word>(0x0101010101010101);
  const Word zero_where_equal = keys ^ static_cast<Word>(kOnes * byte);
  const Word marks = (zero_where_equal - kOnes) & ~zero_where_equal & static_cast<Word>(kOnes << 7);
  return std::countr_zero(marks) / 8;
}

inline const Slot* FindSlot(const Node& node, std::uint8_t byte) {
  switch (node.kind) {
    case NodeKind::k4: {
      const auto& n = static_cast<const Node4&>(node);
      const int slot = FindByte(n.keys.load(std::memory_order_acquire), byte);
      return slot < Node4::kCapacity ? &n.children[static_cast<unsigned>(slot)] : nullptr;
    }
    case NodeKind::k15: {
      const auto& n = static_cast<const Node15&>(node);
      int slot = FindByte(n.keys[0].load(std::memory_order_acquire), byte);
      if (slot == 8) slot += FindByte(n.keys[1].load(std::memory_order_acquire), byte);
      return slot < 16 ? &n.children[static_cast<unsigned>(slot)] : nullptr;
    }
    case NodeKind::k48: {
      const auto& n = static_cast<const Node48&>(node);
      const unsigned slot = n.index[byte].load(std::memory_order_acquire);
      return slot != 0 ? &n.children[slot - 1] : nullptr;
    }
    case NodeKind::k256: {
      const Slot& slot = static_cast<const Node256&>(node).children[byte];
      return slot.load(std::memory_order_acquire).none() ? nullptr : &slot;
    }
  }
  __builtin_unreachable();
}

}  // namespace beachdb::radix
