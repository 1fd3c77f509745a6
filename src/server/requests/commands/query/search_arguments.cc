#include "commands/query/search_arguments.h"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "base/strings.h"
#include "base/try.h"
#include "search/query/field_clauses.h"
#include "service/errors.h"

namespace beachdb::service {
namespace {

constexpr std::uint64_t kSearchResultsMax = 1'000'000;
constexpr std::size_t kReturnedValuesMax = 1024, kReturnBytesMax = 64u << 10, kFiltersMax = 64;

// The options before their names have been resolved in the schema.
struct SearchArguments {
  search::QueryOptions shared;
  SearchOutput output;
  std::uint64_t count = 10;
  std::optional<search::Words> returned;
  std::optional<std::string_view> sort_by;
  bool is_descending = false;
  // Each starts with the keyword FILTER or GEOFILTER.
  std::vector<search::Words> filters;
};

Error UnknownSearchOption(std::string_view word) {
  for (const std::string_view name : {"HIGHLIGHT", "SUMMARIZE", "EXPLAINSCORE", "EXPANDER",
                                      "PAYLOAD", "WITHPAYLOADS", "FORMAT"}) {
    if (protocol::Is(word, protocol::Lower(name)))
      return InvalidArgument(fmt::format("{} is not supported: omit this option", name));
  }
  return InvalidArgument(fmt::format("Unknown argument `{}`", EscapeBytes(word)));
}

Status TakeSearchFilter(search::Words& rest, SearchArguments& arguments) {
  if (arguments.filters.size() == kFiltersMax)
    return InvalidArgument(fmt::format("a query may have at most {} filters", kFiltersMax));
  const std::size_t count =
      std::min<std::size_t>(protocol::Is(rest[0], "filter") ? 4 : 6, rest.size());
  arguments.filters.push_back(std::exchange(rest, rest.subspan(count)).first(count));
  return OkStatus();
}

Status TakeSearchOption(search::Words& rest, SearchArguments& arguments) {
  using search::TakeKeyword;
  SearchOutput& output = arguments.output;
  if (TakeKeyword(rest, "limit")) {
    ASSIGN_OR_RETURN(output.offset, search::TakeCount(rest, "LIMIT"));
    ASSIGN_OR_RETURN(arguments.count, search::TakeCount(rest, "LIMIT"));
  } else if (TakeKeyword(rest, "return")) {
    ASSIGN_OR_RETURN(arguments.returned, search::TakeList(rest, "RETURN"));
  } else if (TakeKeyword(rest, "sortby")) {
    ASSIGN_OR_RETURN(arguments.sort_by, search::TakeValue(rest, "SORTBY"));
    arguments.is_descending = !TakeKeyword(rest, "asc") && TakeKeyword(rest, "desc");
  } else if (TakeKeyword(rest, "nocontent")) {
    output.shows_content = false;
  } else if (TakeKeyword(rest, "withscores")) {
    output.order.shows_scores = true;
  } else if (TakeKeyword(rest, "withsortkeys")) {
    output.shows_sort_keys = true;
  } else if (protocol::Is(rest[0], "filter") || protocol::Is(rest[0], "geofilter")) {
    return TakeSearchFilter(rest, arguments);
  } else if (!TakeKeyword(rest, "withcount") && !TakeKeyword(rest, "withoutcount")) {
    return UnknownSearchOption(rest[0]);  // The total is always exact.
  }
  return OkStatus();
}

Status AddReturnedValue(const OpenedQuery& opened, std::string_view source, std::string_view name,
                        SearchOutput& output) {
  if (std::ranges::find(output.values, name, &ReturnedValue::name) != output.values.end())
    return OkStatus();
  if (source.starts_with('@')) source.remove_prefix(1);
  ReturnedValue& value = output.values.emplace_back(ReturnedValue{std::string(name)});
  const std::vector<std::string>& distances = opened.query.distance_names;
  if (const auto found = std::ranges::find(distances, source); found != distances.end()) {
    value.distance = static_cast<std::size_t>(found - distances.begin());
  } else {
    ASSIGN_OR_RETURN(value.selector, search::Selector::Of(opened.index.schema, source));
  }
  return OkStatus();
}

Status ResolveReturn(const OpenedQuery& opened, search::Words rest, SearchOutput& output) {
  output.shows_whole_document = false;
  output.shows_content = output.shows_content && !rest.empty();
  for (std::size_t count = 1, bytes = 0; !rest.empty(); ++count) {
    ASSIGN_OR_RETURN(const std::string_view source, search::TakeValue(rest, "RETURN"));
    std::string_view name = source.substr(source.starts_with('@') ? 1 : 0);
    if (search::TakeKeyword(rest, "as")) {
      ASSIGN_OR_RETURN(name, search::TakeValue(rest, "AS in RETURN"));
    }
    bytes += source.size() + name.size();
    if (count > kReturnedValuesMax || bytes > 2 * kReturnBytesMax) {
      return InvalidArgument(fmt::format("RETURN may name at most {} values, in {}",
                                         kReturnedValuesMax, FormatBytes(kReturnBytesMax)));
    }
    RETURN_IF_ERROR(AddReturnedValue(opened, source, name, output));
  }
  return OkStatus();
}

// Without RETURN, Redis shows the distances and the sorted field before the whole document.
Status ResolveDefaultReturn(const OpenedQuery& opened, std::optional<std::string_view> sort_by,
                            SearchOutput& output) {
  for (std::size_t i = 0; i < opened.query.distance_names.size(); ++i)
    output.values.push_back({opened.query.distance_names[i], {}, i});
  if (!sort_by || !output.order.key->field) return OkStatus();
  const search::Schema& schema = opened.index.schema;
  if (!schema.is_on_json) return OkStatus();
  return AddReturnedValue(opened, *sort_by, *sort_by, output);
}

Status ResolveSearch(SearchArguments& arguments, OpenedQuery& opened) {
  const search::Schema& schema = opened.index.schema;
  SearchOutput& output = arguments.output;
  for (search::Words filter : arguments.filters) {
    const bool is_numeric = search::TakeKeyword(filter, "filter");
    if (!is_numeric) filter = filter.subspan(1);
    ASSIGN_OR_RETURN(search::Clause clause, is_numeric ? search::TakeNumericFilter(filter, schema)
                                                       : search::TakeGeoFilter(filter, schema));
    opened.query.Require(std::move(clause));
  }
  if (arguments.sort_by) {
    if (arguments.sort_by->starts_with('@')) arguments.sort_by->remove_prefix(1);
    ASSIGN_OR_RETURN(output.order.key, search::SortKey::Of(schema, opened.query, *arguments.sort_by,
                                                           arguments.is_descending));
  }
  return arguments.returned ? ResolveReturn(opened, *arguments.returned, output)
                            : ResolveDefaultReturn(opened, arguments.sort_by, output);
}

}  // namespace

Result<std::optional<OpenedSearch>> OpenSearch(Call& call, const QueryRequest& request) {
  SearchArguments arguments;
  for (search::Words rest = request.options; !rest.empty();) {
    ASSIGN_OR_RETURN(const bool is_shared, arguments.shared.Take(rest));
    if (!is_shared) RETURN_IF_ERROR(TakeSearchOption(rest, arguments));
  }
  SearchOutput& output = arguments.output;
  if (output.offset + arguments.count > kSearchResultsMax) {
    return InvalidArgument(
        fmt::format("LIMIT exceeds maximum of {}: narrow the query", kSearchResultsMax));
  }
  output.order.count = arguments.count == 0 ? 0 : output.offset + arguments.count;
  ASSIGN_OR_RETURN(std::optional<OpenedQuery> opened, OpenQuery(call, request, arguments.shared));
  if (!opened) return std::optional<OpenedSearch>();
  RETURN_IF_ERROR(ResolveSearch(arguments, *opened));
  return std::optional(OpenedSearch{std::move(*opened), std::move(output)});
}

}  // namespace beachdb::service
