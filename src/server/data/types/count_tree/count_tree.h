// A count tree is a sequence of leaves, each with a label and a positive count of elements, under a
// B-tree that knows the number of elements below each child. It finds the leaf that holds a rank,
// and the rank of a leaf, in logarithmic time. The leaves are the runs of a list, or the buckets of
// a sorted set. See docs/internals/formats/collections-count-tree.md.
//
// The root is encoded in the payload of the metadata, in at most about 600 bytes. A tree with up to
// 32 leaves and short labels has no other node. All other nodes are records in Part::kTreeNodes.
//
// The object has one cursor, which a Seek function places on a leaf. Every change writes the nodes
// at once, but not the root: the caller finally stores EncodeRoot in the metadata. After an error
// the object must not be used again.
//
// Lifetime: the collection must outlive the tree, must not move, and must have a body.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <numeric>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "beachdb/result.h"
#include "types/collection.h"

namespace beachdb::types {

// One node of a count tree. See docs/internals/formats/collections-count-tree.md.
//
//   labels = (length-prefixed label, varint ID of the child unless the child is a leaf)...
//   counts = varint index of the omitted count, (varint count of each other child)...
//
// A node omits the count of the child that changed last, because it follows from the node's total,
// which the parent knows. So repeated changes of one leaf, such as pops, write no node at all.
class CountNode {
 public:
  static constexpr std::size_t kMaxChildren = 64;

  // A child in the form in which it is edited.
  struct Child {
    std::string label;
    std::uint64_t count = 0;
    std::uint64_t id = 0;  // 0 for a leaf
  };

  // NOLINTNEXTLINE(*-member-init,*-use-equals-default): the arrays are valid only up to size().
  CountNode() {}

  // Decodes both records of a node with `total` elements. A node of height 0 has leaves as its
  // children. Returns false if the bytes are malformed.
  bool Decode(std::string labels, std::string_view counts, std::uint64_t total, std::size_t height);
  // Replaces the children. REQUIRES: there are at most kMaxChildren, and `changed` is one of them.
  void Assign(std::span<const Child> children, std::size_t changed);
  std::vector<Child> Children() const;

  const std::string& encoded_labels() const { return labels_; }
  using CountsBuffer = char[kMaxChildren * 10];  // A varint has at most ten bytes.
  // Returns a view into `buffer`.
  std::string_view EncodeCounts(CountsBuffer& buffer) const;

  std::size_t size() const { return size_; }
  std::uint64_t total() const { return total_; }
  std::uint64_t count(std::size_t i) const { return counts_[i]; }
  std::uint64_t CountBefore(std::size_t i) const {
    return std::accumulate(counts_.data(), counts_.data() + i, std::uint64_t{0});
  }
  std::uint64_t child_id(std::size_t i) const { return slots_[i].id; }
  std::string_view label(std::size_t i) const {
    return {labels_.data() + slots_[i].label_offset, slots_[i].label_size};
  }

  // Changes the count of a child. Returns whether that changes the encoded counts.
  bool SetCount(std::size_t i, std::uint64_t count);
  // These two functions change a node of height 0. It must end with 1 to kMaxChildren children.
  void InsertLeaf(std::size_t i, const Child& leaf);
  void EraseLeaf(std::size_t i);
  // Returns the last child whose label is at most `key`, or the first child if there is none.
  std::size_t FindLabel(std::string_view key) const;

 private:
  struct Slot {
    std::uint32_t label_offset;
    std::uint32_t label_size;
    std::uint64_t id;
  };

  // Returns the offset in labels_ at which leaf i begins, or would begin.
  std::uint32_t OffsetOfLeaf(std::size_t i) const {
    return i == 0 ? 0 : slots_[i - 1].label_offset + slots_[i - 1].label_size;
  }

  // Works like KeyPrefix64(label(i)), without a loop for a short label.
  std::uint64_t HeadOfLabel(std::size_t i) const;

  std::string labels_;
  std::size_t size_ = 0;
  std::size_t omitted_ = 0;
  std::uint64_t total_ = 0;
  std::array<std::uint64_t, kMaxChildren> counts_;
  std::array<Slot, kMaxChildren> slots_;
};

// Holds the decoded nodes that the cursor of a count tree has left, so that it can return to them
// without reading their records. A node is either here or on the cursor's path, never in both
// places. Limits: 64 nodes of at most about 4 KiB each.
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

class CountTree {
 public:
  enum class Labels : std::uint8_t {
    kUnordered,  // Leaves are found by rank only.
    kOrdered,    // The caller keeps the labels strictly ascending, and SeekLabel is available.
  };

  // Decodes a root, which is copied. An empty `root` is an empty tree. The cursor is not placed.
  static Result<CountTree> Open(Collection& collection, std::string_view root, Labels labels);
  // Appends the root to `out`. The root does not encode its size, so put it last in the payload.
  void EncodeRoot(std::string& out) const;
  // Lets the tree serve another Collection object. REQUIRES: that object has the same body, and
  // only this tree has changed the root and the nodes.
  void Attach(Collection& collection) { collection_ = &collection; }

