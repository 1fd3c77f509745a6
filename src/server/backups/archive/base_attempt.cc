#include "archive/base_attempt.h"

#include <algorithm>
#include <optional>
#include <string>

#include <fmt/format.h>

#include "archive/checkpoint_files.h"
#include "base/strings.h"
#include "base/try.h"
#include "server_base/data_directory.h"

namespace beachdb::archive {
namespace {

constexpr std::uint64_t kBaseStallNanos = 120 * kOneSecondNanos;
constexpr std::uint64_t kGuardPollNanos = kOneSecondNanos / 5;

void RemoveBaseCheckpoint(const WriterContext& context) {
  const Status removed =
      RemoveTree(context.environment.file_system(), context.options.checkpoint_folder);
  if (!removed.ok())
    context.logger.Warning("removing the archive's checkpoint: " + removed.error().message());
}

Error SegmentWasDeleted(std::uint64_t position) {
  return {Code::kBusy, fmt::format("the segment for position {} has been deleted: the next write "
                                   "lets the server continue",
                                   position)};
}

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
  RemoveBaseCheckpoint(context_);
  context_.state.Wake(WriterThread::kBases);
}

Result<BaseRecord> BaseAttempt::Run() {
  FileSystem& fs = context_.environment.file_system();
  RETURN_IF_ERROR(RemoveTree(fs, context_.options.checkpoint_folder));
  context_.state.Update([](WriterFacts& facts) { facts.uploads_base = true; });
  Result<BaseRecord> base = MakeBase();
  guard_.Stop();
  // The upload may have failed only because its files were gone.
  if (const Status kept = guard_.outcome(); !base.ok() && !kept.ok()) base = kept.error();
  RemoveBaseCheckpoint(context_);
  context_.state.Update([](WriterFacts& facts) {
    facts.uploads_base = false;
    facts.log.wanted_position = 0;
  });
  return base;
}

Result<BaseRecord> BaseAttempt::MakeBase() {
  FileSystem& fs = context_.environment.file_system();
  const std::string& folder = context_.options.checkpoint_folder;
  ASSIGN_OR_RETURN(timer_, context_.network.NewPoller());
  BasePlace place;
  ASSIGN_OR_RETURN(place.position, context_.source.Checkpoint(folder));
  place.time_ms = context_.WallMs();
  // The record makes its time restorable, so the writes up to that time must be archived first.
  ASSIGN_OR_RETURN(const Point latest, context_.source.Latest());
  RETURN_IF_ERROR(guard_.Start());
  progress_nanos_ = context_.Nanos();

  RETURN_IF_ERROR(AwaitHead(std::max(place.position, latest.position)));
  RETURN_IF_ERROR(Retry([&] { return PlaceInLog(place); }));
  LocalCheckpoint files(fs, folder);
  RETURN_IF_ERROR(Retry([&] { return UploadOnce(files); }));
  // An upload that has listed the files during their removal succeeds, but is incomplete.
  RETURN_IF_ERROR(guard_.outcome());
  const std::optional<BaseRecord>& previous = upload_.previous();
  if (previous && previous->position > place.position) {
    return Error(Code::kConflict,
                 fmt::format("base {} at position {} has overtaken the checkpoint at position {}",
                             previous->number, previous->position, place.position));
  }
  // A later position is in an earlier segment only if lost segments have been replaced.
  if (previous && previous->segment > place.segment) return SegmentWasDeleted(previous->position);
  BaseRecord record;
  RETURN_IF_ERROR(Retry([&]() -> Status {
    ASSIGN_OR_RETURN(record, upload_.Record(place));
    return OkStatus();
  }));
  return record;
}

Status BaseAttempt::CheckMayContinue() const {
  if (context_.state.exits()) return Error(Code::kConflict, "the server is stopping");
  const LogFacts log = context_.state.facts().log;
  if (log.id != catalog_.log() || !log.is_writer)
    return Error(Code::kConflict, "this server no longer writes to the log");
  return guard_.outcome();
}

bool BaseAttempt::IsStalled() const {
  return context_.Nanos() - progress_nanos_ >= kBaseStallNanos;
}

Status BaseAttempt::AwaitHead(std::uint64_t position) {
  context_.state.Update([&](WriterFacts& facts) { facts.log.wanted_position = position; });
  context_.state.Wake(WriterThread::kSegments);
  for (std::uint64_t reached = 0;;) {
    RETURN_IF_ERROR(CheckMayContinue());
    const LogFacts log = context_.state.facts().log;
    if (log.id == catalog_.log() && log.head_is_own && log.head->last.position > reached) {
      reached = log.head->last.position;
      progress_nanos_ = context_.Nanos();
      if (reached >= position) break;
    }
    // Only this thread can prune, so it must not wait for a store that is full.
    if (context_.state.LacksSpace(WriterTask::kSegments))
      return Error(Code::kConflict, "the store has no space for the segments");
    if (log.is_paused) return Error(Code::kConflict, "the server's disk is nearly full");
    if (IsStalled()) {
      return Error(Code::kIoError,
                   fmt::format("the segments have not reached position {} in time", position));
    }
    context_.state.SleepUntil(*timer_, context_.Nanos() + kOneSecondNanos);
  }
  context_.state.Update([](WriterFacts& facts) { facts.log.wanted_position = 0; });
  return OkStatus();
}

Status BaseAttempt::PlaceInLog(BasePlace& place) const {
  ASSIGN_OR_RETURN(const std::optional<SegmentHeader> covering, catalog_.Covering(place.position));
  if (!covering) return SegmentWasDeleted(place.position);
  if (covering->is_gap() && covering->last.position > place.position)
    return Error(Code::kConflict, "the checkpoint is inside a gap");
  place.segment = covering->after.position;
  place.time_ms = std::max(place.time_ms, covering->last_time_ms);
  return OkStatus();
}

Status BaseAttempt::UploadOnce(CheckpointFiles& files) {
  counted_bytes_ = 0;
  Status uploaded = upload_.Upload(files, [&](const UploadProgress& progress) {
    if (NoteProgress(progress)) context_.state.Report(WriterTask::kBases, OkStatus());
    return CheckMayContinue();
  });
  NoteProgress(upload_.progress());
  return uploaded;
}

bool BaseAttempt::NoteProgress(const UploadProgress& progress) {
  const std::uint64_t new_bytes = progress.uploaded_bytes - counted_bytes_;
  counted_bytes_ = progress.uploaded_bytes;
  context_.state.Update([&](WriterFacts& facts) { facts.uploaded_bytes += new_bytes; });
  const std::uint64_t stored_bytes = progress.reused_bytes + progress.uploaded_bytes;
  if (stored_bytes <= furthest_bytes_) return false;
  furthest_bytes_ = stored_bytes;
  progress_nanos_ = context_.Nanos();
  return new_bytes >= kPieceBytes;
}

Status BaseAttempt::Retry(const std::function<Status()>& step) {
  for (GrowingPause backoff(kOneSecondNanos / 4, kStoreBackoffMaxNanos);;) {
    Status outcome = step();
    if (outcome.ok() || outcome.error().code() != Code::kIoError || IsStalled()) return outcome;
    RETURN_IF_ERROR(guard_.outcome());
    context_.state.Report(WriterTask::kBases, outcome);
    context_.state.SleepUntil(*timer_, context_.Nanos() + backoff.Next());
    RETURN_IF_ERROR(CheckMayContinue());
  }
}

}  // namespace beachdb::archive
