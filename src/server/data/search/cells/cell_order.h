// Lists the cells of a tree, roughly from the nearest to a point to the farthest. Each level knows
// several times as many candidates as it has handed out, because the centroid of a node says little
// about its children.
#pragma once

#include <cstddef>
#include <map>
#include <optional>
#include <vector>

#include "search/cells/cell_tree.h"
#include "search/vector/codes.h"

namespace beachdb::search {

// Holds the nodes that the insertions of one command have read.
struct NodeCache {
  std::map<CellId, CellNode> nodes;
  std::vector<CellNode> spare;  // Their buffers can be used again.
};

// Lifetime: the tree must outlive it. All calls must read the same state.
class CellOrder {
 public:
  struct Entry {
    friend bool operator>(const Entry& a, const Entry& b) {
      return a.distance != b.distance ? a.distance > b.distance : a.id > b.id;
    }

    double distance = 0;  // to the centroid
    CellId id = 0;
    const char* centroid = nullptr;  // Its code is valid only with a cache.
  };

  CellOrder(const CellTree& tree, Metric metric, const Vector& point, NodeCache* cache = nullptr)
      : tree_(tree), probe_(metric, point), cache_(cache) {}

  // Returns the next cell, or nullopt after the last one. It reads a few nodes for each level.
  Result<std::optional<Entry>> Next(types::Records& records);
  std::size_t bytes() const { return node_.bytes.capacity() + 2 * entries_ * sizeof(Entry); }

 private:
  // Holds the children of the nodes of one level that have been read.
  struct Level {
    std::vector<Entry> candidates;  // a heap with the nearest first
    std::size_t taken = 0;
  };

  Result<std::optional<Entry>> NextOf(types::Records& records, std::size_t level);
  // Returns null if the node is the root of an empty tree.
  Result<const CellNode*> Read(types::Records& records, CellId id);
  // Reads a node, and makes its children candidates. Returns false if the tree is empty.
  Result<bool> Expand(types::Records& records, CellId id, std::optional<std::size_t> level);

  const CellTree& tree_;
  const Probe probe_;
  NodeCache* const cache_;
  CellNode node_;
  std::vector<Level> levels_;
  std::size_t entries_ = 0;
};

}  // namespace beachdb::search
