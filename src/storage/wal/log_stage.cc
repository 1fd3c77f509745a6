#include "wal/log_stage.h"

#include <algorithm>
#include <cstring>

#include "base/check.h"
#include "base/coding.h"
#include "base/try.h"
#include "io/guarded_copy.h"
#include "record/record_reader.h"

namespace beachdb {

LogStage::LogStage(File& log, std::span<char> mapped, Stores stores)
    : log_(&log), mapped_(mapped.data() + kLogStageStart), stage_(mapped_) {
  if (stores == Stores::kPlain) return;
  memory_ = std::make_unique_for_overwrite<char[]>(kPlaceSize + kFieldSize);
  stage_ = memory_.get();
}

Status LogStage::Add(std::uint64_t place, std::uint64_t size) {
  INVARIANT(usable() && HasRoom(size) && (empty() || place == place_ + size_));
  std::size_t begin = kPlaceSize + size_;
  if (empty()) {
    place_ = place;
    StoreFixed64(stage_, place);
    begin = 0;
  }
  size_ += size;
  return memory_ == nullptr ? OkStatus() : Store(begin, kPlaceSize + size_);
}

Status LogStage::Store(std::size_t begin, std::size_t end) {
  const char* const from = memory_.get() + begin;
  if (GuardedCopy(mapped_ + begin, from, end - begin)) return OkStatus();
  return log_->WriteAt(kLogStageStart + begin, {from, end - begin});
}

std::string_view LogStage::WholePages() {
  char* const records = stage_ + kPlaceSize;
  const std::size_t whole = RoundUpToLogPage(place_ + size_) - place_;
  std::memset(records + size_, 0, whole - size_);
  return {records, whole};
}

// The first 8 bytes of the staging area hold the file offset to which the staged records will be
// copied. Clear sets that offset to zero. If this write fails, the failure is ignored, because an
// outdated offset is harmless during recovery. Old staged records have already been copied to that
// offset. Newer staged records were encoded for a different offset, so they fail their checksums.
void LogStage::Clear() {
  size_ = 0;
  if (memory_ == nullptr) return StoreFixed64(mapped_, 0);
  constexpr char kNone[kPlaceSize] = {};
  static_cast<void>(GuardedCopy(mapped_, kNone, kPlaceSize));
}

Result<std::unique_ptr<UnstagedLog>> UnstagedLog::Open(std::unique_ptr<File> log,
                                                       const FileIdentity& identity) {
  std::unique_ptr<UnstagedLog> unstaged(new UnstagedLog(std::move(log)));
  std::string stage(kLogDataStart - kLogStageStart, '\0');
  ASSIGN_OR_RETURN(const std::size_t read, unstaged->log_->ReadAt(kLogStageStart, stage));
  if (read <= 8) return unstaged;
  if (ValidRecordBytes(identity, kLogStageStart, stage) > 0) {
    return Error(Code::kNotSupported,
                 unstaged->path() +
                     ": the log has an older format without a staging area: open and close the "
                     "database with the build that wrote it first");
  }
  const std::uint64_t place = LoadFixed64(stage.data());
  ASSIGN_OR_RETURN(const std::uint64_t size, unstaged->log_->Size());
  if (place < kLogDataStart || place >= size || place % kRecordAlignment != 0) return unstaged;
  const auto records =
      std::string_view(stage).substr(8, std::min<std::uint64_t>(read - 8, size - place));
  unstaged->staged_ = records.substr(0, ValidRecordBytes(identity, place, records));
  if (!unstaged->staged_.empty()) unstaged->place_ = place;
  return unstaged;
}

Result<std::size_t> UnstagedLog::ReadAt(std::uint64_t offset, std::span<char> out) {
  ASSIGN_OR_RETURN(const std::size_t read, log_->ReadAt(offset, out));
  const std::uint64_t from = std::max(offset, place_);
  const std::uint64_t until = std::min(offset + read, place_ + staged_.size());
  if (from < until) std::memcpy(&out[from - offset], &staged_[from - place_], until - from);
  return read;
}

std::uint64_t UnstagedLog::SkipUnwritten(std::uint64_t offset) {
  const std::uint64_t written = log_->SkipUnwritten(offset);
  if (offset >= place_ + staged_.size()) return written;
  return std::min(written, std::max(offset, place_));
}

}  // namespace beachdb
