#include "commands/query/search.h"

#include <algorithm>
#include <cstddef>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "base/strings.h"
#include "base/try.h"
#include "commands/search/open_index.h"
#include "search/query/document.h"
#include "search/query/field_clauses.h"
#include "search/query/highlighter.h"
#include "search/query/ranking.h"
#include "service/errors.h"

namespace beachdb::service {
namespace {

constexpr std::uint64_t kSearchResultsMax = 1'000'000;
constexpr std::size_t kReturnedValuesMax = 1024, kReturnBytesMax = 64u << 10, kFiltersMax = 64;

// One value in the reply for each document.
struct ReturnedValue {
  std::string name;
  search::Selector selector = {};
  // If this position in Query::distance_names is set, the selector is unused.
  std::optional<std::size_t> distance = {};
  bool is_key = false;  // If true, the value is the document's key.
};

// Says which matches FT.SEARCH returns, and which of their values.
struct SearchOutput {
  search::Ranking::Order order;
  std::uint64_t offset = 0;
  bool shows_sort_keys = false;
  bool shows_content = true;
  std::vector<ReturnedValue> values;
  bool shows_whole_document = true;  // after the values
  search::MarkupOptions markup;
};

struct OpenedSearch {
  OpenedQuery query;
  SearchOutput output;
};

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
  if (protocol::Is(word, "withcursor"))
    return InvalidArgument("FT.SEARCH does not support WITHCURSOR: use FT.AGGREGATE, or LIMIT");
  for (const std::string_view name :
       {"EXPLAINSCORE", "EXPANDER", "PAYLOAD", "WITHPAYLOADS", "FORMAT"}) {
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
  ASSIGN_OR_RETURN(const bool is_markup, output.markup.Take(rest));
  if (is_markup) return OkStatus();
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
    value.is_key = source == "__key" && !value.selector.field;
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
  // A hash already shows the field under this name, unless the name is an alias.
  if (!schema.is_on_json && schema.fields[*output.order.key->field].identifier == *sort_by)
    return OkStatus();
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
  RETURN_IF_ERROR(output.markup.Check(schema));
  if (schema.is_on_json && !output.markup.empty() && output.shows_content && !arguments.returned)
    return InvalidArgument(
        "HIGHLIGHT and SUMMARIZE need RETURN with the fields of a JSON document");
  return arguments.returned ? ResolveReturn(opened, *arguments.returned, output)
                            : ResolveDefaultReturn(opened, arguments.sort_by, output);
}

// Parses the options of FT.SEARCH, and opens its query. Returns nullopt under the same condition as
// OpenQuery.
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
  if (const Status resolved = ResolveSearch(arguments, *opened); !resolved.ok()) {
    RETURN_IF_ERROR(AwaitUnbuiltField(call, resolved.error()));
    return std::optional<OpenedSearch>();
  }
  return std::optional(OpenedSearch{std::move(*opened), std::move(output)});
}

// In RESP2 the reply is one flat array. In the other protocols it is a map with a map for each hit.
class SearchTask final : public QueryTask {
 public:
  SearchTask(Call& call, OpenedSearch opened)
      : QueryTask(call, std::move(opened.query)),
        output_(std::move(opened.output)),
        has_maps_(call.reply.dialect() != protocol::Dialect::kResp2),
        ranking_(context(), query(), output_.order),
        highlighter_(context(), query(), output_.markup),
        loading_(context().AddPhase("Loader")),
        next_hit_(output_.offset) {}

 private:
  Result<bool> Continue(Call& call) override {
    if (!is_ranked_) {
      ASSIGN_OR_RETURN(is_ranked_, ranking_.Run());
      if (!is_ranked_) return false;
      BeginReply(call.reply);
    }
    for (; next_hit_ < ranking_.hits().size(); ++next_hit_) {
      if (context().ShouldYield()) return false;
      ASSIGN_OR_RETURN(const bool is_complete, ReplyHit(call.reply, ranking_.hits()[next_hit_]));
      if (!is_complete) return false;
    }
    if (has_maps_) {
      call.reply.Word("total_results").Integer(static_cast<std::int64_t>(ranking_.total()));
      call.reply.Word("warning").Array(0);
    }
    return true;
  }

