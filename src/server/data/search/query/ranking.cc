#include "search/query/ranking.h"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "base/strings.h"
#include "base/try.h"

namespace beachdb::search {
namespace {

Matches::Scores ScoresFor(const Query& query, const Ranking::Order& order) {
  const bool are_needed = query.has_text && order.count != 0 && (order.shows_scores || !order.key);
  return are_needed ? Matches::Scores::kCompute : Matches::Scores::kOmit;
}

std::string_view SortingMethod(const Schema& schema, const Query& query,
                               const Ranking::Order& order) {
  if (order.count == 0) return "only counts the matches";
  if (!order.key) return query.has_text ? "keeps the highest scores" : "keeps the first matches";
  if (!order.key->field) return "sorts by distance";
  const Field& field = schema.fields[*order.key->field];
  return field.type == FieldType::kText && !field.is_sortable
             ? "loads the document of each match, because the field is not SORTABLE"
             : "reads the row of each match";
}

}  // namespace

Result<SortKey> SortKey::Of(const Schema& schema, const Query& query, std::string_view name,
                            bool is_descending) {
  const std::vector<std::string>& names = query.distance_names;
  const auto distance = std::ranges::find(names, name);
  const SortKey key{schema.FindField(name), static_cast<std::size_t>(distance - names.begin()),
                    is_descending};
  if (!key.field && distance == names.end()) {
    return InvalidQuery(
        fmt::format("Property `{}` not loaded nor in schema: SORTBY needs a field "
                    "of the index or a yielded distance",
                    EscapeBytes(name)));
  }
  if (key.field && schema.fields[*key.field].type == FieldType::kVector)
    return InvalidQuery("SORTBY a VECTOR field is not supported: sort by the distance of KNN");
  return key;
}

std::size_t Hit::bytes() const {
  const auto* const text = std::get_if<std::string>(&sort_value);
  return match.distances.size() * sizeof(std::optional<double>) +
         (text != nullptr ? text->size() : 0);
}

bool Ranking::Before::operator()(const Hit& a, const Hit& b) const {
  if (!key && a.match.score != b.match.score) return a.match.score > b.match.score;
  if (a.sort_value.index() != b.sort_value.index())
    return a.sort_value.index() > b.sort_value.index();
  if (key && a.sort_value != b.sort_value)
    return key->is_descending == (a.sort_value > b.sort_value);
  return a.rank_in_ties < b.rank_in_ties;
}

Ranking::Ranking(QueryContext& context, const Query& query, const Order& order)
    : context_(context),
      order_(order),
      is_in_order_of_matches_(order.count == 0 || (!order.key && !query.has_text)),
      account_(context.AddPhase("Sorter")),
      matches_(context, query, ScoresFor(query, order)),
      best_(context, order.count, {order.key}) {
  if (context.is_explained()) account_.method = SortingMethod(context.schema(), query, order);
}

Result<bool> Ranking::Run() {
  while (!has_total_) {
    ASSIGN_OR_RETURN(const Matches::Step step, matches_.Next());
    if (step == Matches::Step::kYield) return false;
    has_total_ = step == Matches::Step::kEnd;
    if (has_total_) break;
    ++total_;
    if (!is_in_order_of_matches_ || !best_.is_full()) {
      RETURN_IF_ERROR(Offer(matches_.match()));
    } else if (const std::optional<std::uint64_t> count = matches_.known_count()) {
      total_ = *count;
      has_total_ = true;
    }
  }
  return best_.Sort();
}

Status Ranking::Offer(const Match& match) {
  Hit hit{match, {}, order_.key ? match.id : total_};
  if (order_.key && order_.key->field) {
    ASSIGN_OR_RETURN(hit.sort_value,
                     context_.Read(match.id, account_).SortValue(*order_.key->field));
  } else if (order_.key && match.distances[order_.key->distance]) {
    hit.sort_value = *match.distances[order_.key->distance];
  }
  return best_.Offer(std::move(hit));
}

}  // namespace beachdb::search
