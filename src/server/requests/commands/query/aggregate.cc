#include "commands/query/aggregate.h"

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/strings.h"
#include "base/try.h"
#include "search/aggregate/loader.h"
#include "search/aggregate/pipeline.h"
#include "search/aggregate/plan.h"
#include "search/query/matches.h"
#include "search/source.h"
#include "service/errors.h"

namespace beachdb::service {
namespace {

namespace aggregate = search::aggregate;

struct AggregateOptions {
  search::QueryOptions query;
  aggregate::PlanParser steps;
  bool adds_scores = false;
  bool has_cursor = false;
};

// The reply has all rows, so the size and the lifetime of the cursor have no effect.
Status SkipCursorOptions(search::Words& rest) {
  while (search::TakeKeyword(rest, "count") || search::TakeKeyword(rest, "maxidle")) {
    ASSIGN_OR_RETURN(const std::string_view number, search::TakeValue(rest, "WITHCURSOR"));
    // redis-py sends MAXIDLE with a fraction.
    if (search::ParseFieldNumber(number).value_or(-1) < 0)
      return InvalidArgument("COUNT and MAXIDLE of WITHCURSOR take a number of at least 0");
  }
  return OkStatus();
}

Status ParseAggregateOptions(search::Words rest, AggregateOptions& options) {
  search::Words scorer;
  while (!rest.empty()) {
    if (rest.size() >= 2 && protocol::Is(rest[0], "scorer")) {
      scorer = rest.first(2);
      rest = rest.subspan(2);
    } else if (search::TakeKeyword(rest, "addscores")) {
      options.adds_scores = true;
    } else if (search::TakeKeyword(rest, "withcursor")) {
      options.has_cursor = true;
      RETURN_IF_ERROR(SkipCursorOptions(rest));
    } else {
      ASSIGN_OR_RETURN(const bool is_step, options.steps.TakeStep(rest));
      if (is_step) continue;
      ASSIGN_OR_RETURN(const bool is_option, options.query.Take(rest));
      if (!is_option)
        return InvalidArgument("FT.AGGREGATE does not support the argument '" +
                               EscapeBytes(rest[0]) + "'");
    }
  }
  // redis-py names TFIDF in every aggregation, but a scorer matters only if scores are shown.
  if (options.adds_scores && !scorer.empty()) RETURN_IF_ERROR(options.query.Take(scorer));
  return OkStatus();
}

// Everything that an aggregation needs besides its query.
struct Aggregation {
  aggregate::Plan plan;
  std::vector<search::Selector> selectors = {};
  std::vector<std::string_view> parameters = {};
  std::size_t plan_bytes = 0;
  search::Matches::Scores scores = search::Matches::Scores::kOmit;
  bool has_cursor = false;
};

Result<Aggregation> PrepareAggregation(AggregateOptions options, const OpenedQuery& opened) {
  const std::size_t plan_bytes = options.steps.bytes() * aggregate::PlanParser::kCostPerByte;
  const search::Schema& schema = opened.index.schema;
  ASSIGN_OR_RETURN(
      aggregate::Plan plan,
      std::move(options.steps).Finish({schema, opened.query.distance_names, options.adds_scores}));
  Aggregation aggregation = {
      .plan = std::move(plan), .plan_bytes = plan_bytes, .has_cursor = options.has_cursor};
  if (options.adds_scores) aggregation.scores = search::Matches::Scores::kCompute;
  ASSIGN_OR_RETURN(aggregation.selectors, aggregate::SelectInputs(aggregation.plan, schema));
  for (const std::string& name : aggregation.plan.parameters) {
    const auto found = options.query.parameters.find(name);
    if (found == options.query.parameters.end())
      return InvalidArgument("No such parameter `" + EscapeBytes(name) + "`: add it to PARAMS");
    aggregation.parameters.push_back(found->second);
  }
  return aggregation;
}

void ReplyAggregateValue(protocol::Reply& reply, const aggregate::Value& value) {
  using Kind = aggregate::Value::Kind;
  if (value.kind() == Kind::kList) reply.Array(value.elements().size());
  for (const aggregate::Value& element : value.elements()) {
    if (reply.overflowed()) return;
    if (element.kind() == Kind::kText) {
      reply.Bytes(element.text());
    } else if (element.kind() == Kind::kNumber) {
      reply.Bytes(aggregate::FormatNumber(element.number()));
    } else {
      reply.Null();
    }
  }
}

// Writes each row as soon as it leaves the pipeline, and inserts the head of the reply last.
class AggregateTask final : public QueryTask {
 public:
  AggregateTask(Call& call, OpenedQuery opened, Aggregation aggregation)
      : QueryTask(call, std::move(opened)),
        job_(std::move(aggregation)),
        meter_(context()),
        matches_(context(), query(), job_.scores),
        loader_(context(), job_.plan, std::move(job_.selectors), meter_) {}