  std::size_t parts_of_hit() const {
    return 1 + (output_.order.shows_scores ? 1 : 0) + (output_.shows_sort_keys ? 1 : 0) +
           (output_.shows_content ? 1 : 0);
  }

  void BeginReply(protocol::Reply& reply) {
    const std::size_t hits = std::max(ranking_.hits().size(), next_hit_) - next_hit_;
    if (has_maps_) {
      reply.Map(5).Word("attributes").Array(0).Word("format").Word("STRING");
      reply.Word("results").Array(hits);
    } else {
      reply.Array(1 + hits * parts_of_hit()).Integer(static_cast<std::int64_t>(ranking_.total()));
    }
  }

  protocol::Reply& Label(protocol::Reply& reply, std::string_view name) const {
    return has_maps_ ? reply.Word(name) : reply;
  }

  // Writes one hit. It is resumable, because each value of RETURN may read a large document.
  Result<bool> ReplyHit(protocol::Reply& reply, const search::Hit& hit) {
    search::Document& document = context().Read(hit.match.id, loading_);
    if (next_value_ == 0) RETURN_IF_ERROR(BeginHit(reply, hit, document));
    if (output_.shows_content) {
      while (next_value_ < output_.values.size()) {
        RETURN_IF_ERROR(ReplyValue(reply, output_.values[next_value_++], hit, document));
        if (next_value_ < output_.values.size() && context().ShouldYield()) return false;
      }
      if (output_.shows_whole_document) RETURN_IF_ERROR(ReplyDocument(reply, document));
      EncloseMapSince(reply, content_mark_, content_count_);
    }
    if (has_maps_) reply.Word("values").Array(0);
    next_value_ = 0;
    return true;
  }

  Status BeginHit(protocol::Reply& reply, const search::Hit& hit, search::Document& document) {
    ASSIGN_OR_RETURN(const search::Row row, document.row());
    if (has_maps_) reply.Map(parts_of_hit() + 1);
    Label(reply, "id").Bytes(row.key());
    if (output_.order.shows_scores) Label(reply, "score").Double(fmt::to_string(hit.match.score));
    if (output_.shows_sort_keys) ReplySortKey(Label(reply, "sortkey"), hit.sort_value);
    if (output_.shows_content) Label(reply, "extra_attributes");
    content_mark_ = reply.mark();
    content_count_ = 0;
    return OkStatus();
  }

  static void ReplySortKey(protocol::Reply& reply, const search::Scalar& value) {
    if (const auto* const number = std::get_if<double>(&value)) {
      reply.Bytes(fmt::format("#{:.17g}", *number));
    } else if (const auto* const text = std::get_if<std::string>(&value)) {
      reply.Bytes("$" + *text);
    } else {
      reply.Null();
    }
  }

  Status ReplyValue(protocol::Reply& reply, const ReturnedValue& value, const search::Hit& hit,
                    search::Document& document) {
    RETURN_IF_ERROR(context().Spend(kEntryWork));
    if (value.distance) {
      const std::optional<double> distance = hit.match.distances[*value.distance];
      if (!distance) return OkStatus();
      reply.Bytes(value.name).Bytes(fmt::format("{:.12g}", *distance));
    } else if (value.is_key) {
      ASSIGN_OR_RETURN(const search::Row row, document.row());
      reply.Bytes(value.name).Bytes(row.key());
    } else {
      ASSIGN_OR_RETURN(const std::optional<search::Loaded> loaded, document.Load(value.selector));
      if (!loaded) return OkStatus();
      reply.Bytes(value.name);
      RETURN_IF_ERROR(ReplyLoaded(reply, value.selector, *loaded));
    }
    ++content_count_;
    return OkStatus();
  }

