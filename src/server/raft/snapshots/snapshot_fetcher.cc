#include "snapshots/snapshot_fetcher.h"

#include <utility>

#include <fmt/format.h>

#include "base/failpoint.h"
#include "base/try.h"
#include "beachdb/db.h"
#include "format/file_names.h"
#include "format/member_files.h"
#include "server_base/codec.h"
#include "server_base/data_directory.h"
#include "snapshots/transfer.h"

namespace beachdb::cluster {
namespace {

constexpr std::size_t kVerifyMemoryBytes = 8u << 20;
constexpr std::uint64_t kKeepAliveNanos = 1'000'000'000;

// Db::Verify has no way to stop early other than an exception from its progress callback.
struct VerifyCancelled {};

Error FetchCancelled() { return {Code::kShutDown, "the fetch was cancelled"}; }

}  // namespace

Status ReserveEngineFile(FileSystem& fs, const std::string& directory,
                         const FetchedSnapshot& snapshot) {
  return ReserveReplacement(fs, directory, kEngineName, EncodeEngineFile(snapshot.folder).size());
}

SnapshotFetcher::SnapshotFetcher(Environment& environment, net::Network& network,
                                 std::string directory, const Logger& logger,
                                 std::function<void()> on_result)
    : environment_(environment),
      network_(network),
      directory_(std::move(directory)),
      logger_(logger),
      on_result_(std::move(on_result)),
      download_(environment.file_system(), JoinPath(directory_, kFetchFolder),
                [this](std::uint64_t bytes_done, std::uint64_t bytes) {
                  MutexLock lock(mu_);
                  if (!cancelled_) progress_ = {true, bytes_done, bytes};
                }) {}

SnapshotFetcher::~SnapshotFetcher() {
  std::unique_ptr<net::Thread> thread;  // is joined after the mutex has been unlocked
  MutexLock lock(mu_);
  Cancel();
  thread.swap(thread_);
}

void SnapshotFetcher::Start(Connect connect, std::uint64_t index_min) {
  {
    MutexLock lock(mu_);
    if (progress_.active || result_) return;
    const Status woken = WakeThread();
    if (woken.ok()) {
      job_ = Job{std::move(connect), index_min};
      progress_.active = true;
      return;
    }
    result_ = woken.error();
  }
  on_result_();
}

void SnapshotFetcher::Abandon() {
  MutexLock lock(mu_);
  Cancel();
  discard_ = true;
  if (const Status woken = WakeThread(); !woken.ok())
    logger_.Warning("cannot remove an unfinished snapshot: " + woken.error().message());
}

void SnapshotFetcher::Disconnect() {
  MutexLock lock(mu_);
  if (channel_ != nullptr) channel_->Cancel();
}

SnapshotFetcher::Progress SnapshotFetcher::progress() const {
  MutexLock lock(mu_);
  return progress_;
}

std::optional<Result<FetchedSnapshot>> SnapshotFetcher::TakeResult() {
  MutexLock lock(mu_);
  return std::exchange(result_, std::nullopt);
}

Status SnapshotFetcher::WakeThread() {
  if (thread_runs_) return OkStatus();
  // This joins the previous thread, which no longer needs the lock.
  ASSIGN_OR_RETURN(thread_, network_.Start("snapshot-fetch", [this] { Run(); }));
  thread_runs_ = true;
  return OkStatus();
}

void SnapshotFetcher::Cancel() {
  cancelled_ = true;
  job_.reset();
  progress_ = {};
  if (channel_ != nullptr) channel_->Cancel();
}

bool SnapshotFetcher::cancelled() const {
  MutexLock lock(mu_);
  return cancelled_;
}

void SnapshotFetcher::Run() {
  while (true) {
    std::optional<Job> job;
    bool discard = false;
    {
      MutexLock lock(mu_);
      thread_runs_ = job_ || discard_;
      if (!thread_runs_) return;
      job.swap(job_);
      discard = std::exchange(discard_, false);
      cancelled_ = false;
    }
    if (discard) NoteRemoval(download_.Discard());
    if (job) Finish(Fetch(*job));
  }
}

void SnapshotFetcher::Finish(const Result<FetchedSnapshot>& result) {
  bool wanted = false;
  {
    MutexLock lock(mu_);
    channel_.reset();
    wanted = !cancelled_;
    if (wanted) {
      result_ = result;
      progress_ = {};
    }
  }
  if (wanted) {
    on_result_();
  } else if (result.ok()) {
    NoteRemoval(RemoveTree(environment_.file_system(), JoinPath(directory_, result->folder)));
  }
}

Result<FetchedSnapshot> SnapshotFetcher::Fetch(const Job& job) {
  ASSIGN_OR_RETURN(const std::shared_ptr<Channel> channel, job.connect());
  {
    MutexLock lock(mu_);
    if (cancelled_) return FetchCancelled();
    channel_ = channel;
  }
  RETURN_IF_ERROR(download_.Run(*channel, job.index_min));
  Result<AppliedState> state = Verify(*channel, job.index_min);
  if (!state.ok()) {
    // Wrong contents would be reused by the next attempt, so both sides must drop their files.
    if (state.error().code() == Code::kCorruption) {
      Tell(*channel, TransferRequest::What::kReject);
      NoteRemoval(download_.Discard());
    }
    return state.error().WithContext("verifying the snapshot: ");
  }
  ASSIGN_OR_RETURN(std::string folder, Publish());
  Tell(*channel, TransferRequest::What::kAccept);
  return FetchedSnapshot{std::move(folder), *std::move(state)};
}

Result<AppliedState> SnapshotFetcher::Verify(Channel& channel, std::uint64_t index_min) {
  ASSIGN_OR_RETURN(const Db db,
                   Db::OpenReadOnly(download_.path(), {.memory_budget = kVerifyMemoryBytes,
                                                       .environment = &environment_}));
  ASSIGN_OR_RETURN(AppliedState state, ReadAppliedState(db));
  const ClusterId cluster = channel.peer().group.cluster;
  if (state.cluster != cluster || state.position.index < index_min) {
    return Error(
        Code::kCorruption,
        fmt::format("want cluster {} at index {} or later, found cluster {} at index {}",
                    IdText(cluster), index_min, IdText(state.cluster), state.position.index));
  }
  // The sender keeps its log for as long as it hears from this node.
  std::uint64_t told_nanos = network_.clock().MonotonicNanos();
  const auto after_table = [&](std::uint64_t /*done*/, std::uint64_t /*whole*/) {
    if (cancelled()) throw VerifyCancelled();
    const std::uint64_t now = network_.clock().MonotonicNanos();
    if (now - told_nanos < kKeepAliveNanos) return;
    told_nanos = now;
    Tell(channel, TransferRequest::What::kKeepAlive);
  };
  try {
    ASSIGN_OR_RETURN(const VerifyReport report, db.Verify({.progress = after_table}));
    if (!report.problems.empty()) return Error(Code::kCorruption, report.problems.front());
  } catch (const VerifyCancelled&) {
    return FetchCancelled();
  }
  return state;
}

Result<std::string> SnapshotFetcher::Publish() {
  FileSystem& fs = environment_.file_system();
  std::string folder;
  for (bool used = true; used;) {
    folder = EngineFolderName(environment_.Seed());
    ASSIGN_OR_RETURN(used, fs.Exists(JoinPath(directory_, folder)));
  }
  const std::string& from = download_.path();
  const std::string to = JoinPath(directory_, folder);
  // FAILPOINT: snapshot_folder_sync
  RETURN_IF_ERROR(SyncStep("snapshot_folder_sync", [&] { return fs.SyncDirectory(from); }));
  // FAILPOINT: snapshot_rename
  RETURN_IF_ERROR(Step("snapshot_rename", [&] { return fs.Rename(from, to); }));
  // FAILPOINT: snapshot_rename_sync
  const Status synced =
      SyncStep("snapshot_rename_sync", [&] { return fs.SyncDirectory(directory_); });
  if (synced.ok()) return folder;
  NoteRemoval(RemoveTree(fs, to));
  return synced.error();
}

void SnapshotFetcher::Tell(Channel& channel, TransferRequest::What what) const {
  // All files have arrived, so the fetch no longer depends on the connection.
  const Status sent = channel.Send(Encode(TransferRequest{.what = what}), kTransferTimeoutNanos);
  if (sent.ok()) return;
  logger_.Log(LogLevel::kDebug, "the sender of the snapshot is gone: " + sent.error().message());
}

void SnapshotFetcher::NoteRemoval(const Status& removed) const {
  if (!removed.ok()) logger_.Warning("removing an unused snapshot: " + removed.error().message());
}

}  // namespace beachdb::cluster
