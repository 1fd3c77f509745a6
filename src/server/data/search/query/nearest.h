// Finds the nearest neighbours. The codes bound each distance. A document stays a candidate while
// its lower bound does not exceed the k-th smallest upper bound. The candidates are then loaded in
// the order of their lower bounds, until none can enter the result.
//
// The result is exact if the search considers the codes of all matches. In a large HNSW field, it
// considers only those that the cells propose (cell_search.h).
#pragma once

#include <cstddef>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "search/query/best.h"
#include "search/query/cell_search.h"
#include "search/query/cursor.h"
#include "search/query/matcher.h"
#include "search/vector/codes.h"

namespace beachdb::search {

// Compares the documents of an index with the vector of a query.
class VectorComparer {
 public:
  static Result<std::unique_ptr<VectorComparer>> New(QueryContext& context, const Similarity& to,
                                                     std::string_view method);
  VectorComparer(QueryContext& context, Account& account, ListCursor codes, Vector query);

  Account& account() const { return account_; }
  const Vector& query() const { return query_; }
  ListCursor& codes() { return codes_; }
  Result<DistanceBounds> BoundsOf(std::string_view codes) const;
  // Loads the document, and returns its exact distance.
  Result<double> DistanceOf(DocumentId id) const;

 private:
  QueryContext& context_;
  Account& account_;
  ListCursor codes_;
  const Vector query_;
  const Probe probe_;
};

class NearestSearch {
 public:
  // A document with its distance, or with a bound or an estimate of that.
  struct Neighbour {
    static std::size_t bytes() { return 0; }
    friend auto operator<=>(const Neighbour&, const Neighbour&) = default;

    double distance = 0;
    DocumentId id = 0;
  };

  // If `among` is not null, it will hold the matches of the filter when Run is first called.
  static Result<std::unique_ptr<NearestSearch>> New(QueryContext& context,
                                                    const Query::Nearest& nearest,
                                                    const IdSet* among);
  NearestSearch(QueryContext& context, const Query::Nearest& nearest, const IdSet* among,
                std::uint64_t exact_max, std::unique_ptr<VectorComparer> comparer);

  // Finds the result, in the order of the distances and then of the IDs. It is resumable.
  Result<bool> Run();
  std::vector<Neighbour>& result() { return nearest_.items(); }

 private:
  using Neighbours = Best<Neighbour, std::less<>>;
  enum class Phase : std::uint8_t { kStart, kCells, kShortlist, kAllCodes, kDocuments };

  Status Start();
  void BeginDocuments(std::string_view accuracy);
  // The next four functions are resumable.
  Result<bool> ConsiderShortlist();
  Result<bool> ConsiderAll();
  Result<bool> ConsiderMatches();
  Result<bool> LoadCandidates();
  Status Consider(DocumentId id, DistanceBounds bounds);

  QueryContext& context_;
  const Query::Nearest& request_;
  const IdSet* const among_;
  const std::uint64_t exact_max_;  // Up to this many matches, all their codes are read.
  const std::unique_ptr<VectorComparer> comparer_;
  Phase phase_ = Phase::kStart;

  std::optional<CellTree> tree_;
  std::optional<CellSearch> cells_;
  std::optional<Neighbours> estimates_;  // the best documents of the shortlist so far
  std::size_t next_member_ = 0;
  std::size_t members_end_ = 0;
  IdSet considered_;  // by ConsiderShortlist

  DocumentId next_id_ = 1;  // of ConsiderAll and ConsiderMatches
  Neighbours upper_bounds_;
  std::vector<Neighbour> candidates_;  // a heap with the smallest lower bound first
  Neighbours nearest_;
};

}  // namespace beachdb::search
