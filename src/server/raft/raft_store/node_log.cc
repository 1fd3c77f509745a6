#include "raft_store/node_log.h"

#include <algorithm>

#include "base/try.h"
#include "raft_store/node_file.h"
#include "raft_store/raft_log.h"
#include "server_base/codec.h"

namespace beachdb::cluster {

// ---- a replica's side ---------------------------------------------------------------------------

NodeLog::Writer::Writer(NodeLog& log, std::function<void()> wake)
    : log_(log), wake_(std::move(wake)) {
  MutexLock lock(log_.mu_);
  log_.writers_.push_back(this);
}

NodeLog::Writer::~Writer() {
  MutexLock lock(log_.mu_);
  log_.kept_after_ = std::min(log_.kept_after_, needs_after_);
  if (needs_after_ != UINT64_MAX) log_.kept_ends_.push_back(end_);
  std::erase(log_.writers_, this);
}

bool NodeLog::Writer::MayWrite(std::uint64_t bytes) {
  // Writing a large amount twice costs more than a sync.
  constexpr std::uint64_t kWriteBytesMax = 128u << 10;
  if (bytes > std::min(kWriteBytesMax, log_.options_.file_bytes / 2) || is_paused()) return false;
  if (log_.exists_) return true;
  log_.options_.request_commit();
  return false;
}

bool NodeLog::Writer::is_paused() const {
  return log_.environment_.clock().MonotonicNanos() < log_.paused_until_;
}

void NodeLog::Writer::Write(const SharedWrite& write) {
  Payload payload = std::make_shared<const std::string>(Encode(write));
  {
    MutexLock lock(log_.mu_);
    state_ = State::kPending;
    round_ = log_.round_;
    end_ = {write.file_salt, write.offset + write.bytes.size()};
    log_.unlisted_bytes_ += RaftRecordSize(payload->size());
    needs_after_ = std::min(needs_after_, log_.last_index_);
    log_.pending_.push_back(std::move(payload));
    if (log_.pending_.size() > 1) return;
  }
  log_.options_.request_commit();
}

void NodeLog::Writer::NoteFileSynced() {
  MutexLock lock(log_.mu_);
  state_ = State::kNotStored;
  is_overdue_ = false;
  needs_after_ = UINT64_MAX;
}

// ---- committing ---------------------------------------------------------------------------------

NodeLog::NodeLog(Environment& environment, Logger logger, NodeLogOptions options)
    : environment_(environment),
      logger_(std::move(logger)),
      options_(std::move(options)),
      id_(RandomId(environment)) {}

NodeLog::~NodeLog() = default;

std::uint64_t NodeLog::UnneededIndex() const {
  std::uint64_t index = std::min(last_index_, kept_after_);
  for (const Writer* writer : writers_) index = std::min(index, writer->needs_after_);
  return index;
}

void NodeLog::AddFileEnds(std::vector<Payload>& writes) {
  // With many replicas, the lists are spaced out so that they take at most half of the log.
  constexpr std::uint64_t kFileEndBytes = 14;
  if (!lists_file_ends_ || writes.empty() ||
      unlisted_bytes_ < kFileEndBytes * (writers_.size() + kept_ends_.size()))
    return;
  unlisted_bytes_ = 0;
  std::vector<FileEnd> ends = kept_ends_;
  for (const Writer* writer : writers_) {
    if (writer->needs_after_ != UINT64_MAX) ends.push_back(writer->end_);
  }
  writes.push_back(std::make_shared<const std::string>(EncodeFileEnds(ends)));
}

void NodeLog::Commit() {
  std::vector<Payload> writes;
  std::uint64_t round = 0;
  std::uint64_t unneeded_index = 0;
  {
    MutexLock lock(mu_);
    writes.swap(pending_);
    AddFileEnds(writes);
    round = round_++;
    unneeded_index = UnneededIndex();
  }
  const Result<bool> stored = is_broken_ ? false : Store(writes, unneeded_index);
  if (!stored.ok()) PauseAfter(stored.error());
  FinishRound(round, stored.ok() && *stored);
}

Result<bool> NodeLog::Store(const std::vector<Payload>& writes, std::uint64_t unneeded_index) {
  // A replica whose disk hangs cannot sync its file, and must not make this log grow.
  constexpr std::uint64_t kNeededFilesMax = 3;
  if (log_ == nullptr) {
    ASSIGN_OR_RETURN(log_, RaftLog::Open(environment_, NodeLogPath(options_.folder, id_),
                                         {options_.cluster, kNodeLogGroup},
                                         {.file_bytes = options_.file_bytes, .cache_bytes = 0}));
    exists_ = true;
  }
  if (log_->BytesAfter(unneeded_index) > kNeededFilesMax * options_.file_bytes) return false;
  std::uint64_t bytes = 0;
  for (const Payload& write : writes) bytes += write->size();

  is_broken_ = true;
  RETURN_IF_ERROR(log_->DropThrough(log_->commit()));
  if (const Status reserved = log_->Reserve(writes.size(), bytes); !reserved.ok()) {
    is_broken_ = false;
    return reserved.error();
  }
  for (const Payload& write : writes)
    log_->Append({log_->last_index() + 1, 1, EntryKind::kData, write}, unneeded_index);
  RETURN_IF_ERROR(log_->Sync());
  is_broken_ = false;
  return true;
}

void NodeLog::FinishRound(std::uint64_t round, bool is_stored) {
  using enum Writer::State;
  MutexLock lock(mu_);
  if (is_stored) last_index_ = log_->last_index();
  for (Writer* writer : writers_) {
    const bool is_answered = writer->state_ == kPending && writer->round_ == round;
    if (is_answered) writer->state_ = is_stored ? kDurable : kNotStored;
    const bool becomes_overdue =
        writer->needs_after_ < last_index_ && !writer->is_overdue_ &&
        (is_broken_ || log_->BytesAfter(writer->needs_after_) > options_.file_bytes);
    if (becomes_overdue) writer->is_overdue_ = true;
    if (is_answered || becomes_overdue) writer->wake_();
  }
}

void NodeLog::PauseAfter(const Error& cause) {
  constexpr std::uint64_t kPauseNanos = 60'000'000'000;
  paused_until_ = is_broken_ ? UINT64_MAX : environment_.clock().MonotonicNanos() + kPauseNanos;
  logger_.Warning(std::string("each replica syncs its own Raft log ") +
                  (is_broken_ ? "until the node restarts" : "for a minute") +
                  ", which is slower, because the node log has failed: " + cause.message());
}

}  // namespace beachdb::cluster
