#include "daemon/workers.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "base/try.h"
#include "service/evaluator.h"
#include "service/session/session.h"
#include "service/write/proposal.h"

namespace beachdb::server {
namespace {

// Commands that share the lookup of a collection still read their own elements, one at a time.
std::size_t ReadsOf(const service::Pipeline& pipeline) {
  return std::max(pipeline.lookups(), pipeline.commands().size());
}

}  // namespace

void Workers::Stop() {
  service::FairQueue dropped;  // The pipelines are destroyed without the lock.
  {
    MutexLock lock(mu_);
    stopping_ = true;
    std::swap(dropped, waiting_);
  }
  WakeSome(threads_.size());
  threads_.clear();
  if (task_) task_->Stop();
  taken_ = {};
}

Status Workers::Start(const char* name, void (Workers::*run)(CondVar&)) {
  CondVar& wakeup = wakeups_.emplace_back();
  ASSIGN_OR_RETURN(auto thread,
                   network_.Start(name, [this, run, &wakeup] { (this->*run)(wakeup); }));
  threads_.push_back(std::move(thread));
  return OkStatus();
}

Status Workers::StartSequencer(Step step) {
  step_ = std::move(step);
  return Start("beachd-sequence", &Workers::RunSequencer);
}

void Workers::StartSequencerIn(net::TaskPool& shared, Step step) {
  step_ = std::move(step);
  task_.emplace(shared, [this] { return StepSequencer(); }).Wake();
}

Status Workers::StartPool(const char* name, std::size_t threads) {
  while (threads_.size() < threads) RETURN_IF_ERROR(Start(name, &Workers::RunInPool));
  return OkStatus();
}

void Workers::Add(std::span<service::PipelineRef> pipelines) {
  // The scans of a closed connection end without the lock, because that may submit pipelines to
  // this pool (see shard_snapshots.h).
  std::vector<std::shared_ptr<service::OpenScans>> scans;
  {
    MutexLock lock(mu_);
    if (stopping_) return;
    for (service::PipelineRef& pipeline : pipelines) waiting_.Push(std::move(pipeline));
    // Remove the pipelines whose deadlines have passed. If the disk hangs, no worker empties the
    // queue, and they would accumulate.
    if (waiting_.size() >= purge_at_ || service_.memory.left() == 0) {
      waiting_.RemoveIf([&scans](const service::Pipeline& pipeline) {
        const bool is_abandoned = pipeline.abandoned();
        if (is_abandoned && pipeline.client.scans != nullptr)
          scans.push_back(pipeline.client.scans);
        return is_abandoned;
      });
      purge_at_ = 2 * waiting_.size() + 64;
    }
    waiting_count_ = waiting_.size();
  }
  WakeSome(1);  // Wake one worker. If it leaves work in the queue, it wakes another.
}

void Workers::Wake() {
  {
    MutexLock lock(mu_);
    wake_requested_ = true;
  }
  WakeSome(1);
}

void Workers::WakeSome(std::size_t count) {
  MutexLock lock(mu_);
  if (std::exchange(task_sleeps_, false)) {
    const MutexUnlock unlock(mu_);
    return task_->Wake();
  }
  for (; count > 0 && !sleepers_.empty(); --count) {
    // Wake the thread that went to sleep last, because its CPU caches are the warmest.
    CondVar* const sleeper = sleepers_.back();
    sleepers_.pop_back();
    const MutexUnlock unlock(mu_);
    sleeper->NotifyAll();
  }
}

bool Workers::Take(service::FairQueue& taken, std::size_t most, IfNone if_none, CondVar& wakeup) {
  MutexLock lock(mu_);
  while (if_none == IfNone::kWait && (waiting_.empty() || taken.size() >= most) &&
         !std::exchange(wake_requested_, false) && !stopping_) {
    sleepers_.push_back(&wakeup);
    network_.Wait(mu_, wakeup);
    std::erase(sleepers_, &wakeup);
  }
  MoveWaiting(taken, most);
  return !stopping_;
}

void Workers::MoveWaiting(service::FairQueue& taken, std::size_t most) {
  while (!waiting_.empty() && taken.size() < most) taken.Push(waiting_.Pop());
  waiting_count_ = waiting_.size();
}

void Workers::RunSequencer(CondVar& wakeup) {
  service::FairQueue taken;
  std::vector<service::PipelineRef> answered;
  for (IfNone if_none = IfNone::kWait;;) {
    if (!Take(taken, service::Proposal::kTurnCommandsMax, if_none, wakeup)) return;
    if_none = step_(taken, answered) ? IfNone::kReturn : IfNone::kWait;
    if (!answered.empty()) complete_(answered);
  }
}

std::uint64_t Workers::StepSequencer() {
  constexpr std::size_t kTakenMax = service::Proposal::kTurnCommandsMax;
  {
    MutexLock lock(mu_);
    if (stopping_) return net::PoolTask::kNever;
    wake_requested_ = false;
    MoveWaiting(taken_, kTakenMax);
  }
  const bool has_more = step_(taken_, answered_);
  if (!answered_.empty()) complete_(answered_);
  if (has_more) return net::PoolTask::kAtOnce;
  MutexLock lock(mu_);
  task_sleeps_ = !wake_requested_ && (waiting_.empty() || taken_.size() >= kTakenMax);
  return task_sleeps_ ? net::PoolTask::kNever : net::PoolTask::kAtOnce;
}

void Workers::TakeMoreReads(std::vector<service::PipelineRef>& taken) {
  {
    MutexLock lock(mu_);
    std::deque<service::PipelineRef>& others = waiting_.short_work();
    const bool shares = taken.front()->route == service::Route::kRead &&
                        taken.front()->evaluation.work_class == service::WorkClass::kShort;
    for (std::size_t keys = ReadsOf(*taken.front()); shares && !others.empty();
         others.pop_front()) {
      keys += ReadsOf(*others.front());
      if (keys > service::Evaluator::kLookahead || others.front()->shard != taken.front()->shard)
        break;
      taken.push_back(std::move(others.front()));
    }
    waiting_count_ = waiting_.size();
    if (waiting_.empty()) return;
  }
  WakeSome(1);
}

void Workers::RunTogether(std::span<const service::PipelineRef> pipelines) {
  service::Shard& shard = *pipelines.front()->shard;
  service::Evaluator evaluator(shard, {.waiting = &waiting_count_});
  for (const service::PipelineRef& pipeline : pipelines) evaluator.Plan(*pipeline);
  const std::uint64_t now = service_.clock.MonotonicNanos();
  std::size_t planned = 0;
  for (const service::PipelineRef& pipeline : pipelines) {
    if (pipeline->evaluation.suspension == nullptr) {
      pipeline->timing.taken = pipeline->timing.run = now;
      pipeline->timing.slowest_nanos = 0;
    }
    if (pipeline->route == service::Route::kPassword) {
      const service::Command& login = pipeline->commands().front();
      const service::Credentials given =
          *service::CredentialsIn(*login.spec, pipeline->ArgsOf(login));
      pipeline->outcome.verified =
          service::VerifyPassword(service_, given, *pipeline->client.failed_logins);
    } else if (pipeline->route == service::Route::kWrite) {
      std::exchange(pipeline->evaluation.cold_read, nullptr)->Fetch(*shard.db.Current());
    } else {
      evaluator.RunSome(*pipeline, planned, pipeline->replies);
      pipeline->Account();
    }
    planned += pipeline->lookups();
  }
}

void Workers::RunInPool(CondVar& wakeup) {
  std::vector<service::PipelineRef> taken;
  for (service::FairQueue first; Take(first, 1, IfNone::kWait, wakeup);) {
    taken = {first.Pop()};
    TakeMoreReads(taken);
    std::erase_if(taken, [](const service::PipelineRef& pipeline) { return !pipeline->Take(); });
    if (taken.empty()) continue;
    RunTogether(taken);
    for (service::PipelineRef& pipeline : taken) {
      const bool writes = pipeline->route == service::Route::kWrite;
      if (!writes && pipeline->evaluation.work_class == service::WorkClass::kShort) continue;
      // The next command is expensive or unfinished. Queue the pipeline again, so that other
      // connections get to run first. A write returns to its shard's sequencer after its cold read.
      Workers* const pool =
          pipeline->evaluation.work_class == forwarded_class_ ? forwarded_to_ : this;
      service::PipelineQueue* const queue = writes ? pipeline->shard->queue : pool;
      // The sequencer may release the pipeline, and with it the queue, before Add has returned.
      const std::shared_ptr<service::Shard> owner = pipeline->shard->shared_from_this();
      if (pipeline->Requeue()) queue->Add({&pipeline, 1});
      pipeline.reset();
    }
    std::erase(taken, nullptr);
    if (!taken.empty()) complete_(taken);
  }
}

}  // namespace beachdb::server
