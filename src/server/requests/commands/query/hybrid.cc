#include "commands/query/hybrid.h"

#include <cstddef>
#include <memory>
#include <optional>
#include <utility>

#include "base/try.h"
#include "commands/query/row_task.h"
#include "commands/search/open_index.h"
#include "search/aggregate/fusion.h"
#include "search/aggregate/hybrid_request.h"

namespace beachdb::service {
namespace {

// The reply is a map in all protocols, and so is each row.
class HybridTask final : public RowTask {
 public:
  HybridTask(Call& call, OpenedQuery text, search::HybridRequest::VectorQuery vector,
             search::Fusion::Options options, RowSteps steps)
      : RowTask(call, std::move(text), std::move(steps)),
        vector_query_(std::move(vector.query)),
        fusion_(context(), query(), vector_query_, vector.metric, std::move(options)) {
    RestartClock(call);
  }

 private:
  Result<search::Matches::Step> NextMatch() override { return fusion_.Next(); }
  const search::Match& match() const override { return fusion_.match(); }

  void CompleteReply(Call& call, const Page& page) override {
    protocol::Reply& reply = call.reply;
    reply.Word("warnings").Array(0).Word("execution_time").Double(FormatElapsedMs(call));
    const std::size_t head = reply.mark();
    reply.Map(4).Word("total_results").Integer(page.total).Word("results").Array(page.rows);
    reply.MoveBefore(page.mark, head);
  }

  const search::Query vector_query_;
  search::Fusion fusion_;
};

}  // namespace

Status RunHybrid(Call& call) {
  ASSIGN_OR_RETURN(search::HybridRequest request,
                   search::HybridRequest::Parse(call.args.subspan(2)));
  RETURN_IF_ERROR(call.Spend(request.steps.bytes() * search::aggregate::PlanParser::kCostPerByte +
                             ParseWorkOf(request.vector_filter)));
  ASSIGN_OR_RETURN(std::optional<OpenedQuery> text,
                   OpenQuery(call, {call.args[1], request.text, {}}, request.options));
  if (!text) return OkStatus();
  const search::Schema& schema = text->index.schema;
  auto vector = request.Resolve(schema, text->query);
  if (!vector.ok()) return AwaitUnbuiltField(call, vector.error());
  ASSIGN_OR_RETURN(
      RowSteps steps,
      RowSteps::Prepare(std::move(request.steps),
                        {.schema = schema, .distances = request.score_names, .is_hybrid = true},
                        request.options));
  steps.counts_all_matches = true;
  return call.RunInSlices(std::make_unique<HybridTask>(
      call, std::move(*text), std::move(*vector), std::move(request.fusion), std::move(steps)));
}

}  // namespace beachdb::service
