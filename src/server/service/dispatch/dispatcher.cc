#include "service/dispatch/dispatcher.h"

#include <algorithm>
#include <utility>

#include "service/time_units.h"

namespace beachdb::service {

PipelineRef Dispatcher::Begin(PipelineRef pipeline) {
  // Replies are left over if the connection has dropped the rest of the previous pipeline.
  if (pipeline->next == 0) router_.reset();
  return Advance(runs_.emplace(runs_.end(), context_, std::move(pipeline), std::move(router_)));
}

PipelineRef Dispatcher::OnComplete(const Pipeline& completed) {
  for (auto run = runs_.begin(); run != runs_.end(); ++run) {
    if (!run->OnComplete(completed)) continue;
    if (!run->is_unordered()) return Advance(run);
    Advance(run);
    break;
  }
  return nullptr;
}

PipelineRef Dispatcher::Poll() {
  if (!std::exchange(polls_, false)) return nullptr;
  for (auto next = runs_.begin(); next != runs_.end();) {
    const auto run = next++;
    if (!run->polls()) continue;
    run->Expire();
    if (!run->is_unordered()) return Advance(run);
    Advance(run);
  }
  return nullptr;
}

PipelineRef Dispatcher::Advance(std::list<Run>::iterator run) {
  if (!run->Advance()) {
    polls_ = polls_ || run->polls();
    return nullptr;
  }
  if (!run->is_unordered()) router_ = run->TakeRouter();
  PipelineRef finished = run->TakePipeline();
  runs_.erase(run);
  if (runs_.empty() && router_ == nullptr) context_.reads_tracked_keys = false;
  return finished;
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

void Dispatcher::AbandonReads() {
  runs_.remove_if([](const Run& run) { return run.only_reads(); });
}

bool Dispatcher::awaits_workers() const { return !std::ranges::all_of(runs_, &Run::polls); }

std::uint64_t Dispatcher::due() const {
  std::uint64_t due = kForever;
  for (const Run& run : runs_) due = std::min(due, run.due());
  return due;
}

}  // namespace beachdb::service
