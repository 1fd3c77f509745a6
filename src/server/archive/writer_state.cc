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

Status WriterState::Open() {
  for (std::unique_ptr<net::Poller>& poller : pollers_) {
    ASSIGN_OR_RETURN(poller, network_.NewPoller());
  }
  return OkStatus();
}

void WriterState::SleepUntil(WriterThread thread, std::uint64_t nanos) {
  const auto index = static_cast<std::size_t>(thread);
  for (;;) {
    {
      MutexLock lock(mu_);
      if (std::exchange(woken_[index], false) || exits_) return;
    }
    const std::uint64_t now = network_.clock().MonotonicNanos();
    if (now >= nanos) return;
    pollers_[index]->AwaitWake(nanos - now);
  }
}

void WriterState::Wake(WriterThread thread) {
  const auto index = static_cast<std::size_t>(thread);
  {
    MutexLock lock(mu_);
    woken_[index] = true;
  }
  pollers_[index]->Wake();
}

void WriterState::Exit() {
  {
    MutexLock lock(mu_);
    exits_ = true;
  }
  for (const std::unique_ptr<net::Poller>& poller : pollers_) {
    if (poller != nullptr) poller->Wake();
  }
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
