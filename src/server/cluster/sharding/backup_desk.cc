#include "sharding/backup_desk.h"

#include <string>
#include <utility>

#include <fmt/format.h>

namespace beachdb::sharding {

void BackupDesk::OnRequest(const Holdings& holdings, cluster::NodeId from,
                           const BackupRequest& request) {
  const auto found = jobs_.find(request.shard);
  BackupJob* const other = found == jobs_.end() ? nullptr : found->second.get();
  if (other != nullptr && other->attempt() == request.attempt) return other->OnRequest(request);
  if (request.step == BackupStep::kEnd) return;

  using enum BackupReply::State;
  const auto answer = [&](BackupReply::State state, std::string problem) {
    SendBackupReply(
        context_, from,
        {request.attempt, request.shard, BackupStep::kFlush, state, std::move(problem)});
  };
  const auto open = holdings.open.find(request.shard);
  if (request.step != BackupStep::kFlush || open == holdings.open.end())
    return answer(kInterrupted, "its leader has restarted, or has lost its replica");
  if (other != nullptr && !other->has_ended()) {
    if (other->requester() != from && !other->is_unwanted()) {
      return answer(kFailed, fmt::format("node {} is making a backup; retry when it has finished",
                                         cluster::IdText(other->requester())));
    }
    // A node runs one attempt at a time. Its next request finds that the older job has ended.
    other->Cancel();
    return answer(kWorking, "");
  }
  auto job = std::make_unique<BackupJob>(context_, open->second, from, request, uploads_);
  if (const Status started = job->Start(); !started.ok())
    return answer(kFailed, started.error().message());
  jobs_[request.shard] = std::move(job);
}

void BackupDesk::OnReply(BackupReply reply) {
  MutexLock lock(mu_);
  if (listener_ == nullptr) return;
  replies_.push_back(std::move(reply));
  listener_->Wake();
}

void BackupDesk::Sweep() {
  std::erase_if(jobs_, [](const auto& entry) {
    BackupJob& job = *entry.second;
    if (!job.is_unwanted()) return false;
    job.Cancel();
    return job.has_ended();
  });
}

void BackupDesk::Stop() {
  for (const auto& [shard, job] : jobs_) job->Cancel();
  jobs_.clear();
}

bool BackupDesk::Enter(net::Poller& listener) {
  MutexLock lock(mu_);
  if (listener_ != nullptr) return false;
  listener_ = &listener;
  return true;
}

std::vector<BackupReply> BackupDesk::TakeReplies() {
  MutexLock lock(mu_);
  return std::exchange(replies_, {});
}

void BackupDesk::Leave() {
  MutexLock lock(mu_);
  listener_ = nullptr;
  replies_.clear();
}

}  // namespace beachdb::sharding
