// Changes the shape of a count tree. Each change replaces the children of a node on the cursor's
// path, and then splits, merges or removes nodes on the way up.
//
// With ordered labels, a node's label is the label of its first leaf. The nodes above the first
// leaf of the tree are exempt, because a search never compares their labels. With unordered labels,
// nodes have empty labels.
#include <algorithm>
#include <iterator>
#include <span>
#include <utility>

#include "base/check.h"
#include "base/try.h"
#include "types/count_tree/count_tree.h"

namespace beachdb::types {
namespace {

struct NodeLimits {
  std::size_t children;
  std::size_t bytes;
  std::size_t children_of_any_size;  // This many children fit regardless of their bytes.

  bool Allow(std::span<const CountNode::Child> node_children) const {
    constexpr std::size_t kUsualOverhead = 6;
    if (node_children.size() > children) return false;
    std::size_t node_bytes = 0;
    for (const CountNode::Child& child : node_children)
      node_bytes += child.label.size() + kUsualOverhead;
    return node_bytes <= bytes || node_children.size() <= children_of_any_size;
  }
};

// The limits for shrinking are lower than those for growing, so that alternating insertions and
// removals do not split and merge a node each time.
constexpr NodeLimits kFullNode = {CountNode::kMaxChildren, 16384, 7};
constexpr NodeLimits kMergedNode = {48, 12288, 5};
constexpr NodeLimits kSparseNode = {15, 4096, 1};
constexpr NodeLimits kFullRoot = {32, 512, 0};
constexpr NodeLimits kCollapsedRoot = {16, 256, 0};

template <typename Vector>
auto IteratorAt(Vector& vector, std::size_t index) {
  return vector.begin() + static_cast<std::ptrdiff_t>(index);
}

}  // namespace

Status CountTree::SetLabel(std::string_view label) {
  Children children = path_.back().node->Children();
  children[path_.back().index].label = label;
  return ReplaceLeaves(std::move(children), rank_);
}

Status CountTree::InsertBefore(std::string_view label, std::uint64_t count) {
  return empty() ? Insert(0, label, count, 0) : Insert(path_.back().index, label, count, rank_);
}

Status CountTree::InsertAfter(std::string_view label, std::uint64_t count) {
  if (empty()) return Insert(0, label, count, 0);
  return Insert(path_.back().index + 1, label, count, rank_ + this->count());
}

Status CountTree::Insert(std::size_t index, std::string_view label, std::uint64_t count,
                         std::uint64_t rank) {
  CHECK(count > 0);
  Children children = path_.back().node->Children();
  children.insert(IteratorAt(children, index), {std::string(label), count});
  return ReplaceLeaves(std::move(children), rank);
}

Status CountTree::Erase() {
  Children children = path_.back().node->Children();
  children.erase(IteratorAt(children, path_.back().index));
  return ReplaceLeaves(std::move(children), rank_);
}

Result<std::uint64_t> CountTree::EraseLeaves(std::uint64_t limit) {
  std::size_t depth = path_.size() - 1;
  while (depth > 0 && path_[depth].index == 0 && path_[depth].node->total() <= limit) --depth;
  Children children = path_[depth].node->Children();
  const auto first = IteratorAt(children, path_[depth].index);
  auto end = first;
  std::uint64_t erased = 0;
  for (; end != children.end() && end->count <= limit - erased; ++end) {
    erased += end->count;
    if (HeightAt(depth) > 0) RETURN_IF_ERROR(DeleteSubtree(*end, HeightAt(depth) - 1));
  }
  children.erase(first, end);
  RETURN_IF_ERROR(ReplaceChildren(depth, std::move(children), rank_));
  return erased;
}

Status CountTree::ReplaceChildren(std::size_t depth, Children children, std::uint64_t new_rank) {
  constexpr std::uint64_t kWorkPerChild = 40;
  RETURN_IF_ERROR(collection_->records().Spend(children.size() * kWorkPerChild));
  RETURN_IF_ERROR(Rebalance(depth, std::move(children)));
  for (Step& step : path_) step.id = 0;
  return empty() ? OkStatus() : SeekRank(std::min(new_rank, total() - 1));
}

Status CountTree::Rebalance(std::size_t depth, Children children) {
  for (; depth > 0; --depth) {
    const Step& parent = path_[depth - 1];
    Children siblings = parent.node->Children();
    std::size_t index = parent.index;
    if (!children.empty() && children.size() < path_[depth].node->size())
      RETURN_IF_ERROR(MergeWithSibling(depth, children, siblings, index));
    ASSIGN_OR_RETURN(const Children nodes, WriteNodes(siblings[index].id, children));
    // A root with one child is always replaced, because the child may now fit into the metadata.
    if (nodes.size() == 1 && siblings.size() == parent.node->size() && siblings.size() > 1 &&
        nodes.front().label == siblings[index].label)
      return SetCountAt(depth - 1, nodes.front().count);
    siblings.insert(siblings.erase(IteratorAt(siblings, index)), nodes.begin(), nodes.end());
    children = std::move(siblings);
  }
  return ReplaceRoot(std::move(children));
}

// Merges the node `siblings[index]`, whose new content is `children`, with a neighbor if it is
// sparse and both fit into one node. The arguments then describe the merged node.
Status CountTree::MergeWithSibling(std::size_t depth, Children& children, Children& siblings,
                                   std::size_t& index) {
  if (!kSparseNode.Allow(children)) return OkStatus();
  for (const std::size_t other : {index - 1, index + 1}) {
    if (other >= siblings.size()) continue;
    CountNode node;
    RETURN_IF_ERROR(Load(siblings[other].id, siblings[other].count, HeightAt(depth), node));
    Children merged = node.Children();
    merged.insert(other < index ? merged.end() : merged.begin(), children.begin(), children.end());
    if (!kMergedNode.Allow(merged)) continue;
    children = std::move(merged);
    index = std::min(index, other);
    RETURN_IF_ERROR(DeleteNode(siblings[index + 1].id));
    siblings.erase(IteratorAt(siblings, index + 1));
    break;
  }
  return OkStatus();
}

// Stores `children` in the node `id`, and in a second node if they do not fit. Deletes the node if
// there are no children. Returns the entries for the parent.
Result<CountTree::Children> CountTree::WriteNodes(std::uint64_t id, const Children& children) {
  Children entries;
  if (children.empty()) RETURN_IF_ERROR(DeleteNode(id));
  const std::size_t part_size =
      kFullNode.Allow(children) ? children.size() : (children.size() + 1) / 2;
  for (std::span rest = children; !rest.empty();) {
    if (!entries.empty()) id = ++last_node_id_;
    const auto part = rest.first(std::min(part_size, rest.size()));
    rest = rest.subspan(part.size());
    CountNode node;
    node.Assign(part, 0);
    left_nodes_.Drop(id);
    RETURN_IF_ERROR(collection_->Put(NodeKey(id, NodeRecord::kLabels), node.encoded_labels()));
    RETURN_IF_ERROR(WriteCounts(id, node));
    entries.push_back({labels_ == Labels::kOrdered ? part.front().label : "", node.total(), id});
  }
  return entries;
}

Status CountTree::DeleteNode(std::uint64_t id) {
  left_nodes_.Drop(id);
  RETURN_IF_ERROR(collection_->records().Delete(NodeKey(id, NodeRecord::kCounts)));
  return collection_->records().Delete(NodeKey(id, NodeRecord::kLabels));
}

Status CountTree::DeleteSubtree(const CountNode::Child& root, std::size_t height) {
  if (height > 0) {
    CountNode node;
    RETURN_IF_ERROR(Load(root.id, root.count, height, node));
    for (const CountNode::Child& child : node.Children())
      RETURN_IF_ERROR(DeleteSubtree(child, height - 1));
  }
  return DeleteNode(root.id);
}

Status CountTree::ReplaceRoot(Children children) {
  std::size_t height = children.empty() ? 0 : HeightAt(0);
  for (; height > 0 && children.size() == 1; --height) {
    CountNode node;
    RETURN_IF_ERROR(Load(children.front().id, children.front().count, height - 1, node));
    Children below = node.Children();
    if (height > 1) below.front().label.clear();
    if (!kCollapsedRoot.Allow(below)) break;
    RETURN_IF_ERROR(DeleteNode(children.front().id));
    children = std::move(below);
  }
  // A root that is too large moves into a node. It ends with one child and no label at the latest.
  for (;; ++height) {
    if (height > 0) children.front().label.clear();
    if (kFullRoot.Allow(children)) break;
    ASSIGN_OR_RETURN(children, WriteNodes(++last_node_id_, children));
  }
  path_.resize(height + 1);
  path_.front().node->Assign(children, 0);
  return OkStatus();
}

}  // namespace beachdb::types
