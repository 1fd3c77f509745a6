#include "archive/writer_state.h"

#include <algorithm>
#include <cstddef>
#include <string_view>
#include <utility>

#include <fmt/format.h>

#include "base/try.h"

namespace beachdb::archive {
namespace {

// Each text completes "the archive cannot", in the order of WriterTask.
constexpr std::array<std::string_view, 5> kWriterTaskTexts = {
    "store new writes", "find the next writes", "make a base backup", "read the server's log",
    "delete old objects"};

std::string WriterProblemText(std::size_t task, const Error& error) {
  return fmt::format("the archive cannot {}: {}", kWriterTaskTexts[task], error.message());
}

}  // namespace

WriterState::WriterState(net::Network& network, const Logger& logger, ArchiverThreads& threads)
    : network_(network), logger_(logger), threads_(threads) {}

Status WriterState::StartSteps(std::array<net::PoolTask::Step, 3> steps) {
  const std::array pools = {&threads_.segments, &threads_.bases, &threads_.lag};
  for (std::size_t i = 0; i < pools.size(); ++i) {
    RETURN_IF_ERROR(pools[i]->Start());
    tasks_[i].emplace(*pools[i], [this, step = std::move(steps[i])] {
      return exits() || facts().is_finished ? net::PoolTask::kNever : step();
    });
  }
  for (auto& task : tasks_) task->Wake();
  return OkStatus();
}

void WriterState::RemoveSteps() {
  // The steps wake each other, so all of them stop before any is destroyed.
  for (auto& task : tasks_) {
    if (task) task->Stop();
  }
  for (auto& task : tasks_) task.reset();
}

void WriterState::SleepUntil(net::Poller& timer, std::uint64_t nanos) {
  MutexLock lock(mu_);
  sleeper_ = &timer;
  while (!std::exchange(woken_, false) && !exits_) {
    const std::uint64_t now = network_.clock().MonotonicNanos();
    if (now >= nanos) break;
    const MutexUnlock unlock(mu_);
    timer.AwaitWake(nanos - now);
  }
  sleeper_ = nullptr;
}

void WriterState::Wake(WriterThread thread) {
  tasks_[static_cast<std::size_t>(thread)]->Wake();
  if (thread != WriterThread::kBases) return;
  MutexLock lock(mu_);
  woken_ = true;
  if (sleeper_ != nullptr) sleeper_->Wake();
}

void WriterState::Exit() {
  MutexLock lock(mu_);
  exits_ = true;
  if (sleeper_ != nullptr) sleeper_->Wake();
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

std::uint64_t WriterContext::NextPollNanos() const {
  constexpr std::uint64_t kNanosPerByte = 4;  // for writes of 250 MB/s
  constexpr std::uint64_t kPauseNanosMin = 25'000'000;
  const std::uint64_t bytes =
      std::min(source.space_bytes().value_or(UINT64_MAX), kOneSecondNanos / kNanosPerByte);
  const std::uint64_t pause = std::max(bytes * kNanosPerByte, kPauseNanosMin);
  return (Nanos() / pause + 1) * pause;
}

void WriterState::CountGap(std::string_view details) {
  Update([](WriterFacts& facts) { ++facts.gaps; });
  logger_.Warning(fmt::format("the archive has a gap {}", details));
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
