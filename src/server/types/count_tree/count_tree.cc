// Reads a count tree, and changes its counts.
//
//   root = varint height, varint last node ID, varint total, length-prefixed counts, labels
#include "types/count_tree/count_tree.h"

#include <set>
#include <utility>

#include "base/check.h"
#include "base/coding.h"
#include "base/try.h"

namespace beachdb::types {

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
  std::string counts;
  root.EncodeCounts(counts);
  PutVarint64(out, HeightAt(0));
  PutVarint64(out, last_node_id_);
  PutVarint64(out, total());
  PutLengthPrefixed(out, counts);
  out += root.encoded_labels();
}

std::string CountTree::NodeKey(std::uint64_t id, NodeRecord record) const {
  std::string key = collection_->KeyOf(Part::kTreeNodes);
  AppendBigEndian(key, id);
  key += static_cast<char>(record);
  return key;
}

Status CountTree::Load(std::uint64_t id, std::uint64_t total, std::size_t height,
                       CountNode& node) const {
  std::string labels;
  std::string counts;
  std::string key = NodeKey(id, NodeRecord::kLabels);
  ASSIGN_OR_RETURN(const bool has_labels, collection_->records().Get(key, labels));
  key.back() = static_cast<char>(NodeRecord::kCounts);
  ASSIGN_OR_RETURN(const bool has_counts, collection_->records().Get(key, counts));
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
  rank_ = 0;
  for (std::size_t depth = 0;; ++depth) {
    Step& step = path_[depth];
    for (step.index = 0; rank - rank_ >= step.node->count(step.index); ++step.index)
      rank_ += step.node->count(step.index);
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
    for (std::size_t i = 0; i < step.index; ++i) rank_ += step.node->count(i);
    if (HeightAt(depth) == 0) return OkStatus();
    RETURN_IF_ERROR(Descend(depth));
  }
}

Result<bool> CountTree::Next() {
  if (is_last()) return false;
  RETURN_IF_ERROR(SeekRank(rank_ + count()));
  return true;
}

Result<bool> CountTree::Previous() {
  if (is_first()) return false;
  RETURN_IF_ERROR(SeekRank(rank_ - 1));
  return true;
}

std::optional<std::string_view> CountTree::NextLabel() const {
  for (auto step = path_.rbegin(); step != path_.rend(); ++step)
    if (step->index + 1 < step->node->size()) return step->node->label(step->index + 1);
  return std::nullopt;
}

Status CountTree::WriteCounts(std::uint64_t id, const CountNode& node) {
  counts_.clear();
  node.EncodeCounts(counts_);
  return collection_->Put(NodeKey(id, NodeRecord::kCounts), counts_);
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

}  // namespace beachdb::types
