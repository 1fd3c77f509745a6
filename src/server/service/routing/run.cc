#include "service/routing/run.h"

#include <algorithm>
#include <utility>

#include "protocol/reply_size.h"
#include "service/errors.h"
#include "service/routing/division.h"
#include "service/session/session.h"
#include "service/time_units.h"

namespace beachdb::service {
namespace {

Error PassedDeadlineError() { return TryAgain("the deadline has passed"); }

}  // namespace

Run::Run(RoutingContext& context, PipelineRef pipeline, HeldReplies* held)
    : context_(context),
      pipeline_(std::move(pipeline)),
      own_held_(context.service.memory, held == nullptr ? context.session.memory() : nullptr),
      held_(held != nullptr ? *held : own_held_),
      is_unordered_(pipeline_->unordered),
      only_reads_(pipeline_->route == Route::kRead || pipeline_->route == Route::kScan),
      from_(pipeline_->next),
      next_(from_),
      sent_(context.loop.now),
      deadline_(Later(sent_, pipeline_->timeout)) {
  pipeline_->timing = {sent_, sent_, sent_, from_};
}

Run::~Run() {
  for (const Part& part : parts_) part.Abandon();
  if (waits_until_) context_.session.activity().waits.Subtract();
}

// ---- blocking commands --------------------------------------------------------------------------

void Run::BeginWait(std::uint64_t until) {
  waits_until_ = until;
  deadline_ = Later(until, pipeline_->timeout);
  context_.session.activity().waits.Add();
  // A command whose client has left must not wait. It still takes data that is available at once.
  if (context_.client.has_left()) EndWaits(WaitEnd::kTimeout);
}

void Run::KeepWait(const Wait& wait) {
  blocked_->has_begun = wait.has_begun;
  blocked_->is_confirmed = wait.is_confirmed;
  blocked_->memo = wait.wanted.memo;
}

void Run::ResumeWait(std::optional<std::uint64_t> until) {
  Wait& wait = pipeline_->wait;
  blocked_ = {.end = wait.end};
  KeepWait(wait);
  wait.Reset(Wait::kNoCommand);
  if (until) BeginWait(*until);
}

void Run::EndWaits(WaitEnd why) {
  if (std::exchange(waits_until_, std::nullopt)) {
    context_.session.activity().waits.Subtract();
    deadline_ = std::min(deadline_, Later(context_.loop.now, pipeline_->timeout));
    blocked_->end = why;
  }
  for (const Part& part : parts_) part.EndWait(blocked_ ? blocked_->end : why);
}

// Workers such as Celery's exit when a blocking command fails, but they reconnect after a lost
// connection, which is what they get from a Redis that stops.
bool Run::MustCloseAfter(Part& part) const {
  if (!protocol::IsResp(pipeline_->dialect) || !part.replies().starts_with('-')) return false;
  if (!part.was_refused()) return blocked_->end == WaitEnd::kStopping;
  return part.was_unavailable() || context_.loop.is_stopping;
}

// ---- starting parts -----------------------------------------------------------------------------

bool Run::Divide() {
  const ShardView* const view = context_.loop.View(context_.service);
  if (scatter_ != nullptr) return view != nullptr && scatter_->Divide(*view, parts_);
  if (view != nullptr && poll_.Begin(context_, *pipeline_, *view, parts_)) return true;
  if (const auto wait_ms = blocked_ ? std::nullopt : WaitMsAt(*pipeline_, next_)) {
    blocked_ = Blocked{};
    BeginWait(EndOfWait(context_.loop.now, *wait_ms));
  }
  // A command that has begun to wait would start anew on another node.
  Division::Options options{.may_redirect = !blocked_ || !blocked_->has_begun};
  Division::Outcome outcome =
      Division(context_, pipeline_, view, held_, script_check_, options).Divide(parts_);
  if (outcome == Division::Outcome::kSpans) {
    scatter_ = Scatter::Begin(context_, *pipeline_, *view, held_);
    if (scatter_ != nullptr) return scatter_->Divide(*view, parts_);
    options.ignores_span = true;
    outcome = Division(context_, pipeline_, view, held_, script_check_, options).Divide(parts_);
  }
  if (blocked_ && !parts_.empty()) {
    Wait& wait = parts_.front().pipeline()->wait;
    wait.Reset(0);
    wait.end = blocked_->end;
    wait.has_begun = blocked_->has_begun;
    wait.is_confirmed = blocked_->is_confirmed;
    wait.wanted.memo = blocked_->memo;
  }
  return outcome == Division::Outcome::kDivided;
}

bool Run::Advance() {
  for (Expire(); next_ == from_ || scatter_ != nullptr; SendHeldReplies()) {
    if (parts_.empty() && context_.loop.now >= deadline_) {
      is_late_ = true;
      break;
    }
    if (parts_.empty() && !Divide()) {
      if (!context_.loop.is_stopping) return false;
      if (blocked_ && protocol::IsResp(pipeline_->dialect)) {
        context_.session.closing = true;  // See MustCloseAfter.
      } else {
        GiveUp(TryAgain("the server is stopping"));
      }
      break;
    }
    for (Part& part : parts_) part.Advance();
    if (!std::ranges::all_of(parts_, &Part::has_ended)) return false;
    Collect();
  }
  Finish();
  return true;
}

bool Run::polls() const { return parts_.empty() || std::ranges::any_of(parts_, &Part::polls); }

bool Run::OnComplete(const Pipeline& completed) {
  for (Part& part : parts_) {
    if (part.pipeline().get() != &completed) continue;
    part.OnComplete();
    return true;
  }
  return false;
}

bool Run::Expire() {
  const std::uint64_t now = context_.loop.now;
  if (waits_until_ && context_.loop.is_stopping) EndWaits(WaitEnd::kStopping);
  if (waits_until_ && *waits_until_ <= now) EndWaits(WaitEnd::kTimeout);
  bool has_ended_part = false;
  for (Part& part : parts_) {
    if (part.has_ended()) continue;
    if (now >= std::min(deadline_, poll_.deadline())) {
      is_late_ = now >= deadline_;
      part.Refuse(PassedDeadlineError(),
                  UnknownOutcome("its deadline has passed while it was in progress"));
    }
    has_ended_part = part.has_ended() || part.EndIfUnavailable() || has_ended_part;
  }
  return has_ended_part || parts_.empty();
}

// ---- replies ------------------------------------------------------------------------------------

void Run::Collect() {
  if (poll_.is_open()) {
    poll_.End(parts_, *pipeline_);
    return parts_.clear();
  }
  if (script_check_.is_open()) {
    script_check_.End(context_.service, parts_.front());
    return parts_.clear();
  }
  for (const Part& part : parts_) Summarize(part);
  if (scatter_ != nullptr) {
    scatter_->Collect(parts_);
    if (scatter_->done()) scatter_.reset();
  } else {
    for (Part& part : parts_) Collect(part);
  }
  parts_.clear();
}

void Run::Summarize(const Part& part) {
  if (part.was_refused() || part.origins.empty()) return;
  const Pipeline& copy = *part.pipeline();
  if (copy.selected && copy.selected->command < part.origins.size())
    pipeline_->selected = {part.origins[copy.selected->command], copy.selected->database};
  if (copy.timing.run < pipeline_->timing.run) return;
  pipeline_->timing = copy.timing;
  pipeline_->timing.slowest = part.origins[copy.timing.slowest];
  // The time of a wait does not count as the command's latency.
  if (!blocked_) pipeline_->timing.sent = sent_;
}

void Run::Collect(Part& part) {
  NoteStoredScripts(context_.service, part);
  if (part.origins.empty()) {
    is_abandoned_ = part.was_refused();
    next_ = part.to();
    return Send(part.replies());
  }
  const Pipeline& copy = *part.pipeline();
  if (blocked_) {
    if (!part.was_refused()) KeepWait(copy.wait);
    if (MustCloseAfter(part)) {
      context_.session.closing = true;
      part.replies().clear();
    }
  }
  if (part.to() == 0) return;
  const std::size_t end = part.origins[part.to() - 1] + 1;
  if (part.origins.front() == next_ && end - next_ == part.to()) {
    next_ = end;
    return Send(part.replies());
  }
  std::string_view replies = part.replies();
  for (std::size_t i = 0; i < part.to(); i = copy.After(i)) {
    if (const std::optional<std::size_t> size = SizeOfFirstReply(replies, copy.dialect)) {
      held_.Put(part.origins[i], std::string(replies.substr(0, *size)));
      replies.remove_prefix(*size);
    } else {
      held_.Refuse(*pipeline_, part.origins[i], MalformedReplyError());
    }
  }
}

void Run::GiveUp(const Error& why) {
  if (scatter_ != nullptr) std::exchange(scatter_, nullptr)->GiveUp(why);
  for (std::size_t i = next_; i < pipeline_->commands().size(); i = pipeline_->After(i)) {
    if (!held_.Has(i)) held_.Refuse(*pipeline_, i, why);
  }
  SendHeldReplies();
}

void Run::SendHeldReplies() {
  for (; held_.Has(next_); next_ = pipeline_->After(next_)) {
    std::string reply = held_.Take(next_);
    Send(reply);
  }
  if (!is_abandoned_) pipeline_->next = next_;
}

void Run::Send(std::string& replies) const {
  if (pipeline_->silent) return replies.clear();
  context_.client.SendReplies(replies);
}

void Run::Finish() {
  Session& session = context_.session;
  const std::uint64_t now = context_.loop.now;
  if (is_late_) {
    context_.service.metrics.deadlines_passed.Add(pipeline_->commands().size() - from_);
    session.NoteLate(*pipeline_, from_, sent_, now);
    // As on a single node, the rest of the pipeline shares the deadline.
    GiveUp(PassedDeadlineError());
  }
  if (is_abandoned_) return;
  pipeline_->Account();
  // Another part may have committed a transaction with SELECT before the deadline.
  if (!is_late_ || pipeline_->selected)
    session.NoteAnswered(*pipeline_, std::max(now, pipeline_->timing.run));
}

}  // namespace beachdb::service
