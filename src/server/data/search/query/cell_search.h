// Proposes the documents that are probably nearest to a query, from the cells of an HNSW field.
//
// The search has no fixed budget, because the right one depends on the data and on the filter. It
// scans cells, nearest first, until the later half of the scan has added little to the
// shortlist. See docs/internals/search.md.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>
#include <vector>

#include "search/cells/cell_order.h"
#include "search/query/context.h"
#include "search/vector/sign_codes.h"

namespace beachdb::search {

class CellSearch {
 public:
  struct Member {
    friend auto operator<=>(const Member&, const Member&) = default;

    double distance = 0;  // an estimate
    DocumentId document = 0;
    std::uint64_t order = 0;  // the number of members that the scan has seen before
  };

  // The shortlist has this many members for each wanted neighbour.
  static constexpr std::size_t kShortlistFactor = 64;

  // Searches for `wanted` neighbours. If `among` is not null, it holds the only documents that
  // count, and must outlive the search. `point` is a result of CellTree::PointOf.
  CellSearch(QueryContext& context, Account& account, const CellTree& tree, const Vector& point,
             std::size_t wanted, const IdSet* among);

  // Fills the shortlist. It is resumable.
  Result<bool> Run();
  // Returns the best members, in the order of their estimates, or none if the search has given up.
  // REQUIRES: Run has returned true.
  const std::vector<Member>& shortlist() const { return best_; }

 private:
  Status ScanCell(const CellOrder::Entry& cell);
  Status ScanPage(std::string_view members, double to_centroid);
  // Drops the members that cannot be in the shortlist.
  Status Prune();
  Result<bool> IsStable();

  QueryContext& context_;
  Account& account_;
  const CellTree& tree_;
  const std::size_t wanted_;
  const IdSet* const among_;
  CellOrder cells_;
  const SignProbe probe_;
  std::vector<MemberId> removed_;  // of the present cell
  std::vector<Member> best_;
  double cutoff_;  // No member at a greater distance can enter the shortlist.
  std::uint64_t seen_ = 0;
  std::uint64_t next_check_;
  // A longer scan shows that the cells do not suit the data, and costs as much as an exact one.
  const std::uint64_t members_max_;
  std::size_t held_bytes_ = 0;
};

}  // namespace beachdb::search
