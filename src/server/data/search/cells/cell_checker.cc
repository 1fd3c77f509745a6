#include "search/cells/cell_checker.h"

#include <algorithm>
#include <cmath>
#include <optional>
#include <string>
#include <vector>

#include <fmt/format.h>

#include "base/try.h"
#include "search/vector/sign_codes.h"

namespace beachdb::search {
namespace {

// Walks the tree, and finds surplus records by counting.
class CellCheck {
 public:
  CellCheck(types::Records& records, const IndexKeys& keys, const CellTree& tree)
      : records_(records), keys_(keys), tree_(tree) {}

  Status Run() {
    using enum CellTree::Kind;
    ASSIGN_OR_RETURN(last_id_, CellTree::FindId(records_, tree_.KeyOf(kLastId)));
    RETURN_IF_ERROR(CheckNode(kRootNode, std::nullopt));
    const std::string codes = keys_.Postings(tree_.field, PlainTerm(TermKind::kVector));
    RETURN_IF_ERROR(CheckCount(codes, members_ / kMembersPerVector, "vectors", tree_.code_bytes));
    RETURN_IF_ERROR(CheckCount(tree_.KeyOf(kPlace), members_, "places"));
    RETURN_IF_ERROR(CheckCount(tree_.KeyOf(kPage), pages_, "pages"));
    RETURN_IF_ERROR(CheckCount(tree_.KeyOf(kParent), children_, "links to parents"));
    return CheckCount(tree_.KeyOf(kNode), nodes_, "nodes");
  }

 private:
  Error Wrong(std::string_view what) const {
    return {Code::kCorruption, fmt::format("in the cells of field {}, {}", tree_.field, what)};
  }

  Status ExpectId(const std::string& key, CellId expected, std::string_view problem) {
    ASSIGN_OR_RETURN(const std::optional<CellId> id, CellTree::FindId(records_, key));
    return id == expected ? OkStatus() : Wrong(problem);
  }

  Status CheckNode(CellId id, std::optional<std::size_t> level) {
    CellNode node;
    ASSIGN_OR_RETURN(const bool exists, tree_.ReadNode(records_, id, node));
    if (!exists) return OkStatus();
    ++nodes_;
    if (node.level() != level.value_or(node.level()) || node.size() > tree_.children_max)
      return Wrong("a node has a wrong level or too many children");
    for (std::size_t i = 0; i < node.size(); ++i) {
      ++children_;
      if (node.id(i) > last_id_.value_or(0)) return Wrong("an ID exceeds the counter");
      RETURN_IF_ERROR(ExpectId(tree_.KeyOf(CellTree::Kind::kParent, node.id(i)), id,
                               "a child does not name its parent"));
      ASSIGN_OR_RETURN(const Vector centroid, tree_.PointOf(node.centroid(i)));
      RETURN_IF_ERROR(node.level() == 0 ? CheckCell(node.id(i), Rotated(centroid))
                                        : CheckNode(node.id(i), node.level() - 1));
    }
    return OkStatus();
  }

  Status CheckCell(CellId cell, const Vector& centroid) {
    std::vector<MemberId> ids;
    std::string members;
    for (std::size_t page = 0; page < tree_.pages_max; ++page) {
      RETURN_IF_ERROR(tree_.ReadPage(records_, cell, page, members));
      if (!members.empty()) ++pages_;
      if (members.size() > tree_.members_per_page * tree_.member_bytes)
        return Wrong("a page has too many members");
      for (std::size_t at = 0; at < members.size(); at += tree_.member_bytes) {
        const MemberId member = ids.emplace_back(CellTree::IdOf(&members[at]));
        RETURN_IF_ERROR(ExpectId(tree_.PlaceKey(member), cell, "a member does not name its cell"));
        const std::string_view signs = std::string_view(members).substr(at, tree_.member_bytes);
        RETURN_IF_ERROR(CheckSigns(member, signs.substr(CellTree::kMemberHeaderBytes), centroid));
      }
    }
    members_ += ids.size();
    std::ranges::sort(ids);
    const auto share_vector = [](MemberId a, MemberId b) {
      return a.document == b.document && a.slot / kMembersPerVector == b.slot / kMembersPerVector;
    };
    if (ids.empty() || std::ranges::adjacent_find(ids, share_vector) != ids.end())
      return Wrong("a cell is empty, or has a vector twice");
    return OkStatus();
  }

  Status CheckSigns(MemberId member, std::string_view stored, const Vector& centroid) {
    ASSIGN_OR_RETURN(const Vector point, points_.Read(records_, member));
    std::string expected;
    AppendSignCode(tree_.metric(), Rotated(point), centroid, expected);
    return stored == expected ? OkStatus() : Wrong("a member describes another vector");
  }

  // Counts the records with this prefix, or the parts of their values that have `item_bytes`.
  Status CheckCount(const std::string& prefix, std::uint64_t expected, std::string_view what,
                    std::size_t item_bytes = 0) {
    std::uint64_t count = 0;
    RETURN_IF_ERROR(records_.Scan(prefix, EndOfPrefix(prefix), ScanOrder::kForward,
                                  [&](const types::Record& record) -> Result<bool> {
                                    count += item_bytes == 0 ? 1 : record.value.size() / item_bytes;
                                    return true;
                                  }));
    if (count == expected) return OkStatus();
    return Wrong(fmt::format("{} {} are stored, but the tree has {}", count, what, expected));
  }

  types::Records& records_;
  const IndexKeys& keys_;
  const CellTree& tree_;
  PointReader points_{keys_, tree_};
  std::optional<CellId> last_id_;
  std::uint64_t nodes_ = 0, children_ = 0, pages_ = 0, members_ = 0;
};

}  // namespace

Status CheckCells(types::Records& records, const IndexKeys& keys, const CellTree& tree) {
  return CellCheck(records, keys, tree).Run();
}

}  // namespace beachdb::search
