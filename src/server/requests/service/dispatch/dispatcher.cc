#include "service/dispatch/dispatcher.h"

#include <algorithm>
#include <memory>
#include <utility>
#include <vector>

#include "base/mutex.h"
#include "protocol/reply.h"
#include "service/errors.h"
#include "service/evaluator.h"
#include "service/service.h"
#include "service/session/session.h"
#include "service/time_units.h"

namespace beachdb::service {
namespace {

// Receives the completed parts on any thread. An abandoned part may arrive after the caller has
// returned, so a part refers to this object only weakly.
class CompletedParts {
 public:
  void Add(PipelineRef pipeline) EXCLUDES(mu_) {
    MutexLock lock(mu_);
    pipelines_.push_back(std::move(pipeline));
  }
  std::vector<PipelineRef> Take() EXCLUDES(mu_) {
    MutexLock lock(mu_);
    return std::exchange(pipelines_, {});
  }

 private:
  Mutex mu_;
  std::vector<PipelineRef> pipelines_ GUARDED_BY(mu_);
};

}  // namespace

PipelineRef Dispatcher::Begin(PipelineRef pipeline) {
  // Replies are left over if the connection has dropped the rest of the previous pipeline.
  if (pipeline->next == 0) router_.reset();
  const auto run = runs_.emplace(runs_.end(), context_, std::move(pipeline), std::move(router_));
  return Advance(*run) ? Remove(run) : nullptr;
}

// A run is needed to examine or drop the replies, and to order them with invalidations.
bool Dispatcher::MayReadAtOnce(const Pipeline& pipeline) const {
  return pipeline.route == Route::kRead && pipeline.next == 0 && runs_.empty() &&
         !pipeline.client.silent && context_.receipts == nullptr &&
         context_.session.tracking == nullptr &&
         pipeline.evaluation.work_class == WorkClass::kShort &&
         !pipeline.evaluation.has_missed_on_reactor;
}

void Dispatcher::ReadAtOnce(Evaluator& evaluator, Pipeline& pipeline, std::size_t planned,
                            std::uint64_t now) {
  Pipeline::Timing& timing = pipeline.timing;
  timing.sent = context_.loop.now;
  timing.taken = timing.run = now;
  timing.slowest = timing.slowest_nanos = 0;
  timing.explanation.clear();
  if (evaluator.RunSome(pipeline, planned, context_.replies.tail())) {
    ++context_.loop.answered;
    context_.session.NoteAnswered(pipeline, timing.run);
  } else {
    // The next read of the batch begins at this time, and must not be charged for the attempt.
    timing.run = context_.service.clock.MonotonicNanos();
    pipeline.evaluation.has_missed_on_reactor = pipeline.evaluation.work_class == WorkClass::kShort;
  }
}

PipelineRef Dispatcher::OnComplete(const Pipeline& completed) {
  for (auto run = runs_.begin(); run != runs_.end(); ++run) {
    if (run->OnComplete(completed)) return Advance(*run) ? Remove(run) : nullptr;
  }
  return nullptr;
}

PipelineRef Dispatcher::Poll() {
  polls_ = false;
  for (auto run = runs_.begin(); run != runs_.end(); ++run) {
    if (!run->polls()) continue;
    run->Expire();
    if (!Advance(*run)) continue;
    polls_ = runs_.size() > 1;  // The next call looks at the other runs.
    return Remove(run);
  }
  return nullptr;
}

bool Dispatcher::Advance(Run& run) {
  if (run.Advance()) return true;
  polls_ = polls_ || run.polls();
  return false;
}

PipelineRef Dispatcher::Remove(std::list<Run>::iterator run) {
  if (!run->is_unordered()) router_ = run->TakeRouter();
  PipelineRef pipeline = run->TakePipeline();
  runs_.erase(run);
  if (runs_.empty() && router_ == nullptr) context_.reads_tracked_keys = false;
  return pipeline;
}

bool Dispatcher::Expire() {
  for (Run& run : runs_) {
    run.Expire();
    polls_ = polls_ || run.polls();
  }
  return polls_;
}

void Dispatcher::EndWaits(WaitEnd why) {
  for (Run& run : runs_) run.EndWaits(why);
}

void Dispatcher::MarkUnfinishedWrites(const Pause::Token& token) {
  for (Run& run : runs_) run.MarkIfWriting(token);
}

void Dispatcher::OnClientLeft() {
  context_.client_has_left = true;
  EndWaits(WaitEnd::kTimeout);
}

void Dispatcher::OnClientGaveUp() {
  context_.client_has_given_up = true;
  for (Run& run : runs_) run.LimitUnwantedScan();
}

void Dispatcher::OnPeerLost() {
  context_.is_peer_lost = true;
  OnClientLeft();
  runs_.remove_if([](const Run& run) { return run.only_reads(); });
}

bool Dispatcher::awaits_workers() const { return !std::ranges::all_of(runs_, &Run::polls); }

std::uint64_t Dispatcher::busy_since() const {
  const auto oldest = std::ranges::find_if_not(runs_, &Run::may_block);
  return oldest != runs_.end() ? oldest->sent() : kForever;
}

std::uint64_t Dispatcher::due() const {
  std::uint64_t due = kForever;
  for (const Run& run : runs_) due = std::min(due, run.due());
  return due;
}

std::string DispatchAndWait(Service& service, Session& session, PipelineRef pipeline) {
  constexpr std::uint64_t kPollNanos = 250'000;
  const auto completed = std::make_shared<CompletedParts>();
  pipeline->on_complete = [weak = std::weak_ptr(completed)](PipelineRef part) {
    if (const auto receiver = weak.lock()) receiver->Add(std::move(part));
  };
  const protocol::Dialect dialect = pipeline->client.dialect;
  ReplyQueue replies;
  DispatchLoop loop;
  loop.is_reactor = false;
  Dispatcher dispatcher(service, session, loop, replies);
  const auto keep = [&pipeline](PipelineRef finished) {
    if (finished != nullptr && !finished->done()) pipeline = std::move(finished);
  };
  while (dispatcher.runs() > 0 || pipeline != nullptr) {
    // A server withdraws its view once its pools have stopped, and they complete no further part.
    if (service.stopping && loop.View(service) == nullptr) {
      protocol::Reply(replies.tail(), dialect).Failure(TryAgain("the server is stopping"));
      break;
    }
    loop.now = service.clock.MonotonicNanos();
    for (const PipelineRef& part : completed->Take()) keep(dispatcher.OnComplete(*part));
    if (dispatcher.Expire()) keep(dispatcher.Poll());
    if (pipeline != nullptr) keep(dispatcher.Begin(std::exchange(pipeline, nullptr)));
    for (PipelineRef& part : std::exchange(loop.outgoing, {})) service.host.Submit(std::move(part));
    loop.EndIteration();
    if (dispatcher.runs() > 0) service.clock.SleepNanos(kPollNanos);
  }
  return replies.TakeAll();
}

}  // namespace beachdb::service