  Status ReplyLoaded(protocol::Reply& reply, const search::Selector& selector,
                     const search::Loaded& loaded) {
    if (loaded.kind == search::Loaded::Kind::kNull) {
      reply.Null();
      return OkStatus();
    }
    if (loaded.is_json) return ReplyText(reply, std::nullopt, loaded.text);
    return ReplyText(reply,
                     selector.field ? selector.field : highlighter_.FieldOf(selector.identifier),
                     loaded.text);
  }

  // Writes a text with the markup of its field, if it has one.
  Status ReplyText(protocol::Reply& reply, std::optional<search::FieldNumber> field,
                   std::string_view text) {
    std::optional<std::string> marked;
    if (field) {
      ASSIGN_OR_RETURN(marked, highlighter_.Apply(*field, text));
    }
    reply.Bytes(marked ? *marked : text);
    return OkStatus();
  }

  Status ReplyDocument(protocol::Reply& reply, search::Document& document) {
    return document.LoadAll([&](std::string_view name, std::string_view value) -> Status {
      RETURN_IF_ERROR(ReplyText(reply.Bytes(name), highlighter_.FieldOf(name), value));
      ++content_count_;
      // The evaluator replaces this error with one that names the limit.
      return reply.overflowed() ? InvalidArgument("the reply is too large") : OkStatus();
    });
  }

  const SearchOutput output_;
  const bool has_maps_;
  search::Ranking ranking_;
  search::Highlighter highlighter_;
  search::Account& loading_;
  bool is_ranked_ = false;
  std::size_t next_hit_;
  std::size_t next_value_ = 0;
  std::size_t content_mark_ = 0;
  std::size_t content_count_ = 0;
};

// Replies with the parsed query, followed by one line for each clause and phase that reads records.
class ExplainTask final : public QueryTask {
 public:
  ExplainTask(Call& call, OpenedSearch opened, ExplainAs format)
      : QueryTask(call, std::move(opened.query)),
        format_(format),
        ranking_(context(), query(), opened.output.order) {}

 private:
  Result<bool> Continue(Call& call) override {
    ASSIGN_OR_RETURN(const bool is_planned, ranking_.Plan());
    if (!is_planned) return false;
    std::string text = query().Describe(context().schema()) + "Plan:\n";
    for (const auto* const accounts : {&context().clauses(), &context().phases()}) {
      for (const search::Account& account : *accounts) {
        if (!account.method.empty()) text += fmt::format("  {} {}\n", account.type, account.method);
      }
    }
    if (format_ == ExplainAs::kText) {
      call.reply.Bytes(text);
      return true;
    }
    call.reply.Array(static_cast<std::size_t>(std::ranges::count(text, '\n')));
    for (std::string_view rest = text; !rest.empty(); rest.remove_prefix(rest.find('\n') + 1))
      call.reply.Bytes(rest.substr(0, rest.find('\n')));
    return true;
  }

  const ExplainAs format_;
  search::Ranking ranking_;
};

}  // namespace

Status RunSearch(Call& call, const QueryRequest& request) {
  ASSIGN_OR_RETURN(std::optional<OpenedSearch> opened, OpenSearch(call, request));
  if (!opened) return OkStatus();
  return call.RunInSlices(std::make_unique<SearchTask>(call, std::move(*opened)));
}

Status RunExplain(Call& call, ExplainAs format) {
  ASSIGN_OR_RETURN(std::optional<OpenedSearch> opened, OpenSearch(call, QueryRequest::Of(call)));
  if (!opened) return OkStatus();
  opened->query.is_explained = true;
  return call.RunInSlices(std::make_unique<ExplainTask>(call, std::move(*opened), format));
}

}  // namespace beachdb::service
