// Holds the decoded nodes that the cursor of a count tree has left, so that it can return to them
// without reading their records. A node is either here or on the cursor's path, never in both
// places. Limits: 64 nodes of at most about 4 KiB each.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <utility>
#include <vector>

#include "types/count_tree/count_node.h"

namespace beachdb::types {

class NodeCache {
 public:
  // Stores a node, possibly in place of another one. It drops a node with long labels.
  void Put(std::uint64_t id, std::size_t height, std::unique_ptr<CountNode> node) {
    if (node->encoded_labels().size() > kLabelBytesMax) return;
    slots_.resize(kSlots);
    slots_[id % kSlots] = {id, height, std::move(node)};
  }
  // Removes a node from the cache, and returns it. Returns null if it is not there. The height
  // differs only in a damaged tree, which the caller then detects by decoding the node.
  std::unique_ptr<CountNode> Take(std::uint64_t id, std::size_t height) {
    if (!HasSlotOf(id) || slots_[id % kSlots].height != height) return nullptr;
    return std::move(slots_[id % kSlots].node);
  }
  void Drop(std::uint64_t id) {
    if (HasSlotOf(id)) slots_[id % kSlots].node.reset();
  }

 private:
  static constexpr std::size_t kSlots = 64;
  static constexpr std::size_t kLabelBytesMax = 2048;

  struct Slot {
    std::uint64_t id = 0;
    std::size_t height = 0;
    std::unique_ptr<CountNode> node;
  };

  bool HasSlotOf(std::uint64_t id) const { return !slots_.empty() && slots_[id % kSlots].id == id; }

  std::vector<Slot> slots_;  // empty until the first Put
};

}  // namespace beachdb::types
