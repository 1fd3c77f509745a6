#include "undo/key_recovery.h"

#include <algorithm>
#include <memory>
#include <string>
#include <string_view>

#include "base/try.h"

namespace beachdb::undo {
namespace {

// The size of a row in a batch includes this many bytes, so that it also limits the server's work.
constexpr std::size_t kBytesPerRow = 128;

// ---- writing a value ---------------------------------------------------------------------------

// These functions turn the contents of a key into the requests BEACH.STAGE and BEACH.REPLACE.

struct StageTarget {
  int database = 0;
  std::string key;
  std::uint64_t token = 0;  // a random number below 2^63, which no other stage of the key has
};

// Returns the temporary error for a stage that FLUSHALL or its TTL has removed.
Error LostStage() {
  return {Code::kBusy, "a flush or a pause of ten minutes has removed the first parts of a value"};
}

// Collects the rows of one part after the other.
class PartBuilder {
 public:
  PartBuilder(const types::Contents& value, std::uint64_t token) : value_(value), token_(token) {}

  void Add(types::Row row) {
    if (value_.type == types::Type::kString) {
      bytes_ += row[0];
    } else {
      types::AppendRow(bytes_, row);
    }
    ++rows_;
  }
  // The limits keep each command short. A plain string stays in one part, because a staged string
  // is stored in chunks, which are slower to read.
  bool IsFull() const {
    constexpr std::size_t kRowsMax = 256;
    constexpr std::size_t kBytesMax = 64u << 10;
    return (value_.type != types::Type::kString || value_.is_chunked_string) &&
           (rows_ >= kRowsMax || bytes_.size() >= kBytesMax);
  }
  Request TakeStageRequest(const std::string& key) { return WithPart({"BEACH.STAGE", key}); }
  Request TakeReplaceRequest(const std::string& key, const std::string& condition) {
    if (rows_ == 0) return {"BEACH.REPLACE", key, condition};
    return WithPart({"BEACH.REPLACE", key, condition, std::to_string(value_.expires_at_ms)});
  }

 private:
  Request WithPart(Request request) {
    request.push_back(std::to_string(token_));
    request.push_back(std::to_string(part_++));
    request.emplace_back(types::NameOf(value_.type));
    request.push_back(std::exchange(bytes_, {}));
    rows_ = 0;
    return request;
  }