 private:
  Result<bool> Continue(Call& call) override {
    reply_ = &call.reply;
    if (!pipeline_) RETURN_IF_ERROR(Begin(call));
    while (!has_all_matches_) {
      ASSIGN_OR_RETURN(const bool has_advanced, Advance());
      if (!has_advanced || context().ShouldYield()) return false;
    }
    ASSIGN_OR_RETURN(const bool is_done, pipeline_->Finish());
    if (is_done) CompleteReply();
    return is_done;
  }

  Status Begin(Call& call) {
    RETURN_IF_ERROR(context().Hold(job_.plan_bytes));
    aggregate::Values parameters;
    for (const std::string_view text : job_.parameters) {
      RETURN_IF_ERROR(context().Spend(text.size()));
      ASSIGN_OR_RETURN(parameters.emplace_back(), aggregate::Value::Text(meter_, text));
    }
    if (job_.plan.document)
      for (const aggregate::Column& column : job_.plan.columns) column_names_.insert(column.name);
    pipeline_.emplace(job_.plan, std::move(parameters), meter_, call.records().random().Next(),
                      [this](const aggregate::Values& row) { return ReplyRow(row); });
    mark_ = reply_->mark();
    return OkStatus();
  }

  // Pushes the next match, or finds that there is none. Returns false if the slice is over.
  Result<bool> Advance() {
    if (!is_loading_) {
      ASSIGN_OR_RETURN(const search::Matches::Step step, matches_.Next());
      has_all_matches_ = step == search::Matches::Step::kEnd;
      if (step != search::Matches::Step::kMatch) return has_all_matches_;
    }
    ASSIGN_OR_RETURN(std::optional<aggregate::Values> row, loader_.Load(matches_.match()));
    is_loading_ = !row;
    if (is_loading_) return false;
    RETURN_IF_ERROR(pipeline_->Push(std::move(*row)));
    has_all_matches_ = pipeline_->is_satisfied();
    return true;
  }

  bool replies_with_maps() const { return reply_->dialect() != protocol::Dialect::kResp2; }

  Status ReplyRow(const aggregate::Values& row) {
    protocol::Reply& reply = *reply_;
    if (replies_with_maps()) reply.Map(2).Word("extra_attributes");
    const std::size_t mark = reply.mark();
    std::size_t pairs = 0;
    const auto write = [&](std::string_view name, const aggregate::Value& value) {
      ReplyAggregateValue(reply.Bytes(name), value);
      ++pairs;
    };
    for (const auto& [name, slot] : job_.plan.columns)
      if (row[slot].kind() != aggregate::Value::Kind::kMissing) write(name, row[slot]);
    if (job_.plan.document) {
      const std::span<const aggregate::Value> stored = row[*job_.plan.document].elements();
      for (std::size_t i = 0; i < stored.size(); i += 2)
        if (!column_names_.contains(stored[i].text())) write(stored[i].text(), stored[i + 1]);
    }
    EncloseMapSince(reply, mark, pairs);
    if (replies_with_maps()) reply.Word("values").Array(0);
    ++rows_;
    return context().Spend(pairs * kEntryWork);
  }

  void CompleteReply() {
    protocol::Reply& reply = *reply_;
    const auto total = static_cast<std::int64_t>(pipeline_->total());
    if (replies_with_maps()) reply.Word("total_results").Integer(total).Word("warning").Array(0);
    if (job_.has_cursor) reply.Integer(0);
    const std::size_t head = reply.mark();
    if (job_.has_cursor) reply.Array(2);
    if (replies_with_maps()) {
      reply.Map(5).Word("attributes").Array(0).Word("format").Word("STRING");
      reply.Word("results").Array(rows_);
    } else {
      reply.Array(1 + rows_).Integer(total);
    }
    reply.MoveBefore(mark_, head);
  }

  Aggregation job_;
  aggregate::QueryMeter meter_;
  search::Matches matches_;
  aggregate::Loader loader_;
  std::optional<aggregate::Pipeline> pipeline_;
  std::set<std::string_view> column_names_;  // They hide the fields of LOAD * with the same names.
  protocol::Reply* reply_ = nullptr;         // of the present slice
  std::size_t mark_ = 0;
  std::size_t rows_ = 0;
  bool is_loading_ = false;
  bool has_all_matches_ = false;
};

}  // namespace

Status RunAggregate(Call& call, const QueryRequest& request) {
  AggregateOptions options;
  RETURN_IF_ERROR(ParseAggregateOptions(request.options, options));
  RETURN_IF_ERROR(call.Spend(options.steps.bytes() * aggregate::PlanParser::kCostPerByte));
  ASSIGN_OR_RETURN(std::optional<OpenedQuery> opened, OpenQuery(call, request, options.query));
  if (!opened) return OkStatus();
  ASSIGN_OR_RETURN(Aggregation aggregation, PrepareAggregation(std::move(options), *opened));
  return call.RunInSlices(
      std::make_unique<AggregateTask>(call, std::move(*opened), std::move(aggregation)));
}

}  // namespace beachdb::service
