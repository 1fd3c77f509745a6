#include "engine/feed_reader.h"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "base/try.h"
#include "engine/engine.h"
#include "format/file_names.h"
#include "kv/batch_format.h"
#include "kv/expiry.h"

namespace beachdb {
namespace {

// After a sync, a reader leaves the writers this many times the duration of the sync, up to a
// limit.
constexpr std::uint64_t kFeedPauseFactor = 4;
constexpr std::uint64_t kFeedPauseNanosMax = 100'000'000;

Change ChangeOf(const BatchOp& op) {
  Change change{.key = op.key, .value = op.value};
  if (op.kind == Kind::kDelete) change.kind = ChangeKind::kDelete;
  if (op.kind == Kind::kDeleteRange) change.kind = ChangeKind::kDeleteRange;
  if (IsExpiring(op.kind)) {
    change.marked = op.kind == Kind::kPutMarked;
    change.value = ValueBehindExpiry(op.value);
    change.expires_at_ms = EndOf(op.kind, op.value).Ms();
  }
  return change;
}

// Advances `cursor` to the batch that follows the seqno `after` in `log`, and returns that batch.
Result<LogRecord> BatchAfter(LogCursor& cursor, const LogExtent& log, Seqno after) {
  for (;;) {
    ASSIGN_OR_RETURN(const LogRecord record, cursor.Next(log.end));
    if (record.next_seqno() <= after + 1) continue;
    if (record.first_seqno == after + 1) return record;
    if (record.first_seqno <= after) {
      return Error(Code::kInvalidArgument,
                   fmt::format("seqno {} is in the middle of a batch: use only positions that the "
                               "database has returned",
                               after));
    }
    return Error(Code::kCorruption,
                 fmt::format("{}: offset {}: first seqno: expected {}, found {}",
                             LogName(log.number), record.offset, after + 1, record.first_seqno));
  }
}

Status CheckRetainedLog(EngineContext& context, const LogExtent& log) {
  LogCursor cursor(context.fs, context.directory, {context.database, log.number});
  for (Seqno seqno = log.after; seqno < log.last;) {
    ASSIGN_OR_RETURN(const LogRecord record, BatchAfter(cursor, log, seqno));
    seqno += record.count;
  }
  return OkStatus();
}

}  // namespace

FeedReader::FeedReader(Engine& engine, EngineContext& context, const ChangePosition& after)
    : engine_(engine), context_(context), position_(after) {
  context_.counters.feeds.fetch_add(1);
}

FeedReader::~FeedReader() {
  cursor_.reset();  // The file must be closed before the database may be.
  context_.counters.feeds.fetch_sub(1);
}

Result<bool> FeedReader::Next(std::uint64_t timeout_ms) {
  current_ = {};
  if (!IsHere()) return context_.home.Refusal(context_.directory);
  constexpr std::uint64_t kNanosPerMs = 1'000'000;
  const std::uint64_t started = context_.clock.MonotonicNanos();
  const std::uint64_t deadline =
      started + std::min(timeout_ms, (UINT64_MAX - started) / kNanosPerMs) * kNanosPerMs;
  RetainedLogs& logs = context_.retained_logs;
  // Batches without changes must not keep the call from ending, so it ignores those that were
  // committed after both its start and its deadline.
  const Seqno acknowledged = context_.snapshots.visible();
  for (;;) {
    if (cancelled_.load()) return Error(Code::kShutDown, "the change feed was cancelled");
    const Result<RetainedLogs::Ahead> located = logs.Locate(position_);
    if (!located.ok()) {
      cursor_.reset();  // An open file would keep the space of a deleted log allocated.
      return located.error();
    }
    const RetainedLogs::Ahead& ahead = *located;
    if (!ahead.log.has_value()) {
      if (context_.clock.MonotonicNanos() >= deadline) return false;
      logs.AwaitCommit(position_, cancelled_, deadline);
    } else if (!ahead.durable) {
      RETURN_IF_ERROR(Sync(deadline));
    } else if (const Status read = Read(*ahead.log); !read.ok()) {
      // The file may have been deleted or recycled because it is no longer retained.
      RETURN_IF_ERROR(logs.Locate(position_));
      if (read.error().code() != Code::kCorruption) return read.error();
      return Error(Code::kCorruption, read.error().message() + ": start again from a snapshot");
    } else if (!changes_.empty()) {
      current_ = changes_;
      return true;
    } else if (position_.seqno >= acknowledged && context_.clock.MonotonicNanos() >= deadline) {
      return false;
    }
  }
}

Status FeedReader::Sync(std::uint64_t deadline_nanos) {
  RetainedLogs& logs = context_.retained_logs;
  logs.Pause(cancelled_, std::min(deadline_nanos, next_sync_nanos_));
  if (cancelled_.load() || logs.IsDurable(position_.seqno + 1)) return OkStatus();
  const std::uint64_t started = context_.clock.MonotonicNanos();
  RETURN_IF_ERROR(engine_.SyncWal());
  const std::uint64_t now = context_.clock.MonotonicNanos();
  next_sync_nanos_ = now + std::min(kFeedPauseFactor * (now - started), kFeedPauseNanosMax);
  return OkStatus();
}

Status FeedReader::Read(const LogExtent& log) {
  // After an error or an exception, the cursor may be past position_, so it is kept only on
  // success.
  std::unique_ptr<LogCursor> cursor = std::move(cursor_);
  if (cursor == nullptr || cursor->number() != log.number) {
    cursor = std::make_unique<LogCursor>(context_.fs, context_.directory,
                                         FileIdentity{context_.database, log.number});
  }
  ASSIGN_OR_RETURN(const LogRecord record, BatchAfter(*cursor, log, position_.seqno));
  changes_.clear();
  BatchReader reader(record.batch);
  for (BatchOp op; reader.Next(op);) {
    if (op.kind != Kind::kGuard) changes_.push_back(ChangeOf(op));
  }
  ASSIGN_OR_RETURN(const ChangePosition next,
                   context_.retained_logs.PositionAt(record.next_seqno() - 1));
  position_ = next;
  cursor_ = std::move(cursor);
  return OkStatus();
}

void FeedReader::Cancel() {
  if (!IsHere()) return;
  cancelled_.store(true);
  context_.retained_logs.WakeReaders();
}

Status CheckRetainedLogs(EngineContext& context, VerifyReport& report) {
  const RetainedLogs& logs = context.retained_logs;
  const auto note = [&](const Error& error) -> Status {
    if (error.code() != Code::kCorruption) return error;
    report.problems.push_back(error.message() + "; only the change feed needs this file");
    return OkStatus();
  };
  if (const Result<FeedState> state = logs.ReadState(); !state.ok()) return note(state.error());
  for (const LogExtent& log : logs.SealedLogs()) {
    const Status checked = CheckRetainedLog(context, log);
    if (!checked.ok()) {
      const std::vector<LogExtent> now = logs.SealedLogs();
      // Ignore a file that has been given up during the check.
      if (now.empty() || now.front().number > log.number) continue;
      RETURN_IF_ERROR(note(checked.error()));
    }
    ++report.files;
    report.bytes += log.end;
  }
  return OkStatus();
}

}  // namespace beachdb
