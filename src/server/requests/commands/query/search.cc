#include "commands/query/search.h"

#include <algorithm>
#include <memory>
#include <utility>

#include <fmt/format.h>

#include "base/try.h"
#include "commands/query/search_arguments.h"
#include "service/errors.h"

namespace beachdb::service {
namespace {

// In RESP2 the reply is one flat array. In the other protocols it is a map with a map for each hit.
class SearchTask final : public QueryTask {
 public:
  SearchTask(Call& call, OpenedSearch opened)
      : QueryTask(call, std::move(opened.query)),
        output_(std::move(opened.output)),
        has_maps_(call.reply.dialect() != protocol::Dialect::kResp2),
        ranking_(context(), query(), output_.order),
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
    } else {
      ASSIGN_OR_RETURN(const std::optional<search::Loaded> loaded, document.Load(value.selector));
      if (!loaded) return OkStatus();
      reply.Bytes(value.name);
      loaded->kind == search::Loaded::Kind::kNull ? reply.Null() : reply.Bytes(loaded->text);
    }
    ++content_count_;
    return OkStatus();
  }

  Status ReplyDocument(protocol::Reply& reply, search::Document& document) {
    return document.LoadAll([&](std::string_view name, std::string_view value) -> Status {
      reply.Bytes(name).Bytes(value);
      ++content_count_;
      // The evaluator replaces this error with one that names the limit.
      return reply.overflowed() ? InvalidArgument("the reply is too large") : OkStatus();
    });
  }

  const SearchOutput output_;
  const bool has_maps_;
  search::Ranking ranking_;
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
