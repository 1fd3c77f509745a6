#include "search/aggregate/plan.h"

#include <algorithm>
#include <iterator>
#include <map>
#include <utility>

#include "base/strings.h"
#include "base/try.h"
#include "protocol/words.h"

namespace beachdb::search::aggregate {
namespace {

constexpr std::string_view kKeyProperty = "__key";
constexpr std::string_view kScoreProperty = "__score";

Error BadStep(std::string message) { return {Code::kInvalidArgument, std::move(message)}; }

// Returns the name that Redis gives to a reducer without AS.
std::string GeneratedAlias(std::string_view reducer, PlanParser::Words arguments) {
  std::string alias = "__generated_alias" + std::string(reducer);
  for (std::size_t i = 0; i < arguments.size(); ++i)
    alias.append(i > 0 ? "," : "").append(PropertyName(arguments[i]));
  return protocol::Lower(alias);
}

bool ArrangesRows(const Step& step) {
  return !std::holds_alternative<ApplyStep>(step) && !std::holds_alternative<FilterStep>(step);
}

}  // namespace

Result<bool> PlanParser::TakeStep(Words& words) {
  static constexpr std::pair<std::string_view, Status (PlanParser::*)()> kParsers[] = {
      {"load", &PlanParser::ParseLoad},     {"apply", &PlanParser::ParseApply},
      {"filter", &PlanParser::ParseFilter}, {"groupby", &PlanParser::ParseGroup},
      {"sortby", &PlanParser::ParseSort},   {"limit", &PlanParser::ParseLimit}};
  words_ = words;
  for (const auto& [keyword, parse] : kParsers) {
    if (!TakeIf(keyword)) continue;
    RETURN_IF_ERROR((this->*parse)());
    if (plan_.steps.size() > kStepsMax)
      return BadStep("an aggregation may have at most " + std::to_string(kStepsMax) + " steps");
    words = words_;
    return true;
  }
  return false;
}

Status PlanParser::ParseLoad() {
  if (last_group_) return BadStep("LOAD cannot follow GROUPBY: move it before the first GROUPBY");
  if (TakeIf("*")) {
    loads_all_ = true;
    return OkStatus();
  }
  ASSIGN_OR_RETURN(const Words fields, TakeCounted("LOAD"));
  for (std::size_t i = 0; i < fields.size(); ++i) {
    const std::string_view identifier = PropertyName(fields[i]);
    std::string_view name = identifier;
    if (i + 1 < fields.size() && protocol::Is(fields[i + 1], "as")) {
      i += 2;
      if (i == fields.size()) return BadStep("the count of LOAD must include AS and its name");
      name = fields[i];
    }
    plan_.inputs.push_back({Define(name), std::string(identifier), true});
  }
  return OkStatus();
}

Status PlanParser::ParseApply() {
  ASSIGN_OR_RETURN(std::string_view name, TakeWord("APPLY"));
  ASSIGN_OR_RETURN(Expression expression, Expression::Parse(name, *this));
  if (TakeIf("as")) {
    ASSIGN_OR_RETURN(name, TakeWord("AS"));
  }
  const Slot slot = Define(name);
  plan_.steps.emplace_back(ApplyStep{std::move(expression), slot});
  return OkStatus();
}

Status PlanParser::ParseFilter() {
  ASSIGN_OR_RETURN(const std::string_view text, TakeWord("FILTER"));
  ASSIGN_OR_RETURN(Expression expression, Expression::Parse(text, *this));
  plan_.steps.emplace_back(FilterStep{std::move(expression)});
  return OkStatus();
}

Status PlanParser::ParseGroup() {
  GroupStep group;
  std::vector<std::string> names;
  ASSIGN_OR_RETURN(const Words keys, TakeCounted("GROUPBY"));
  for (const std::string_view key : keys) {
    if (!key.starts_with('@')) {
      return BadStep("Bad arguments for GROUPBY: Unknown property `" + EscapeBytes(key) +
                     "`. Did you mean `@" + EscapeBytes(key) + "`?");
    }
    ASSIGN_OR_RETURN(const Slot slot, FindProperty(names.emplace_back(PropertyName(key))));
    group.keys.push_back(slot);
  }
  while (TakeIf("reduce")) {
    ASSIGN_OR_RETURN(const std::string_view name, TakeWord("REDUCE"));
    ASSIGN_OR_RETURN(const Words arguments, TakeCounted("REDUCE"));
    ASSIGN_OR_RETURN(const Reducer reducer, Reducer::Parse(name, arguments, *this));
    group.reducers.push_back(reducer);
    names.push_back(GeneratedAlias(name, arguments));
    if (TakeIf("as")) {
      ASSIGN_OR_RETURN(names.back(), TakeWord("AS"));
    }
  }
  last_group_ = plan_.steps.size();
  plan_.steps.emplace_back(std::move(group));
  is_sorted_ = false;
  plan_.columns.clear();
  column_numbers_.clear();
  for (const std::string& name : names) {
    if (column_numbers_.contains(name))
      return BadStep("Property `" + EscapeBytes(name) + "` specified more than once");
    Define(name);
  }
  return OkStatus();
}

Status PlanParser::ParseSort() {
  SortStep sort;
  ASSIGN_OR_RETURN(const Words keys, TakeCounted("SORTBY"));
  for (const std::string_view word : keys) {
    if (word.starts_with('@')) {
      ASSIGN_OR_RETURN(const Slot slot, FindProperty(PropertyName(word)));
      sort.keys.push_back({slot});
    } else if (!sort.keys.empty() && (protocol::Is(word, "asc") || protocol::Is(word, "desc"))) {
      sort.keys.back().is_descending = protocol::Is(word, "desc");
    } else {
      return BadStep(
          "SORTBY takes properties with @, each followed by an optional ASC or DESC, "
          "but has '" +
          EscapeBytes(word) + "'");
    }
  }
  std::uint64_t rows_max = 0;
  if (TakeIf("max")) {
    ASSIGN_OR_RETURN(rows_max, TakeNumber("MAX"));
  }
  // Clients send LIMIT and SORTBY in the order of their calls, and Redis sorts first. It refuses a
  // second SORTBY of the same rows, which stays in its place here.
  std::vector<Step>& steps = plan_.steps;
  const auto previous = std::find_if_not(steps.rbegin(), steps.rend(), [](const Step& step) {
    return std::holds_alternative<ApplyStep>(step);
  });
  const bool follows_limit = !std::exchange(is_sorted_, true) && previous != steps.rend() &&
                             std::holds_alternative<LimitStep>(*previous);
  const auto limit = steps.rend() - previous - 1;
  if (rows_max > 0) {
    // In Redis, MAX and the count of LIMIT are one setting, so the later one replaces the other.
    (follows_limit ? std::get<LimitStep>(*previous).count : sort.rows_max) = rows_max;
  }
  steps.emplace_back(std::move(sort));
  if (follows_limit) std::rotate(steps.begin() + limit, steps.begin() + limit + 1, steps.end());
  return OkStatus();
}

Status PlanParser::ParseLimit() {
  ASSIGN_OR_RETURN(const std::uint64_t offset, TakeNumber("LIMIT"));
  ASSIGN_OR_RETURN(const std::uint64_t count, TakeNumber("LIMIT"));
  // The limit replaces the MAX of the sort before it.
  const auto previous = std::find_if(plan_.steps.rbegin(), plan_.steps.rend(), ArrangesRows);
  auto* const sort = previous != plan_.steps.rend() ? std::get_if<SortStep>(&*previous) : nullptr;
  if (sort != nullptr && sort->rows_max != UINT64_MAX) sort->rows_max = offset + count;
  plan_.steps.emplace_back(LimitStep{offset, count});
  return OkStatus();
}

Result<std::string_view> PlanParser::TakeWord(std::string_view subject) {
  if (words_.empty())
    return BadStep("Bad arguments for " + std::string(subject) + ": an argument is missing");
  const std::string_view word = words_.front();
  words_ = words_.subspan(1);
  bytes_ += word.size() + 1;
  if (bytes_ > kBytesMax)
    return BadStep("the steps of an aggregation may have at most " + FormatBytes(kBytesMax));
  return word;
}

Result<std::uint64_t> PlanParser::TakeNumber(std::string_view subject) {
  ASSIGN_OR_RETURN(const std::string_view word, TakeWord(subject));
  const std::int64_t number = protocol::ParseInteger(word).value_or(-1);
  if (number >= 0) return static_cast<std::uint64_t>(number);
  return BadStep("Bad arguments for " + std::string(subject) +
                 ": expected an integer of at least 0, but found '" + EscapeBytes(word) + "'");
}

Result<PlanParser::Words> PlanParser::TakeCounted(std::string_view subject) {
  ASSIGN_OR_RETURN(const std::uint64_t count, TakeNumber(subject));
  const Words counted = words_;
  for (std::uint64_t i = 0; i < count; ++i) RETURN_IF_ERROR(TakeWord(subject));
  return counted.first(count);
}

bool PlanParser::TakeIf(std::string_view keyword) {
  if (words_.empty() || !protocol::Is(words_.front(), keyword)) return false;
  words_ = words_.subspan(1);
  bytes_ += keyword.size() + 1;
  return true;
}

Result<Slot> PlanParser::FindProperty(std::string_view name) {
  const auto found = column_numbers_.find(name);
  if (found != column_numbers_.end()) return plan_.columns[found->second].slot;
  if (last_group_) {
    return BadStep("Property `" + EscapeBytes(name) +
                   "` not loaded nor in pipeline: GROUPBY keeps only its keys and its reducers");
  }
  plan_.inputs.push_back({Define(name), std::string(name)});
  return plan_.inputs.back().slot;
}

Slot PlanParser::FindParameter(std::string_view name) {
  const auto [found, is_new] =
      parameter_numbers_.emplace(name, static_cast<Slot>(plan_.parameters.size()));
  if (is_new) plan_.parameters.emplace_back(name);
  return found->second;
}

Slot PlanParser::Define(std::string_view name) {
  const auto [found, is_new] = column_numbers_.emplace(name, plan_.columns.size());
  if (is_new) plan_.columns.push_back({std::string(name)});
  return plan_.columns[found->second].slot = NewSlot();
}

Slot PlanParser::NewSlot() {
  std::size_t& width =
      last_group_ ? std::get<GroupStep>(plan_.steps[*last_group_]).width : plan_.width;
  return static_cast<Slot>(width++);
}

Status PlanParser::AddHybridDefaults() {
  constexpr std::uint64_t kRows = 10;
  if (!last_group_ && !loads_all_ && std::ranges::none_of(plan_.inputs, &Input::is_loaded)) {
    for (const std::string_view name : {kKeyProperty, kScoreProperty})
      RETURN_IF_ERROR(FindProperty(name));
  }
  const auto limits_rows = [](const Step& step) {
    const auto* const sort = std::get_if<SortStep>(&step);
    return sort != nullptr ? sort->rows_max != UINT64_MAX : std::holds_alternative<LimitStep>(step);
  };
  if (std::ranges::none_of(std::span(plan_.steps).subspan(last_group_.value_or(0)), limits_rows))
    plan_.steps.emplace_back(LimitStep{0, kRows});
  return OkStatus();
}

Result<Plan> PlanParser::Finish(const Query& query) && {
  if (query.is_hybrid) RETURN_IF_ERROR(AddHybridDefaults());
  if (!last_group_) {
    // The distances and the score come first in each row of the result.
    std::vector<std::string> leading(query.distances.begin(), query.distances.end());
    if (query.adds_scores) leading.emplace_back(kScoreProperty);
    std::map<std::string_view, std::size_t> ranks;
    for (const std::string& name : leading) {
      RETURN_IF_ERROR(FindProperty(name));
      ranks.emplace(name, ranks.size());
    }
    std::ranges::stable_sort(plan_.columns, {}, [&](const Column& column) {
      const auto found = ranks.find(column.name);
      return found != ranks.end() ? found->second : ranks.size();
    });
  }
  for (Input& input : plan_.inputs) RETURN_IF_ERROR(Resolve(input, query));
  if (loads_all_ && !last_group_) {
    plan_.document = NewSlot();
    plan_.inputs.push_back({*plan_.document, "", true, Input::Kind::kDocument});
  }
  BoundSorts();
  return std::move(plan_);
}

Status PlanParser::Resolve(Input& input, const Query& query) const {
  const std::string& name = input.identifier;
  const auto distance = std::ranges::find(query.distances, name);
  if (distance != query.distances.end()) {
    input.kind = Input::Kind::kDistance;
    input.number = static_cast<std::size_t>(distance - query.distances.begin());
  } else if (name == kScoreProperty && (query.adds_scores || query.is_hybrid)) {
    input.kind = Input::Kind::kScore;
  } else if (name == kKeyProperty) {
    input.kind = Input::Kind::kKey;
  } else if (const auto field = query.schema.FindField(name)) {
    input.kind = Input::Kind::kField;
    input.number = *field;
  } else if (!input.is_loaded && (!loads_all_ || query.schema.is_on_json)) {
    return BadStep("Property `" + EscapeBytes(name) + "` not loaded nor in schema: add " +
                   (name == kScoreProperty ? "ADDSCORES" : "it to LOAD"));
  }
  return OkStatus();
}

// A sort need not keep the rows that a later LIMIT drops, if no step between them removes rows.
void PlanParser::BoundSorts() {
  std::uint64_t needed = UINT64_MAX;
  for (auto step = plan_.steps.rbegin(); step != plan_.steps.rend(); ++step) {
    if (auto* sort = std::get_if<SortStep>(&*step))
      sort->rows_max = std::min(sort->rows_max, needed);
    if (const auto* limit = std::get_if<LimitStep>(&*step)) {
      needed = limit->offset + std::min(limit->count, needed);
    } else if (!std::holds_alternative<ApplyStep>(*step)) {
      needed = UINT64_MAX;
    }
  }
}

}  // namespace beachdb::search::aggregate
