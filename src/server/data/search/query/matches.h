// Finds the documents that match a query, one after another. They come in the order of their IDs,
// or for KNN in the order of their distances and then their IDs.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <vector>

#include "beachdb/result.h"
#include "search/query/context.h"
#include "search/query/query.h"

namespace beachdb::search {

struct Demand;

struct Match {
  DocumentId id = 0;  // QueryContext::Read gives access to the key and the values.
  double score = 0;
  // These correspond to Query::distance_names. A distance is absent if its clause does not match.
  std::vector<std::optional<double>> distances;
};

// Lifetime: the context and the query must outlive it.
class Matches {
 public:
  // Scores cost a row for each match, and a sample of the postings of each word.
  enum class Scores : std::uint8_t { kOmit, kCompute };
  enum class Step : std::uint8_t { kMatch, kYield, kEnd };

  // Reads nothing, so it needs no slice.
  Matches(QueryContext& context, const Query& query, Scores scores);
  ~Matches();

  // Decides how each clause will be read, and opens the accounts. It is resumable. Next calls it.
  Result<bool> Plan();
  // Moves to the next match. Returns kYield if the slice is over, and must then be called again.
  Result<Step> Next();
  // REQUIRES: Next has returned kMatch.
  const Match& match() const { return match_; }
  // Returns the number of all matches if it is known without visiting them, as it is for "*".
  // REQUIRES: Next has returned kMatch or kEnd.
  std::optional<std::uint64_t> known_count() const;

 private:
  struct State;

  // Finds the highest score in a pass of its own, for BM25STD.NORM. It is resumable.
  Result<bool> FindHighestScore();
  // Works like Next, but leaves the score as the sum of the terms.
  Result<Step> NextWithSum();
  Result<Step> NextOfFilter();
  Result<Step> NextNeighbour();
  // Computes the scores of the neighbours, and their distances in the filter. It is resumable.
  Result<bool> DescribeNeighbours();
  Demand DemandOfScores() const;

  QueryContext& context_;
  const Query& query_;
  const Scores scores_;
  std::unique_ptr<State> state_;
  Match match_;
  double highest_score_ = 0;
  bool has_highest_score_ = false;
};

}  // namespace beachdb::search
