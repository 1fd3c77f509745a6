#include "commands/query/row_task.h"

#include <span>
#include <string>
#include <utility>

#include "base/try.h"

namespace beachdb::service {
namespace {

namespace aggregate = search::aggregate;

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

}  // namespace

Result<RowSteps> RowSteps::Prepare(aggregate::PlanParser steps,
                                   const aggregate::PlanParser::Query& query,
                                   const search::QueryOptions& options) {
  const std::size_t bytes = steps.bytes() * aggregate::PlanParser::kCostPerByte;
  ASSIGN_OR_RETURN(aggregate::Plan finished, std::move(steps).Finish(query));
  RowSteps prepared = {.plan = std::move(finished), .plan_bytes = bytes};
  ASSIGN_OR_RETURN(prepared.selectors, aggregate::SelectInputs(prepared.plan, query.schema));
  for (const std::string& name : prepared.plan.parameters) {
    ASSIGN_OR_RETURN(prepared.parameters.emplace_back(), aggregate::FindParameter(options, name));
  }
  return prepared;
}

RowTask::RowTask(Call& call, OpenedQuery opened, RowSteps steps)
    : QueryTask(call, std::move(opened)),
      steps_(std::move(steps)),
      meter_(context()),
      loader_(context(), steps_.plan, std::move(steps_.selectors), meter_) {}

void RowTask::BeginPage(const Call& call, PageSize size) {
  RestartClock(call);
  page_size_ = size;
  page_.reset();
  is_page_full_ = false;
}

Result<bool> RowTask::Continue(Call& call) {
  reply_ = &call.reply;
  if (!pipeline_) RETURN_IF_ERROR(Begin(call));
  if (!page_) page_ = Page{.mark = reply_->mark()};
  ASSIGN_OR_RETURN(is_exhausted_, FillPage());
  if (!is_exhausted_ && !is_page_full_) return false;
  page_->total = static_cast<std::int64_t>(pipeline_->total());
  CompleteReply(call, *page_);
  is_first_page_ = false;
  return true;
}

Status RowTask::Begin(Call& call) {
  RETURN_IF_ERROR(context().Hold(steps_.plan_bytes));
  aggregate::Values parameters;
  for (const std::string_view text : steps_.parameters) {
    RETURN_IF_ERROR(context().Spend(text.size()));
    ASSIGN_OR_RETURN(parameters.emplace_back(), aggregate::Value::Text(meter_, text));
  }
  if (steps_.plan.document)
    for (const aggregate::Column& column : steps_.plan.columns) column_names_.insert(column.name);
  pipeline_.emplace(steps_.plan, std::move(parameters), meter_, call.records().random().Next(),
                    [this](const aggregate::Values& row) { return ReplyRow(row); });
  return OkStatus();
}

// Returns true after the last row, or false if the slice is over or the page is full.
Result<bool> RowTask::FillPage() {
  while (!has_all_matches_) {
    ASSIGN_OR_RETURN(const bool has_advanced, PushNextMatch());
    if (!has_advanced || is_page_full_ || context().ShouldYield()) return false;
  }
  return pipeline_->Finish();
}

// Pushes the next match, or finds that there is none. Returns false if the slice is over.
Result<bool> RowTask::PushNextMatch() {
  if (!is_loading_) {
    ASSIGN_OR_RETURN(const search::Matches::Step step, NextMatch());
    has_all_matches_ = step == search::Matches::Step::kEnd;
    if (step != search::Matches::Step::kMatch) return has_all_matches_;
  }
  Result<std::optional<aggregate::Values>> row = loader_.Load(match());
  is_loading_ = row.ok() && !*row;
  if (is_loading_) return false;
  if (!row.ok()) {
    // A cursor may well outlast a TTL, and its client cannot repeat a page.
    if (is_first_page_ || !search::IsVanishedDocument(row.error())) return row.error();
    loader_.SkipMatch();
    return true;
  }
  RETURN_IF_ERROR(pipeline_->Push(std::move(**row)));
  has_all_matches_ = pipeline_->is_satisfied() && !steps_.counts_all_matches;
  return true;
}

Status RowTask::ReplyRow(const aggregate::Values& row) {
  protocol::Reply& reply = *reply_;
  BeginRow(reply);
  const std::size_t mark = reply.mark();
  std::size_t pairs = 0;
  const auto write = [&](std::string_view name, const aggregate::Value& value) {
    ReplyAggregateValue(reply.Bytes(name), value);
    ++pairs;
  };
  for (const auto& [name, slot] : steps_.plan.columns)
    if (row[slot].kind() != aggregate::Value::Kind::kMissing) write(name, row[slot]);
  if (steps_.plan.document) {
    const std::span<const aggregate::Value> stored = row[*steps_.plan.document].elements();
    for (std::size_t i = 0; i < stored.size(); i += 2)
      if (!column_names_.contains(stored[i].text())) write(stored[i].text(), stored[i + 1]);
  }
  EncloseMapSince(reply, mark, pairs);
  EndRow(reply);
  is_page_full_ =
      ++page_->rows == page_size_.rows || reply.mark() - page_->mark >= page_size_.bytes;
  if (is_page_full_) pipeline_->Pause();
  return context().Spend(pairs * kEntryWork);
}

}  // namespace beachdb::service
