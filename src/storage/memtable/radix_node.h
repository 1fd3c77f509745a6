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
// Thread safety: one writer and any number of readers may use a node without locks. Only AddChild
// extends a node. It makes three release stores: first the child, then the data for lookups by
// byte, and then the data for ordered iteration. Readers use acquire loads in the opposite order. A
// full node is never extended in place. Grow copies it, and readers that are still in the old node
// can keep using it.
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

// A reference to a child, which is empty, an entry or a node. The lowest bit of the address is set
// for an entry.
class Ref {
 public:
  Ref() = default;
  static Ref To(Entry* entry) { return Ref(reinterpret_cast<char*>(entry) + 1); }
  static Ref To(Node* node) { return Ref(reinterpret_cast<char*>(node)); }

  bool none() const { return address_ == nullptr; }
  bool is_entry() const { return (reinterpret_cast<std::uintptr_t>(address_) & 1) != 0; }
  const Entry* entry() const { return reinterpret_cast<const Entry*>(address_ - 1); }
  Node* node() const { return reinterpret_cast<Node*>(address_); }
  // Prefetches three cache lines, which covers a Node15 or an entry with a 100-byte value.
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

// The header of every node. `depth` is measured from the start of the key, so a node stays valid
// when another node is inserted above it. All keys under the node share their first `depth` bytes.
// The node gives access to the shared bytes that its path skips. It stores a copy if there are only
// a few, and otherwise points to one of its keys.
struct Node {
  Node(NodeKind node_kind, std::uint32_t node_depth) : kind(node_kind), depth(node_depth) {}

  // Returns a pointer just past the shared bytes. shared_end()[-1] is the key byte at depth - 1.
  const char* shared_end() const {
    return shared_size <= kInline ? bytes + shared_size : sample + depth;
  }

  static constexpr std::uint32_t kInline = 8;

  NodeKind kind;
  std::uint8_t shared_size = 0;  // length of `bytes`; if above kInline, `sample` is used instead
  std::uint16_t count = 0;       // number of children; used only by the writer
  std::uint32_t depth;           // index of the key byte that selects the child
  union {
    char bytes[kInline] = {};
    const char* sample;  // the complete key of an entry under this node
  };
  Slot terminal{};  // the entry whose key is exactly `depth` bytes long
};

struct Node4 : Node {
  static constexpr int kCapacity = 4;
  explicit Node4(std::uint32_t node_depth) : Node(NodeKind::k4, node_depth) {}

  // The slot numbers in ascending order of their key bytes, 4 bits each. The value 15 marks an
  // unused position.
  std::atomic<std::uint16_t> order{0xffff};
  // Byte i is the key byte of slot i. Unused slots repeat the byte of slot 0, so that the lowest
  // match is always a slot in use.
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
  std::array<std::atomic<std::uint8_t>, 256> index{};  // slot number + 1, or 0 for no child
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

// Returns a new, empty Node4 whose path skips the bytes [from, depth) of `key`. `key` must outlive
// the node.
Node4* NewNode(Arena& arena, const char* key, std::uint32_t from, std::uint32_t depth);

// Returns the slot of the child for `byte`, or nullptr if there is none. A returned slot is never
// empty.
const Slot* FindSlot(const Node& node, std::uint8_t byte);
inline Slot* FindSlot(Node& node, std::uint8_t byte) {
  return const_cast<Slot*>(FindSlot(static_cast<const Node&>(node), byte));
}

bool IsFull(const Node& node);
// Adds `child` under `byte`. REQUIRES: the node is not full and has no child for `byte`.
void AddChild(Node& node, std::uint8_t byte, Ref child);
// Returns a copy of `node` in the next larger size. REQUIRES: the node is full and is not a
// Node256, which has a slot for every byte.
Node* Grow(Arena& arena, const Node& node);

// Returns the index of the lowest byte of `keys` that equals `byte`, or sizeof(Word) if none does.
// The subtraction borrows only through zero bytes, so false marks can appear only above a real
// match.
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
