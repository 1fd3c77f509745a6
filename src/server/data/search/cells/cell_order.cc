#include "search/cells/cell_order.h"

#include <algorithm>
#include <functional>
#include <utility>

#include "base/try.h"

namespace beachdb::search {

Result<std::optional<CellOrder::Entry>> CellOrder::Next(types::Records& records) {
  if (levels_.empty()) {
    ASSIGN_OR_RETURN(const bool has_root, Expand(records, kRootNode, std::nullopt));
    if (!has_root) return std::optional<Entry>();
  }
  return NextOf(records, 0);
}

Result<std::optional<CellOrder::Entry>> CellOrder::NextOf(types::Records& records,
                                                          std::size_t level) {
  constexpr std::size_t kFirstNodes = 8;
  constexpr std::size_t kCandidatesPerEntry = 16;
  Level& own = levels_[level];
  const std::size_t wanted =
      std::max(kFirstNodes * tree_.children_max / 2, kCandidatesPerEntry * own.taken);
  while (level + 1 < levels_.size() && own.candidates.size() < wanted) {
    ASSIGN_OR_RETURN(const std::optional<Entry> parent, NextOf(records, level + 1));
    if (!parent) break;
    RETURN_IF_ERROR(Expand(records, parent->id, level));
  }
  if (own.candidates.empty()) return std::optional<Entry>();
  std::pop_heap(own.candidates.begin(), own.candidates.end(), std::greater<>());
  const Entry nearest = own.candidates.back();
  own.candidates.pop_back();
  ++own.taken;
  return std::optional(nearest);
}

Result<const CellNode*> CellOrder::Read(types::Records& records, CellId id) {
  if (cache_ != nullptr) {
    if (const auto known = cache_->nodes.find(id); known != cache_->nodes.end())
      return &std::as_const(known->second);
    if (!cache_->spare.empty()) {
      node_ = std::move(cache_->spare.back());
      cache_->spare.pop_back();
    }
  }
  ASSIGN_OR_RETURN(const bool exists, tree_.ReadNode(records, id, node_));
  if (!exists) return static_cast<const CellNode*>(nullptr);
  return &std::as_const(cache_ != nullptr ? cache_->nodes[id] = std::exchange(node_, {}) : node_);
}

Result<bool> CellOrder::Expand(types::Records& records, CellId id,
                               std::optional<std::size_t> level) {
  ASSIGN_OR_RETURN(const CellNode* const found, Read(records, id));
  if (!level && found == nullptr) return false;
  if (level && (found == nullptr || found->level() != *level))
    return DamagedIndex("a node of the cells");
  const CellNode& node = *found;
  if (!level) levels_.resize(node.level() + 1);
  // Comparing a centroid costs far less than copying it.
  constexpr std::uint64_t kChildWork = 32, kBytesPerWork = 16;
  RETURN_IF_ERROR(records.Spend(kChildWork * node.size() + node.bytes.size() / kBytesPerWork));
  std::vector<Entry>& candidates = levels_[node.level()].candidates;
  for (std::size_t i = 0; i < node.size(); ++i) {
    const std::optional<DistanceBounds> bounds = probe_.BoundsOf(node.centroid(i));
    if (!bounds) return DamagedIndex("a centroid");
    candidates.push_back({bounds->estimate(), node.id(i), node.centroid(i).data()});
    std::push_heap(candidates.begin(), candidates.end(), std::greater<>());
  }
  entries_ += node.size();
  return true;
}

}  // namespace beachdb::search