  bool empty() const { return total() == 0; }
  // Returns the sum of the counts of all leaves.
  std::uint64_t total() const { return path_.front().node->total(); }

  // Moves to the leaf that holds the element `rank`, counted from 0. Reports damage if `rank` is
  // not below total(). Nodes that the cursor has recently visited are not read again.
  Status SeekRank(std::uint64_t rank);
  Status SeekFirst() { return SeekRank(0); }
  Status SeekLast() { return SeekRank(total() - 1); }
  // Moves to the last leaf whose label is at most `key`, or to the first leaf if there is none.
  // Reports damage if the tree is empty. REQUIRES: the labels are ordered.
  Status SeekLabel(std::string_view key);

  // REQUIRES for the following functions: the cursor is on a leaf. Views are valid until the cursor
  // moves or the tree changes, but they may be passed to the functions that change it.

  // Move to the neighboring leaf. They return false and stay in place if there is none.
  Result<bool> Next();
  Result<bool> Previous();

  std::string_view label() const { return path_.back().node->label(path_.back().index); }
  std::uint64_t count() const { return path_.back().node->count(path_.back().index); }
  // Returns the number of elements in all earlier leaves.
  std::uint64_t rank() const { return rank_; }
  bool is_first() const { return rank_ == 0; }
  bool is_last() const { return rank_ + count() == total(); }
  // Returns the label of the next leaf without reading a node. REQUIRES: the labels are ordered.
  std::optional<std::string_view> NextLabel() const;

  // REQUIRES: `count` is positive.
  Status SetCount(std::uint64_t count);
  Status SetLabel(std::string_view label);
  // Insert a leaf next to the current one, and move to the new leaf. They also accept an empty
  // tree. REQUIRES: `count` is positive.
  Status InsertBefore(std::string_view label, std::uint64_t count);
  Status InsertAfter(std::string_view label, std::uint64_t count);
  // Removes the leaf, and moves to the next one, or to the previous one if it was the last. A tree
  // without leaves has no records.
  Status Erase();
  // Works like Erase, but may also remove following leaves, up to `limit` elements in total.
  // Returns the number of removed elements. It drops whole subtrees without reading their lowest
  // nodes, so a few calls remove any range. REQUIRES: count() <= limit.
  Result<std::uint64_t> EraseLeaves(std::uint64_t limit);

  // Checks the nodes, the order of ordered labels, and that Part::kTreeNodes has no other records.
  // The caller compares total() and the leaves with its elements. The cursor is then not placed.
  Status Check();

 private:
  using Children = std::vector<CountNode::Child>;
  enum class NodeRecord : char { kCounts = 'c', kLabels = 'l' };

  // A node on the path from the root to the cursor.
  struct Step {
    std::uint64_t id = 0;  // 0 for the root, and for a node that is not loaded
    std::size_t index = 0;
    std::unique_ptr<CountNode> node;  // null until a node is loaded
  };

  CountTree(Collection& collection, Labels labels);

  std::size_t HeightAt(std::size_t depth) const { return path_.size() - 1 - depth; }
  PartKey NodeKey(std::uint64_t id, NodeRecord record) const;
  Status Load(std::uint64_t id, std::uint64_t total, std::size_t height, CountNode& node) const;
  // Loads the chosen child of the node at `depth` into the path.
  Status Descend(std::size_t depth);
  Status WriteCounts(std::uint64_t id, const CountNode& node);
  Status WriteNode(std::uint64_t id, const CountNode& node);
  // Sets the count of the chosen child at `depth`, and corrects the ancestors.
  Status SetCountAt(std::size_t depth, std::uint64_t count);

  // These functions change the shape of the tree.
  Status Insert(std::size_t index, std::string_view label, std::uint64_t count, std::uint64_t rank);
  // Replaces 0 or 1 leaves at `index` of the cursor's lowest node by `added`, if that has a value.
  Status ReplaceLeaf(std::size_t index, std::size_t removed, std::optional<CountNode::Child> added,
                     std::uint64_t new_rank);
  Status ReplaceChildren(std::size_t depth, Children children, std::uint64_t new_rank);
  Status Rebalance(std::size_t depth, Children children);
  Status MergeWithSibling(std::size_t depth, Children& children, Children& siblings,
                          std::size_t& index);
  Result<Children> WriteNodes(std::uint64_t id, const Children& children);
  Status DeleteNode(std::uint64_t id);
  Status DeleteSubtree(const CountNode::Child& root, std::size_t height);
  Status ReplaceRoot(Children children);

  Collection* collection_;
  Labels labels_;
  std::uint64_t last_node_id_ = 0;
  std::uint64_t rank_ = 0;
  std::vector<Step> path_;  // It starts with the root, and has one step for each level.
  NodeCache left_nodes_;
};

}  // namespace beachdb::types
