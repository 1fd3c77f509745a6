// The root of a count tree has this encoding:
//
//   root = varint height, varint last node ID, varint total, length-prefixed counts, labels
#include "types/count_tree/count_tree.h"

#include <algorithm>
#include <functional>
#include <iterator>
#include <set>
#include <span>
#include <utility>

#include "base/check.h"
#include "base/coding.h"
#include "base/try.h"

namespace beachdb::types {
namespace {

// Behaves like GetVarint64. Nearly all numbers of a node have one or two bytes. The copies for the
// other cases let the compiler keep the arguments in registers.
inline bool GetNodeNumber(std::string_view& in, std::uint64_t& number) {
  const auto byte = [&in](std::size_t i) -> std::uint64_t {
    return static_cast<unsigned char>(in[i]);
  };
  if (!in.empty() && byte(0) < 0x80) {
    number = byte(0);
    in.remove_prefix(1);
    return true;
  }
  if (in.size() >= 2 && byte(1) < 0x80 && byte(1) != 0) {
    number = (byte(0) & 0x7f) | byte(1) << 7;
    in.remove_prefix(2);
    return true;
  }
  std::string_view rest = in;
  std::uint64_t large = 0;
  const bool is_valid = GetVarint64(rest, large);
  in = rest;
  number = large;
  return is_valid;
}

struct NodeLimits {
  std::size_t children;
  std::size_t bytes;
  std::size_t children_of_any_size;  // This many children fit regardless of their bytes.

