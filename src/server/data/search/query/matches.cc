#include "search/query/matches.h"

#include <algorithm>
#include <cmath>
#include <map>
#include <utility>

#include "base/try.h"
#include "search/query/matcher.h"
#include "search/query/nearest.h"

namespace beachdb::search {

struct Matches::State {
  MatcherPtr filter;  // It is null for KNN without a filter.
  bool is_prepared = false;
  DocumentId target = 1;
  // KNN first collects the matches of its filter, and then finds the nearest of them.
  IdSet among;
  std::unique_ptr<NearestSearch> nearest;
  // A second matcher of the filter adds its scores and distances, in the order of the IDs.
  MatcherPtr describer;
  bool has_prepared_describer = false;
  IdSet neighbour_ids;
  std::map<DocumentId, Match> described;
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
    ASSIGN_OR_RETURN(state_->filter, PlanFilter(context_, query_.filter,
                                                query_.nearest ? Demand{0} : DemandOfScores()));
  }
  if (query_.nearest) {
    ASSIGN_OR_RETURN(state_->nearest,
                     NearestSearch::New(context_, *query_.nearest,
                                        state_->filter != nullptr ? &state_->among : nullptr));
  }
  return true;
}

Demand Matches::DemandOfScores() const {
  const bool scores_terms = scores_ == Scores::kCompute && query_.scorer != Scorer::kDocScore;
  return {.weight = scores_terms ? context_.schema().default_score : 0, .scorer = query_.scorer};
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
  State& state = *state_;
  while (state.filter != nullptr) {
    ASSIGN_OR_RETURN(const Step step, NextOfFilter());
    if (step == Step::kYield) return step;
    if (step == Step::kEnd) break;
    RETURN_IF_ERROR(context_.Insert(state.among, match_.id));
  }
  ASSIGN_OR_RETURN(const bool is_found, state.nearest->Run());
  ASSIGN_OR_RETURN(const bool is_described, is_found ? DescribeNeighbours() : false);
  if (!is_described || context_.ShouldYield()) return Step::kYield;
  if (state.next_neighbour == state.nearest->result().size()) return Step::kEnd;
  RETURN_IF_ERROR(context_.Spend(sizeof(Match)));
  const NearestSearch::Neighbour neighbour = state.nearest->result()[state.next_neighbour++];
  const auto described = state.described.find(neighbour.id);
  match_ = described != state.described.end() ? std::move(described->second)
                                              : Match{neighbour.id, 0, {}};
  match_.distances.resize(query_.distance_names.size());
  match_.distances[*query_.nearest->to.yields] = neighbour.distance;
  return Step::kMatch;
}

Result<bool> Matches::DescribeNeighbours() {
  State& state = *state_;
  const std::vector<NearestSearch::Neighbour>& neighbours = state.nearest->result();
  if (state.filter == nullptr || state.described.size() == neighbours.size() ||
      (scores_ == Scores::kOmit && query_.distance_names.size() == 1))
    return true;
  while (state.neighbour_ids.size() < neighbours.size()) {
    if (context_.ShouldYield()) return false;
    RETURN_IF_ERROR(
        context_.Insert(state.neighbour_ids, neighbours[state.neighbour_ids.size()].id));
  }
  if (state.describer == nullptr) {
    ASSIGN_OR_RETURN(state.describer, PlanFilter(context_, query_.filter, DemandOfScores()));
  }
  if (!state.has_prepared_describer) {
    ASSIGN_OR_RETURN(state.has_prepared_describer, state.describer->Prepare());
    if (!state.has_prepared_describer) return false;
  }
  while (state.described.size() < neighbours.size()) {
    if (context_.ShouldYield()) return false;
    const DocumentId id =
        state.neighbour_ids.From(state.described.empty() ? 0 : state.described.rbegin()->first + 1);
    Match match{id, 0, std::vector<std::optional<double>>(query_.distance_names.size())};
    RETURN_IF_ERROR(context_.Spend(sizeof match));
    RETURN_IF_ERROR(context_.Hold(2 * sizeof match + match.distances.size() * 2 * sizeof(double)));
    ASSIGN_OR_RETURN(const DocumentId next, state.describer->Advance(id));
    if (next != id) return DamagedIndex("a match of the filter");
    RETURN_IF_ERROR(state.describer->AddTo(match));
    state.described.emplace(id, std::move(match));
  }
  return true;
}

std::optional<std::uint64_t> Matches::known_count() const {
  if (query_.nearest || !std::holds_alternative<clause::Everything>(query_.filter.is))
    return std::nullopt;
  const std::uint64_t documents = context_.counters().documents;
  return documents - std::min(documents, context_.expired(Due::kWholeDocument).size());
}

}  // namespace beachdb::search
