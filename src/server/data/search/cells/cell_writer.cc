#include "search/cells/cell_writer.h"

#include <algorithm>
#include <bit>
#include <cmath>
#include <numeric>
#include <optional>
#include <utility>
#include <vector>

#include "base/try.h"
#include "search/cells/bisection.h"
#include "search/vector/codes.h"
#include "search/vector/sign_codes.h"

namespace beachdb::search {
namespace {

using CellKey = CellTree::Kind;

constexpr std::uint64_t kSignWorkPerDimension = 8;

}  // namespace

// ---- adding -------------------------------------------------------------------------------------

Status CellWriter::Add(DocumentId document, std::string_view codes) {
  MemberId first{document, codes.size() > tree_.code_bytes ? kMembersPerVector : 0};
  for (; !codes.empty(); first.slot += kMembersPerVector) {
    const std::string_view code = codes.substr(0, tree_.code_bytes);
    if (first.has_own_code()) RETURN_IF_ERROR(records_.Put({tree_.CodeKey(first), code}));
    RETURN_IF_ERROR(AddVector(first, code));
    codes.remove_prefix(tree_.code_bytes);
  }
  return OkStatus();
}

// A query misses the first cell if it lies on the vector's far side from that centroid. The second
// cell is therefore the nearest one to a point on that side (SOAR, Sun et al., 2023).
Status CellWriter::AddVector(MemberId first, std::string_view code) {
  constexpr int kSecondCandidates = 16;
  constexpr std::size_t kCachedNodesMax = 128;
  RETURN_IF_ERROR(records_.Spend(4 * kSignWorkPerDimension * tree_.format.dimensions));
  ASSIGN_OR_RETURN(const Vector point, tree_.PointOf(code));
  if (tree_.metric() == Metric::kInnerProduct) RETURN_IF_ERROR(NoteLength(point));
  if (cache_.nodes.size() > kCachedNodesMax) {
    for (auto& [id, node] : std::exchange(cache_.nodes, {}))
      cache_.spare.push_back(std::move(node));
  }
  CellOrder cells(tree_, Metric::kL2, point, &cache_);
  ASSIGN_OR_RETURN(const std::optional<CellOrder::Entry> nearest, cells.Next(records_));
  if (!nearest) return Plant(first, point);
  ASSIGN_OR_RETURN(const Vector centroid, tree_.PointOf({nearest->centroid, tree_.code_bytes}));
  Vector beyond = point;
  for (std::size_t i = 0; i < point.size(); ++i) beyond[i] += (point[i] - centroid[i]) / 2;
  const Probe probe(Metric::kL2, beyond);
  std::optional<CellOrder::Entry> second;
  for (int i = 0; i < kSecondCandidates; ++i) {
    ASSIGN_OR_RETURN(std::optional<CellOrder::Entry> next, cells.Next(records_));
    if (!next) break;
    next->distance = probe.BoundsOf({next->centroid, tree_.code_bytes})->estimate();
    if (!second || *second > *next) second = next;
  }
  if (!second) return DamagedIndex("the root of the cells");
  ASSIGN_OR_RETURN(const Vector other, tree_.PointOf({second->centroid, tree_.code_bytes}));
  const Vector rotated = Rotated(point);
  RETURN_IF_ERROR(AddMember(nearest->id, centroid, first, rotated));
  return AddMember(second->id, other, {first.document, first.slot + 1}, rotated);
}

Status CellWriter::AddMember(CellId cell, const Vector& centroid, MemberId member,
                             const Vector& rotated) {
  RETURN_IF_ERROR(ReadCell(cell));
  const std::size_t live = members_.size() / tree_.member_bytes;
  const bool is_full = live + removed_.size() >= tree_.members_max;
  // A rewrite that freed little space would soon be needed again.
  if (is_full && live > tree_.members_max / 4 * 3) return SplitCell(cell, member);
  RETURN_IF_ERROR(PutId(tree_.PlaceKey(member), cell));
  if (is_full || std::ranges::binary_search(removed_, member)) {
    AppendMember(member, rotated, Rotated(centroid), members_);
    return RewriteCell(cell, members_);
  }
  const bool has_space = (live + removed_.size()) % tree_.members_per_page != 0;
  if (!has_space) last_page_.clear();
  AppendMember(member, rotated, Rotated(centroid), last_page_);
  return records_.Put({tree_.PageKey(cell, has_space ? pages_ - 1 : pages_), last_page_});
}

Status CellWriter::NoteLength(const Vector& point) {
  ASSIGN_OR_RETURN(const Lengths before, tree_.ReadLengths(records_));
  const double length =
      std::sqrt(std::inner_product(point.begin(), point.end(), point.begin(), 0.0));
  std::string value;
  for (const double number :
       {before.count + 1, before.sum + length, std::max(before.longest, length)})
    PutFixed64(value, std::bit_cast<std::uint64_t>(number));
  return records_.Put({tree_.KeyOf(CellKey::kLengths), value});
}

// Creates the root, with a cell for each member of the first vector.
Status CellWriter::Plant(MemberId first, const Vector& point) {
  std::string root(1, '\0');
  for (std::uint32_t i = 0; i < kMembersPerVector; ++i) {
    const CellId cell = kRootNode + 1 + i;
    const std::string child = ChildAt(cell, point);
    root += child;
    ASSIGN_OR_RETURN(const Vector centroid, CentroidOf(child));
    RETURN_IF_ERROR(AddMember(cell, centroid, {first.document, first.slot + i}, Rotated(point)));
    RETURN_IF_ERROR(PutId(tree_.KeyOf(CellKey::kParent, cell), kRootNode));
  }
  RETURN_IF_ERROR(PutId(tree_.KeyOf(CellKey::kLastId), kRootNode + kMembersPerVector));
  return PutNode(kRootNode, root);
}

Status CellWriter::SplitCell(CellId cell, MemberId added) {
  std::vector<MemberId> ids = {added};
  for (std::size_t at = 0; at < members_.size(); at += tree_.member_bytes)
    ids.push_back(CellTree::IdOf(&members_[at]));
  const std::size_t elements = ids.size() * tree_.format.dimensions;
  RETURN_IF_ERROR(HoldPoints(elements));
  RETURN_IF_ERROR(records_.Spend((kBisectionWork + kSignWorkPerDimension) * elements));
  std::vector<Vector> points;
  for (const MemberId member : ids) {
    ASSIGN_OR_RETURN(points.emplace_back(), tree_.ReadPoint(records_, member, code_));
  }
  const std::array<Half, 2> halves = Bisect(points);
  ASSIGN_OR_RETURN(const CellId sibling, NewId());
  std::array<std::string, 2> children;
  for (std::size_t side = 0; side < 2; ++side) {
    const CellId id = side == 0 ? cell : sibling;
    children[side] = ChildAt(id, halves[side].mean);
    ASSIGN_OR_RETURN(Vector centroid, CentroidOf(children[side]));
    centroid = Rotated(std::move(centroid));
    std::string members;
    for (const std::size_t i : halves[side].points) {
      AppendMember(ids[i], Rotated(points[i]), centroid, members);
      if (id != cell || ids[i] == added) RETURN_IF_ERROR(PutId(tree_.PlaceKey(ids[i]), id));
    }
    RETURN_IF_ERROR(id == cell ? RewriteCell(id, members) : WritePages(id, members));
  }
  return ReplaceChild(cell, children);
}

Status CellWriter::ReplaceChild(CellId id, const std::array<std::string, 2>& children) {
  ASSIGN_OR_RETURN(const Link link, ReadParent(id));
  node_.bytes.replace(1 + link.position * node_.child_bytes, node_.child_bytes, children[0]);
  node_.bytes += children[1];
  RETURN_IF_ERROR(PutId(tree_.KeyOf(CellKey::kParent, node_.id(node_.size() - 1)), link.parent));
  if (node_.size() > tree_.children_max) return SplitNode(link.parent);
  return PutNode(link.parent, node_.bytes);
}

// The root keeps its ID, so both of its halves are new nodes.
Status CellWriter::SplitNode(CellId id) {
  RETURN_IF_ERROR(records_.Spend(kBisectionWork * node_.size() * tree_.format.dimensions));
  std::vector<Vector> points;
  for (std::size_t i = 0; i < node_.size(); ++i) {
    ASSIGN_OR_RETURN(points.emplace_back(), tree_.PointOf(node_.centroid(i)));
  }
  const std::array<Half, 2> halves = Bisect(points);
  std::array<std::string, 2> children;
  for (std::size_t side = 0; side < 2; ++side) {
    ASSIGN_OR_RETURN(const CellId half_id, side == 0 && id != kRootNode ? id : NewId());
    std::string bytes = node_.bytes.substr(0, 1);
    for (const std::size_t i : halves[side].points) {
      bytes += node_.child(i);
      if (half_id != id)
        RETURN_IF_ERROR(PutId(tree_.KeyOf(CellKey::kParent, node_.id(i)), half_id));
    }
    RETURN_IF_ERROR(PutNode(half_id, bytes));
    if (id == kRootNode) RETURN_IF_ERROR(PutId(tree_.KeyOf(CellKey::kParent, half_id), kRootNode));
    children[side] = ChildAt(half_id, halves[side].mean);
  }
  if (id != kRootNode) return ReplaceChild(id, children);
  return PutNode(kRootNode, static_cast<char>(node_.level() + 1) + children[0] + children[1]);
}

// ---- removing -----------------------------------------------------------------------------------

Status CellWriter::Remove(DocumentId document) {
  for (MemberId member{document};; ++member.slot) {
    const std::string key = tree_.PlaceKey(member);
    ASSIGN_OR_RETURN(const std::optional<CellId> cell, CellTree::FindId(records_, key));
    if (!cell && member.slot > 0) return OkStatus();
    if (!cell) {
      member.slot = kMembersPerVector - 1;  // The document may have several vectors.
      continue;
    }
    RETURN_IF_ERROR(records_.Delete(key));
    if (member.has_own_code() && member.slot % kMembersPerVector == 0)
      RETURN_IF_ERROR(records_.Delete(tree_.CodeKey(member)));
    RETURN_IF_ERROR(RemoveMember(*cell, member));
  }
}

Status CellWriter::RemoveMember(CellId cell, MemberId member) {
  RETURN_IF_ERROR(ReadCell(cell));
  std::size_t at = 0;
  while (at < members_.size() && CellTree::IdOf(&members_[at]) != member) at += tree_.member_bytes;
  if (at == members_.size()) return DamagedIndex("the place of a member");
  members_.erase(at, tree_.member_bytes);
  if (removed_.size() + 1 < members_.size() / tree_.member_bytes)
    return records_.Put({tree_.RemovalKey(cell, member), {}});
  RETURN_IF_ERROR(RewriteCell(cell, members_));
  return members_.empty() ? RemoveChild(cell) : OkStatus();
}

Status CellWriter::RemoveChild(CellId id) {
  ASSIGN_OR_RETURN(const Link link, ReadParent(id));
  RETURN_IF_ERROR(records_.Delete(tree_.KeyOf(CellKey::kParent, id)));
  node_.bytes.erase(1 + link.position * node_.child_bytes, node_.child_bytes);
  if (node_.size() > 0) return PutNode(link.parent, node_.bytes);
  RETURN_IF_ERROR(PutNode(link.parent, {}));
  if (link.parent != kRootNode) return RemoveChild(link.parent);
  RETURN_IF_ERROR(records_.Delete(tree_.KeyOf(CellKey::kLengths)));
  return records_.Delete(tree_.KeyOf(CellKey::kLastId));
}

// ---- shared steps -------------------------------------------------------------------------------

Status CellWriter::ReadCell(CellId cell) {
  members_.clear();
  pages_ = 0;
  return tree_.ScanCell(records_, cell, removed_, [this](std::string_view page) {
    ++pages_;
    last_page_ = page;
    for (; !page.empty(); page.remove_prefix(tree_.member_bytes)) {
      if (!std::ranges::binary_search(removed_, CellTree::IdOf(page.data())))
        members_ += page.substr(0, tree_.member_bytes);
    }
    return OkStatus();
  });
}

Status CellWriter::RewriteCell(CellId cell, std::string_view members) {
  for (const MemberId member : removed_)
    RETURN_IF_ERROR(records_.Delete(tree_.RemovalKey(cell, member)));
  const std::size_t page_bytes = tree_.members_per_page * tree_.member_bytes;
  for (std::size_t page = 0; page < pages_; ++page) {
    if (page * page_bytes >= members.size())
      RETURN_IF_ERROR(records_.Delete(tree_.PageKey(cell, page)));
  }
  return WritePages(cell, members);
}

Status CellWriter::WritePages(CellId cell, std::string_view members) {
  for (std::size_t page = 0; !members.empty(); ++page) {
    const std::string_view part = members.substr(0, tree_.members_per_page * tree_.member_bytes);
    RETURN_IF_ERROR(records_.Put({tree_.PageKey(cell, page), part}));
    members.remove_prefix(part.size());
  }
  return OkStatus();
}

Status CellWriter::PutNode(CellId id, std::string_view bytes) {
  const std::string key = tree_.KeyOf(CellKey::kNode, id);
  if (bytes.empty()) {
    cache_.nodes.erase(id);
    return records_.Delete(key);
  }
  if (const auto cached = cache_.nodes.find(id); cached != cache_.nodes.end())
    cached->second.bytes = bytes;
  return records_.Put({key, bytes});
}

Result<CellWriter::Link> CellWriter::ReadParent(CellId id) {
  ASSIGN_OR_RETURN(const std::optional<CellId> parent,
                   CellTree::FindId(records_, tree_.KeyOf(CellKey::kParent, id)));
  ASSIGN_OR_RETURN(const bool exists, parent ? tree_.ReadNode(records_, *parent, node_) : false);
  for (std::size_t i = 0; exists && i < node_.size(); ++i) {
    if (node_.id(i) == id) return Link{*parent, i};
  }
  return DamagedIndex("the parent of a cell");
}

std::string CellWriter::ChildAt(CellId id, const Vector& mean) const {
  std::string child;
  PutFixed64(child, id);
  AppendCode(mean, child);
  // The centroid of directions is a direction too.
  if (tree_.format.metric == Metric::kCosine) {
    const Vector direction = *CentroidOf(child);
    child.resize(sizeof id);
    AppendCode(direction, child);
  }
  return child;
}

void CellWriter::AppendMember(MemberId member, const Vector& point, const Vector& centroid,
                              std::string& out) const {
  PutFixed64(out, member.document);
  PutFixed32(out, member.slot);
  AppendSignCode(tree_.metric(), point, centroid, out);
}

Result<Vector> CellWriter::CentroidOf(std::string_view child) const {
  return tree_.PointOf(child.substr(sizeof(CellId)));
}

// The splits of one command reuse the memory.
Status CellWriter::HoldPoints(std::size_t elements) {
  return std::exchange(holds_points_, true) ? OkStatus()
                                            : records_.Hold(2 * elements * sizeof(double));
}

Result<CellId> CellWriter::NewId() {
  const std::string key = tree_.KeyOf(CellKey::kLastId);
  ASSIGN_OR_RETURN(const std::optional<CellId> last, CellTree::FindId(records_, key));
  if (!last) return DamagedIndex("the counter of the cells");
  RETURN_IF_ERROR(PutId(key, *last + 1));
  return *last + 1;
}

Status CellWriter::PutId(std::string_view key, CellId id) {
  std::string value;
  PutVarint64(value, id);
  return records_.Put({key, value});
}

}  // namespace beachdb::search
