#include "search/cells/cell_writer.h"

#include <algorithm>
#include <optional>
#include <utility>
#include <vector>

#include "base/try.h"
#include "search/cells/bisection.h"
#include "search/cells/cell_order.h"
#include "search/vector/codes.h"
#include "search/vector/sign_codes.h"

namespace beachdb::search {
namespace {

using CellKey = CellTree::Kind;

constexpr std::uint64_t kSignWorkPerDimension = 8;

}  // namespace

// ---- adding -------------------------------------------------------------------------------------

Status CellWriter::Add(DocumentId document, std::string_view codes) {
  for (MemberId first{document}; !codes.empty(); first.slot += kMembersPerVector) {
    RETURN_IF_ERROR(AddVector(first, codes.substr(0, tree_.code_bytes)));
    codes.remove_prefix(tree_.code_bytes);
  }
  return OkStatus();
}

// A query misses the first cell if it lies on the vector's far side from that centroid. The second
// cell is therefore the nearest one to a point on that side (SOAR, Sun et al., 2023).
Status CellWriter::AddVector(MemberId first, std::string_view code) {
  constexpr int kSecondCandidates = 16;
  RETURN_IF_ERROR(records_.Spend(4 * kSignWorkPerDimension * tree_.format.dimensions));
  ASSIGN_OR_RETURN(const Vector point, tree_.PointOf(code));
  CellOrder cells(tree_, Metric::kL2, point, &path_);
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
  for (std::size_t page = 0; page < tree_.pages_max; ++page) {
    RETURN_IF_ERROR(tree_.ReadPage(records_, cell, page, page_));
    if (page_.size() >= tree_.members_per_page * tree_.member_bytes) continue;
    AppendMember(member, rotated, Rotated(centroid), page_);
    RETURN_IF_ERROR(records_.Put({tree_.PageKey(cell, page), page_}));
    return PutId(tree_.PlaceKey(member), cell);
  }
  return SplitCell(cell, member);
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
  return records_.Put({tree_.KeyOf(CellKey::kNode, kRootNode), root});
}

Status CellWriter::SplitCell(CellId cell, MemberId added) {
  std::vector<MemberId> ids = {added};
  for (std::size_t page = 0; page < tree_.pages_max; ++page) {
    RETURN_IF_ERROR(tree_.ReadPage(records_, cell, page, page_));
    for (std::size_t at = 0; at < page_.size(); at += tree_.member_bytes)
      ids.push_back(CellTree::IdOf(&page_[at]));
  }
  // The posting of a document with several vectors is then read only once.
  std::ranges::sort(ids);
  const std::size_t elements = ids.size() * tree_.format.dimensions;
  RETURN_IF_ERROR(HoldPoints(elements));
  RETURN_IF_ERROR(records_.Spend((kBisectionWork + kSignWorkPerDimension) * elements));
  PointReader reader(keys_, tree_);
  std::vector<Vector> points;
  for (const MemberId member : ids) {
    ASSIGN_OR_RETURN(points.emplace_back(), reader.Read(records_, member));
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
    RETURN_IF_ERROR(WritePages(id, members, id == cell ? tree_.pages_max : 0));
  }
  return ReplaceChild(cell, children);
}

Status CellWriter::WritePages(CellId cell, std::string_view members, std::size_t old_pages) {
  for (std::size_t page = 0; !members.empty() || page < old_pages; ++page) {
    const std::string_view part = members.substr(0, tree_.members_per_page * tree_.member_bytes);
    const std::string key = tree_.PageKey(cell, page);
    RETURN_IF_ERROR(part.empty() ? records_.Delete(key) : records_.Put({key, part}));
    members.remove_prefix(part.size());
  }
  return OkStatus();
}

Status CellWriter::ReplaceChild(CellId id, const std::array<std::string, 2>& children) {
  ASSIGN_OR_RETURN(const Link link, ReadParent(id));
  node_.bytes.replace(1 + link.position * node_.child_bytes, node_.child_bytes, children[0]);
  node_.bytes += children[1];
  RETURN_IF_ERROR(PutId(tree_.KeyOf(CellKey::kParent, node_.id(node_.size() - 1)), link.parent));
  if (node_.size() > tree_.children_max) return SplitNode(link.parent);
  return records_.Put({tree_.KeyOf(CellKey::kNode, link.parent), node_.bytes});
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
    RETURN_IF_ERROR(records_.Put({tree_.KeyOf(CellKey::kNode, half_id), bytes}));
    if (id == kRootNode) RETURN_IF_ERROR(PutId(tree_.KeyOf(CellKey::kParent, half_id), kRootNode));
    children[side] = ChildAt(half_id, halves[side].mean);
  }
  if (id != kRootNode) return ReplaceChild(id, children);
  return records_.Put({tree_.KeyOf(CellKey::kNode, kRootNode),
                       static_cast<char>(node_.level() + 1) + children[0] + children[1]});
}

// ---- removing -----------------------------------------------------------------------------------

Status CellWriter::Remove(DocumentId document) {
  for (MemberId member{document};; ++member.slot) {
    const std::string key = tree_.PlaceKey(member);
    ASSIGN_OR_RETURN(const std::optional<CellId> cell, CellTree::FindId(records_, key));
    if (!cell) return OkStatus();
    RETURN_IF_ERROR(records_.Delete(key));
    RETURN_IF_ERROR(RemoveMember(*cell, member));
  }
}

Status CellWriter::RemoveMember(CellId cell, MemberId member) {
  bool is_removed = false, has_others = false;
  for (std::size_t page = 0; page < tree_.pages_max && !(is_removed && has_others); ++page) {
    RETURN_IF_ERROR(tree_.ReadPage(records_, cell, page, page_));
    for (std::size_t at = 0; at < page_.size() && !is_removed; at += tree_.member_bytes) {
      if (CellTree::IdOf(&page_[at]) != member) continue;
      is_removed = true;
      const std::string key = tree_.PageKey(cell, page);
      page_.erase(at, tree_.member_bytes);
      RETURN_IF_ERROR(page_.empty() ? records_.Delete(key) : records_.Put({key, page_}));
    }
    has_others = has_others || !page_.empty();
  }
  if (!is_removed) return DamagedIndex("the place of a member");
  return has_others ? OkStatus() : RemoveChild(cell);
}

Status CellWriter::RemoveChild(CellId id) {
  ASSIGN_OR_RETURN(const Link link, ReadParent(id));
  RETURN_IF_ERROR(records_.Delete(tree_.KeyOf(CellKey::kParent, id)));
  const std::string key = tree_.KeyOf(CellKey::kNode, link.parent);
  node_.bytes.erase(1 + link.position * node_.child_bytes, node_.child_bytes);
  if (node_.size() > 0) return records_.Put({key, node_.bytes});
  RETURN_IF_ERROR(records_.Delete(key));
  return link.parent == kRootNode ? records_.Delete(tree_.KeyOf(CellKey::kLastId))
                                  : RemoveChild(link.parent);
}

// ---- shared steps -------------------------------------------------------------------------------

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
