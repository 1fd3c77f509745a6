#include "sharding/backup_job.h"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "archive/backup_log.h"
#include "archive/base_upload.h"
#include "archive/long_job_store.h"
#include "archive/source_support.h"
#include "base/strings.h"
#include "base/try.h"
#include "format/file_names.h"
#include "server_base/data_directory.h"
#include "sharding/node_sender.h"

namespace beachdb::sharding {
namespace {

// Each upload needs the memory for its pieces.
constexpr std::size_t kBackupUploadsMax = 2;
constexpr std::uint64_t kBackupJobPollNanos = 50 * service::kMillisecond;

// Returns an error after which another attempt may succeed.
Error Interruption(std::string cause) { return {Code::kConflict, std::move(cause)}; }

BackupReply::State StateAfter(const Error& error) {
  using enum BackupReply::State;
  const Code code = error.code();
  if (code == Code::kConflict || code == Code::kShutDown) return kInterrupted;
  return code == Code::kInvalidArgument ? kRefused : kFailed;
}

}  // namespace

std::string BackupCheckpointPath(const service::Shard& shard) {
  return JoinPath(shard.directory, "backup.tmp");
}

void SendBackupReply(const ShardingContext& context, cluster::NodeId to, const BackupReply& reply) {
  SendToNode(context.root.links(), to, EncodeNodeMessage(reply));
  context.root.links().Flush();
}

BackupJob::BackupJob(const ShardingContext& context, std::shared_ptr<OpenReplica> open,
                     cluster::NodeId requester, const BackupRequest& request,
                     std::atomic<std::size_t>& uploads)
    : context_(context),
      requester_(requester),
      attempt_(request.attempt),
      uploads_(uploads),
      open_(std::move(open)),
      checkpoint_(BackupCheckpointPath(open_->shard())),
      request_(request),
      heard_at_(context.Now()),
      reply_{.attempt = request.attempt, .shard = request.shard} {}

BackupJob::~BackupJob() {
  if (thread_ != nullptr) Cancel();
  thread_.reset();
}

Status BackupJob::Start() {
  ASSIGN_OR_RETURN(timer_, context_.network.NewPoller());
  ASSIGN_OR_RETURN(thread_, context_.network.Start("beachd-backup", [this] { Run(); }));
  return OkStatus();
}

void BackupJob::OnRequest(const BackupRequest& request) {
  if (request.step == BackupStep::kEnd) return Cancel();
  {
    MutexLock lock(mu_);
    heard_at_ = context_.Now();
    if (request.step > request_.step) request_ = request;
  }
  timer_->Wake();
  Report([](BackupReply& /*unchanged*/) {});
}

void BackupJob::Cancel() {
  std::shared_ptr<objects::ObjectStore> store;
  {
    MutexLock lock(mu_);
    request_.step = BackupStep::kEnd;
    store = store_;
  }
  if (store != nullptr) store->Cancel();
  timer_->Wake();
}

bool BackupJob::is_unwanted() const {
  MutexLock lock(mu_);
  return request_.step == BackupStep::kEnd || context_.Now() > heard_at_ + kBackupSilenceNanos;
}

BackupRequest BackupJob::request() const {
  MutexLock lock(mu_);
  return request_;
}

void BackupJob::Report(const std::function<void(BackupReply&)>& change) {
  BackupReply reply;
  {
    MutexLock lock(mu_);
    change(reply_);
    reply = reply_;
  }
  SendBackupReply(context_, requester_, reply);
}

// ---- the job's thread ---------------------------------------------------------------------------

void BackupJob::Run() {
  const Status done = TakeSteps();
  open_->replica().EndHold();
  if (!done.ok()) {
    Report([&error = done.error()](BackupReply& reply) {
      reply.state = StateAfter(error);
      reply.problem = error.message();
    });
  }
  if (const Status removed = RemoveTree(open_->shard().db.fs(), checkpoint_); !removed.ok()) {
    context_.service.logger.Warning("cannot remove the checkpoint of a backup: " +
                                    removed.error().message());
  }
  open_.reset();
  {
    MutexLock lock(mu_);
    store_.reset();
  }
  has_ended_ = true;
}

Status BackupJob::Await(std::uint64_t poll_nanos, const std::function<Result<bool>()>& is_done) {
  for (; !is_unwanted(); timer_->AwaitWake(poll_nanos)) {
    ASSIGN_OR_RETURN(const bool done, is_done());
    if (done) return OkStatus();
  }
  return Interruption("its leader has given up the backup");
}

Status BackupJob::AwaitRequest(BackupStep step) {
  return Await(kBackupJobPollNanos, [&]() -> Result<bool> { return request().step == step; });
}

Status BackupJob::TakeSteps() {
  RETURN_IF_ERROR(Flush());
  RETURN_IF_ERROR(AwaitRequest(BackupStep::kHold));
  RETURN_IF_ERROR(Hold());
  RETURN_IF_ERROR(AwaitRequest(BackupStep::kConfirm));
  RETURN_IF_ERROR(Confirm(open_->replica().EndHold()));
  RETURN_IF_ERROR(AwaitRequest(BackupStep::kUpload));
  RETURN_IF_ERROR(Await(kBackupJobPollNanos, [this]() -> Result<bool> {
    std::size_t running = uploads_;
    return running < kBackupUploadsMax && uploads_.compare_exchange_strong(running, running + 1);
  }));
  Status uploaded = Upload();
  --uploads_;
  return uploaded;
}

Status BackupJob::Flush() {
  const ServedDb& db = open_->shard().db;
  RETURN_IF_ERROR(RemoveTree(db.fs(), checkpoint_));
  RETURN_IF_ERROR(db.Current()->Flush());
  ASSIGN_OR_RETURN(const std::string database, archive::ReadDatabaseUuid(db));
  Report([&](BackupReply& reply) {
    reply.database = database;
    reply.next = BackupStep::kHold;
  });
  return OkStatus();
}

Status BackupJob::Hold() {
  using enum cluster::WriteHold::State;
  cluster::Replica& replica = open_->replica();
  const std::uint64_t nanos = std::min(request().hold_ms, kHoldMsMax) * service::kMillisecond;
  replica.BeginHold(context_.Now() + nanos, [this] { timer_->Wake(); });
  RETURN_IF_ERROR(Await(kBackupJobPollNanos, [&]() -> Result<bool> {
    const cluster::WriteHold::State state = replica.hold_state();
    if (state == kOff) return Interruption("it has changed its leader, is splitting, or is slow");
    return state == kHeld;
  }));
  Report([](BackupReply& reply) { reply.next = BackupStep::kConfirm; });
  return open_->shard().db.Current()->Checkpoint(checkpoint_);
}

Status BackupJob::Confirm(std::uint64_t term) {
  if (term == 0) return Interruption("its hold has ended before all shards had their checkpoints");
  cluster::Replica& replica = open_->replica();
  const std::uint64_t barrier = replica.RequestBarrier();
  const std::uint64_t deadline = context_.Now() + context_.StallNanos();
  RETURN_IF_ERROR(Await(2 * service::kMillisecond, [&]() -> Result<bool> {
    if (context_.Now() > deadline) return Interruption("its leader does not reach a majority");
    return replica.HasPassed(barrier);
  }));
  // A barrier that another leader has confirmed passes only after an entry of that leader.
  if (replica.applied_term() != term) {
    context_.service.NoteHazard("leader-change-in-hold");
    return Interruption("it has changed its leader");
  }
  Report([](BackupReply& reply) { reply.next = BackupStep::kUpload; });
  return OkStatus();
}

Status BackupJob::Upload() {
  const BackupRequest wanted = request();
  FileSystem& fs = open_->shard().db.fs();
  // The checkpoint keeps the tables that compactions replace, so it can fill the disk.
  ASSIGN_OR_RETURN(const std::uint64_t free_at_start, fs.FreeSpace(checkpoint_));
  const auto may_continue = [this, &fs,
                             free_at_start](const archive::UploadProgress& /*progress*/) -> Status {
    if (is_unwanted()) return Interruption("its leader has given up the backup");
    ASSIGN_OR_RETURN(const std::uint64_t free_bytes, fs.FreeSpace(checkpoint_));
    if (free_bytes >= FreeBytesMinForCheckpoint(free_at_start)) return OkStatus();
    return Error(Code::kNoSpace,
                 fmt::format("the free space of its leader has fallen to {}; enlarge that disk",
                             FormatBytes(free_bytes)));
  };
  ASSIGN_OR_RETURN(std::unique_ptr<objects::ObjectStore> opened,
                   context_.open_store(wanted.address));
  const std::shared_ptr<objects::ObjectStore> store = archive::ForLongJob(
      std::move(opened), context_.service.clock,
      {.say =
           [this](const std::string& text) { context_.service.logger.Warning("backup: " + text); },
       .may_wait = [may_continue] { return may_continue({}); }});
  {
    MutexLock lock(mu_);
    store_ = store;
  }
  RETURN_IF_ERROR(may_continue({}));
  archive::LocalCheckpoint files(fs, checkpoint_);
  ASSIGN_OR_RETURN(const archive::CheckpointSummary summary, archive::ReadCheckpointSummary(files));
  ASSIGN_OR_RETURN(
      const archive::LogId log,
      archive::RegisterBackups(*store, summary.database, wanted.shard, wanted.time_ms));
  archive::BaseUpload upload(*store, log, context_.service.environment, context_.network);
  RETURN_IF_ERROR(upload.Upload(files, may_continue));
  ASSIGN_OR_RETURN(const archive::BaseRecord base,
                   upload.Record({.position = summary.applied_index, .time_ms = wanted.time_ms}));
  Report([&](BackupReply& reply) {
    reply.next = BackupStep::kEnd;
    reply.base = base.number;
    reply.files = base.files.size();
    reply.bytes = base.bytes();
    reply.new_files = upload.progress().uploaded_files;
    reply.new_bytes = upload.progress().uploaded_bytes;
  });
  return OkStatus();
}

}  // namespace beachdb::sharding