  const types::Contents& value_;
  const std::uint64_t token_;
  std::uint64_t part_ = 0;
  std::size_t rows_ = 0;
  std::string bytes_;
};

// The server ignores the parts that it has, so a retry sends them all again. It takes the last part
// only after all others.
Status SendParts(LiveServer& server, int database, const std::vector<Request>& parts) {
  if (parts.empty()) return OkStatus();
  bool is_staged = false;
  RETURN_IF_ERROR(server.Retry([&]() -> Status {
    ASSIGN_OR_RETURN(const Answer last, server.Ask(database, parts));
    is_staged = last.integer == 1;
    return OkStatus();
  }));
  return is_staged ? OkStatus() : LostStage();
}

// Returns the request that gives the key all of `value`, provided that it has this digest.
Result<Request> ReplaceRequest(const std::string& key, const std::string& digest,
                               const types::Contents& value) {
  PartBuilder whole(value, 0);
  RETURN_IF_ERROR(value.visit([&](types::Row row) {
    whole.Add(row);
    return true;
  }));
  return whole.TakeReplaceRequest(key, digest);
}

// Stages all but the last part of `value`, and returns the request that completes it in a watched
// transaction. It calls `on_sent` with the size of each group of parts that the server has taken.
Result<Request> StageValue(LiveServer& server, const StageTarget& target,
                           const types::Contents& value,
                           const std::function<void(std::uint64_t bytes)>& on_sent) {
  constexpr std::size_t kUnsentPartsMax = 16;
  constexpr std::size_t kUnsentBytesMax = 1u << 20;
  PartBuilder part(value, target.token);
  std::vector<Request> unsent;
  std::size_t unsent_bytes = 0;
  const auto send = [&]() -> Status {
    RETURN_IF_ERROR(SendParts(server, target.database, std::exchange(unsent, {})));
    on_sent(std::exchange(unsent_bytes, 0));
    return OkStatus();
  };
  RETURN_IF_ERROR(value.visit([&](types::Row row) -> Result<bool> {
    if (part.IsFull()) {
      unsent.push_back(part.TakeStageRequest(target.key));
      unsent_bytes += unsent.back().back().size();
    }
    if (unsent.size() == kUnsentPartsMax || unsent_bytes >= kUnsentBytesMax)
      RETURN_IF_ERROR(send());
    part.Add(row);
    return true;
  }));
  RETURN_IF_ERROR(send());
  return part.TakeReplaceRequest(target.key, "WATCHED");
}

// ---- reading the digest of a key on a running server -------------------------------------------

Error ChangedWhileRead() { return {Code::kConflict, "it keeps changing"}; }

Result<LiveKey> AskForDigest(LiveServer& server, int database, const std::string& key) {
  ASSIGN_OR_RETURN(const Answer answer, server.Ask(database, {{"BEACH.DIGEST", key}}));
  return LiveKey::Parse(answer);
}

Status VisitLiveString(LiveServer& server, int database, const std::string& key,
                       const types::RowVisitor& visit) {
  // The server loads a plain string for each page, so the pages are large.
  constexpr std::size_t kPageBytes = 16 * types::kStringPieceBytes;
  ASSIGN_OR_RETURN(const Answer length, server.Ask(database, {{"STRLEN", key}}));
  const auto size = static_cast<std::size_t>(length.integer.value_or(0));
  if (size == 0) return ChangedWhileRead();
  for (std::size_t begin = 0; begin < size; begin += kPageBytes) {
    const std::size_t end = std::min(begin + kPageBytes, size);
    ASSIGN_OR_RETURN(
        const Answer page,
        server.Ask(database, {{"GETRANGE", key, std::to_string(begin), std::to_string(end - 1)}}));
    if (!page.bytes || page.bytes->size() != end - begin) return ChangedWhileRead();
    for (std::size_t at = 0; at < end - begin; at += types::kStringPieceBytes) {
      const auto piece = std::string_view(*page.bytes).substr(at, types::kStringPieceBytes);
      ASSIGN_OR_RETURN(const bool wants_more, visit({&piece, 1}));
      if (!wants_more) return OkStatus();
    }
  }
  return OkStatus();
}

Result<LiveKey> ReadLiveCollection(LiveServer& server, int database, const std::string& key) {
  ASSIGN_OR_RETURN(rdb_keys::ScanConnection* const connection, server.ConnectionTo(database));
  const std::string next_key = key + '\0';
  rdb_keys::RemoteScan scan(*connection, {.lower = key, .upper = next_key});
  RETURN_IF_ERROR(scan.status());
  // This time follows the snapshot, so each field that the snapshot has lost has expired by then.
  ASSIGN_OR_RETURN(LiveKey live, AskForDigest(server, database, key));
  if (!live.is_large()) return live;
  if (!scan.Valid() || !scan.item().is_metadata) return ChangedWhileRead();
  ASSIGN_OR_RETURN(const types::Contents contents,
                   types::ContentsOf(scan, {key, scan.item().value, live.digest.last_expiry_ms,
                                            /*is_metadata=*/true}));
  ASSIGN_OR_RETURN(live.digest, types::DigestOf(types::UnexpiredAt(contents, live.now_ms)));
  return live;
}

// Returns the digest of a key of any size. It reads a large value in pages, so the caller must
// watch the key if it relies on the result.
Result<LiveKey> ReadLiveKey(LiveServer& server, int database, const std::string& key) {
  ASSIGN_OR_RETURN(LiveKey live, AskForDigest(server, database, key));
  if (!live.is_large()) return live;
  if (live.digest.text != "large-string") return ReadLiveCollection(server, database, key);
  const auto visit_pieces = [&](const types::RowVisitor& visit) {
    return VisitLiveString(server, database, key, visit);
  };
  ASSIGN_OR_RETURN(live.digest, types::DigestOf({types::Type::kString, live.digest.last_expiry_ms,
                                                 visit_pieces}));
  return live;
}

// ---- the recovery ------------------------------------------------------------------------------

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

Result<LiveKey> LiveKey::Parse(const Answer& answer) {
  RETURN_IF_ERROR(answer.status);
  const std::vector<Answer>& items = answer.items;
  if (items.size() < 3 || !items[0].bytes || !items[1].integer || !items[2].integer)
    return UnexpectedReply();
  return LiveKey{{*items[0].bytes, static_cast<std::uint64_t>(*items[1].integer)},
                 static_cast<std::uint64_t>(*items[2].integer)};
}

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