  bool Allow(std::size_t count, std::size_t label_bytes) const {
    constexpr std::size_t kUsualOverhead = 6;
    return count <= children &&
           (label_bytes + count * kUsualOverhead <= bytes || count <= children_of_any_size);
  }
  bool Allow(std::span<const CountNode::Child> node_children) const {
    std::size_t label_bytes = 0;
    for (const CountNode::Child& child : node_children) label_bytes += child.label.size();
    return Allow(node_children.size(), label_bytes);
  }
};

// The limits for shrinking are lower than those for growing, so that alternating insertions and
// removals do not split and merge a node each time.
constexpr NodeLimits kFullNode = {CountNode::kMaxChildren, 16384, 7};
constexpr NodeLimits kMergedNode = {48, 12288, 5};
constexpr NodeLimits kSparseNode = {15, 4096, 1};
constexpr NodeLimits kFullRoot = {32, 512, 0};
constexpr NodeLimits kCollapsedRoot = {16, 256, 0};

// The work of changing the shape of a node, for each of its children.
constexpr std::uint64_t kWorkPerChild = 40;

template <typename Vector>
auto IteratorAt(Vector& vector, std::size_t index) {
  return vector.begin() + static_cast<std::ptrdiff_t>(index);
}

}  // namespace

bool CountNode::Decode(std::string labels, std::string_view counts, std::uint64_t total,
                       std::size_t height) {
  labels_ = std::move(labels);
  total_ = total;
  std::uint64_t omitted = 0;
  if (!GetNodeNumber(counts, omitted)) return false;
  std::size_t size = 0;
  const std::size_t labels_size = labels_.size();
  for (std::string_view in = labels_; !in.empty(); ++size) {
    std::uint64_t label_size = 0, id = 0, count = 0;
    if (size == kMaxChildren || !GetNodeNumber(in, label_size) || label_size > in.size())
      return false;
    const auto label_offset = static_cast<std::uint32_t>(labels_size - in.size());
    in.remove_prefix(label_size);
    if (height > 0 && (!GetNodeNumber(in, id) || id == 0)) return false;
    if (size != omitted && (!GetNodeNumber(counts, count) || count == 0 || count >= total))
      return false;
    total -= count;
    counts_[size] = count;
    slots_[size] = {label_offset, static_cast<std::uint32_t>(label_size), id};
  }
  if (omitted >= size || total == 0 || !counts.empty()) return false;
  size_ = size;
  omitted_ = omitted;
  counts_[omitted_] = total;
  return true;
}

void CountNode::Assign(std::span<const Child> children, std::size_t changed) {
  CHECK(children.size() <= kMaxChildren);
  labels_.clear();
  size_ = 0;
  total_ = 0;
  omitted_ = changed;
  for (const Child& child : children) {
    PutLengthPrefixed(labels_, child.label);
    counts_[size_] = child.count;
    slots_[size_++] = {static_cast<std::uint32_t>(labels_.size() - child.label.size()),
                       static_cast<std::uint32_t>(child.label.size()), child.id};
    if (child.id != 0) PutVarint64(labels_, child.id);
    total_ += child.count;
  }
}

std::vector<CountNode::Child> CountNode::Children() const {
  std::vector<Child> children;
  children.reserve(size_ + 1);
  for (std::size_t i = 0; i < size_; ++i)
    children.push_back({std::string(label(i)), count(i), child_id(i)});
  return children;
}

std::string_view CountNode::EncodeCounts(CountsBuffer& buffer) const {
  char* end = StoreVarint64(buffer, omitted_);
  const std::span counts = std::span(counts_).first(size_);
  for (const std::span stored : {counts.first(omitted_), counts.subspan(omitted_ + 1)}) {
    // The counts of most leaves take one byte, and the compiler then uses vector instructions.
    if (std::accumulate(stored.begin(), stored.end(), std::uint64_t{0}, std::bit_or()) < 0x80) {
      end = std::ranges::transform(stored, end, [](auto n) { return static_cast<char>(n); }).out;
    } else {
      for (const std::uint64_t count : stored) end = StoreVarint64(end, count);
    }
  }
  return {buffer, end};
}

bool CountNode::SetCount(std::size_t i, std::uint64_t count) {
  total_ += count - std::exchange(counts_[i], count);
  return std::exchange(omitted_, i) != i;
}

void CountNode::InsertLeaf(std::size_t i, const Child& leaf) {
  std::string encoded;
  PutLengthPrefixed(encoded, leaf.label);
  const std::uint32_t offset = OffsetOfLeaf(i);
  const auto size = static_cast<std::uint32_t>(encoded.size());
  labels_.insert(offset, encoded);
  std::copy_backward(IteratorAt(slots_, i), IteratorAt(slots_, size_),
                     IteratorAt(slots_, size_ + 1));
  std::copy_backward(IteratorAt(counts_, i), IteratorAt(counts_, size_),
                     IteratorAt(counts_, size_ + 1));
  const auto label_size = static_cast<std::uint32_t>(leaf.label.size());
  slots_[i] = {offset + size - label_size, label_size, 0};
  counts_[i] = leaf.count;
  omitted_ = i;
  total_ += leaf.count;
  for (++size_; ++i < size_;) slots_[i].label_offset += size;
}

void CountNode::EraseLeaf(std::size_t i) {
  const std::uint32_t offset = OffsetOfLeaf(i), size = OffsetOfLeaf(i + 1) - offset;
  labels_.erase(offset, size);
  total_ -= counts_[i];
  std::copy(IteratorAt(counts_, i + 1), IteratorAt(counts_, size_), IteratorAt(counts_, i));
  std::copy(IteratorAt(slots_, i + 1), IteratorAt(slots_, size_), IteratorAt(slots_, i));
  omitted_ = 0;
  for (--size_; i < size_; ++i) slots_[i].label_offset -= size;
}

inline std::uint64_t CountNode::HeadOfLabel(std::size_t i) const {
  constexpr std::size_t kHeadBytes = sizeof(std::uint64_t);
  const Slot& slot = slots_[i];
  if (labels_.size() - slot.label_offset < kHeadBytes) return KeyPrefix64(label(i));
  const std::uint64_t head = __builtin_bswap64(LoadFixed64(&labels_[slot.label_offset]));
  return slot.label_size < kHeadBytes ? head & ~(UINT64_MAX >> 8 * slot.label_size) : head;
}

// The search does not branch on its comparisons, because half of them would be mispredicted.
std::size_t CountNode::FindLabel(std::string_view key) const {
  const std::uint64_t head = KeyPrefix64(key);
  std::size_t low = 0;
  for (std::size_t left = size_; left > 1; left -= left / 2) {
    const std::uint64_t other = HeadOfLabel(low + left / 2);
    bool is_reached = other < head;
    if (other == head) is_reached = label(low + left / 2) <= key;
    low += left / 2 & -static_cast<std::size_t>(is_reached);
  }
  return low;
}

CountTree::CountTree(Collection& collection, Labels labels)
    : collection_(&collection), labels_(labels) {
  constexpr std::size_t kUsualLevels = 4;
  path_.reserve(kUsualLevels);
  path_.emplace_back().node = std::make_unique<CountNode>();
}

Result<CountTree> CountTree::Open(Collection& collection, std::string_view root, Labels labels) {
  constexpr std::uint64_t kMaxHeight = 64;
  CountTree tree(collection, labels);
  if (root.empty()) return tree;
  std::uint64_t height = 0;
  std::uint64_t total = 0;
  std::string_view counts;
  if (GetVarint64(root, height) && height <= kMaxHeight && GetVarint64(root, tree.last_node_id_) &&
      GetVarint64(root, total) && GetLengthPrefixed(root, counts)) {
    tree.path_.resize(height + 1);
    if (tree.path_.front().node->Decode(std::string(root), counts, total, height)) return tree;
  }
  return collection.Damaged("the root of its count tree is malformed");
}

void CountTree::EncodeRoot(std::string& out) const {
  if (empty()) return;
  const CountNode& root = *path_.front().node;
  CountNode::CountsBuffer buffer;
  const std::string_view counts = root.EncodeCounts(buffer);
  PutVarints(out, HeightAt(0), last_node_id_, total(), counts.size());
  out.append(counts).append(root.encoded_labels());
}

PartKey CountTree::NodeKey(std::uint64_t id, NodeRecord record) const {
  PartKey key(collection_->metadata.id, Part::kTreeNodes);
  key.AppendNumber(id).Append(static_cast<char>(record));
  return key;
}

Status CountTree::Load(std::uint64_t id, std::uint64_t total, std::size_t height,
                       CountNode& node) const {
  std::string labels;
  std::string counts;
  Records& records = collection_->records();
  ASSIGN_OR_RETURN(const bool has_labels, records.Get(NodeKey(id, NodeRecord::kLabels), labels));
  ASSIGN_OR_RETURN(const bool has_counts, records.Get(NodeKey(id, NodeRecord::kCounts), counts));
  if (has_labels && has_counts && node.Decode(std::move(labels), counts, total, height))
    return OkStatus();
  return collection_->Damaged("a node of its count tree is missing or malformed");
}

Status CountTree::Descend(std::size_t depth) {
  const Step& parent = path_[depth];
  Step& child = path_[depth + 1];
  const std::uint64_t id = parent.node->child_id(parent.index);
  const std::uint64_t total = parent.node->count(parent.index);
  const std::size_t height = HeightAt(depth + 1);
  if (child.id != id) {
    std::unique_ptr<CountNode> left = std::exchange(child.node, left_nodes_.Take(id, height));
    if (child.id != 0) left_nodes_.Put(child.id, height, std::move(left));
    child.id = id;
  }
  if (child.node != nullptr && child.node->total() == total) return OkStatus();
  child.node = std::make_unique<CountNode>();
  return Load(id, total, height, *child.node);
}

Status CountTree::SeekRank(std::uint64_t rank) {
  if (rank >= total()) return collection_->Damaged("its count tree has too few elements");
  std::uint64_t left = rank;
  for (std::size_t depth = 0;; ++depth) {
    Step& step = path_[depth];
    const CountNode& node = *step.node;
    std::size_t index = 0;
    while (left >= node.count(index)) left -= node.count(index++);
    step.index = index;
    rank_ = rank - left;
    if (HeightAt(depth) == 0) return OkStatus();
    RETURN_IF_ERROR(Descend(depth));
  }
}

Status CountTree::SeekLabel(std::string_view key) {
  if (empty()) return collection_->Damaged("its count tree is empty");
  rank_ = 0;
  for (std::size_t depth = 0;; ++depth) {
    Step& step = path_[depth];
    step.index = step.node->FindLabel(key);
    rank_ += step.node->CountBefore(step.index);
    if (HeightAt(depth) == 0) return OkStatus();
    RETURN_IF_ERROR(Descend(depth));
  }
}

Result<bool> CountTree::Next() {
  if (is_last()) return false;
  rank_ += count();
  if (Step& step = path_.back(); ++step.index == step.node->size())
    RETURN_IF_ERROR(SeekRank(rank_));
  return true;
}

Result<bool> CountTree::Previous() {
  if (is_first()) return false;
  if (Step& step = path_.back(); step.index > 0) {
    rank_ -= step.node->count(--step.index);
  } else {
    RETURN_IF_ERROR(SeekRank(rank_ - 1));
  }
  return true;
}

std::optional<std::string_view> CountTree::NextLabel() const {
  for (auto step = path_.rbegin(); step != path_.rend(); ++step)
    if (step->index + 1 < step->node->size()) return step->node->label(step->index + 1);
  return std::nullopt;
}

Status CountTree::WriteCounts(std::uint64_t id, const CountNode& node) {
  CountNode::CountsBuffer buffer;
  return collection_->Put(NodeKey(id, NodeRecord::kCounts), node.EncodeCounts(buffer));
}

Status CountTree::WriteNode(std::uint64_t id, const CountNode& node) {
  RETURN_IF_ERROR(collection_->Put(NodeKey(id, NodeRecord::kLabels), node.encoded_labels()));
  return WriteCounts(id, node);
}

Status CountTree::SetCountAt(std::size_t depth, std::uint64_t count) {
  for (;; --depth) {
    Step& step = path_[depth];
    if (step.node->count(step.index) == count) return OkStatus();
    const bool must_write = step.node->SetCount(step.index, count);
    if (depth == 0) return OkStatus();
    if (must_write) RETURN_IF_ERROR(WriteCounts(step.id, *step.node));
    count = step.node->total();
  }
}

Status CountTree::SetCount(std::uint64_t count) {
  CHECK(count > 0);
  return SetCountAt(path_.size() - 1, count);
}

Status CountTree::Check() {
  std::set<std::uint64_t> ids;
  std::string previous;
  for (std::uint64_t rank = 0; rank < total(); rank += count()) {
    RETURN_IF_ERROR(SeekRank(rank));
    if (labels_ == Labels::kOrdered && rank > 0 && label() <= previous)
      return collection_->Damaged("the labels of its count tree are out of order");
    previous = label();
    // The loop visits the nodes in which this leaf is the first.
    for (std::size_t depth = path_.size() - 1; depth > 0 && path_[depth].index == 0; --depth) {
      if (path_[depth].id > last_node_id_ || !ids.insert(path_[depth].id).second)
        return collection_->Damaged("a node of its count tree has an invalid ID");
      const Step& parent = path_[depth - 1];
      if (labels_ == Labels::kOrdered && rank > 0 && parent.node->label(parent.index) != label())
        return collection_->Damaged("a node of its count tree has a wrong label");
    }
  }
  std::uint64_t records = 0;
  RETURN_IF_ERROR(collection_->records().Scan(
      collection_->KeyOf(Part::kTreeNodes), collection_->EndOf(Part::kTreeNodes),
      ScanOrder::kForward, [&](const Record& /*record*/) -> Result<bool> {
        ++records;
        return true;
      }));
  if (records == 2 * ids.size()) return OkStatus();
  return collection_->Damaged("its count tree has unreachable nodes");
}

// ---- changes of the shape -----------------------------------------------------------------------

// Each change replaces the children of a node on the cursor's path, and then splits, merges or
// removes nodes on the way up.
//
// With ordered labels, a node's label is the label of its first leaf. The nodes above the first
// leaf of the tree are exempt, because a search never compares their labels. With unordered labels,
// nodes have empty labels.

Status CountTree::SetLabel(std::string_view label) {
  return ReplaceLeaf(path_.back().index, 1, CountNode::Child{std::string(label), count()}, rank_);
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
  return ReplaceLeaf(index, 0, CountNode::Child{std::string(label), count}, rank);
}

Status CountTree::Erase() { return ReplaceLeaf(path_.back().index, 1, std::nullopt, rank_); }

Status CountTree::ReplaceLeaf(std::size_t index, std::size_t removed,
                              std::optional<CountNode::Child> added, std::uint64_t new_rank) {
  const std::size_t depth = path_.size() - 1;
  CountNode& node = *path_.back().node;
  const std::size_t size = node.size() - removed + (added ? 1 : 0);
  std::size_t label_bytes = added ? added->label.size() : 0;
  for (std::size_t i = 0; i < node.size(); ++i) label_bytes += node.label(i).size();
  if (removed > 0) label_bytes -= node.label(index).size();
  // Most changes neither split, merge nor relabel the node, so it can change in place.
  const bool keeps_shape =
      size > 0 && (depth == 0 ? kFullRoot.Allow(size, label_bytes)
                              : kFullNode.Allow(size, label_bytes) &&
                                    (added || !kSparseNode.Allow(size, label_bytes)) &&
                                    path_[depth - 1].node->size() > 1 &&
                                    (index > 0 || labels_ == Labels::kUnordered));
  if (!keeps_shape) {
    Children children = node.Children();
    children.erase(IteratorAt(children, index), IteratorAt(children, index + removed));
    if (added) children.insert(IteratorAt(children, index), *std::move(added));
    return ReplaceChildren(depth, std::move(children), new_rank);
  }
  RETURN_IF_ERROR(collection_->records().Spend(size * kWorkPerChild));
  if (removed > 0) node.EraseLeaf(index);
  if (added) node.InsertLeaf(index, *added);
  if (depth > 0) {
    RETURN_IF_ERROR(WriteNode(path_.back().id, node));
    RETURN_IF_ERROR(SetCountAt(depth - 1, node.total()));
  }
  return SeekRank(std::min(new_rank, total() - 1));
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
    RETURN_IF_ERROR(WriteNode(id, node));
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
