#include "search/cells/cell_order.h"

#include <algorithm>
#include <functional>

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

Result<bool> CellOrder::Expand(types::Records& records, CellId id,
                               std::optional<std::size_t> level) {
  constexpr std::uint64_t kChildWork = 32;
  if (kept_ != nullptr && kept_->size() == nodes_) kept_->emplace_back();
  CellNode& node = kept_ != nullptr ? (*kept_)[nodes_++] : node_;
  ASSIGN_OR_RETURN(const bool exists, tree_.ReadNode(records, id, node));
  if (!level && !exists) return false;
  if (!level) levels_.resize(node.level() + 1);
  if (level && (!exists || node.level() != *level)) return DamagedIndex("a node of the cells");
  RETURN_IF_ERROR(records.Spend(kChildWork * node.size()));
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
