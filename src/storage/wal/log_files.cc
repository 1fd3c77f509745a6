#include "wal/log_files.h"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "base/check.h"
#include "base/failpoint.h"
#include "base/try.h"
#include "format/file_names.h"

namespace beachdb {

LogFiles::LogFiles(FileSystem& fs, Clock& clock, const Logger& logger, std::string directory,
                   const DatabaseId& database, std::uint64_t capacity,
                   std::function<std::uint64_t()> new_number)
    : fs_(fs),
      clock_(clock),
      logger_(logger),
      directory_(std::move(directory)),
      database_(database),
      capacity_(RoundUpToLogPage(capacity)),
      new_number_(std::move(new_number)) {
  CHECK(capacity_ > kLogDataStart);
}

std::string LogFiles::PathOf(std::uint64_t number) const {
  return JoinPath(directory_, LogName(number));
}

Result<std::unique_ptr<LogWriter>> LogFiles::Next(std::uint64_t capacity_min) {
  std::unique_ptr<LogWriter> overtaken;
  auto log = [&]() -> Result<std::unique_ptr<LogWriter>> {
    MutexLock lock(mu_);
    if (prepared_ != nullptr && prepared_->capacity() >= capacity_min) return std::move(prepared_);
    // Make a new log, because the log that was prepared in advance is either missing or too small.
    // A prepared log that is too small must be discarded and cannot be kept for a later call. Logs
    // must be used in order of file number, and the new log gets a higher number.
    overtaken = std::move(prepared_);
    return Make({std::max(capacity_, capacity_min), SizeOfNext(capacity_min)});
  }();
  if (overtaken != nullptr) TakeBack(*overtaken);
  return log;
}

void LogFiles::Expect(std::uint64_t bytes) {
  expected_.store(std::min(std::max(2 * bytes, kBytesMin), capacity_), std::memory_order_relaxed);
}

void LogFiles::SetFeatures(std::uint32_t features) {
  std::unique_ptr<LogWriter> outdated;
  {
    MutexLock lock(mu_);
    if (std::exchange(features_, features) != features) outdated = std::move(prepared_);
  }
  if (outdated != nullptr) TakeBack(*outdated);
}

Status LogFiles::Prepare() {
  MutexLock lock(mu_);
  if (prepared_ != nullptr) return OkStatus();
  ASSIGN_OR_RETURN(prepared_, Make({capacity_, expected_.load()}));
  return OkStatus();
}

std::uint64_t LogFiles::prepared_number() const {
  MutexLock lock(mu_);
  return prepared_ != nullptr ? prepared_->number() : 0;
}

Result<std::unique_ptr<LogWriter>> LogFiles::Make(LogSize size) {
  const FileIdentity identity{database_, new_number_()};
  auto log = CreateOrRecycle(identity, size);
  if (!log.ok()) return log;
  // FAILPOINT: wal_directory_sync
  const Status synced =
      SyncStep("wal_directory_sync", [&] { return fs_.SyncDirectory(directory_); });
  if (!synced.ok()) {
    log->reset();
    Remove(identity.number);
    return synced.error();
  }
  return log;
}

Result<std::unique_ptr<LogWriter>> LogFiles::CreateOrRecycle(const FileIdentity& identity,
                                                             LogSize size) {
  const std::string path = PathOf(identity.number);
  const std::uint64_t now = clock_.WallMicros();
  if (size.capacity != capacity_ || reusable_.empty()) {
    return LogWriter::Create(fs_, path, identity, size, now, features_);
  }
  // Remove the old log from reusable_ before recycling it. Recycle renames the file, so after an
  // error we would not know whether the file still has its old name.
  const Reusable old = reusable_.back();
  reusable_.pop_back();
  return LogWriter::Recycle(fs_, PathOf(old.number), path, identity, size, old.log, now, features_);
}

void LogFiles::TakeBack(LogWriter& log) {
  const ReusableLog reusable = log.Finish();
  log.Close();
  if (!KeepForReuse({log.number(), reusable})) Remove(log.number());
}

void LogFiles::TakeBackRetained(std::uint64_t number) {
  // The file may be older than this process, so a copy of the directory may share it. If that or
  // its size is unknown, removing the file is always safe.
  const Result<bool> shared = fs_.HasOtherNames(PathOf(number));
  const Result<std::uint64_t> size = fs_.FileSize(PathOf(number));
  const bool reusable = shared.ok() && !*shared && size.ok();
  if (!reusable || !KeepForReuse({number, {.written_through = *size, .allocated = *size}})) {
    Remove(number);
  }
}

bool LogFiles::KeepForReuse(const Reusable& log) {
  MutexLock lock(mu_);
  if (log.log.allocated > capacity_ || reusable_.size() >= kReusableMax) return false;
  reusable_.push_back(log);
  return true;
}

void LogFiles::Remove(std::uint64_t number) const {
  // The directory is not synced here, so the removed file may reappear after a crash. That is
  // harmless. Either the MANIFEST already marks the log as obsolete, or the log was never used and
  // holds no records.
  // FAILPOINT: wal_remove
  const Status removed = Step("wal_remove", [&] { return fs_.RemoveFile(PathOf(number)); });
  if (!removed.ok()) {
    logger_.Warning(fmt::format("could not remove an obsolete log: {}", removed.error().message()));
  }
}

void LogFiles::Discard(std::unique_ptr<LogWriter> unused) const {
  if (unused == nullptr) return;
  const std::uint64_t number = unused->number();
  unused.reset();
  Remove(number);
}

void LogFiles::RemoveSpares() {
  MutexLock lock(mu_);
  Discard(std::move(prepared_));
  for (const Reusable& log : std::exchange(reusable_, {})) Remove(log.number);
}

std::vector<std::uint64_t> LogFiles::Spares() const {
  MutexLock lock(mu_);
  std::vector<std::uint64_t> numbers;
  if (prepared_ != nullptr) numbers.push_back(prepared_->number());
  for (const Reusable& log : reusable_) numbers.push_back(log.number);
  return numbers;
}

}  // namespace beachdb
