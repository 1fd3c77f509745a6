#include "service/dispatch/dispatcher.h"

#include <algorithm>
#include <utility>

#include "service/time_units.h"

namespace beachdb::service {

PipelineRef Dispatcher::Begin(PipelineRef pipeline) {
  // Replies are left over if the connection has dropped the rest of the previous pipeline.
  if (pipeline->next == 0) router_.reset();
  const auto run = runs_.emplace(runs_.end(), context_, std::move(pipeline), std::move(router_));
  return Advance(*run) ? Remove(run) : nullptr;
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

void Dispatcher::OnClientLeft() {
  context_.client_has_left = true;
  EndWaits(WaitEnd::kTimeout);
}

void Dispatcher::OnPeerLost() {
  context_.is_peer_lost = true;
  OnClientLeft();
  runs_.remove_if([](const Run& run) { return run.only_reads(); });
}

bool Dispatcher::awaits_workers() const { return !std::ranges::all_of(runs_, &Run::polls); }

std::uint64_t Dispatcher::due() const {
  std::uint64_t due = kForever;
  for (const Run& run : runs_) due = std::min(due, run.due());
  return due;
}

}  // namespace beachdb::service
