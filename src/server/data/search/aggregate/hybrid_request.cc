#include "search/aggregate/hybrid_request.h"

#include <algorithm>
#include <cmath>
#include <utility>

#include <fmt/format.h>

#include "base/strings.h"
#include "base/try.h"
#include "protocol/words.h"
#include "search/aggregate/loader.h"
#include "search/query/field_clauses.h"
#include "search/source.h"

namespace beachdb::search {
namespace {

Error UnknownHybridArgument(std::string_view word, std::string_view place) {
  return InvalidQuery(
      fmt::format("{} does not support the argument '{}'", place, EscapeBytes(word)));
}

bool StartsWithKeyword(Words rest, std::string_view keyword) { return TakeKeyword(rest, keyword); }

Result<double> TakeFiniteNumber(Words& rest, std::string_view option) {
  ASSIGN_OR_RETURN(const std::string_view text, TakeValue(rest, option));
  const std::optional<double> number = ParseFieldNumber(text);
  if (number && std::isfinite(*number)) return *number;
  return InvalidQuery(fmt::format("{} needs a finite number, not `{}`", option, EscapeBytes(text)));
}

// Takes the name of a field or a parameter, and returns it without its sign.
Result<std::string_view> TakeSignedName(Words& rest, char sign, std::string_view what) {
  ASSIGN_OR_RETURN(const std::string_view word, TakeValue(rest, "VSIM"));
  if (word.starts_with(sign)) return word.substr(1);
  return InvalidQuery(fmt::format("VSIM needs the name of {}, which starts with {}", what, sign));
}

// Takes YIELD_SCORE_AS with its name, and returns whether it was there.
Result<bool> TakeYield(Words& rest, Fusion::Score score, HybridRequest& request) {
  if (!TakeKeyword(rest, "yield_score_as")) return false;
  ASSIGN_OR_RETURN(const std::string_view name, TakeValue(rest, "YIELD_SCORE_AS"));
  if (std::ranges::count(request.fusion.yields, score) != 0)
    return InvalidQuery("SEARCH, VSIM and COMBINE may each have only one YIELD_SCORE_AS");
  if (name.size() > aggregate::PlanParser::kBytesMax)
    return InvalidQuery("the name after YIELD_SCORE_AS is too long");
  request.fusion.yields.push_back(score);
  request.score_names.emplace_back(name);
  return true;
}

Status TakeTextPart(Words& rest, HybridRequest& request) {
  TakeKeyword(rest, "2");  // The number of queries is optional.
  if (!TakeKeyword(rest, "search"))
    return InvalidQuery("FT.HYBRID needs SEARCH and a query after the index");
  ASSIGN_OR_RETURN(request.text, TakeValue(rest, "SEARCH"));
  while (!TakeKeyword(rest, "vsim")) {
    if (rest.empty())
      return InvalidQuery("FT.HYBRID needs VSIM, a field and a vector after SEARCH");
    const std::string_view word = rest.front();
    ASSIGN_OR_RETURN(const bool is_known, protocol::Is(word, "scorer")
                                              ? request.options.Take(rest)
                                              : TakeYield(rest, Fusion::Score::kText, request));
    if (!is_known) return UnknownHybridArgument(word, "SEARCH");
  }
  return OkStatus();
}

// Takes an option that tunes a graph index, with its value. The cells have no counterpart.
Status SkipTuning(Words& rest, std::string_view place) {
  for (const std::string_view name : {"epsilon", "shard_k_ratio", "policy", "batch_size"}) {
    if (!TakeKeyword(rest, name)) continue;
    RETURN_IF_ERROR(TakeValue(rest, place));
    return OkStatus();
  }
  return UnknownHybridArgument(rest.front(), place);
}

// Takes the counted options of KNN or RANGE.
Status TakeVectorMethod(Words& rest, HybridRequest& request) {
  const bool is_range = TakeKeyword(rest, "range");
  if (!is_range && !TakeKeyword(rest, "knn")) return OkStatus();
  const std::string_view method = is_range ? "RANGE" : "KNN";
  ASSIGN_OR_RETURN(Words list, TakeList(rest, method));
  request.neighbours = 0;
  while (!list.empty()) {
    if (is_range && TakeKeyword(list, "radius")) {
      ASSIGN_OR_RETURN(request.radius, TakeFiniteNumber(list, "RADIUS"));
    } else if (!is_range && TakeKeyword(list, "k")) {
      ASSIGN_OR_RETURN(request.neighbours, TakeCount(list, "K"));
    } else if (TakeKeyword(list, "ef_runtime")) {
      ASSIGN_OR_RETURN(request.effort, TakeCount(list, "EF_RUNTIME"));
    } else {
      ASSIGN_OR_RETURN(const bool is_yield, TakeYield(list, Fusion::Score::kVector, request));
      if (!is_yield) RETURN_IF_ERROR(SkipTuning(list, method));
    }
  }
  if (request.neighbours > 0 || request.radius.value_or(-1) >= 0) return OkStatus();
  return InvalidQuery(is_range ? "RANGE needs a RADIUS of at least 0"
                               : "KNN needs a K of at least 1");
}

// Takes a query, or a count and then a query with its options.
Status TakeVectorFilter(Words& rest, HybridRequest& request) {
  if (rest.empty() || !protocol::ParseInteger(rest.front())) {
    ASSIGN_OR_RETURN(request.vector_filter, TakeValue(rest, "FILTER"));
    return OkStatus();
  }
  ASSIGN_OR_RETURN(Words list, TakeList(rest, "FILTER"));
  ASSIGN_OR_RETURN(request.vector_filter, TakeValue(list, "FILTER"));
  while (!list.empty()) RETURN_IF_ERROR(SkipTuning(list, "FILTER"));
  return OkStatus();
}

Status TakeVectorPart(Words& rest, HybridRequest& request) {
  ASSIGN_OR_RETURN(request.vector_field, TakeSignedName(rest, '@', "a field"));
  ASSIGN_OR_RETURN(request.vector_parameter, TakeSignedName(rest, '$', "a vector in PARAMS"));
  RETURN_IF_ERROR(TakeVectorMethod(rest, request));
  if (TakeKeyword(rest, "filter")) RETURN_IF_ERROR(TakeVectorFilter(rest, request));
  RETURN_IF_ERROR(TakeYield(rest, Fusion::Score::kVector, request));
  return OkStatus();
}

Status TakeCombineOption(Words& list, HybridRequest& request) {
  Fusion::Options& fusion = request.fusion;
  const bool is_linear = fusion.method == Fusion::Options::Method::kLinear;
  if (TakeKeyword(list, "window")) {
    ASSIGN_OR_RETURN(fusion.window, TakeCount(list, "WINDOW"));
    if (fusion.window == 0 || fusion.window > HybridRequest::kWindowMax)
      return InvalidQuery(fmt::format("WINDOW must be 1 to {}", HybridRequest::kWindowMax));
  } else if (!is_linear && TakeKeyword(list, "constant")) {
    ASSIGN_OR_RETURN(fusion.rank_constant, TakeFiniteNumber(list, "CONSTANT"));
    if (fusion.rank_constant < 0) return InvalidQuery("CONSTANT must not be negative");
  } else if (is_linear && TakeKeyword(list, "alpha")) {
    ASSIGN_OR_RETURN(fusion.text_weight, TakeFiniteNumber(list, "ALPHA"));
  } else if (is_linear && TakeKeyword(list, "beta")) {
    ASSIGN_OR_RETURN(fusion.vector_weight, TakeFiniteNumber(list, "BETA"));
  } else {
    ASSIGN_OR_RETURN(const bool is_yield, TakeYield(list, Fusion::Score::kCombined, request));
    if (!is_yield) return UnknownHybridArgument(list.front(), is_linear ? "LINEAR" : "RRF");
  }
  return OkStatus();
}

Status TakeCombine(Words& rest, HybridRequest& request) {
  if (TakeKeyword(rest, "linear")) {
    request.fusion.method = Fusion::Options::Method::kLinear;
  } else if (!TakeKeyword(rest, "rrf")) {
    return InvalidQuery("COMBINE needs the method RRF or LINEAR");
  }
  // redis-py omits the count if there are no options.
  if (!rest.empty() && protocol::ParseInteger(rest.front())) {
    ASSIGN_OR_RETURN(Words list, TakeList(rest, "COMBINE"));
    while (!list.empty()) RETURN_IF_ERROR(TakeCombineOption(list, request));
  }
  RETURN_IF_ERROR(TakeYield(rest, Fusion::Score::kCombined, request));
  return OkStatus();
}

// Returns the error for a word after VSIM that is neither a step nor an option of the command.
Error MisplacedHybridArgument(std::string_view word) {
  if (protocol::Is(word, "dialect"))
    return InvalidQuery(
        "FT.HYBRID does not support DIALECT: omit it, as its queries use dialect 2");
  constexpr std::pair<std::string_view, std::string_view> kCountedOptions[] = {
      {"WINDOW", "RRF or LINEAR"}, {"CONSTANT", "RRF"}, {"ALPHA", "LINEAR"},
      {"BETA", "LINEAR"},          {"K", "KNN"},        {"EF_RUNTIME", "KNN"},
      {"RADIUS", "RANGE"},         {"EPSILON", "RANGE"}};
  for (const auto& [option, owner] : kCountedOptions) {
    if (!protocol::Is(word, protocol::Lower(option))) continue;
    return InvalidQuery(
        fmt::format("{0} is an option of {1}: the count after {1} must include {0} and its value",
                    option, owner));
  }
  return UnknownHybridArgument(word, "FT.HYBRID");
}

Status TakeHybridStepOrOption(Words& rest, HybridRequest& request) {
  if (TakeKeyword(rest, "nosort")) return OkStatus();  // It allows any order.
  const bool is_option = StartsWithKeyword(rest, "params") || StartsWithKeyword(rest, "timeout");
  ASSIGN_OR_RETURN(const bool is_known,
                   is_option ? request.options.Take(rest) : request.steps.TakeStep(rest));
  return is_known ? OkStatus() : MisplacedHybridArgument(rest.front());
}

Status RefuseDistances(const Query& query, std::string_view place) {
  if (query.distance_names.empty()) return OkStatus();
  return InvalidQuery(
      fmt::format("the query of {} cannot have KNN or yield a distance: use VSIM for that", place));
}

}  // namespace

Result<HybridRequest> HybridRequest::Parse(Words rest) {
  HybridRequest request;
  request.options.dialect = 2;
  RETURN_IF_ERROR(TakeTextPart(rest, request));
  RETURN_IF_ERROR(TakeVectorPart(rest, request));
  for (bool has_method = false; !rest.empty();) {
    if (!has_method && TakeKeyword(rest, "combine")) {
      has_method = true;
      RETURN_IF_ERROR(TakeCombine(rest, request));
    } else {
      RETURN_IF_ERROR(TakeHybridStepOrOption(rest, request));
    }
  }
  return request;
}

Result<HybridRequest::VectorQuery> HybridRequest::Resolve(const Schema& schema,
                                                          const Query& text_query) const {
  RETURN_IF_ERROR(RefuseDistances(text_query, "SEARCH"));
  for (const std::string& name : score_names) {
    if (!schema.FindField(name) && std::ranges::count(score_names, name) == 1) continue;
    return InvalidQuery(fmt::format("Property `{}` already exists: give the score another name",
                                    EscapeBytes(name)));
  }
  const std::optional<FieldNumber> field = schema.FindField(vector_field);
  if (!field)
    return InvalidQuery(fmt::format("Unknown field `{}` in VSIM", EscapeBytes(vector_field)));
  RETURN_IF_ERROR(RequireFieldType(schema.fields[*field], FieldType::kVector));
  ASSIGN_OR_RETURN(const std::string_view blob,
                   aggregate::FindParameter(options, vector_parameter));
  ASSIGN_OR_RETURN(Query query, Query::Parse(vector_filter, schema, options));
  RETURN_IF_ERROR(RefuseDistances(query, "FILTER"));
  query.distance_names = {"distance"};
  const Similarity to = {*field, blob, 0, effort};
  if (radius) {
    query.Require({clause::VectorRange{to, *radius}});
  } else {
    query.nearest = {to, std::min(neighbours, fusion.window)};
  }
  return VectorQuery{std::move(query), schema.fields[*field].vector.metric};
}

}  // namespace beachdb::search
