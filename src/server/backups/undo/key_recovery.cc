#include "undo/key_recovery.h"

#include <memory>
#include <string>

#include "base/try.h"
#include "undo/value_writer.h"

namespace beachdb::undo {
namespace {

// The size of a row in a batch includes this many bytes, so that it also limits the server's work.
constexpr std::size_t kBytesPerRow = 128;

// Makes small contents independent of their source, and adds their size to `total_bytes`. Returns
// false for large ones, and for unreadable ones, whose error the next reader gets again.
bool CopyIfSmall(types::Contents& contents, std::size_t& total_bytes) {
  constexpr std::size_t kBytesMax = 256u << 10;
  const auto rows = std::make_shared<std::string>();
  std::size_t bytes = 0;
  const Status read = contents.visit([&](types::Row row) {
    bytes += kBytesPerRow;
    for (const std::string_view text : row) bytes += 1 + text.size();
    if (bytes <= kBytesMax) types::AppendRow(*rows, row);
    return bytes <= kBytesMax;
  });
  if (!read.ok() || bytes > kBytesMax) return false;
  contents.visit = [rows](const types::RowVisitor& visit) {
    return types::Chunk{.rows = *rows}.VisitRows(visit);
  };
  total_bytes += bytes;
  return true;
}

}  // namespace

Status KeyRecovery::Add(KeyChange change) {
  constexpr std::size_t kBatchKeysMax = 4096;
  constexpr std::size_t kBatchBytesMax = 4u << 20;
  Job job{std::move(change)};
  std::size_t bytes = job.change.key.size();
  if (!CopyIfSmall(job.change.before, bytes) || !CopyIfSmall(job.change.after, bytes)) {
    if (options_.prepare) RETURN_IF_ERROR(options_.prepare(job.change));
    return RecoverAlone(job);
  }
  if (!batch_.empty() && batch_.front().change.database != job.change.database)
    RETURN_IF_ERROR(Flush());
  batch_.push_back(std::move(job));
  batch_bytes_ += bytes;
  return batch_.size() < kBatchKeysMax && batch_bytes_ < kBatchBytesMax ? OkStatus() : Flush();
}

Status KeyRecovery::Flush() {
  if (batch_.empty()) return OkStatus();
  if (options_.prepare) RETURN_IF_ERROR(options_.prepare(batch_.front().change));
  RETURN_IF_ERROR(server_.Retry([this] { return TryBatch(); }));
  for (Job& job : batch_) {
    if (job.state == Job::State::kAlone) RETURN_IF_ERROR(RecoverAlone(job));
  }
  batch_.clear();
  batch_bytes_ = 0;
  return OkStatus();
}

Status KeyRecovery::TryBatch() {
  const int database = batch_.front().change.database;
  Status status;
  const auto fail = [&](Job& job, const Error& error) {
    if (IsRefusal(error)) return Finish(job, {KeyOutcome::kFailed, error.message()});
    status = error;
  };
  std::vector<Job*> readers;
  std::vector<Request> reads;
  for (Job& job : batch_) {
    if (job.state != Job::State::kBatched) continue;
    readers.push_back(&job);
    reads.push_back({"BEACH.DIGEST", job.change.key});
  }
  const std::vector<Answer> digests = server_.Send(database, reads);

  std::vector<Job*> writers;
  std::vector<Request> writes;
  for (std::size_t i = 0; i < readers.size(); ++i) {
    Result<Request> write = PlanBatchedWrite(*readers[i], digests[i]);
    if (!write.ok()) {
      fail(*readers[i], write.error());
    } else if (!write->empty()) {
      writers.push_back(readers[i]);
      writes.push_back(*std::move(write));
    }
  }
  const std::vector<Answer> written = server_.Send(database, writes);

  for (std::size_t i = 0; i < writers.size(); ++i) {
    Job& job = *writers[i];
    if (!written[i].status.ok()) {
      fail(job, written[i].status.error());
    } else if (written[i].integer == 1) {
      Finish(job, *job.sent);
    } else {
      // The digest also changes when a field expires, so this need not be a conflict.
      job.state = Job::State::kAlone;
    }
  }
  return status;
}

Result<Request> KeyRecovery::PlanBatchedWrite(Job& job, const Answer& digest) {
  ASSIGN_OR_RETURN(const LiveKey live, LiveKey::Parse(digest));
  if (live.is_large()) {
    job.state = Job::State::kAlone;
    return Request();
  }
  ASSIGN_OR_RETURN(const Decision decision, DecideAndReview(job, live));
  if (FinishWithoutWrite(job, decision)) return Request();
  job.sent = decision.result;
  return ReplaceRequest(job.change.key, live.digest.text, decision.value);
}

Status KeyRecovery::RecoverAlone(Job& job) {
  // Even a refusal gets further attempts, because it may only say that a failover has ended a scan.
  constexpr int kAttemptsMax = 8;
  Status status;
  for (int attempt = 0; attempt < kAttemptsMax; ++attempt) {
    status = server_.Retry([&] { return TryAlone(job); });
    if (status.ok() || !IsRefusal(status.error())) return status;
  }
  const bool is_conflict = status.error().code() == Code::kConflict;
  Finish(job,
         {is_conflict ? KeyOutcome::kConflict : KeyOutcome::kFailed, status.error().message()});
  return OkStatus();
}

Status KeyRecovery::TryAlone(Job& job) {
  const int database = job.change.database;
  const std::string& key = job.change.key;
  if (!options_.is_dry_run) RETURN_IF_ERROR(server_.Ask(database, {{"UNWATCH"}, {"WATCH", key}}));
  ASSIGN_OR_RETURN(const LiveKey live, ReadLiveKey(server_, database, key));
  ASSIGN_OR_RETURN(const Decision decision, DecideAndReview(job, live));
  if (FinishWithoutWrite(job, decision)) return OkStatus();
  if (job.replace.empty()) {
    ASSIGN_OR_RETURN(job.replace, StageValue(server_, {database, key, random_.Next() >> 1},
                                             decision.value, options_.on_staged));
  }
  job.sent = decision.result;
  ASSIGN_OR_RETURN(const Answer exec, server_.Ask(database, {{"MULTI"}, job.replace, {"EXEC"}}));
  if (exec.items.empty()) return Error(Code::kConflict, "it keeps changing");
  RETURN_IF_ERROR(exec.items[0].status);
  job.replace = Request();
  if (exec.items[0].integer != 1) return LostStage();
  Finish(job, decision.result);
  return OkStatus();
}

Result<Decision> KeyRecovery::DecideAndReview(const Job& job, const LiveKey& live) const {
  ASSIGN_OR_RETURN(Decision decision, Decide(job.change, options_.ttl, live.digest, live.now_ms));
  if (options_.review && !job.sent) {
    ASSIGN_OR_RETURN(decision.result, options_.review(job.change, decision));
  }
  return decision;
}

bool KeyRecovery::FinishWithoutWrite(Job& job, const Decision& decision) const {
  const KeyResult& result = decision.result;
  if (result.is_write() && !options_.is_dry_run) return false;
  Finish(job, job.sent && result.outcome != KeyOutcome::kConflict ? *job.sent : result);
  return true;
}

void KeyRecovery::Finish(Job& job, const KeyResult& result) const {
  job.state = Job::State::kDone;
  options_.report(job.change, result);
}

}  // namespace beachdb::undo
