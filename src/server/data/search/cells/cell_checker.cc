#include "search/cells/cell_checker.h"

#include <algorithm>
#include <optional>
#include <string>
#include <utility>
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
    RETURN_IF_ERROR(CheckCount(tree_.KeyOf(kCell), cell_records_, "pages and removals"));
    RETURN_IF_ERROR(CheckCount(tree_.KeyOf(kCode), own_codes_, "separate codes"));
    const bool has_lengths = members_ > 0 && tree_.metric() == Metric::kInnerProduct;
    RETURN_IF_ERROR(CheckCount(tree_.KeyOf(kLengths), has_lengths ? 1 : 0, "records of lengths"));
    RETURN_IF_ERROR(tree_.ReadLengths(records_));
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
    std::vector<MemberId> ids, removed;
    std::string members;
    RETURN_IF_ERROR(tree_.ScanCell(records_, cell, removed, [&](std::string_view page) -> Status {
      const std::size_t page_bytes = tree_.members_per_page * tree_.member_bytes;
      if (members.size() % page_bytes != 0 || page.size() > page_bytes ||
          members.size() + page.size() > tree_.members_max * tree_.member_bytes)
        return Wrong("a page has a wrong number of members");
      ++cell_records_;
      members += page;
      return OkStatus();
    }));
    for (std::string_view rest = members; !rest.empty(); rest.remove_prefix(tree_.member_bytes)) {
      const MemberId member = CellTree::IdOf(rest.data());
      if (std::ranges::binary_search(removed, member)) continue;
      ids.push_back(member);
      RETURN_IF_ERROR(ExpectId(tree_.PlaceKey(member), cell, "a member does not name its cell"));
      RETURN_IF_ERROR(CheckSigns(member, rest.substr(0, tree_.member_bytes), centroid));
    }
    if (removed.size() >= ids.size() ||
        (removed.size() + ids.size()) * tree_.member_bytes != members.size())
      return Wrong("a cell is empty, or has too many removals");
    cell_records_ += removed.size();
    members_ += ids.size();
    std::ranges::sort(ids);
    const auto share_vector = [](MemberId a, MemberId b) {
      return a.document == b.document && a.slot / kMembersPerVector == b.slot / kMembersPerVector;
    };
    if (std::ranges::adjacent_find(ids, share_vector) != ids.end())
      return Wrong("a cell has a vector twice");
    return OkStatus();
  }

  Status CheckSigns(MemberId member, std::string_view stored, const Vector& centroid) {
    std::string code, expected;
    ASSIGN_OR_RETURN(const Vector point, tree_.ReadPoint(records_, member, code));
    AppendSignCode(tree_.metric(), Rotated(point), centroid, expected);
    if (stored.substr(CellTree::kMemberHeaderBytes) != expected)
      return Wrong("a member describes another vector");
    return member.has_own_code() && member.slot % kMembersPerVector == 0
               ? CheckOwnCode(member, code)
               : OkStatus();
  }

  Status CheckOwnCode(MemberId member, std::string_view code) {
    ++own_codes_;
    if (std::exchange(posting_of_, member.document) != member.document) {
      posting_.clear();
      RETURN_IF_ERROR(records_.Get(
          keys_.Posting(tree_.field, PlainTerm(TermKind::kVector), member.document), posting_));
    }
    const std::size_t begin = (member.slot / kMembersPerVector - 1) * tree_.code_bytes;
    if (begin < posting_.size() && posting_.compare(begin, code.size(), code) == 0)
      return OkStatus();
    return Wrong("a separate code differs from its posting");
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
  DocumentId posting_of_ = 0;
  std::string posting_;
  std::optional<CellId> last_id_;
  std::uint64_t nodes_ = 0, children_ = 0, cell_records_ = 0, members_ = 0, own_codes_ = 0;
};

}  // namespace

Status CheckCells(types::Records& records, const IndexKeys& keys, const CellTree& tree) {
  return CellCheck(records, keys, tree).Run();
}

}  // namespace beachdb::search
