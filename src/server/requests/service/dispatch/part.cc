#include "service/dispatch/part.h"

#include <algorithm>
#include <span>
#include <string_view>

#include "protocol/words.h"
#include "service/auth/user_control.h"
#include "service/errors.h"
#include "service/evaluator.h"
#include "service/jobs/receipt_requests.h"
#include "service/notify/client_tracking.h"
#include "service/session/session.h"

namespace beachdb::service {
namespace {

// Returns whether a node that may have missed a change of the users still runs the command. Those
// are the commands with which clients connect, and with which probes and operators see its state.
bool WorksWithOutdatedUsers(const CommandSpec& spec, Arguments args) {
  if (spec.name == "beach.cluster") return protocol::Is(args[1], "status");
  if (spec.name == "client")
    return protocol::Is(args[1], "setname") || protocol::Is(args[1], "setinfo") ||
           protocol::Is(args[1], "id") || protocol::Is(args[1], "maint_notifications");
  for (const std::string_view name :
       {"beach.deadline", "beach.durability", "beach.order", "beach.stats", "cluster", "command",
        "echo", "info", "ping", "readonly", "readwrite", "role", "time"}) {
    if (spec.name == name) return true;
  }
  return spec.has(kBeforeLogin);
}

bool NeedsCurrentUsers(const Service& service, const Pipeline& pipeline) {
  if (IsServerLogin(pipeline.client.login) || service.load.is_running) return false;
  // A node without data has nothing to show, and an operator may have to look at its options.
  if (pipeline.route == Route::kSession && !service.is_sharded() &&
      service.shard().group->status()->applied_index == 0)
    return false;
  return std::ranges::any_of(
      std::span(pipeline.commands()).subspan(pipeline.next), [&](const Command& command) {
        return command.spec != nullptr &&
               !WorksWithOutdatedUsers(*command.spec, pipeline.ArgsOf(command));
      });
}

bool MayBeQuick(const Pipeline& pipeline) {
  if (pipeline.route == Route::kSession) return true;
  if (pipeline.evaluation.work_class != WorkClass::kShort) return false;
  if (pipeline.route != Route::kScan) return pipeline.route == Route::kRead;
  const CommandSpec* const spec = pipeline.commands()[pipeline.next].spec;
  // A later command of the pipeline would run on the event loop too.
  return spec != nullptr && spec->has(kStartsOnEventLoop) && pipeline.commands().size() == 1;
}

}  // namespace

Status AvailableFor(const Pipeline& pipeline, const Shard& shard) {
  const bool needs_leader = pipeline.route == Route::kWrite || pipeline.reads.latest;
  return needs_leader ? shard.log.Available() : shard.log.AvailableForStaleReads();
}

bool MayMissBarrier(const Pipeline& pipeline, const Shard& replica) {
  return pipeline.reads.latest && !(replica.log.ready() && replica.health.writes_work());
}

bool ChangesSubscriptions(const Pipeline& pipeline, std::size_t from) {
  return pipeline.route == Route::kSession &&
         std::ranges::any_of(std::span(pipeline.commands()).subspan(from), [](const Command& each) {
           return each.spec != nullptr && each.spec->name.ends_with("subscribe");
         });
}

Part::Part(DispatchContext& context, PipelineRef pipeline, Target target)
    : context_(&context),
      pipeline_(std::move(pipeline)),
      target_(target),
      shard_(target == Target::kNode ? 0 : pipeline_->shard->number),
      from_(pipeline_->next) {}

void Part::AwaitBarrierOf(std::shared_ptr<Shard> other) {
  const std::uint64_t barrier = context_->loop.BarrierOf(*other);
  other_barriers_.emplace_back(std::move(other), barrier);
}

void Part::Advance() {
  if (state_ == State::kNew) Start();
  if (state_ == State::kAwaitsUsers && context_->service.users.are_current()) ResumeWithUsers();
  if (state_ == State::kAwaitsBarrier) {
    if (IsOutdated()) return End();
    if (HasPassedBarriers()) Run();
  }
  if (state_ == State::kAwaitsTime && HasReachedAwaitedTime(*pipeline_))
    pipeline_->route == Route::kSession ? Run() : Submit();
}

void Part::Start() {
  // A RESP client's run may finish, because its connection then closes. So may a read that has
  // requested its barrier before the stop.
  if (context_->loop.stopping_since && !protocol::IsResp(context_->session.dialect) &&
      !pipeline_->evaluation.barrier) {
    const Error stopping = TryAgain("the server is stopping");
    return Refuse(stopping, stopping);
  }
  const Service& service = context_->service;
  if (service.cluster == nullptr || service.users.are_current() ||
      !NeedsCurrentUsers(service, *pipeline_))
    return AwaitBarrier();
  state_ = State::kAwaitsUsers;
  EndIfUnavailable();
}

void Part::ResumeWithUsers() {
  // The evaluator checks the rights again, but not those of a command that a router has replaced.
  Login login = pipeline_->client.login;
  const UserRef before = login.user;
  login.Refresh(context_->service.users);
  if (is_own_ || before == nullptr || (login.user != nullptr && login.user->HasRightsOf(*before)))
    return AwaitBarrier();
  const Error changed = TryAgain("the user has changed while the request was waiting");
  Refuse(changed, changed);
}

void Part::AwaitBarrier() {
  state_ = State::kAwaitsBarrier;
  EndIfUnavailable();
  const bool has_data = target_ == Target::kOnlyShard || target_ == Target::kReplica;
  if (has_ended() || !has_data || pipeline_->route == Route::kWrite || !pipeline_->reads.latest)
    return;
  const auto requested = std::exchange(pipeline_->evaluation.barrier, std::nullopt);
  barrier_ = requested ? requested->number : context_->loop.BarrierOf(*pipeline_->shard);
}

// ---- waiting ------------------------------------------------------------------------------------

Status Part::Available() const {
  const Pipeline& pipeline = *pipeline_;
  if (target_ == Target::kNode) {
    if (other_barriers_.empty() || context_->service.FollowsCluster()) return OkStatus();
    return TryAgain("this node cannot reach the leaders of the shards; use another node");
  }
  const bool needs_shard = target_ != Target::kOnlyShard || pipeline.route == Route::kWrite ||
                           pipeline.reads.latest || pipeline.reads.data;
  return needs_shard ? AvailableFor(pipeline, *pipeline.shard) : OkStatus();
}

void Part::EndIfUnavailable() {
  if (state_ == State::kNew || state_ == State::kEnded) return;
  if (state_ == State::kAwaitsUsers) return EndIfCutOff();
  // A worker pool finishes a local read without the cluster.
  if (state_ == State::kSubmitted && target_ != Target::kObserver &&
      pipeline_->route != Route::kWrite)
    return;
  const Status available = Available();
  if (target_ == Target::kReplica) {
    // The next attempt asks the observer.
    if (!available.ok() || MayMissBarrier(*pipeline_, *pipeline_->shard)) End();
    return;
  }
  if (available.ok()) return;
  is_unavailable_ = true;
  const bool has_all_data = target_ == Target::kOnlyShard;
  if (has_all_data || !context_->service.FollowsCluster()) context_->closes_when_answered = true;
  Refuse(available.error(),
         UnknownOutcome(has_all_data ? "this node has lost contact with the cluster's leader"
                                     : "this node has lost contact with the shard's leader"));
}

void Part::EndIfCutOff() {
  const Service& service = context_->service;
  const ShardView* const view = context_->loop.View(service);
  if (view == nullptr && service.is_sharded() && !context_->loop.stopping_since) return;
  const Shard& first = view != nullptr ? *view->RouteOf(0).observer : service.shard();
  const Status available =
      context_->loop.stopping_since ? TryAgain("the server is stopping") : first.log.Available();
  if (available.ok()) return;
  const Error& why = available.error();
  is_unavailable_ = context_->closes_when_answered = true;
  Refuse(why, why);
}

bool Part::IsOutdated() const {
  if (target_ == Target::kOnlyShard) return barrier_ && context_->service.is_sharded();
  const Shard& own = *pipeline_->shard;
  return (barrier_ && (own.sealed || !own.serves_reads)) ||
         std::ranges::any_of(other_barriers_,
                             [](const auto& barrier) { return barrier.first->sealed.load(); });
}

bool Part::HasPassedBarriers() {
  if (barrier_ && pipeline_->shard->log.HasPassed(*barrier_)) barrier_.reset();
  // A shard without a leader has no new messages or writes, so a subscriber need not wait for it.
  std::erase_if(other_barriers_, [this](const auto& barrier) {
    const LogView& log = barrier.first->log;
    return log.HasPassed(barrier.second) || (target_ == Target::kNode && !log.Available().ok());
  });
  return !barrier_ && other_barriers_.empty();
}

// ---- running ------------------------------------------------------------------------------------

void Part::Run() {
  Pipeline& pipeline = *pipeline_;
  const DispatchLoop& loop = context_->loop;
  const std::unique_ptr<ClientTracking>& tracking = context_->session.tracking;
  if (tracking != nullptr && tracking->BeforeRun(pipeline)) context_->reads_tracked_keys = true;
  pipeline.timing = {loop.now, loop.now, loop.now, from_};
  if (MayBeQuick(pipeline) && loop.is_reactor && target_ != Target::kObserver && RunHere())
    return End();
  if (!pipeline.evaluation.awaits_time()) return Submit();
  state_ = State::kAwaitsTime;
}

bool Part::RunHere() {
  Pipeline& pipeline = *pipeline_;
  Service& service = context_->service;
  pipeline.timing.taken = pipeline.timing.run = service.clock.MonotonicNanos();
  // A command of the session may turn the replies off while it runs (CLIENT REPLY). The run must
  // also see the replies of a connection with receipts (see jobs/refusals.h).
  const bool is_direct = is_own_ && pipeline.route == Route::kRead && !pipeline.client.silent &&
                         context_->receipts == nullptr;
  const Evaluator::Place place{.session = &context_->session, .bodies = &context_->loop.bodies};
  const bool ran = !std::exchange(pipeline.evaluation.has_missed_on_reactor, false) &&
                   Evaluator(*pipeline.shard, place)
                       .RunSome(pipeline, is_direct ? context_->replies.tail() : pipeline.replies);
  if (is_direct) {
    from_ = pipeline.next;
  } else {
    pipeline.Account();
  }
  if (ran) {
    ++context_->loop.answered;
    return true;
  }
  if (target_ != Target::kNode && pipeline.shard->has_stopped_reads()) return true;
  if (pipeline.route != Route::kScan && pipeline.evaluation.work_class == WorkClass::kShort &&
      !pipeline.evaluation.awaits_time())
    service.metrics.reads_from_device.Add();
  pipeline.timing.slowest_nanos = 0;
  return false;
}

void Part::Submit() {
  state_ = State::kSubmitted;
  if (pipeline_->route == Route::kMaintenance)
    pipeline_->wait.end = context_->client_has_left ? WaitEnd::kTimeout : WaitEnd::kNone;
  pipeline_->wait.is_peer_lost.store(context_->is_peer_lost, std::memory_order_relaxed);
  pipeline_->first_submitted = pipeline_->next;
  pipeline_->Send();
  context_->loop.outgoing.push_back(pipeline_);
}

void Part::OnComplete() {
  if (state_ != State::kSubmitted) return;
  if (pipeline_->evaluation.awaits_time()) {
    state_ = State::kAwaitsTime;
    return;
  }
  if (const auto& tracking = context_->session.tracking) tracking->AfterRun(*pipeline_, from_);
  End();
}

// ---- ending -------------------------------------------------------------------------------------

void Part::End() {
  state_ = State::kEnded;
  other_barriers_.clear();
  if (target_ == Target::kOnlyShard) return;
  // An idle pipeline must not keep a replica alive.
  pipeline_->SetShard(nullptr);
  pipeline_->shard = &context_->service.shard();
}

void Part::Refuse(const Error& why, const Error& unknown) {
  const bool may_have_run = state_ == State::kSubmitted && !pipeline_->Abandon();
  // A change of the users goes on while its command is postponed.
  const bool may_have_begun = state_ == State::kSubmitted || state_ == State::kAwaitsTime;
  if (pipeline_->route == Route::kWrite) EndWait(WaitEnd::kStopping);
  const Pipeline& pipeline = *pipeline_;
  const bool sends_away = is_unavailable_ || context_->loop.stopping_since;
  const bool is_subscriber = ChangesSubscriptions(pipeline, from_);
  for (std::size_t i = from_; i < pipeline.commands().size(); i = pipeline.After(i)) {
    const bool prefers_close = is_subscriber || (sends_away && pipeline.WaitMsAt(i));
    if (prefers_close && context_->session.CloseInsteadOfFailing(pipeline, i)) break;
    const CommandSpec* const spec = pipeline.commands()[i].spec;
    const Arguments args = pipeline.ArgsOf(pipeline.commands()[i]);
    const bool is_unknown =
        spec != nullptr &&
        ((may_have_begun && UserChangeOf(*spec, args)) ||
         (may_have_run && (pipeline.MayWrite(i) || spec->route == Route::kMaintenance ||
                           DropsReceipt(*spec, args) || spec->name == "ft.cursor")));
    if (is_unknown) context_->service.metrics.writes_unknown.Add();
    pipeline.Refuse(i, is_unknown ? unknown : why, refusals_);
  }
  state_ = State::kEnded;
  other_barriers_.clear();
  was_refused_ = true;
}

void Part::EndWait(WaitEnd why) const {
  if (state_ == State::kEnded) return;
  Wait& wait = pipeline_->wait;
  if (context_->is_peer_lost) wait.is_peer_lost = true;
  // BEACH.CLUSTER waits on a maintenance thread, and stops when its client has gone.
  if (pipeline_->route == Route::kMaintenance && context_->client_has_left) wait.end = why;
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
