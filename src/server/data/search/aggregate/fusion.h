// Merges the ranking of a text query and that of a vector query into one, for FT.HYBRID.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <vector>

#include "beachdb/result.h"
#include "search/query/best.h"
#include "search/query/matches.h"
#include "search/query/ranking.h"

namespace beachdb::search {

// Lifetime: the context and the queries must outlive it.
class Fusion {
 public:
  // These are the three scores that a match can yield.
  enum class Score : std::uint8_t { kText, kVector, kCombined };

  struct Options {
    // kReciprocalRank adds 1 / (rank_constant + rank) for each ranking, whose first rank is 1
    // (Cormack, Clarke and Buettcher, 2009). kLinear adds the weighted scores.
    enum class Method : std::uint8_t { kReciprocalRank, kLinear };

    Method method = Method::kReciprocalRank;
    double rank_constant = 60;
    double text_weight = 0.3;
    double vector_weight = 0.7;
    std::uint64_t window = 20;  // the number of documents that each ranking contributes
    // Match::distances holds these scores. One is absent if its ranking lacks the document.
    std::vector<Score> yields = {};
  };

  // REQUIRES: the first distance of `vector` is measured with `metric`, and each match has it.
  Fusion(QueryContext& context, const Query& text, const Query& vector, Metric metric,
         Options options);

  // These two functions work like those of Matches. The highest combined score comes first, and
  // ties are in the order of their IDs.
  Result<Matches::Step> Next();
  const Match& match() const { return match_; }

 private:
  struct Before {
    bool operator()(const Hit& a, const Hit& b) const;
  };

  // These functions are resumable. `merged` counts the hits that Merge has added.
  Result<bool> Merge(Ranking& ranking, Score score, std::size_t& merged);
  Result<bool> Order();
  void Yield(Score score, double value, Match& match) const;

  QueryContext& context_;
  const Metric metric_;
  const Options options_;
  Ranking text_;
  Ranking vector_;
  std::size_t merged_texts_ = 0;
  std::size_t merged_vectors_ = 0;
  std::map<DocumentId, Match> by_id_;
  Best<Hit, Before> best_;
  bool is_ordered_ = false;
  std::size_t next_ = 0;
  Match match_;
};

}  // namespace beachdb::search
