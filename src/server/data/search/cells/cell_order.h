// Lists the cells of a tree, roughly from the nearest to a point to the farthest. Each level knows
// several times as many candidates as it has handed out, because the centroid of a node says little
// about its children.
#pragma once

#include <cstddef>
#include <deque>
#include <optional>
#include <vector>

#include "search/cells/cell_tree.h"
#include "search/vector/codes.h"

namespace beachdb::search {

// Lifetime: the tree must outlive it. All calls must read the same state.
class CellOrder {
 public:
  struct Entry {
    friend bool operator>(const Entry& a, const Entry& b) {
      return a.distance != b.distance ? a.distance > b.distance : a.id > b.id;
    }

    double distance = 0;  // to the centroid
    CellId id = 0;
    const char* centroid = nullptr;  // Its code is valid only if the nodes are kept.
  };

  // If `kept` is not null, each node that is read stays in one of its elements, which are reused.
  CellOrder(const CellTree& tree, Metric metric, const Vector& point,
            std::deque<CellNode>* kept = nullptr)
      : tree_(tree), probe_(metric, point), kept_(kept) {}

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
  // Reads a node, and makes its children candidates. Returns false if the tree is empty.
  Result<bool> Expand(types::Records& records, CellId id, std::optional<std::size_t> level);

  const CellTree& tree_;
  const Probe probe_;
  std::deque<CellNode>* const kept_;
  std::size_t nodes_ = 0;
  CellNode node_;
  std::vector<Level> levels_;
  std::size_t entries_ = 0;
};

}  // namespace beachdb::search
