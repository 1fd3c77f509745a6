#include "service/routing/router.h"

#include <algorithm>
#include <utility>

#include "service/session/session.h"
#include "service/time_units.h"

namespace beachdb::service {

Router::Router(Service& service, Session& session, RoutingLoop& loop, RouterClient& client)
    : context_{service, session, loop, client}, held_(service.memory, session.memory()) {}

void Router::Begin(PipelineRef pipeline) {
  HeldReplies* const held = pipeline->unordered ? nullptr : &held_;
  // Replies are left over if the reads of the previous pipeline were abandoned.
  if (held != nullptr && pipeline->next == 0) held_.Clear();
  runs_.emplace_back(context_, std::move(pipeline), held);
}

void Router::Adopt(PipelineRef pipeline, std::optional<std::uint64_t> waits_until) {
  const bool was_blocked = pipeline->wait.command != Wait::kNoCommand;
  pipeline->work_class = WorkClass::kShort;
  pipeline->has_awaited_time = false;
  pipeline->cold_read.reset();
  Begin(std::move(pipeline));
  if (was_blocked) runs_.back().ResumeWait(waits_until);
}

PipelineRef Router::Advance() {
  PipelineRef finished;
  for (auto run = runs_.begin(); run != runs_.end();) {
    if (!run->Advance()) {
      ++run;
      continue;
    }
    if (!run->is_unordered()) finished = run->TakePipeline();
    run = runs_.erase(run);
  }
  if (runs_.empty() && held_.empty()) context_.reads_tracked_keys = false;
  return finished;
}

void Router::OnComplete(const Pipeline& completed) {
  for (Run& run : runs_) {
    if (run.OnComplete(completed)) return;
  }
}

void Router::EndWaits(WaitEnd why) {
  for (Run& run : runs_) run.EndWaits(why);
}

void Router::AbandonReads() {
  runs_.remove_if([](const Run& run) { return run.only_reads(); });
}

bool Router::Expire() {
  bool must_advance = false;
  for (Run& run : runs_) must_advance = run.Expire() || must_advance;
  return must_advance;
}

bool Router::has_ordered_run() const { return !std::ranges::all_of(runs_, &Run::is_unordered); }

bool Router::polls() const { return std::ranges::any_of(runs_, &Run::polls); }

std::uint64_t Router::due() const {
  std::uint64_t due = kForever;
  for (const Run& run : runs_) due = std::min(due, run.due());
  return due;
}

}  // namespace beachdb::service
