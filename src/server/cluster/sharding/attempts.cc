#include "sharding/attempts.h"

#include <fmt/format.h>

#include "service/time_units.h"

namespace beachdb::sharding {
namespace {

constexpr std::uint64_t kRetryInterval = 500 * service::kMillisecond;
// A failure is forgotten if its step has not been wanted for this long.
constexpr std::uint64_t kFailureNanos = 10 * service::kSecond;
constexpr std::uint64_t kHungJobNanos = 60 * service::kSecond;

}  // namespace

bool Attempts::IsDue(const std::string& action) const {
  const auto failure = failures_.find(action);
  return !jobs_.contains(action) &&
         (failure == failures_.end() || context_.Now() >= failure->second.retry_at);
}

bool Attempts::Run(const std::string& action, const std::function<Status()>& step) {
  if (!IsDue(action)) return false;
  const Status outcome = step();
  NoteOutcome(action, outcome);
  return outcome.ok();
}

void Attempts::StartJob(const std::string& action, std::function<Status()> work,
                        std::function<Status(const Status&)> finish) {
  if (!IsDue(action)) return;
  Job& job = jobs_[action];
  job.work = std::move(work);
  job.finish = std::move(finish);
  job.began_at = context_.Now();
  const auto run = [this, &job] {
    job.outcome = job.work();
    job.has_ended = true;
    wake_();
  };
  auto thread = context_.network.Start("beachd-replica", run);
  // A node that is out of threads must still be able to close a replica.
  if (!thread.ok()) return run();
  job.thread = *std::move(thread);
}

void Attempts::FinishJobs() {
  for (auto next = jobs_.begin(); next != jobs_.end();) {
    const auto job = next++;
    if (!job->second.has_ended) continue;
    NoteOutcome(job->first, job->second.finish(job->second.outcome));
    jobs_.erase(job);
  }
}

void Attempts::NoteOutcome(const std::string& action, const Status& outcome) {
  const bool has_failed_before = failures_.erase(action) > 0;
  if (outcome.ok()) return;
  std::string problem =
      fmt::format("This node cannot {}: {}. {}", action, outcome.error().message(),
                  outcome.error().code() == Code::kNoSpace
                      ? "Free some disk space, and the node continues by itself."
                      : "Check its disk. The node keeps trying.");
  if (!has_failed_before) context_.service.logger.Warning(problem);
  failures_[action] = {std::move(problem), context_.Now() + kRetryInterval};
}

std::uint64_t Attempts::Sweep() {
  const std::uint64_t now = context_.Now();
  std::erase_if(failures_, [now](const auto& failure) {
    return now > failure.second.retry_at + kFailureNanos;
  });
  return failures_.empty() ? UINT64_MAX : now + kRetryInterval;
}

std::vector<std::string> Attempts::Problems() const {
  std::vector<std::string> problems;
  problems.reserve(failures_.size());
  for (const auto& [action, failure] : failures_) problems.push_back(failure.problem);
  for (const auto& [action, job] : jobs_) {
    if (context_.Now() - job.began_at < kHungJobNanos) continue;
    problems.push_back(
        fmt::format("This node has waited for over a minute to {}. Check its disk.", action));
  }
  return problems;
}

}  // namespace beachdb::sharding
