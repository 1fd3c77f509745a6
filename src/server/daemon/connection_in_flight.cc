// The part of Connection that follows its pipelines while worker threads have them: their
// submission, the waits of blocking commands, their replies and their deadlines.
#include <algorithm>
#include <utility>

#include "daemon/connection.h"
#include "service/errors.h"
#include "service/evaluator.h"
#include "service/notify/client_tracking.h"
#include "service/time_units.h"

namespace beachdb::server {
namespace {

using service::kForever;
using service::Later;
using service::Pipeline;
using service::Route;

}  // namespace

void Connection::Submit() {
  Pipeline& pipeline = *pipeline_;
  InFlight& submitted = in_flight_.emplace_back(
      InFlight{pipeline_, pipeline.next, loop_.now, Later(loop_.now, pipeline.timeout)});
  const service::Command& first = pipeline.commands()[pipeline.next];
  const std::optional<std::uint64_t> wait_ms =
      first.spec != nullptr && first.spec->timeout != service::Timeout::kNone
          ? first.spec->WaitMs(pipeline.ArgsOf(first))
          : std::nullopt;
  if (wait_ms) {
    pipeline.wait.Reset(pipeline.next);
    submitted.waits_until = service::EndOfWait(loop_.now, *wait_ms);
    submitted.deadline = Later(*submitted.waits_until, pipeline.timeout);
    session_.activity().waits.Add();
    // The client has closed its connection, so the command must not wait. It still takes data that
    // is available at once.
    if (input_ended_ || peer_lost_) EndWait(submitted, service::WaitEnd::kTimeout);
  }
  submitted.awaits_time = pipeline.awaited_time_ms != 0;
  if (submitted.awaits_time) return pipeline_.reset();
  if (pipeline.route == Route::kMaintenance)
    pipeline.wait.end =
        input_ended_ || peer_lost_ ? service::WaitEnd::kTimeout : service::WaitEnd::kNone;
  pipeline.Send();
  loop_.outgoing.push_back(std::move(pipeline_));
}

bool Connection::ResubmitAfterTime() {
  bool waits = false;
  for (InFlight& submitted : in_flight_) {
    if (!submitted.awaits_time) continue;
    submitted.awaits_time = !HasReachedAwaitedTime(*submitted.pipeline);
    waits = waits || submitted.awaits_time;
    if (submitted.awaits_time) continue;
    submitted.pipeline->Send();
    loop_.outgoing.push_back(submitted.pipeline);
  }
  return !waits;
}

void Connection::EndWait(InFlight& submitted, service::WaitEnd why) {
  if (!std::exchange(submitted.waits_until, std::nullopt)) return;
  session_.activity().waits.Subtract();
  submitted.deadline = std::min(submitted.deadline, Later(loop_.now, submitted.pipeline->timeout));
  service::Shard& shard = *submitted.pipeline->shard;
  shard.waiters.Interrupt(submitted.pipeline, why);
  service_.host.WakeSequencer(shard);
}

void Connection::EndWaits(service::WaitEnd why) {
  if (router_) router_->EndWaits(why);
  for (InFlight& submitted : in_flight_) {
    EndWait(submitted, why);
    // BEACH.CLUSTER waits on a maintenance thread, and stops when its client has gone.
    if (submitted.pipeline->route == Route::kMaintenance && (input_ended_ || peer_lost_))
      submitted.pipeline->wait.end = why;
  }
}

void Connection::OnComplete(const service::PipelineRef& pipeline) {
  const auto submitted =
      std::find_if(in_flight_.begin(), in_flight_.end(),
                   [&](const InFlight& each) { return each.pipeline == pipeline; });
  if (submitted == in_flight_.end()) {
    if (router_) router_->OnComplete(*pipeline);
    return;
  }
  submitted->awaits_time = pipeline->awaited_time_ms != 0;
  if (submitted->awaits_time) return;
  if (submitted->waits_until) session_.activity().waits.Subtract();
  if (pipeline->next == submitted->from && pipeline->route != Route::kPassword &&
      service_.is_sharded()) [[unlikely]] {
    router().Adopt(pipeline, submitted->waits_until);
    in_flight_.erase(submitted);
    return;
  }
  if (session_.tracking != nullptr) session_.tracking->AfterRun(*pipeline, submitted->from);
  in_flight_.erase(submitted);
  if (std::exchange(pipeline->wait.command, service::Wait::kNoCommand) !=
          service::Wait::kNoCommand &&
      pipeline->wait.end == service::WaitEnd::kStopping && pipeline->replies.starts_with('-')) {
    pipeline->replies.clear();  // See RefuseFrom.
    session_.closing = true;
  }
  if (pipeline->silent) pipeline->replies.clear();
  out_.Take(pipeline->replies);
  Account();
  pipeline->Account();
  session_.NoteAnswered(*pipeline, std::max(loop_.now, pipeline->timing.run));
  if (pipeline->route == Route::kPassword) pipeline->route = Route::kSession;
  if (!pipeline->unordered) pipeline_ = pipeline;
}

void Connection::RefuseFrom(const Pipeline& pipeline, std::size_t from, const Error& why,
                            const Error& unknown) {
  for (std::size_t i = from; i < pipeline.commands().size(); i = pipeline.After(i)) {
    const service::CommandSpec* spec = pipeline.commands()[i].spec;
    // Workers such as Celery's exit when a blocking command fails, but they reconnect after a lost
    // connection, which is what they get from a Redis that stops.
    if ((loop_.stopping_since || closes_when_answered_) && protocol::IsResp(pipeline.dialect) &&
        spec != nullptr && spec->WaitMs(pipeline.ArgsOf(pipeline.commands()[i]))) {
      session_.closing = true;
      return;
    }
    const bool acts = spec != nullptr && (spec->writes() || spec->route == Route::kMaintenance);
    if (acts && &unknown != &why) service_.metrics.writes_unknown.Add();
    if (!pipeline.silent) pipeline.Refuse(i, acts ? unknown : why, out_.tail());
  }
}

std::uint64_t Connection::due() const {
  std::uint64_t due =
      barrier_ && !paused_ && phase_ == Phase::kOpen ? barrier_->deadline : kForever;
  if (router_) due = std::min(due, router_->due());
  if (tracks()) due = std::min(due, invalidations_due_);
  if (paused_until_ != 0 && !paused_ && phase_ == Phase::kOpen) due = std::min(due, paused_until_);
  for (const InFlight& submitted : in_flight_)
    due = std::min(due, submitted.waits_until.value_or(submitted.deadline));
  return due;
}

bool Connection::AnswerTimedOut() {
  const auto answer_if_late = [&](InFlight& submitted) {
    const Status available = submitted.pipeline->shard->log.Available();
    if (loop_.stopping_since || !available.ok()) EndWait(submitted, service::WaitEnd::kStopping);
    if (submitted.waits_until <= loop_.now) EndWait(submitted, service::WaitEnd::kTimeout);
    const bool hopeless =
        !available.ok() && (submitted.pipeline->route == Route::kWrite || submitted.awaits_time);
    if (submitted.deadline > loop_.now && !hopeless) return false;
    closes_when_answered_ = closes_when_answered_ || hopeless;
    const Error refused =
        hopeless ? available.error() : service::TryAgain("the deadline has passed");
    const Error unknown =
        service::UnknownOutcome(hopeless ? "this node has lost contact with the cluster's leader"
                                         : "its deadline has passed while it was in progress");
    RefuseFrom(*submitted.pipeline, submitted.from, refused,
               submitted.pipeline->Abandon() ? refused : unknown);
    session_.NoteLate(*submitted.pipeline, submitted.from, submitted.sent, loop_.now);
    service_.metrics.deadlines_passed.Add(submitted.pipeline->commands().size() - submitted.from);
    return true;
  };
  const std::size_t count = in_flight_.size();
  for (auto submitted = in_flight_.begin(); submitted != in_flight_.end();)
    submitted = answer_if_late(*submitted) ? in_flight_.erase(submitted) : submitted + 1;
  return in_flight_.size() < count;
}

}  // namespace beachdb::server
