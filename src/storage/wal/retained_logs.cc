#include "wal/retained_logs.h"

#include <algorithm>
#include <iterator>
#include <memory>
#include <new>
#include <utility>

#include "base/failpoint.h"
#include "base/try.h"
#include "format/file_names.h"
#include "io/labelled_file.h"
#include "wal/log_files.h"
#include "wal/log_writer.h"

namespace beachdb {

// ---- opening ------------------------------------------------------------------------------------

Result<FeedState> RetainedLogs::ReadState() const {
  const std::string path = JoinPath(directory_, kFeedStateName);
  ASSIGN_OR_RETURN(const auto front, ReadLabelledFile(fs_, path, kFeedStateLabel));
  if (!front.has_value()) return FeedState();
  ASSIGN_OR_RETURN(const std::string contents, fs_.ReadFile(path, kFeedStateSizeMax));
  return DecodeFeedState(contents, database_).WithContext(directory_ + "/");
}

Status RetainedLogs::Load(std::uint64_t log_number) {
  Result<FeedState> stored = ReadState();
  if (!stored.ok()) {
    if (stored.error().code() != Code::kCorruption) return stored.error();
    logger_.Warning(stored.error().message() +
                    "; the change feed is off until its retention limit is set again");
    return OkStatus();
  }
  if (stored->limit_bytes == 0) {
    const std::string path = JoinPath(directory_, kFeedStateName);
    ASSIGN_OR_RETURN(const NameKind kind, fs_.KindOf(path));
    if (kind == NameKind::kFile) {
      logger_.Warning(path + " is damaged or is not a database file, so the change feed is off; " +
                      "move the file away before you set a retention limit");
    }
    return OkStatus();
  }
  ASSIGN_OR_RETURN(const std::vector<std::string> names, fs_.List(directory_));
  // Recovery replays the logs that are not obsolete, and may find more records in them.
  std::erase_if(stored->logs, [&](const LogExtent& log) { return log.number >= log_number; });
  // Logs are deleted before CHANGE_FEED is updated, and older releases delete all of them.
  Seqno oldest = stored->oldest;
  for (const LogExtent& log : stored->logs) {
    if (!std::binary_search(names.begin(), names.end(), LogName(log.number))) oldest = log.last;
  }
  MutexLock lock(mu_);
  state_ = *std::move(stored);
  sealed_ = state_.logs.size();
  GiveUpBelow(oldest);
  enabled_.store(true, std::memory_order_relaxed);
  return OkStatus();
}

void RetainedLogs::SealRecovered(std::span<const LogExtent> replayed) {
  if (!enabled() || replayed.empty()) return;
  MutexLock files(files_mu_);
  for (const LogExtent& log : replayed) {
    {
      MutexLock lock(mu_);
      // Recovery reads the logs again after a full disk, so this log may be known already.
      const Seqno known = state_.logs.empty() ? state_.oldest : state_.logs.back().last;
      if (log.last <= known) continue;
      state_.logs.push_back({log.number, std::max(log.after, known), log.last, log.end});
    }
    SealNext(log.number, nullptr);
  }
  ShrinkTo(UINT64_MAX);
  SaveOrWarn();
}

void RetainedLogs::Resume(Seqno last, Seqno durable, std::uint64_t id) {
  MutexLock files(files_mu_);
  {
    MutexLock lock(mu_);
    visible_ = last;
    durable_ = durable;
    std::vector<FeedHistory>& histories = state_.histories;
    if (state_.oldest > last || (!state_.logs.empty() && state_.logs.back().last > last)) {
      // CHANGE_FEED is newer than the other files, so it does not describe them.
      state_ = {.limit_bytes = state_.limit_bytes, .oldest = last, .histories = {}, .logs = {}};
      sealed_ = 0;
    }
    // No position refers to a history without writes, unless it is the first one.
    while (histories.size() > 1 && histories.back().after >= last) histories.pop_back();
    histories.push_back({id, last});
    history_saved_ = false;
  }
  ShrinkTo(UINT64_MAX);
  SaveOrWarn();
}

// ---- commits and flushes ------------------------------------------------------------------------

void RetainedLogs::NoteCommit(const LogWriter* log, std::uint32_t operations, Seqno visible,
                              bool synced) noexcept {
  MutexLock lock(mu_);
  if (state_.limit_bytes == 0) return;
  visible_ = visible;
  if (synced) durable_ = visible;
  committed_.NotifyAll();
  if (log == nullptr || operations == 0) return;
  if (!state_.logs.empty() && state_.logs.back().number == log->number()) {
    state_.logs.back().last = visible;
    state_.logs.back().end = log->end_offset();
    return;
  }
  try {
    state_.logs.push_back({log->number(), visible - operations, visible, log->end_offset()});
  } catch (const std::bad_alloc&) {
    return;  // The commit cannot fail any more, so it becomes a gap.
  }
}

void RetainedLogs::Seal(LogWriter& log, Disk disk) {
  if (!enabled()) return;
  MutexLock files(files_mu_);
  std::uint64_t bytes_max = UINT64_MAX;
  {
    MutexLock lock(mu_);
    if (!HasLog(log.number())) return;
    if (disk == Disk::kFull) bytes_max = SealedBytes();
  }
  SealNext(log.number(), &log);
  ShrinkTo(bytes_max);
  SaveOrWarn();
}

void RetainedLogs::SealNext(std::uint64_t number, LogWriter* writer) {
  {
    MutexLock lock(mu_);
    // A flush that is retried has sealed its log already.
    if (sealed_ == state_.logs.size() || state_.logs[sealed_].number != number) return;
  }
  // FAILPOINT: feed_log_sync
  const Status synced = SyncStep("feed_log_sync", [&]() -> Status {
    if (writer != nullptr) return writer->Sync();
    const std::string path = JoinPath(directory_, LogName(number));
    ASSIGN_OR_RETURN(const auto file, fs_.Open(path, OpenMode::kReadWrite));
    return file->Sync();
  });
  if (!synced.ok()) {
    logger_.Warning("the change feed loses " + LogName(number) + ": " + synced.ToString());
  }
  MutexLock lock(mu_);
  if (synced.ok()) {
    ++sealed_;
  } else {
    state_.logs.erase(state_.logs.begin() + static_cast<std::ptrdiff_t>(sealed_));
  }
}

bool RetainedLogs::Keep(std::uint64_t number, LogWriter* writer) {
  if (!enabled()) return false;
  MutexLock files(files_mu_);
  LogExtent kept;
  {
    MutexLock lock(mu_);
    obsolete_below_ = std::max(obsolete_below_, number + 1);
    if (!HasLog(number)) return false;
    kept = *std::ranges::lower_bound(state_.logs, number, {}, &LogExtent::number);
  }
  if (writer != nullptr) {
    writer->Finish();
    writer->Close();
  }
  Trim(kept);
  return true;
}

void RetainedLogs::Trim(const LogExtent& log) {
  const std::string path = JoinPath(directory_, LogName(log.number));
  // FAILPOINT: feed_log_trim
  const Status trimmed = Step("feed_log_trim", [&]() -> Status {
    ASSIGN_OR_RETURN(const std::uint64_t size, fs_.FileSize(path));
    if (size <= SizeOf(log)) return OkStatus();
    ASSIGN_OR_RETURN(const auto file, fs_.Open(path, OpenMode::kReadWrite));
    return file->Truncate(SizeOf(log));
  });
  // The next open tries again.
  if (!trimmed.ok()) logger_.Warning("freeing the end of " + path + ": " + trimmed.ToString());
}

// ---- the limit ----------------------------------------------------------------------------------

Status RetainedLogs::SetLimit(std::uint64_t bytes, std::uint64_t id,
                              const std::function<Status()>& sync_wal) {
  MutexLock files(files_mu_);
  if (bytes == 0) return TurnOff();
  bool was_started = false;
  for (;;) {
    {
      MutexLock lock(mu_);
      state_.limit_bytes = bytes;
      enabled_.store(true, std::memory_order_relaxed);
      was_started = started();
      if (was_started) break;
      if (durable_.has_value()) {
        state_.oldest = std::max(state_.oldest, *durable_);
        state_.histories = {{id, state_.oldest}};
        history_saved_ = false;
        break;
      }
    }
    // Commits report to this object from now on, so the sync tells it the first position. The sync
    // may wait for a flush, which needs files_mu_.
    Status synced;
    {
      MutexUnlock unlock(files_mu_);
      synced = sync_wal();
    }
    if (synced.ok()) continue;
    // The failed sync is the more useful error, and CHANGE_FEED has not been written.
    static_cast<void>(TurnOff());
    return synced;
  }
  ShrinkTo(bytes);
  Status saved = Save();
  // If the cleanup fails too, the next open may find the feed on, with a gap.
  if (!saved.ok() && !was_started) static_cast<void>(TurnOff());
  return saved;
}

void RetainedLogs::Free(std::uint64_t bytes) {
  if (!enabled()) return;
  MutexLock files(files_mu_);
  std::uint64_t retained = 0;
  {
    MutexLock lock(mu_);
    retained = SealedBytes();
  }
  if (retained == 0) return;
  ShrinkTo(retained - std::min(retained, bytes));
  SaveOrWarn();
}

Status RetainedLogs::Release(const ChangePosition& position, LogFiles& files) {
  MutexLock changing(files_mu_);
  std::vector<std::uint64_t> obsolete;
  {
    MutexLock lock(mu_);
    if (started() && position.seqno < state_.oldest) return OkStatus();
    RETURN_IF_ERROR(CheckLocked(position));
    const auto needed = std::ranges::upper_bound(state_.logs, position.seqno, {}, &LogExtent::last);
    if (needed == state_.logs.begin()) return OkStatus();
    const bool is_listed = sealed_ > 0;
    obsolete = GiveUpBelow(std::prev(needed)->last);
    if (!is_listed) return OkStatus();
  }
  // A crash can leave a recycled file under its old name, so CHANGE_FEED must no longer list it.
  Status saved = Save();
  if (!saved.ok()) {
    Remove(obsolete);
    return saved;
  }
  for (const std::uint64_t number : obsolete) files.TakeBackRetained(number);
  return OkStatus();
}

Status RetainedLogs::TurnOff() {
  std::vector<std::uint64_t> obsolete;
  {
    MutexLock lock(mu_);
    obsolete = GiveUpBelow(kMaxSeqno);
    state_ = {};
    durable_.reset();
    enabled_.store(false, std::memory_order_relaxed);
    committed_.NotifyAll();
  }
  Remove(obsolete);
  return ReplaceStateFile({});
}

std::vector<std::uint64_t> RetainedLogs::GiveUpBelow(Seqno seqno) {
  std::vector<std::uint64_t> obsolete;
  const Seqno oldest = std::max(state_.oldest, seqno);
  std::size_t count = 0;
  for (; count < state_.logs.size() && state_.logs[count].last <= oldest; ++count) {
    if (state_.logs[count].number < obsolete_below_) obsolete.push_back(state_.logs[count].number);
  }
  state_.oldest = oldest;
  state_.logs.erase(state_.logs.begin(), state_.logs.begin() + static_cast<std::ptrdiff_t>(count));
  sealed_ -= std::min(sealed_, count);
  const auto first = state_.histories.begin();
  state_.histories.erase(first, first + static_cast<std::ptrdiff_t>(HistoryOf(oldest)));
  return obsolete;
}

void RetainedLogs::ShrinkTo(std::uint64_t bytes) {
  std::vector<std::uint64_t> obsolete;
  {
    MutexLock lock(mu_);
    const std::uint64_t bytes_max = std::min(bytes, state_.limit_bytes);
    std::uint64_t total = SealedBytes();
    Seqno oldest = 0;
    for (std::size_t i = 0; total > bytes_max || sealed_ - i > kFeedEntriesMax; ++i) {
      total -= SizeOf(state_.logs[i]);
      oldest = state_.logs[i].last;
    }
    if (state_.histories.size() > kFeedEntriesMax) {
      oldest = std::max(oldest, state_.histories[2].after);
    }
    obsolete = GiveUpBelow(oldest);
  }
  Remove(obsolete);
}

void RetainedLogs::Remove(const std::vector<std::uint64_t>& logs) {
  for (const std::uint64_t number : logs) {
    const std::string path = JoinPath(directory_, LogName(number));
    // FAILPOINT: feed_log_remove
    const Status removed = Step("feed_log_remove", [&] { return fs_.RemoveFile(path); });
    // The next open removes the file as an orphan.
    if (!removed.ok()) logger_.Warning("removing " + path + ": " + removed.ToString());
  }
}

// ---- CHANGE_FEED --------------------------------------------------------------------------------

Status RetainedLogs::Save() {
  FeedState stored;
  {
    MutexLock lock(mu_);
    if (!started()) return OkStatus();
    stored = state_;
    stored.logs.resize(sealed_);
  }
  RETURN_IF_ERROR(ReplaceStateFile(EncodeFeedState(stored, database_)));
  MutexLock lock(mu_);
  history_saved_ = true;
  return OkStatus();
}

void RetainedLogs::SaveOrWarn() {
  if (const Status saved = Save(); !saved.ok()) {
    logger_.Warning("the change feed may have a gap after a restart: " + saved.ToString());
  }
}

Status RetainedLogs::ReplaceStateFile(const std::string& contents) {
  const std::string path = JoinPath(directory_, kFeedStateName);
  const std::string next = JoinPath(directory_, kNextFeedStateName);
  ASSIGN_OR_RETURN(const auto ours, ReadLabelledFile(fs_, path, kFeedStateLabel));
  if (!ours.has_value()) {
    if (contents.empty()) return OkStatus();
    ASSIGN_OR_RETURN(const NameKind kind, fs_.KindOf(path));
    if (kind != NameKind::kNothing) {
      return Error(Code::kInvalidArgument,
                   path +
                       " is not a database file, but the change feed needs that name: move it "
                       "away");
    }
  }
  if (!contents.empty()) {
    // FAILPOINT: feed_state_sync
    RETURN_IF_ERROR(fs_.WriteFileSynced(next, contents, "feed_state_sync"));
  }
  // FAILPOINT: feed_state_replace
  RETURN_IF_ERROR(Step("feed_state_replace", [&] {
    return contents.empty() ? fs_.RemoveFile(path) : fs_.Rename(next, path);
  }));
  // FAILPOINT: feed_state_directory_sync
  return SyncStep("feed_state_directory_sync", [&] { return fs_.SyncDirectory(directory_); });
}

}  // namespace beachdb
