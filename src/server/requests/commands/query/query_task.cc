#include "commands/query/query_task.h"

#include <algorithm>
#include <deque>
#include <memory>
#include <utility>

#include <fmt/format.h>

#include "base/strings.h"
#include "base/try.h"
#include "commands/search/open_index.h"
#include "service/errors.h"
#include "service/search/stores.h"

namespace beachdb::service {
namespace {

void ReplyAccounts(protocol::Reply& reply, const std::deque<search::Account>& accounts) {
  reply.Array(accounts.size());
  for (const search::Account& account : accounts) {
    reply.Map(account.method.empty() ? 6 : 7).Word("Type").Bytes(account.type);
    if (!account.method.empty()) reply.Word("Method").Bytes(account.method);
    for (const auto& [name, count] : {std::pair("Seeks", account.seeks),
                                      {"Records", account.records},
                                      {"Rows", account.rows},
                                      {"Codes", account.codes},
                                      {"Documents", account.documents}})
      reply.Word(name).Integer(static_cast<std::int64_t>(count));
  }
}

}  // namespace

std::uint64_t ParseWorkOf(std::string_view query) {
  constexpr std::uint64_t kWorkPerByte = 16;
  return kWorkPerByte * std::min(query.size(), search::kQueryBytesMax);
}

Result<std::optional<OpenedQuery>> OpenQuery(Call& call, const QueryRequest& request,
                                             const search::QueryOptions& options) {
  ASSIGN_OR_RETURN(std::optional<search::Index> index, OpenCompleteIndex(call, request.index));
  if (!index) return std::optional<OpenedQuery>();
  RETURN_IF_ERROR(call.Spend(ParseWorkOf(request.text)));
  Result<search::Query> query = search::Query::Parse(request.text, index->schema, options);
  if (!query.ok()) {
    RETURN_IF_ERROR(AwaitUnbuiltField(call, query.error()));
    return std::optional<OpenedQuery>();
  }
  return std::optional(
      OpenedQuery{std::move(*index), std::move(*query), options.timeout_ms, request.is_profiled});
}

// Unlike Call::ShouldYield, a slice also ends if no other client waits. The task then checks its
// timeout, and the memory that Records::Hold has counted for the loaded documents is released.
class QueryTask::Slice final : public search::TimeSlice {
 public:
  Slice(QueryTask& task, Call& call)
      : task_(task),
        call_(call),
        store_(call, task.context_.index().database),
        work_before_(call.work()),
        end_(call.work_max() == UINT64_MAX ? progress() + kSliceWork : UINT64_MAX) {
    task_.context_.Enter(*this);
  }
  Slice(const Slice&) = delete;
  Slice& operator=(const Slice&) = delete;
  ~Slice() override { task_.context_.Leave(); }

  search::Store& store() override { return store_; }
  bool IsOver() override { return progress() >= end_ || call_.reply.overflowed(); }
  // All clauses test a document without a pause, and each of them may read all its values.
  Status Spend(std::uint64_t units) override {
    RETURN_IF_ERROR(call_.Spend(units));
    const std::uint64_t work_max = LongCommandWork(call_.service.settings);
    if (call_.work() - work_before_ <= work_max) return OkStatus();
    return InvalidArgument(fmt::format(
        "a query may process {} for one document (16 times max-request-size): use fewer clauses, "
        "or raise that option",
        FormatBytes(work_max)));
  }
  Status Retain(std::size_t bytes) override {
    return task_.charge_.Grow(bytes - task_.charge_.bytes());
  }

 private:
  std::uint64_t progress() const { return call_.work() + call_.reply.mark(); }

  QueryTask& task_;
  Call& call_;
  CallStore store_;
  const std::uint64_t work_before_;
  const std::uint64_t end_;
};

QueryTask::QueryTask(Call& call, OpenedQuery opened)
    : charge_(NewQueryCharge(call, opened.memory_kind)),
      context_(std::move(opened.index), opened.is_explained
                                            ? search::QueryContext::Purpose::kExplain
                                            : search::QueryContext::Purpose::kRun),
      query_(std::move(opened.query)),
      timeout_ms_(opened.timeout_ms),
      started_at_(timeout_ms_ != 0 || opened.is_profiled ? call.service.clock.MonotonicNanos() : 0),
      reports_profile_(opened.is_profiled) {}

Result<bool> QueryTask::Run(Call& call) {
  const bool has_maps = call.reply.dialect() != protocol::Dialect::kResp2;
  if (slices_++ != 0) {
    RETURN_IF_ERROR(CheckIndexRight(call, context_.schema(), Right::kRead));
    RETURN_IF_ERROR(CheckTimeout(call));
  } else if (reports_profile_) {
    has_maps ? call.reply.Map(2).Word("Results") : call.reply.Array(2);
  }
  const Slice slice(*this, call);
  ASSIGN_OR_RETURN(const bool is_done, Continue(call));
  // The evaluator replaces a reply that has overflowed with an error.
  if (!is_done) return call.reply.overflowed();
  if (reports_profile_) {
    if (has_maps) call.reply.Word("Profile");
    ReplyProfile(call);
  }
  return true;
}

Status QueryTask::CheckTimeout(const Call& call) const {
  if (timeout_ms_ == 0 ||
      (call.service.clock.MonotonicNanos() - started_at_) / kMillisecond < timeout_ms_)
    return OkStatus();
  return InvalidArgument(fmt::format(
      "Timeout limit was reached: the query ran for more than {} ms, not counting any wait for "
      "its index; narrow it, or raise TIMEOUT",
      timeout_ms_));
}

std::string QueryTask::FormatElapsedMs(const Call& call) const {
  const auto nanos = static_cast<double>(call.service.clock.MonotonicNanos() - started_at_);
  return fmt::format("{:.3f}", nanos / kMillisecond);
}

void QueryTask::ReplyProfile(Call& call) const {
  protocol::Reply& reply = call.reply;
  reply.Map(2).Word("Shards").Array(1).Map(4);
  reply.Word("Total profile time").Double(FormatElapsedMs(call));
  reply.Word("Time slices").Integer(static_cast<std::int64_t>(slices_));
  ReplyAccounts(reply.Word("Iterators profile"), context_.clauses());
  ReplyAccounts(reply.Word("Result processors profile"), context_.phases());
  reply.Word("Coordinator").Map(0);
}

Charge NewQueryCharge(Call& call, Charge::Kind kind) {
  std::shared_ptr<ConnectionMemory> owner = call.pipeline.charge().owner();
  if (owner == nullptr && kind == Charge::Kind::kRetained)
    owner = std::make_shared<ConnectionMemory>();
  return Charge(call.service.memory, std::move(owner), kind);
}

void EncloseMapSince(protocol::Reply& reply, std::size_t mark, std::size_t count) {
  const std::size_t late = reply.mark();
  reply.Map(count).MoveBefore(mark, late);
}

}  // namespace beachdb::service
