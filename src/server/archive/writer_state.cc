#include "archive/writer_state.h"

#include <cstddef>
#include <string_view>
#include <utility>

#include <fmt/format.h>

#include "base/try.h"

namespace beachdb::archive {
namespace {

// Each text completes "the archive cannot", in the order of WriterTask.
constexpr std::array<std::string_view, 4> kWriterTaskTexts = {
    "store new writes", "make a base backup", "read the server's log", "delete old objects"};

std::string WriterProblemText(std::size_t task, const Error& error) {
  return fmt::format("the archive cannot {}: {}", kWriterTaskTexts[task], error.message());
}

}  // namespace

WriterState::WriterState(net::Network& network, const Logger& logger, ArchiverThreads& threads)
    : network_(network),
      logger_(logger),
      threads_(threads),
      places_{Place{threads.segments}, Place{threads.bases}, Place{threads.lag}} {}

Status WriterState::Open() {
  ASSIGN_OR_RETURN(poller_, network_.NewPoller());
  return OkStatus();
}

Status WriterState::AddStep(WriterThread thread, StepPool::Step step) {
  const Place& place = places_[static_cast<std::size_t>(thread)];
  return place.pool.Add(place.id, [this, step = std::move(step)] {
    return exits() || facts().is_finished ? StepPool::kNever : step();
  });
}

void WriterState::RemoveSteps() {
  for (const Place& place : places_) place.pool.Remove(place.id);
}

void WriterState::SleepUntil(std::uint64_t nanos) {
  for (;;) {
    {
      MutexLock lock(mu_);
      if (std::exchange(woken_, false) || exits_) return;
    }
    const std::uint64_t now = network_.clock().MonotonicNanos();
    if (now >= nanos) return;
    poller_->AwaitWake(nanos - now);
  }
}

void WriterState::Wake(WriterThread thread) {
  const Place& place = places_[static_cast<std::size_t>(thread)];
  place.pool.Wake(place.id);
  if (thread != WriterThread::kBases) return;
  {
    MutexLock lock(mu_);
    woken_ = true;
  }
  poller_->Wake();
}

void WriterState::Exit() {
  {
    MutexLock lock(mu_);
    exits_ = true;
  }
  if (poller_ != nullptr) poller_->Wake();
}

bool WriterState::exits() const {
  MutexLock lock(mu_);
  return exits_;
}

void WriterState::Report(WriterTask task, const Status& outcome) {
  const auto index = static_cast<std::size_t>(task);
  Status before;
  {
    MutexLock lock(mu_);
    if (exits_) return;
    before = std::exchange(outcomes_[index], outcome);
    if (!outcome.ok()) ++facts_.failures;
  }
  if (outcome.ok()) {
    if (!before.ok())
      logger_.Info(fmt::format("the archive can {} again", kWriterTaskTexts[index]));
  } else if (before.ok() || before.error().code() != outcome.error().code()) {
    logger_.Warning(WriterProblemText(index, outcome.error()));
  }
}

std::string WriterState::problem() const {
  MutexLock lock(mu_);
  for (std::size_t task = 0; task < outcomes_.size(); ++task) {
    if (!outcomes_[task].ok()) return WriterProblemText(task, outcomes_[task].error());
  }
  return {};
}

bool WriterState::LacksSpace(WriterTask task) const {
  MutexLock lock(mu_);
  const Status& outcome = outcomes_[static_cast<std::size_t>(task)];
  return !outcome.ok() && outcome.error().code() == Code::kNoSpace;
}

}  // namespace beachdb::archive
