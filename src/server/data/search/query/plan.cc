// Turns the clauses of a query into matchers. An intersection starts with a clause that can propose
// documents from the index, and the other clauses only confirm them or skip ahead.
#include <algorithm>
#include <type_traits>
#include <utility>

#include <fmt/format.h>

#include "base/strings.h"
#include "base/try.h"
#include "search/query/matcher.h"

namespace beachdb::search {
namespace {

// How a clause finds its documents, from the cheapest way to none at all.
enum class Reach : std::uint8_t { kLists, kCollects, kCodes, kOnlyTests };

template <typename... Kinds>
bool IsClause(const Clause& clause) {
  return (std::holds_alternative<Kinds>(clause.is) || ...);
}

Reach ReachOf(const Clause& clause) {
  if (const auto* const all = std::get_if<clause::And>(&clause.is)) {
    Reach best = Reach::kOnlyTests;
    for (const Clause& child : all->children) best = std::min(best, ReachOf(child));
    return best;
  }
  if (const auto* const any = std::get_if<clause::Or>(&clause.is)) {
    Reach worst = Reach::kLists;
    for (const Clause& child : any->children) worst = std::max(worst, ReachOf(child));
    return worst;
  }
  if (IsClause<clause::Everything, clause::Not, clause::Optional>(clause)) return Reach::kOnlyTests;
  if (IsClause<clause::VectorRange>(clause)) return Reach::kCodes;
  return IsClause<clause::Range, clause::Radius, clause::Pattern>(clause) ? Reach::kCollects
                                                                          : Reach::kLists;
}

// Returns whether each match of the clause has words, so that SLOP and INORDER concern it.
bool HasPlaces(const Schema& schema, const Clause& clause) {
  const auto has_places = [&](const Clause& child) { return HasPlaces(schema, child); };
  if (const auto* const all = std::get_if<clause::And>(&clause.is))
    return std::ranges::any_of(all->children, has_places);
  if (const auto* const any = std::get_if<clause::Or>(&clause.is))
    return std::ranges::all_of(any->children, has_places);
  if (const auto* const pattern = std::get_if<clause::Pattern>(&clause.is))
    return pattern->IsOnText(schema);
  return IsClause<clause::Word>(clause);
}

Result<MatcherPtr> PlanClause(QueryContext& context, const Clause& clause, Demand demand);

Result<MatcherPtr> PlanIntersection(QueryContext& context, const clause::And& all, Demand demand) {
  std::vector<std::pair<Reach, std::size_t>> order;
  std::vector<bool> has_places;
  for (const Clause& child : all.children) {
    order.emplace_back(ReachOf(child), order.size());
    has_places.push_back(HasPlaces(context.schema(), child));
  }
  std::ranges::sort(order);
  const bool checks_places =
      all.proximity.applies() && std::count(has_places.begin(), has_places.end(), true) > 1;
  const bool needs_places = demand.needs_places || checks_places;
  std::vector<MatcherPtr> children;
  // A leading clause that collects would read all its postings. If the rows lead instead, all such
  // clauses collect at the same pace, and the rarest one finishes first.
  if (!demand.is_narrowed && order.size() > 1 && order[0].first == Reach::kCollects &&
      order[1].first == Reach::kCollects) {
    children.push_back(MatchRows(context));
    demand.is_narrowed = true;
  }
  std::vector<Matcher*> placed(all.children.size());
  for (const auto& [reach, i] : order) {
    demand.needs_places = needs_places && has_places[i];
    ASSIGN_OR_RETURN(MatcherPtr child, PlanClause(context, all.children[i], demand));
    if (demand.needs_places) placed[i] = child.get();
    children.push_back(std::move(child));
    demand.is_narrowed = true;
  }
  std::erase(placed, nullptr);
  return MatchAll(context, std::move(children), std::move(placed),
                  checks_places ? all.proximity : Proximity());
}

Result<MatcherPtr> PlanUnion(QueryContext& context, const clause::Or& any, Demand demand) {
  std::vector<MatcherPtr> children;
  for (const Clause& child : any.children) {
    ASSIGN_OR_RETURN(children.emplace_back(), PlanClause(context, child, demand));
  }
  return MatchAny(context, std::move(children), demand.scorer);
}

Result<MatcherPtr> PlanClause(QueryContext& context, const Clause& clause, Demand demand) {
  // The limit keeps a product of weights, and so each score, finite.
  constexpr double kWeightMax = 1e100;
  demand.weight = std::min(demand.weight * clause.weight, kWeightMax);
  const auto plan = [&]<typename Kind>(const Kind& kind) -> Result<MatcherPtr> {
    if constexpr (std::is_same_v<Kind, clause::Everything>) {
      return MatchAll(context, {}, {}, {});
    } else if constexpr (std::is_same_v<Kind, clause::And>) {
      return PlanIntersection(context, kind, demand);
    } else if constexpr (std::is_same_v<Kind, clause::Or>) {
      return PlanUnion(context, kind, demand);
    } else if constexpr (std::is_same_v<Kind, clause::Not>) {
      ASSIGN_OR_RETURN(MatcherPtr child, PlanClause(context, kind.children[0], {0, false, true}));
      return MatchNot(std::move(child));
    } else if constexpr (std::is_same_v<Kind, clause::Optional>) {
      ASSIGN_OR_RETURN(MatcherPtr child, PlanClause(context, kind.children[0], demand));
      return MatchOptionally(std::move(child));
    } else {
      if constexpr (requires { MatchInFoldedIndex(context, kind, demand); }) {
        if (context.schema().format == IndexFormat::kFoldedCase)
          return MatchInFoldedIndex(context, kind, demand);
      }
      return MatchClause(context, kind, demand);
    }
  };
  return std::visit(plan, clause.is);
}

}  // namespace

Result<MatcherPtr> PlanFilter(QueryContext& context, const Clause& filter, Demand demand) {
  if (ReachOf(filter) != Reach::kOnlyTests) return PlanClause(context, filter, demand);
  std::vector<MatcherPtr> both;
  both.push_back(MatchRows(context));
  demand.is_narrowed = true;
  ASSIGN_OR_RETURN(both.emplace_back(), PlanClause(context, filter, demand));
  return MatchAll(context, std::move(both), {}, {});
}

Account& OpenAccount(QueryContext& context, std::string type, std::span<const FieldNumber> fields,
                     std::string_view subject, std::string_view method) {
  Account& account = context.AddClause(std::move(type));
  if (!context.is_explained()) return account;
  for (const FieldNumber field : fields)
    account.method += fmt::format("@{} ", EscapeBytes(context.schema().fields[field].name));
  if (!subject.empty()) account.method += fmt::format("`{}` ", EscapeBytes(subject));
  account.method += method;
  return account;
}

}  // namespace beachdb::search
