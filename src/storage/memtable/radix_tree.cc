#include "memtable/radix_tree.h"

#include <algorithm>
#include <array>
#include <cstring>
#include <utility>

#include "memtable/version_chain.h"

namespace beachdb {
namespace {

using radix::Node;
using radix::Node4;

constexpr std::memory_order kAcquire = std::memory_order_acquire;
constexpr std::memory_order kRelaxed = std::memory_order_relaxed;
constexpr std::memory_order kRelease = std::memory_order_release;

// Returns the length of the common prefix of `a` and `b`, up to `size`.
std::size_t SharedBytes(const char* a, const char* b, std::size_t size) {
  std::size_t i = 0;
  while (i + 8 <= size && std::memcmp(a + i, b + i, 8) == 0) i += 8;
  while (i < size && a[i] == b[i]) ++i;
  return i;
}

std::uint8_t ByteAt(std::string_view key, std::size_t at) {
  return static_cast<std::uint8_t>(key[at]);
}

// a placeholder that ByteOrEnd returns for an index past the end of the key
constexpr int kEnd = -1;
int ByteOrEnd(std::string_view key, std::size_t at) {
  return at < key.size() ? ByteAt(key, at) : kEnd;
}

// Returns the index of the first byte at which `key` differs from the prefix that all keys under
// `node` share. Returns node.depth if `key` starts with that whole prefix. The caller has already
// matched the bytes before `from`.
std::uint32_t WhereItParts(const Node& node, std::string_view key, std::uint32_t from) {
  const std::size_t size = std::min<std::size_t>(key.size(), node.depth) - from;
  const char* shared = node.shared_end() - (node.depth - from);
  return from + static_cast<std::uint32_t>(SharedBytes(shared, key.data() + from, size));
}

}  // namespace

const Entry* RadixTree::Find(std::string_view key, std::uint64_t trailer) const {
  // Descend by looking only at the key bytes that nodes branch on, and ignore the bytes that path
  // compression skips. If `key` differs in a skipped byte, the descent ends at an entry with
  // another key, and the full key comparison after the loop rejects that entry.
  Ref ref = root_.load(kAcquire);
  while (!ref.none() && !ref.is_entry()) {
    const Node& node = *ref.node();
    if (key.size() <= node.depth) {
      if (key.size() < node.depth) return nullptr;
      ref = node.terminal.load(kAcquire);
      break;  // node.terminal holds only an entry and never a node, so the search ends here
    }
    const Slot* slot = radix::FindSlot(node, ByteAt(key, node.depth));
    if (slot == nullptr) return nullptr;
    ref = slot->load(kAcquire);
  }
  if (ref.none() || ref.entry()->key() != key) return nullptr;
  return NewestAtMost(ref.entry(), trailer);
}

void RadixTree::Prefetch(std::span<const std::string_view> keys) const {
  std::array<Ref, kPrefetchMax> at;
  at.fill(root_.load(kAcquire));
  for (bool moved = true; std::exchange(moved, false);) {
    for (std::size_t i = 0; i < keys.size(); ++i) {
      if (at[i].none() || at[i].is_entry()) continue;
      const Node& node = *std::exchange(at[i], {}).node();
      if (keys[i].size() <= node.depth) continue;
      const Slot* slot = radix::FindSlot(node, ByteAt(keys[i], node.depth));
      if (slot == nullptr) continue;
      at[i] = slot->load(kAcquire);
      at[i].Prefetch();
      moved = true;
    }
  }
}

void RadixTree::Add(std::string_view key, std::uint64_t trailer, std::string_view value) {
  Slot* slot = &root_;
  // number of bytes of `key` that the search from the root has matched so far
  std::uint32_t depth = 0;
  for (;;) {
    const Ref ref = slot->load(kRelaxed);
    if (ref.none()) {  // The tree is empty, or `key` ends at a node that has no entry for it yet.
      slot->store(Ref::To(NewEntry(arena_, 0, key, trailer, value)), kRelease);
      return;
    }
    if (ref.is_entry()) {
      AddVersionOrFork(*slot, ref.entry(), depth, key, trailer, value);
      return;
    }
    Node& node = *ref.node();
    if (node.depth != depth) {
      const std::uint32_t parts = WhereItParts(node, key, depth);
      if (parts < node.depth) {
        const int node_byte =
            static_cast<std::uint8_t>(*(node.shared_end() - (node.depth - parts)));
        Fork(*slot, ref, node_byte, NewEntry(arena_, 0, key, trailer, value), depth, parts);
        return;
      }
      depth = node.depth;
    }
    if (key.size() == depth) {
      slot = &node.terminal;
      continue;
    }
    Slot* child = FindSlot(node, ByteAt(key, depth));
    if (child == nullptr) {
      AddToNode(*slot, node, ByteAt(key, depth), NewEntry(arena_, 0, key, trailer, value));
      return;
    }
    slot = child;
    ++depth;
  }
}

// Adds `entry` to `node` as the child for the key byte `byte`. `slot` is the pointer through which
// the tree refers to `node`. If `node` is full, the function adds the entry to a larger copy of the
// node, and stores that copy in `slot`.
void RadixTree::AddToNode(Slot& slot, Node& node, std::uint8_t byte, Entry* entry) {
  if (!radix::IsFull(node)) {
    radix::AddChild(node, byte, Ref::To(entry));
    return;
  }
  Node* larger = radix::Grow(arena_, node);
  radix::AddChild(*larger, byte, Ref::To(entry));
  slot.store(Ref::To(larger), kRelease);
}

// Inserts `key` at the child pointer `slot`, which already points to the entry `old`. If `old` has
// the same key, the new entry becomes the newest version of that key. Otherwise, `slot` is changed
// to point to a new node that has both entries as children. That node branches at the first byte at
// which the two keys differ. The keys are known to match before index `from`.
void RadixTree::AddVersionOrFork(Slot& slot, const Entry* old, std::uint32_t from,
                                 std::string_view key, std::uint64_t trailer,
                                 std::string_view value) {
  const std::string_view old_key = old->key();
  if (old_key == key) {
    slot.store(Ref::To(PushVersion(arena_, old, key, trailer, value)), kRelease);
    return;
  }
  const std::size_t rest = std::min(old_key.size(), key.size()) - from;
  const std::uint32_t depth = from + static_cast<std::uint32_t>(SharedBytes(
                                         old_key.data() + from, key.data() + from, rest));
  Fork(slot, slot.load(kRelaxed), ByteOrEnd(old_key, depth),
       NewEntry(arena_, 0, key, trailer, value), from, depth);
}

// Creates a node with the two children `old` and `entry`, and stores it in `slot`, the child
// pointer that currently points to `old`. The keys of the two children first differ at index
// `depth`, where `old` has the byte `old_byte`. `from` is the number of key bytes that the nodes
// above the new node have already matched.
void RadixTree::Fork(Slot& slot, Ref old, int old_byte, Entry* entry, std::uint32_t from,
                     std::uint32_t depth) {
  Node4* node = radix::NewNode(arena_, entry->key().data(), from, depth);
  const auto attach = [node](int byte, Ref child) {
    if (byte == kEnd) {
      node->terminal.store(child, kRelaxed);
    } else {
      radix::AddChild(*node, static_cast<std::uint8_t>(byte), child);
    }
  };
  attach(old_byte, old);
  attach(ByteOrEnd(entry->key(), depth), Ref::To(entry));
  slot.store(Ref::To(node), kRelease);
}

}  // namespace beachdb
