#include "search/query/cell_search.h"

#include <algorithm>
#include <cmath>
#include <limits>
#include <optional>

#include "base/try.h"

namespace beachdb::search {
namespace {

// The scan ends when at most this share of the shortlist comes from its later half. The shortlist
// gives a steadier signal than the few neighbours would. bench-search measures the recall.
constexpr double kLateShareMax = 0.2;
constexpr std::uint64_t kFirstCheckFactor = 200;
constexpr std::uint64_t kMemberWork = 16;

}  // namespace

CellSearch::CellSearch(QueryContext& context, Account& account, const CellTree& tree,
                       const Vector& point, std::size_t wanted, const IdSet* among)
    : context_(context),
      account_(account),
      tree_(tree),
      wanted_(wanted),
      among_(among),
      cells_(tree, tree.metric(), point),
      probe_(point),
      cutoff_(std::numeric_limits<double>::infinity()),
      next_check_(kFirstCheckFactor * wanted) {}

Result<bool> CellSearch::Run() {
  for (bool is_stable = false; !is_stable;) {
    if (context_.ShouldYield()) return false;
    ASSIGN_OR_RETURN(const std::optional<CellOrder::Entry> cell, cells_.Next(context_.records()));
    if (!cell) break;
    RETURN_IF_ERROR(ScanCell(*cell));
    const std::size_t bytes = cells_.bytes() + best_.capacity() * sizeof(Member);
    RETURN_IF_ERROR(context_.Hold(bytes - std::min(bytes, held_bytes_)));
    held_bytes_ = std::max(held_bytes_, bytes);
    if (best_.size() >= 2 * kShortlistFactor * wanted_) RETURN_IF_ERROR(Prune());
    if (seen_ < next_check_) continue;
    next_check_ = seen_ + seen_ / 4;
    ASSIGN_OR_RETURN(is_stable, IsStable());
  }
  RETURN_IF_ERROR(Prune());
  RETURN_IF_ERROR(context_.Spend(4 * kMemberWork * best_.size()));
  std::ranges::sort(best_);
  return true;
}

Status CellSearch::ScanCell(const CellOrder::Entry& cell) {
  ++account_.seeks;
  return context_.records().Scan(tree_.PageKey(cell.id, 0), tree_.PageKey(cell.id, tree_.pages_max),
                                 ScanOrder::kForward,
                                 [&](const types::Record& page) -> Result<bool> {
                                   RETURN_IF_ERROR(ScanPage(page.value, cell.distance));
                                   return true;
                                 });
}

Status CellSearch::ScanPage(std::string_view members, double to_centroid) {
  if (members.size() % tree_.member_bytes != 0) return DamagedIndex("a page of a cell");
  account_.records += members.size() / tree_.member_bytes;
  for (; !members.empty(); members.remove_prefix(tree_.member_bytes)) {
    const DocumentId id = CellTree::IdOf(members.data()).document;
    if ((among_ != nullptr && !among_->Contains(id)) || context_.HasExpired(id, tree_.field) ||
        context_.HasExpired(id, Due::kWholeDocument))
      continue;
    const double distance = to_centroid + probe_.ExcessOf(&members[CellTree::kMemberHeaderBytes]);
    if (std::isnan(distance)) return DamagedIndex("a member of a cell");
    if (distance <= cutoff_) best_.push_back({distance, id, seen_});
    ++seen_;
  }
  return OkStatus();
}

Status CellSearch::Prune() {
  const std::size_t size = kShortlistFactor * wanted_;
  if (best_.size() <= size) return OkStatus();
  RETURN_IF_ERROR(context_.Spend(kMemberWork * best_.size()));
  std::ranges::nth_element(best_, best_.begin() + static_cast<std::ptrdiff_t>(size));
  cutoff_ = best_[size].distance;
  best_.resize(size);
  return OkStatus();
}

Result<bool> CellSearch::IsStable() {
  RETURN_IF_ERROR(Prune());
  const auto late = std::ranges::count_if(
      best_, [this](const Member& member) { return member.order > seen_ / 2; });
  return static_cast<double>(late) <= kLateShareMax * static_cast<double>(best_.size());
}

}  // namespace beachdb::search
