#include "search/query/matches.h"

#include <algorithm>
#include <cmath>
#include <utility>

#include "base/try.h"
#include "search/query/matcher.h"
#include "search/query/nearest.h"

namespace beachdb::search {

struct Matches::State {
  MatcherPtr filter;  // It is null for KNN without a filter.
  bool is_prepared = false;
  DocumentId target = 1;
  std::optional<NearestSearch> nearest;
  std::size_t next_neighbour = 0;
};

Matches::Matches(QueryContext& context, const Query& query, Scores scores)
    : context_(context), query_(query), scores_(scores) {}

Matches::~Matches() = default;

Result<bool> Matches::Plan() {
  if (state_ != nullptr) return true;
  ASSIGN_OR_RETURN(const bool has_state, context_.ReadState());
  if (!has_state) return false;
  state_ = std::make_unique<State>();
  if (!query_.nearest || !std::holds_alternative<clause::Everything>(query_.filter.is)) {
    const bool scores_terms = scores_ == Scores::kCompute && query_.scorer != Scorer::kDocScore;
    const Demand demand{.weight = scores_terms ? context_.schema().default_score : 0,
                        .scorer = query_.scorer};
    ASSIGN_OR_RETURN(state_->filter, PlanFilter(context_, query_.filter, demand));
  }
  if (query_.nearest) {
    const std::string_view method =
        state_->filter != nullptr
            ? "reads the codes of the filter's matches, and loads the nearest candidates"
            : "scans all codes, and loads the nearest candidates";
    ASSIGN_OR_RETURN(auto comparer, VectorComparer::New(context_, query_.nearest->to, method));
    state_->nearest.emplace(context_, query_, std::move(comparer));
  }
  return true;
}

Result<Matches::Step> Matches::Next() {
  if (query_.scorer == Scorer::kBm25Norm && scores_ == Scores::kCompute) {
    ASSIGN_OR_RETURN(const bool has_highest, FindHighestScore());
    if (!has_highest) return Step::kYield;
  }
  ASSIGN_OR_RETURN(const Step step, NextWithSum());
  if (step != Step::kMatch) return step;
  if (highest_score_ > 0) match_.score /= highest_score_;
  if (query_.scorer == Scorer::kBm25Tanh)
    match_.score = std::tanh(match_.score / query_.tanh_factor);
  if (query_.scorer == Scorer::kDocScore) match_.score = context_.schema().default_score;
  return step;
}

Result<bool> Matches::FindHighestScore() {
  while (!has_highest_score_) {
    ASSIGN_OR_RETURN(const Step step, NextWithSum());
    if (step == Step::kYield) return false;
    if (step == Step::kMatch) {
      highest_score_ = std::max(highest_score_, match_.score);
    } else {
      has_highest_score_ = true;
      state_.reset();  // The second pass plans the query again.
    }
  }
  return true;
}

Result<Matches::Step> Matches::NextWithSum() {
  ASSIGN_OR_RETURN(const bool is_planned, Plan());
  if (!is_planned) return Step::kYield;
  if (state_->nearest) return NextNeighbour();
  ASSIGN_OR_RETURN(const Step step, NextOfFilter());
  if (step != Step::kMatch) return step;
  match_.score = 0;
  match_.distances.assign(query_.distance_names.size(), std::nullopt);
  if (scores_ == Scores::kCompute || !match_.distances.empty())
    RETURN_IF_ERROR(state_->filter->AddTo(match_));
  return step;
}

Result<Matches::Step> Matches::NextOfFilter() {
  constexpr std::uint64_t kAdvanceWork = 32;
  State& state = *state_;
  if (!state.is_prepared) {
    ASSIGN_OR_RETURN(state.is_prepared, state.filter->Prepare());
    if (!state.is_prepared) return Step::kYield;
  }
  while (state.target != kNoDocument) {
    if (context_.ShouldYield()) return Step::kYield;
    RETURN_IF_ERROR(context_.Spend(kAdvanceWork));
    match_.id = state.target++;
    if (context_.HasExpired(match_.id, Due::kWholeDocument)) continue;
    ASSIGN_OR_RETURN(const DocumentId next, state.filter->Advance(match_.id));
    if (next == match_.id) return Step::kMatch;
    state.target = next;
  }
  return Step::kEnd;
}

Result<Matches::Step> Matches::NextNeighbour() {
  NearestSearch& nearest = *state_->nearest;
  if (state_->filter == nullptr) {
    ASSIGN_OR_RETURN(const bool has_seen_all, nearest.ConsiderAll());
    if (!has_seen_all) return Step::kYield;
  }
  while (state_->filter != nullptr) {
    ASSIGN_OR_RETURN(const Step step, NextOfFilter());
    if (step == Step::kYield) return step;
    if (step == Step::kEnd) break;
    RETURN_IF_ERROR(nearest.Consider(match_.id, *state_->filter));
  }
  ASSIGN_OR_RETURN(const bool is_finished, nearest.Finish());
  if (!is_finished || context_.ShouldYield()) return Step::kYield;
  if (state_->next_neighbour == nearest.result().size()) return Step::kEnd;
  RETURN_IF_ERROR(context_.Spend(sizeof(Match)));
  match_ = std::move(nearest.result()[state_->next_neighbour++].match);
  return Step::kMatch;
}

std::optional<std::uint64_t> Matches::known_count() const {
  if (query_.nearest || !std::holds_alternative<clause::Everything>(query_.filter.is))
    return std::nullopt;
  const std::uint64_t documents = context_.counters().documents;
  return documents - std::min(documents, context_.expired(Due::kWholeDocument).size());
}

}  // namespace beachdb::search
