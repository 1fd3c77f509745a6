// Finds the exact nearest neighbours. The codes bound each distance. A document stays a candidate
// while its lower bound does not exceed the k-th smallest upper bound. The candidates are then
// loaded in the order of their lower bounds, until none can enter the result.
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
  // A document with its distance, or with a lower bound of that.
  struct Neighbour {
    std::size_t bytes() const { return match.distances.size() * sizeof(std::optional<double>); }
    friend auto operator<=>(const Neighbour& a, const Neighbour& b) {
      return std::pair(a.distance, a.match.id) <=> std::pair(b.distance, b.match.id);
    }

    double distance = 0;
    Match match;
  };

  NearestSearch(QueryContext& context, const Query& query,
                std::unique_ptr<VectorComparer> comparer);

  // Considers all documents of the index in one scan. It is resumable.
  Result<bool> ConsiderAll();
  // Considers the document that the filter has just matched. REQUIRES: the IDs ascend.
  Status Consider(DocumentId id, Matcher& filter);
  // Chooses and sorts the result. It is resumable.
  Result<bool> Finish();
  std::vector<Neighbour>& result() { return nearest_.items(); }

 private:
  struct UpperBound {
    static std::size_t bytes() { return 0; }
    friend auto operator<=>(const UpperBound&, const UpperBound&) = default;

    double distance = 0;
  };

  Status ConsiderCodes(DocumentId id, std::string_view codes, Matcher* filter);

  QueryContext& context_;
  const Query& query_;
  const std::unique_ptr<VectorComparer> comparer_;
  DocumentId next_id_ = 1;  // of ConsiderAll
  Best<UpperBound, std::less<>> upper_bounds_;
  std::vector<Neighbour> candidates_;  // a heap with the smallest lower bound first
  Best<Neighbour, std::less<>> nearest_;
};

}  // namespace beachdb::search
