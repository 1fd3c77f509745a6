#include "service/dispatch/run.h"

#include <algorithm>
#include <functional>
#include <iterator>
#include <utility>

#include "service/errors.h"
#include "service/jobs/refusals.h"
#include "service/session/session.h"

namespace beachdb::service {
namespace {

Error PassedDeadlineError(const DispatchContext& context) {
  return TryAgain(context.client_has_given_up
                      ? "the deadline has passed, which is one second for a scan or query once the "
                        "client closes its side of the connection; keep it open until the reply"
                      : "the deadline has passed");
}

// Any time beyond the longest wait in the batch was spent under backpressure, which does not count
// against the deadline.
std::uint64_t NanosWaited(const Pipeline& pipeline, std::uint64_t now) {
  const std::optional<BatchBarrier>& barrier = pipeline.evaluation.barrier;
  return barrier ? std::min(now, barrier->wait_ends_at()) - barrier->requested_at : 0;
}

}  // namespace

Run::Run(DispatchContext& context, PipelineRef pipeline, std::unique_ptr<Router> router)
    : context_(context),
      pipeline_(std::move(pipeline)),
      is_unordered_(pipeline_->client.unordered),
      only_reads_(pipeline_->route == Route::kRead || pipeline_->route == Route::kScan),
      is_scan_(pipeline_->route == Route::kScan),
      from_(pipeline_->next),
      next_(from_),
      sent_(context.loop.now - NanosWaited(*pipeline_, context.loop.now)),
      deadline_(Later(sent_, pipeline_->client.timeout)),
      router_(std::move(router)) {
  if (const std::optional<std::uint64_t> wait_ms = pipeline_->WaitMsAt(from_)) {
    blocked_ = Blocked{};
    waits_until_ = EndOfWait(sent_, *wait_ms);
    deadline_ = Later(*waits_until_, pipeline_->client.timeout);
    context_.session.activity().waits.Add();
    if (*waits_until_ != kForever) context_.session.activity().timed_waits.Add();
    // A command whose client has left must not wait. It still takes data that is available at once.
    if (context_.client_has_left) EndWaits(WaitEnd::kTimeout);
  }
  if (context_.client_has_given_up) LimitUnwantedScan();
  if (router_ != nullptr) router_->Begin(*this);
}

Run::~Run() {
  for (const Part& part : parts_) part.Abandon();
  if (waits_until_) StopWaiting();
}

// ---- parts --------------------------------------------------------------------------------------

bool Run::Advance() {
  do {
    if (parts_.empty() && !Divide()) {
      if (!GiveUpWaitingForView()) return false;
      break;
    }
    bool have_all_ended = true;
    for (Part& part : parts_) {
      part.Advance();
      have_all_ended = have_all_ended && part.has_ended();
    }
    if (!have_all_ended) return false;
    Collect();
  } while (Continues());
  Finish();
  return true;
}

bool Run::Divide() {
  if (!context_.service.is_sharded()) {
    parts_ = {&only_part_.emplace(context_, pipeline_, Part::Target::kOnlyShard), 1};
  } else if (!DivideAmongShards()) {
    return false;
  }
  if (parts_.empty()) return true;
  Part& first = parts_.front();
  if (first.pipeline() == pipeline_) first.MarkAsOwn();
  if (blocked_) LendWait(first);
  return true;
}

bool Run::DivideAmongShards() {
  if (router_ == nullptr) {
    router_ = context_.service.routers->NewRouter(context_);
    router_->Begin(*this);
  }
  if (context_.loop.now >= deadline_) return false;
  const std::optional<std::span<Part>> parts = router_->Divide();
  if (!parts) return false;
  parts_ = *parts;
  parts_deadline_ = router_->deadline();
  return true;
}

bool Run::GiveUpWaitingForView() {
  is_late_ = context_.loop.now >= deadline_;
  if (is_late_ && ChangesSubscriptions(*pipeline_, next_))
    context_.is_cut_off = context_.session.CloseInsteadOfFailing(*pipeline_, next_);
  if (is_late_) return true;
  if (!context_.loop.stopping_since) return false;
  const bool has_effects = router_->holds_replies() || router_->has_open_command();
  if ((has_effects && !blocked_) || !context_.session.CloseInsteadOfFailing(*pipeline_, next_))
    router_->GiveUp(TryAgain("the server is stopping"));
  return true;
}

std::uint64_t Run::due() const {
  std::uint64_t due = std::min(waits_until_.value_or(deadline_), parts_deadline_);
  for (const Part& part : parts_) due = std::min(due, part.due());
  return due;
}

bool Run::polls() const {
  return std::ranges::any_of(parts_, &Part::polls) || std::ranges::all_of(parts_, &Part::has_ended);
}

bool Run::OnComplete(const Pipeline& completed) {
  for (Part& part : parts_) {
    if (part.pipeline().get() != &completed) continue;
    part.OnComplete();
    return true;
  }
  return false;
}

void Run::LimitUnwantedScan() {
  if (is_scan_) deadline_ = std::min(deadline_, Later(context_.loop.now, kSecond));
}

void Run::Expire() {
  const std::uint64_t now = context_.loop.now;
  if (waits_until_ && (context_.loop.stopping_since ||
                       (context_.loop.holds_pops && pipeline_->commands()[from_].spec->has(kPops))))
    EndWaits(WaitEnd::kStopping);
  if (waits_until_ && *waits_until_ <= now) EndWaits(WaitEnd::kTimeout);
  if (pause_token_ != nullptr && WaitsForData()) pause_token_.reset();
  for (Part& part : parts_) {
    if (!part.has_ended() && now >= std::min(deadline_, parts_deadline_)) {
      is_late_ = now >= deadline_;
      part.Refuse(PassedDeadlineError(context_),
                  UnknownOutcome("its deadline has passed while it was in progress"));
    }
    part.EndIfUnavailable();
    // The metrics and the slow log also show the requests that have waited for a lost leader.
    is_late_ = is_late_ || (part.is_own() && part.was_refused());
  }
}

// ---- blocking commands --------------------------------------------------------------------------

void Run::LendWait(Part& part) const {
  Wait& wait = part.pipeline()->wait;
  wait.Reset(part.pipeline()->next);
  wait.end = blocked_->end;
  wait.has_begun = blocked_->has_begun;
  wait.is_confirmed = blocked_->is_confirmed;
  wait.wanted.memo = blocked_->memo;
}

void Run::RecoverWait(Part& part) {
  if (part.was_refused()) return;
  Wait& wait = part.pipeline()->wait;
  blocked_->has_begun = wait.has_begun;
  blocked_->is_confirmed = wait.is_confirmed;
  blocked_->memo = wait.wanted.memo;
  // The client's own pipeline will be used again. The shard of a copy may still read this field.
  if (part.is_own()) wait.command = Wait::kNoCommand;
  if (blocked_->end == WaitEnd::kStopping && part.replies().starts_with('-') &&
      context_.session.CloseInsteadOfFailing(*pipeline_, next_))
    part.replies().clear();
}

void Run::StopWaiting() {
  ClientActivity& activity = context_.session.activity();
  activity.waits.Subtract();
  if (std::exchange(waits_until_, std::nullopt) != kForever) activity.timed_waits.Subtract();
}

bool Run::WaitsForData() const {
  return waits_until_ &&
         (parts_.empty() ? blocked_->has_begun : parts_.front().pipeline()->wait.has_begun.load());
}

void Run::MarkIfWriting(const Pause::Token& token) {
  if (pipeline_->route == Route::kWrite && !WaitsForData()) pause_token_ = token;
}

void Run::EndWaits(WaitEnd why) {
  if (waits_until_) {
    StopWaiting();
    deadline_ = std::min(deadline_, Later(context_.loop.now, pipeline_->client.timeout));
    blocked_->end = why;
  }
  for (const Part& part : parts_) part.EndWait(blocked_ ? blocked_->end : why);
}

// ---- replies ------------------------------------------------------------------------------------

void Run::Collect() {
  if (!parts_.empty()) {
    Part& first = parts_.front();
    if (blocked_) RecoverWait(first);
    if (first.is_own()) {
      is_abandoned_ = first.was_refused();
      if (is_abandoned_) from_ = first.from();
      next_ = first.from();  // The part may have sent the replies of some reads itself.
      Answer(first.to(), first.replies());
    }
  }
  for (const Part& part : parts_) {
    if (part.is_own() || part.was_refused()) continue;
    std::ranges::move(part.pipeline()->outcome.tickets,
                      std::back_inserter(pipeline_->outcome.tickets));
  }
  parts_ = {};
  parts_deadline_ = kForever;
  only_part_.reset();
  if (router_ != nullptr) router_->Collect();
}

void Run::Answer(std::size_t end, std::string& replies) {
  const std::size_t from = std::exchange(next_, end);
  if (!is_abandoned_) pipeline_->next = end;
  if (pipeline_->client.silent || context_.is_cut_off) replies.clear();
  AnsweredCommands answered{*pipeline_, from, end, {}, context_.receipts != nullptr};
  if (!is_abandoned_) answered.tickets = pipeline_->outcome.tickets;
  const Refusals refusals =
      TreatRefusals(context_.service, answered, context_.recent_writes, replies);
  if (refusals.closes) context_.is_cut_off = context_.session.closing = true;
  may_drop_jobs_ = may_drop_jobs_ || refusals.may_drop_jobs;
  if (may_drop_jobs_ && context_.receipts != nullptr) context_.receipts->may_drop_jobs = true;
  if (!replies.empty()) context_.replies.Take(replies);
}

void Run::ReportTickets() {
  std::vector<ReceiptTicket>& tickets = pipeline_->outcome.tickets;
  for (const ReceiptTicket& ticket : tickets) {
    if (!ticket.is_of_job()) continue;
    context_.service.jobs.NoteJobIn(DatabaseOf(ticket.queue));
    context_.service.jobs.seen_queues.Add(ticket.queue);
  }
  if (context_.is_cut_off) return tickets.clear();
  if (may_drop_jobs_ || context_.session.closing)
    std::erase_if(tickets, std::mem_fn(&ReceiptTicket::is_of_job));
  if (router_ != nullptr && router_->holds_replies()) return;
  if (context_.receipts == nullptr) context_.receipts = std::make_unique<ReceiptNews>();
  ReceiptNews& news = *context_.receipts;
  std::ranges::move(tickets,
                    std::back_inserter(pipeline_->client.silent ? news.unwanted : news.replied));
  tickets.clear();
}

bool Run::Continues() const {
  if (router_ != nullptr && router_->has_open_command()) return true;
  // The check of a password answers no command. The pipeline's next run logs the client in.
  return next_ == from_ && pipeline_->route != Route::kPassword && context_.service.is_sharded();
}

void Run::Finish() {
  Session& session = context_.session;
  const std::uint64_t now = context_.loop.now;
  if (is_late_) {
    context_.service.metrics.deadlines_passed.Add(pipeline_->commands().size() - from_);
    session.NoteLate(*pipeline_, from_, sent_, now);
    // The rest of the pipeline shares the deadline.
    if (router_ != nullptr) router_->GiveUp(PassedDeadlineError(context_));
  }
  if (is_abandoned_) return;
  if (!pipeline_->outcome.tickets.empty()) ReportTickets();
  pipeline_->Account();
  // Another part may have committed a transaction with SELECT before the deadline.
  if (!is_late_ || pipeline_->outcome.selected)
    session.NoteAnswered(*pipeline_, std::max(now, pipeline_->timing.run));
  if (pipeline_->route == Route::kPassword) pipeline_->route = Route::kSession;
}

}  // namespace beachdb::service
