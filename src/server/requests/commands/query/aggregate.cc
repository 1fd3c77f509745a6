#include "commands/query/aggregate.h"

#include <cstddef>
#include <memory>
#include <optional>
#include <utility>

#include "base/strings.h"
#include "base/try.h"
#include "commands/query/cursors.h"
#include "commands/query/row_task.h"
#include "service/errors.h"

namespace beachdb::service {
namespace {

namespace aggregate = search::aggregate;

struct AggregateOptions {
  search::QueryOptions query;
  aggregate::PlanParser steps;
  bool adds_scores = false;
  bool counts_all_matches = false;
  std::optional<CursorOptions> cursor;
};

Status ParseAggregateOptions(search::Words rest, AggregateOptions& options) {
  search::Words scorer;
  while (!rest.empty()) {
    if (rest.size() >= 2 && protocol::Is(rest[0], "scorer")) {
      scorer = rest.first(2);
      rest = rest.subspan(2);
    } else if (search::TakeKeyword(rest, "addscores")) {
      options.adds_scores = true;
    } else if (search::TakeKeyword(rest, "withcursor")) {
      ASSIGN_OR_RETURN(options.cursor, CursorOptions::Take(rest));
    } else if (search::TakeKeyword(rest, "withcount")) {
      options.counts_all_matches = true;
    } else if (search::TakeKeyword(rest, "withoutcount")) {
      options.counts_all_matches = false;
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

class AggregateTask final : public RowTask {
 public:
  AggregateTask(Call& call, OpenedQuery opened, RowSteps steps, search::Matches::Scores scores)
      : RowTask(call, std::move(opened), std::move(steps)), matches_(context(), query(), scores) {}

 private:
  static bool HasMaps(const protocol::Reply& reply) {
    return reply.dialect() != protocol::Dialect::kResp2;
  }

  Result<search::Matches::Step> NextMatch() override { return matches_.Next(); }
  const search::Match& match() const override { return matches_.match(); }

  void BeginRow(protocol::Reply& reply) override {
    if (HasMaps(reply)) reply.Map(2).Word("extra_attributes");
  }
  void EndRow(protocol::Reply& reply) override {
    if (HasMaps(reply)) reply.Word("values").Array(0);
  }

  void CompleteReply(Call& call, const Page& page) override {
    protocol::Reply& reply = call.reply;
    if (HasMaps(reply)) reply.Word("total_results").Integer(page.total).Word("warning").Array(0);
    const std::size_t head = reply.mark();
    if (HasMaps(reply)) {
      reply.Map(5).Word("attributes").Array(0).Word("format").Word("STRING");
      reply.Word("results").Array(page.rows);
    } else {
      reply.Array(1 + page.rows).Integer(page.total);
    }
    reply.MoveBefore(page.mark, head);
  }

  search::Matches matches_;
};

Result<std::unique_ptr<RowTask>> NewAggregateTask(Call& call, AggregateOptions options,
                                                  OpenedQuery opened) {
  using enum search::Matches::Scores;
  ASSIGN_OR_RETURN(
      RowSteps steps,
      RowSteps::Prepare(std::move(options.steps),
                        {opened.index.schema, opened.query.distance_names, options.adds_scores},
                        options.query));
  steps.counts_all_matches = options.counts_all_matches;
  // The first page must know the total, so a sort without keys holds all rows back.
  if (options.counts_all_matches && options.cursor)
    steps.plan.steps.emplace_back(aggregate::SortStep());
  return std::unique_ptr<RowTask>(std::make_unique<AggregateTask>(
      call, std::move(opened), std::move(steps), options.adds_scores ? kCompute : kOmit));
}

// The cursor outlives the command, so the options are parsed again from its copy of the arguments.
Status OpenCursor(Call& call, const CursorOptions& cursor_options) {
  ASSIGN_OR_RETURN(std::unique_ptr<RowCursor> cursor, RowCursor::New(call, cursor_options));
  const QueryRequest request = QueryRequest::Of(cursor->args);
  AggregateOptions options;
  RETURN_IF_ERROR(ParseAggregateOptions(request.options, options));
  ASSIGN_OR_RETURN(std::optional<OpenedQuery> opened, OpenQuery(call, request, options.query));
  if (!opened) return OkStatus();
  RETURN_IF_ERROR(cursor->Adopt(*opened));
  ASSIGN_OR_RETURN(cursor->task, NewAggregateTask(call, std::move(options), std::move(*opened)));
  return ReplyPage(call, std::move(cursor));
}

}  // namespace

Status RunAggregate(Call& call, const QueryRequest& request) {
  AggregateOptions options;
  RETURN_IF_ERROR(ParseAggregateOptions(request.options, options));
  RETURN_IF_ERROR(call.Spend(options.steps.bytes() * aggregate::PlanParser::kCostPerByte));
  const std::optional<CursorOptions> cursor = std::exchange(options.cursor, std::nullopt);
  if (cursor && request.is_profiled)
    return InvalidArgument("FT.PROFILE does not support cursors: omit WITHCURSOR");
  if (cursor && !call.in_turn()) return OpenCursor(call, *cursor);
  ASSIGN_OR_RETURN(std::optional<OpenedQuery> opened, OpenQuery(call, request, options.query));
  if (!opened) return OkStatus();
  ASSIGN_OR_RETURN(std::unique_ptr<RowTask> task,
                   NewAggregateTask(call, std::move(options), std::move(*opened)));
  if (!cursor) return call.RunInSlices(std::move(task));
  // A transaction or script reads uncommitted writes, which no snapshot can keep. Its task never
  // pauses, and writes all rows as one page.
  call.reply.Array(2);
  RETURN_IF_ERROR(call.RunInSlices(std::move(task)));
  return call.ReplyInteger(0);
}

}  // namespace beachdb::service
