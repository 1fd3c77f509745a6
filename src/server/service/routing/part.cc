#include "service/routing/part.h"

#include <algorithm>

#include "service/errors.h"
#include "service/evaluator.h"
#include "service/notify/client_tracking.h"
#include "service/session/session.h"

namespace beachdb::service {
namespace {

Status AvailableFor(const Pipeline& pipeline, const Shard& shard) {
  const bool needs_leader = pipeline.route == Route::kWrite || pipeline.reads_latest;
  return needs_leader ? shard.log.Available() : shard.log.AvailableForStaleReads();
}

// A replica can follow its leader without keeping up, for example on a full or slow disk.
bool MayMissBarrier(const Pipeline& pipeline, const Shard& replica) {
  return pipeline.reads_latest && !(replica.log.ready() && replica.health.writes_work());
}

bool CanReadLocally(const Pipeline& pipeline, const ShardRoute& route, RoutingContext& context) {
  return pipeline.route != Route::kWrite && route.readable != nullptr &&
         route.readable->serves_reads && AvailableFor(pipeline, *route.readable).ok() &&
         !MayMissBarrier(pipeline, *route.readable) &&
         (pipeline.served_by == 0 || pipeline.served_by == context.loop.Self(context.service));
}

}  // namespace

bool HasSplit(const ShardRoute& route) {
  return route.observer->sealed || (route.readable != nullptr && route.readable->sealed);
}

PipelineRef NewPartOf(const Pipeline& parent, const RoutingContext& context) {
  auto part = std::make_shared<Pipeline>(parent.connection, context.service.memory,
                                         context.session.memory());
  part->dialect = parent.dialect;
  part->login = parent.login;
  part->rights_changed = parent.rights_changed;
  part->scans = parent.scans;
  part->tracker = parent.tracker;
  part->no_loop = parent.no_loop;
  part->on_cluster_port = parent.on_cluster_port;
  part->timeout = parent.timeout;
  part->on_complete = parent.on_complete;
  return part;
}

Error MalformedReplyError() { return UnknownOutcome("the reply of its shard is malformed"); }

Part::Part(RoutingContext& context, PipelineRef pipeline, const ShardView* view)
    : context_(&context), pipeline_(std::move(pipeline)), from_(pipeline_->next) {
  pipeline_->shard = &context.service.shard();
  pipeline_->reads_data = false;
  pipeline_->reads_latest = pipeline_->reads_latest && pipeline_->route == Route::kSession;
  if (!pipeline_->reads_latest) return;
  for (const ShardRoute& route : view->shards)
    barriers_.emplace_back(route.observer, context.loop.BarrierOf(route.observer));
}

Part::Part(RoutingContext& context, PipelineRef pipeline, const ShardRoute& route)
    : context_(&context),
      pipeline_(std::move(pipeline)),
      shard_(route.number),
      from_(pipeline_->next) {
  const bool is_local = CanReadLocally(*pipeline_, route, context);
  pipeline_->SetShard(is_local ? route.readable : route.observer);
  if (is_local && pipeline_->reads_latest)
    barriers_.emplace_back(route.readable, context.loop.BarrierOf(route.readable));
  // The observer must pass on the earlier writes before the read's keys are tracked. Otherwise
  // those writes would invalidate the values that already include them.
  if (pipeline_->tracker != nullptr && pipeline_->reads_latest && pipeline_->route != Route::kWrite)
    barriers_.emplace_back(route.observer, context.loop.BarrierOf(route.observer));
}

void Part::Advance() {
  if (state_ == State::kNew) Start();
  if (state_ == State::kAwaitsBarrier) {
    const bool is_outdated = std::ranges::any_of(barriers_, [](const auto& barrier) {
      return barrier.first->sealed || (!barrier.first->is_observer && !barrier.first->serves_reads);
    });
    if (is_outdated) return End();
    if (HasPassedBarriers()) Run();
  }
  if (state_ == State::kAwaitsTime && HasReachedAwaitedTime(*pipeline_)) Submit();
}

void Part::Start() {
  state_ = State::kAwaitsBarrier;
  pipeline_->timing = {context_->loop.now, context_->loop.now, context_->loop.now, from_};
  if (context_->loop.is_stopping) {
    const Error stopping = TryAgain("the server is stopping");
    return Refuse(stopping, stopping);
  }
  EndIfUnavailable();
}

Status Part::Available() const {
  if (shard_ != 0) return AvailableFor(*pipeline_, *pipeline_->shard);
  if (barriers_.empty() || context_->service.FollowsCluster()) return OkStatus();
  return TryAgain("this node cannot reach the leaders of the shards; use another node");
}

bool Part::EndIfUnavailable() {
  if (state_ == State::kNew || state_ == State::kEnded) return false;
  const bool is_on_replica = shard_ != 0 && !pipeline_->shard->is_observer;
  if (is_on_replica && state_ == State::kSubmitted) return false;
  const Status available = Available();
  if (available.ok() && !(is_on_replica && MayMissBarrier(*pipeline_, *pipeline_->shard)))
    return false;
  if (is_on_replica) {
    End();  // The next attempt asks the observer.
    return true;
  }
  if (!context_->service.FollowsCluster()) context_->client.CloseWhenAnswered();
  was_unavailable_ = true;
  Refuse(available.error(), UnknownOutcome("this node has lost contact with the shard's leader"));
  return true;
}

// A shard without a leader has no new messages or writes, so a subscriber need not wait for it.
bool Part::HasPassedBarriers() {
  std::erase_if(barriers_, [this](const auto& barrier) {
    const LogView& log = barrier.first->log;
    return log.HasPassed(barrier.second) || (shard_ == 0 && !log.Available().ok());
  });
  return barriers_.empty();
}

void Part::Run() {
  Pipeline& pipeline = *pipeline_;
  const std::unique_ptr<ClientTracking>& tracking = context_->session.tracking;
  if (tracking != nullptr && tracking->BeforeRun(pipeline)) context_->reads_tracked_keys = true;
  pipeline.timing = {context_->loop.now, context_->loop.now, context_->loop.now, from_};
  if (!pipeline.shard->is_observer && shard_ != 0)
    pipeline.served_by = context_->loop.Self(context_->service);
  const bool is_quick = pipeline.route == Route::kRead || pipeline.route == Route::kSession;
  if (is_quick && context_->loop.is_reactor && !pipeline.shard->is_observer && RunHere())
    return End();
  if (pipeline.awaited_time_ms == 0) return Submit();
  state_ = State::kAwaitsTime;
}

bool Part::RunHere() {
  Pipeline& pipeline = *pipeline_;
  Service& service = context_->service;
  pipeline.timing.taken = pipeline.timing.run = service.clock.MonotonicNanos();
  const bool ran = Evaluator(*pipeline.shard, {.session = &context_->session})
                       .RunSome(pipeline, pipeline.replies);
  pipeline.Account();
  if (ran || (shard_ != 0 && pipeline.shard->has_stopped_reads())) return true;
  if (pipeline.work_class == WorkClass::kShort && pipeline.awaited_time_ms == 0)
    service.metrics.reads_from_device.Add();
  pipeline.timing.slowest_nanos = 0;
  return false;
}

void Part::Submit() {
  state_ = State::kSubmitted;
  if (pipeline_->route == Route::kMaintenance)
    pipeline_->wait.end = context_->client.has_left() ? WaitEnd::kTimeout : WaitEnd::kNone;
  pipeline_->Send();
  context_->loop.outgoing.push_back(pipeline_);
}

void Part::OnComplete() {
  if (state_ != State::kSubmitted) return;
  if (pipeline_->awaited_time_ms != 0) {
    state_ = State::kAwaitsTime;
    return;
  }
  if (const auto& tracking = context_->session.tracking) tracking->AfterRun(*pipeline_, from_);
  if (pipeline_->route == Route::kPassword) pipeline_->route = Route::kSession;
  End();
}

void Part::End() {
  state_ = State::kEnded;
  barriers_.clear();
  Pipeline& pipeline = *pipeline_;
  pipeline.SetShard(nullptr);
  pipeline.shard = &context_->service.shard();
  // These fields describe the work on one replica, and the next command may run on another.
  pipeline.awaited_time_ms = 0;
  pipeline.has_awaited_time = false;
  pipeline.work_class = WorkClass::kShort;
}

void Part::Refuse(const Error& why, const Error& unknown) {
  const bool may_have_run = state_ == State::kSubmitted && !pipeline_->Abandon();
  if (pipeline_->route == Route::kWrite) EndWait(WaitEnd::kStopping);
  const Pipeline& pipeline = *pipeline_;
  for (std::size_t i = from_; i < pipeline.commands().size(); i = pipeline.After(i)) {
    const CommandSpec* const spec = pipeline.commands()[i].spec;
    const bool is_unknown =
        may_have_run && spec != nullptr && (spec->writes() || spec->route == Route::kMaintenance);
    if (is_unknown) context_->service.metrics.writes_unknown.Add();
    pipeline.Refuse(i, is_unknown ? unknown : why, refusals_);
  }
  state_ = State::kEnded;
  barriers_.clear();
  was_refused_ = true;
}

void Part::EndWait(WaitEnd why) const {
  if (state_ == State::kEnded) return;
  Wait& wait = pipeline_->wait;
  // BEACH.CLUSTER waits on a maintenance thread, and stops when its client has gone.
  if (pipeline_->route == Route::kMaintenance && context_->client.has_left()) wait.end = why;
  if (wait.command == Wait::kNoCommand) return;
  if (state_ != State::kSubmitted) {
    wait.end = why;
    return;
  }
  pipeline_->shard->waiters.Interrupt(pipeline_, why);
  context_->service.host.WakeSequencer(*pipeline_->shard);
}

void Part::Abandon() const {
  if (state_ != State::kSubmitted) return;
  pipeline_->Abandon();
  EndWait(WaitEnd::kTimeout);
}

}  // namespace beachdb::service
