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
      next_check_(kFirstCheckFactor * wanted),
      members_max_((among != nullptr ? among->size() : context.counters().documents) / 2) {}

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
    if (seen_ > members_max_) {
      best_.clear();
      return true;
    }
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
  return tree_.ScanCell(
      context_.records(), cell.id, removed_,
      [this, &cell](std::string_view page) { return ScanPage(page, cell.distance); });
}

Status CellSearch::ScanPage(std::string_view members, double to_centroid) {
  account_.records += members.size() / tree_.member_bytes;
  for (; !members.empty(); members.remove_prefix(tree_.member_bytes)) {
    const MemberId member = CellTree::IdOf(members.data());
    const DocumentId id = member.document;
    if (std::ranges::binary_search(removed_, member) ||
        (among_ != nullptr && !among_->Contains(id)) || context_.HasExpired(id, tree_.field) ||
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
