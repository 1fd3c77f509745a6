#include "search/aggregate/fusion.h"

#include <cmath>
#include <optional>
#include <utility>

#include "base/try.h"
#include "search/aggregate/meter.h"

namespace beachdb::search {
namespace {

// Returns a score that falls as the distance grows. It lies in [0, 1], except for the inner product
// of vectors that are longer than 1.
double SimilarityAt(Metric metric, double distance) {
  return metric == Metric::kL2 ? 1 / (1 + distance) : 1 - distance / 2;
}

}  // namespace

bool Fusion::Before::operator()(const Hit& a, const Hit& b) const {
  return a.match.score != b.match.score ? a.match.score > b.match.score : a.match.id < b.match.id;
}

Fusion::Fusion(QueryContext& context, const Query& text, const Query& vector, Metric metric,
               Options options)
    : context_(context),
      metric_(metric),
      options_(std::move(options)),
      text_(context, text, {.key = std::nullopt, .count = options_.window, .shows_scores = true}),
      vector_(context, vector, {.key = SortKey(), .count = options_.window}),
      best_(context, UINT64_MAX) {}

Result<Matches::Step> Fusion::Next() {
  if (!is_ordered_) {
    ASSIGN_OR_RETURN(is_ordered_, Order());
    if (!is_ordered_) return Matches::Step::kYield;
  }
  if (next_ == best_.items().size()) return Matches::Step::kEnd;
  match_ = std::move(best_.items()[next_++].match);
  return Matches::Step::kMatch;
}

Result<bool> Fusion::Merge(Ranking& ranking, Score score, std::size_t& merged) {
  constexpr std::uint64_t kMergeWork = 256;
  ASSIGN_OR_RETURN(const bool is_ranked, ranking.Run());
  if (!is_ranked) return false;
  const bool is_text = score == Score::kText;
  while (merged < ranking.hits().size()) {
    if (context_.ShouldYield()) return false;
    const Match& hit = ranking.hits()[merged++].match;
    RETURN_IF_ERROR(context_.Spend(kMergeWork));
    RETURN_IF_ERROR(context_.Hold(aggregate::kNodeBytes + sizeof(Match) +
                                  options_.yields.size() * sizeof(std::optional<double>)));
    Match& fused = by_id_[hit.id];
    fused.id = hit.id;
    fused.distances.resize(options_.yields.size());
    const double value = is_text ? hit.score : SimilarityAt(metric_, *hit.distances.front());
    Yield(score, value, fused);
    fused.score += options_.method == Options::Method::kLinear
                       ? value * (is_text ? options_.text_weight : options_.vector_weight)
                       : 1 / (options_.rank_constant + static_cast<double>(merged));
  }
  return true;
}

Result<bool> Fusion::Order() {
  ASSIGN_OR_RETURN(const bool has_texts, Merge(text_, Score::kText, merged_texts_));
  if (!has_texts) return false;
  ASSIGN_OR_RETURN(const bool has_vectors, Merge(vector_, Score::kVector, merged_vectors_));
  if (!has_vectors) return false;
  while (!by_id_.empty()) {
    if (context_.ShouldYield()) return false;
    Hit hit;
    hit.match = std::move(by_id_.extract(by_id_.begin()).mapped());
    // An infinite distance can produce NaN, which has no place in an order.
    if (std::isnan(hit.match.score)) hit.match.score = 0;
    Yield(Score::kCombined, hit.match.score, hit.match);
    RETURN_IF_ERROR(best_.Offer(std::move(hit)));
  }
  return best_.Sort();
}

void Fusion::Yield(Score score, double value, Match& match) const {
  for (std::size_t i = 0; i < options_.yields.size(); ++i) {
    if (options_.yields[i] == score) match.distances[i] = value;
  }
}

}  // namespace beachdb::search
