// Counts the matches of FT.SEARCH, and puts the first ones in order. It reads only what that order
// needs: without SORTBY and without words, it reads no row.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

#include "search/query/best.h"
#include "search/query/matches.h"

namespace beachdb::search {

struct SortKey {
  // Resolves the name of a field or of a yielded distance.
  static Result<SortKey> Of(const Schema& schema, const Query& query, std::string_view name,
                            bool is_descending);

  std::optional<FieldNumber> field;
  std::size_t distance = 0;  // without a field, the position in Query::distance_names
  bool is_descending = false;
};

struct Hit {
  std::size_t bytes() const;

  Match match;
  Scalar sort_value;
  std::uint64_t rank_in_ties = 0;
};

// Lifetime: the context and the query must outlive it.
class Ranking {
 public:
  struct Order {
    // Without a key, the highest score comes first, and then the order of Matches. With a key, the
    // documents without a value come last, and ties are in the order of their IDs.
    std::optional<SortKey> key;
    std::uint64_t count = 0;  // the number of hits to keep
    bool shows_scores = false;
  };

  Ranking(QueryContext& context, const Query& query, const Order& order);

  // These two functions are resumable. Plan only prepares what FT.EXPLAIN shows.
  Result<bool> Plan() { return matches_.Plan(); }
  Result<bool> Run();

  // These functions require that Run has returned true.
  std::uint64_t total() const { return total_; }
  const std::vector<Hit>& hits() { return best_.items(); }

 private:
  struct Before {
    bool operator()(const Hit& a, const Hit& b) const;

    std::optional<SortKey> key;
  };

  Status Offer(const Match& match);

  QueryContext& context_;
  const Order order_;
  const bool is_in_order_of_matches_;
  Account& account_;
  Matches matches_;
  Best<Hit, Before> best_;
  std::uint64_t total_ = 0;
  bool has_total_ = false;
};

}  // namespace beachdb::search
