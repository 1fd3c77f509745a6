#include "routing/scatter.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "base/check.h"
#include "base/strings.h"
#include "base/try.h"
#include "protocol/reply_size.h"
#include "protocol/words.h"
#include "service/errors.h"
#include "service/session/session.h"
#include "service/sharded/placement.h"

namespace beachdb::service {

Scatter::Scatter(DispatchContext& context, const Pipeline& pipeline, HeldReplies& held)
    : context_(context),
      pipeline_(pipeline),
      held_(held),
      charge_(context.service.memory, context.session.memory()) {}

std::unique_ptr<Scatter> Scatter::Begin(DispatchContext& context, const Pipeline& pipeline,
                                        const ShardView& view, HeldReplies& held,
                                        ScriptTexts& script_texts) {
  // No reply is sent before all commands have ended, so this limits the memory of the replies.
  constexpr std::size_t kCommandsMax = 16;
  auto scatter = std::make_unique<Scatter>(context, pipeline, held);
  const std::size_t end = std::min(pipeline.commands().size(), pipeline.next + kCommandsMax);
  bool writes = false;
  for (std::size_t i = pipeline.next; i < end && !held.Has(i); ++i) {
    const Placement placement = PlacementOf(view.layout, pipeline, i);
    const bool has_keys = placement.kind == Placement::Kind::kKeys;
    const CommandSpec* const spec = pipeline.commands()[i].spec;
    writes = writes || (has_keys && spec->writes());
    if (i > pipeline.next && (!has_keys || (writes && !pipeline.client.in_slot_order))) break;
    auto command = NewSpanningCommand({context.service, context.session, view, pipeline, i});
    if (!command.ok()) {
      context.service.metrics.Of(*spec).failed.Add();
      context.service.metrics.info.AddError(command.error());
      held.Refuse(pipeline, i, command.error());
      break;
    }
    if (*command == nullptr) {
      CHECK(!has_keys);
      return nullptr;
    }
    if (spec->name == "script" && protocol::Is(pipeline.ArgsOf(pipeline.commands()[i])[1], "flush"))
      script_texts.Clear();
    scatter->spans_.push_back({i, placement.slots, *std::move(command)});
    if (!has_keys) break;
  }
  return scatter;
}

std::vector<cluster::SlotRange> Scatter::OpenSlotsOf(const Span& span) {
  if (!span.is_in_round) return {span.slots};
  std::vector<cluster::SlotRange> open(span.returned.size());
  std::ranges::transform(span.returned, open.begin(), cluster::SlotsOf);
  return open;
}

bool Scatter::Divide(const ShardView& view, std::vector<Part>& parts) {
  std::vector<std::pair<Span*, const ShardRoute*>> wanted;
  for (Span& span : spans_) {
    for (const cluster::SlotRange open : OpenSlotsOf(span)) {
      for (const ShardRoute& route : view.shards) {
        if (!route.slots.Overlaps(open) || !route.slots.Overlaps(span.slots)) continue;
        if (HasSplit(route)) return false;
        wanted.emplace_back(&span, &route);
      }
    }
  }
  for (Span& span : spans_) {
    span.rounds += std::exchange(span.is_in_round, true) ? 0 : 1;
    span.returned.clear();
  }
  // These two vectors have one element for each shard of the view.
  std::vector<PipelineRef> pipelines(view.shards.size());
  std::vector<std::vector<std::size_t>> origins(view.shards.size());
  for (const auto& [span, route] : wanted) {
    const std::optional<ShardRequest> request = span->command->RequestFor(*route);
    if (!request) continue;
    const auto at = static_cast<std::size_t>(route - view.shards.data());
    if (pipelines[at] == nullptr) pipelines[at] = NewPartOf(pipeline_, context_);
    if (const Status added = AddRequest(*span, *request, *pipelines[at]); added.ok()) {
      origins[at].push_back(span->index);
    } else {
      Fail(*span, route->number, added.error());
    }
  }
  for (std::size_t at = 0; at < pipelines.size(); ++at) {
    if (origins[at].empty()) continue;
    parts.push_back(PartOnShard(context_, std::move(pipelines[at]), view.shards[at]));
    parts.back().origins = std::move(origins[at]);
  }
  return true;
}

Status Scatter::AddRequest(const Span& span, const ShardRequest& request, Pipeline& part) const {
  const Command& origin = pipeline_.commands()[span.index];
  const CommandSpec* const spec = context_.service.commands.Find(request.args.front());
  CHECK(spec != nullptr && FitsArity(spec->arity, request.args));
  RETURN_IF_ERROR(part.Reserve(request.args));
  // CONFIG is the only such command whose route in the table is not that of a shard.
  const Route route = spec->route == Route::kSession ? Route::kWrite : spec->route;
  if (part.commands().empty() || route == Route::kWrite) part.route = route;
  part.AddStored({spec, origin.id, origin.database, origin.buffered}, request.args);
  part.client.dialect = protocol::Dialect::kUnframed;
  part.routing.served_by = request.served_by;
  part.reads.data = part.reads.data || spec->NeedsBarrier();
  part.reads.bodies = part.reads.bodies || spec->has(kReadsBodies);
  part.reads.latest = pipeline_.reads.latest || pipeline_.route == Route::kWrite;
  return OkStatus();
}

void Scatter::Fail(const Span& span, cluster::ShardNumber shard, const Error& why) {
  std::string bytes;
  protocol::Reply(bytes, protocol::Dialect::kUnframed).Failure(why);
  span.command->OnReply({shard, cluster::SlotsOf(shard), bytes});
}

void Scatter::Collect(std::vector<Part>& parts) {
  for (Part& part : parts) {
    std::string_view replies = part.replies();
    const cluster::NodeId served_by = part.was_refused() ? 0 : part.pipeline()->routing.served_by;
    for (std::size_t i = 0; i < part.origins.size(); ++i) {
      Span& span = *std::ranges::find(spans_, part.origins[i], &Span::index);
      if (i >= part.to()) {
        span.returned.push_back(part.shard());
      } else if (const auto size = SizeOfFirstReply(replies, protocol::Dialect::kUnframed)) {
        span.command->OnReply(
            {part.shard(), cluster::SlotsOf(part.shard()), replies.substr(0, *size), served_by});
        replies.remove_prefix(*size);
      } else {
        Fail(span, part.shard(), MalformedReplyError());
      }
    }
  }
  for (auto span = spans_.begin(); span != spans_.end();)
    span = span->returned.empty() && EndRound(*span) ? spans_.erase(span) : span + 1;
  Account();
}

bool Scatter::EndRound(Span& span) {
  const Command& command = pipeline_.commands()[span.index];
  const std::uint64_t bytes_max = context_.service.settings.max_request_size;
  span.is_in_round = false;
  protocol::Reply reply(span.reply, /*begin=*/0, pipeline_.client.dialect, bytes_max, nullptr);
  if (span.rounds == 1) reply.Begin();
  Result<bool> complete = span.command->EndRound(reply);
  if (complete.ok() && reply.overflowed()) {
    context_.service.metrics.too_large.Add();
    complete =
        InvalidArgument("the reply would have more than " + FormatBytes(bytes_max) +
                        " (max-request-size): request less data at once, or raise that option");
  }
  // A write has happened, so it must not be answered with TRYAGAIN. Its reply is small.
  if (complete.ok() && !command.spec->writes() && span.reply.size() > Budget::kSmall &&
      !charge_.TrySet(span.reply.capacity()))
    complete = charge_.Refusal(span.reply.capacity());
  if (complete.ok() && !*complete) return false;
  if (complete.ok()) {
    reply.End(command.id);
    held_.Put(span.index, std::move(span.reply));
  } else {
    held_.Refuse(pipeline_, span.index, complete.error());
  }
  return true;
}

void Scatter::GiveUp(const Error& why) {
  for (Span& span : spans_) {
    for (const cluster::ShardNumber shard : span.returned) Fail(span, shard, why);
    if (span.is_in_round && EndRound(span)) continue;
    const CommandSpec& spec = *pipeline_.commands()[span.index].spec;
    const bool is_partial = span.rounds > 0 && (spec.writes() || spec.name == "config");
    held_.Refuse(pipeline_, span.index,
                 is_partial ? UnknownOutcome("it has not finished on all shards") : why);
  }
  spans_.clear();
}

void Scatter::Account() {
  std::size_t bytes = 0;
  for (const Span& span : spans_) bytes += span.reply.capacity();
  charge_.Set(bytes);
}

}  // namespace beachdb::service
