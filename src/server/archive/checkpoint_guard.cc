#include "archive/checkpoint_guard.h"

#include <fmt/format.h>

#include "base/strings.h"
#include "base/try.h"
#include "server_base/data_directory.h"

namespace beachdb::archive {
namespace {

constexpr std::uint64_t kGuardPollNanos = kOneSecondNanos / 5;

}  // namespace

Status CheckpointGuard::Start() {
  FileSystem& fs = context_.environment.file_system();
  ASSIGN_OR_RETURN(const std::uint64_t free_bytes,
                   fs.FreeSpace(context_.options.checkpoint_folder));
  free_bytes_min_ = FreeBytesMinForCheckpoint(free_bytes);
  ASSIGN_OR_RETURN(timer_, context_.network.NewPoller());
  ASSIGN_OR_RETURN(thread_, context_.network.Start("archive-space", [this] { Run(); }));
  return OkStatus();
}

void CheckpointGuard::Stop() {
  stops_ = true;
  if (thread_ != nullptr) timer_->Wake();
  thread_.reset();
}

Status CheckpointGuard::outcome() const {
  MutexLock lock(mu_);
  return outcome_;
}

Status CheckpointGuard::CheckSpace() const {
  FileSystem& fs = context_.environment.file_system();
  ASSIGN_OR_RETURN(const std::uint64_t free_bytes,
                   fs.FreeSpace(context_.options.checkpoint_folder));
  if (free_bytes >= free_bytes_min_) return OkStatus();
  return Error(Code::kNoSpace,
               fmt::format("the checkpoint was dropped, because only {} of disk space was left: "
                           "enlarge the disk, or use a faster store",
                           FormatBytes(free_bytes)));
}

void CheckpointGuard::Run() {
  Status space;
  while (space.ok()) {
    timer_->AwaitWake(kGuardPollNanos);
    if (stops_) return;
    space = CheckSpace();
  }
  {
    MutexLock lock(mu_);
    outcome_ = space;
  }
  const Status removed =
      RemoveTree(context_.environment.file_system(), context_.options.checkpoint_folder);
  if (!removed.ok())
    context_.logger.Warning("removing the archive's checkpoint: " + removed.error().message());
  context_.state.Wake(WriterThread::kBases);
}

}  // namespace beachdb::archive
