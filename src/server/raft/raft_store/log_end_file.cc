#include "raft_store/log_end_file.h"

#include <charconv>
#include <cstddef>
#include <optional>
#include <string_view>

#include <fmt/format.h>

#include "base/try.h"
#include "format/text_line.h"
#include "io/labelled_file.h"
#include "raft_store/missing_files.h"
#include "raft_store/raft_files.h"

namespace beachdb::cluster {
namespace {

constexpr std::string_view kLogEndLabel = "beachdb-raft-end 1 ";

struct LogEnd {
  std::uint64_t number = 0;
  std::uint64_t salt = 0;
  std::uint64_t offset = 0;
};

// The line has a fixed size, so that it can be overwritten on a full disk.
std::string EncodeLogEnd(const LogEnd& end) {
  return EncodeTextLine(
      fmt::format("{}{:016x} {:016x} {:016x}", kLogEndLabel, end.number, end.salt, end.offset));
}

std::optional<LogEnd> DecodeLogEnd(std::string_view contents) {
  constexpr std::size_t kDigits = 16;
  LogEnd end;
  std::size_t at = kLogEndLabel.size();
  for (std::uint64_t* field : {&end.number, &end.salt, &end.offset}) {
    if (at + kDigits > contents.size()) return std::nullopt;
    std::from_chars(contents.data() + at, contents.data() + at + kDigits, *field, 16);
    at += kDigits + 1;
  }
  return contents.starts_with(EncodeLogEnd(end)) ? std::optional(end) : std::nullopt;
}

Status UnlessDiskIsFull(const Status& status) {
  return status.ok() || status.error().code() == Code::kNoSpace ? OkStatus() : status;
}

}  // namespace

Status CheckLogReachesEnd(FileSystem& fs, const std::string& directory, const LogTail& tail) {
  const std::string path = LogEndPath(directory);
  ASSIGN_OR_RETURN(const auto contents, ReadLabelledFile(fs, path, kLogEndLabel));
  const std::optional<LogEnd> end = DecodeLogEnd(contents.value_or(""));
  if (!end || end->number < tail.header.number) return OkStatus();
  const std::string file = RaftFilePath(directory, end->number);
  if (end->number > tail.header.number) {
    return RaftFileDamage(
        file, 0, fmt::format("the file is missing, but {} shows that it is part of the log", path));
  }
  if (end->salt != tail.header.salt)
    return RaftFileDamage(file, 0, fmt::format("{} shows that the file is of another log", path));
  if (end->offset <= tail.end) return OkStatus();
  return RaftFileDamage(file, tail.end,
                        fmt::format("the file is damaged or an older copy, because {} shows that "
                                    "it had synced records up to offset {}",
                                    path, end->offset));
}

Status RemoveLogEnd(FileSystem& fs, const std::string& directory) {
  const std::string path = LogEndPath(directory);
  return RemoveMarker(fs, DirectoryAbove(path), path.substr(path.rfind('/') + 1));
}

Status LogEndFile::Write(const LogTail& tail) {
  if (States(tail)) return OkStatus();
  const auto write = [&]() -> Status {
    if (file_ == nullptr) {
      FileSystem& fs = environment_.file_system();
      ASSIGN_OR_RETURN(const bool exists, fs.Exists(path_));
      if (!exists) is_new_ = true;
      ASSIGN_OR_RETURN(file_, fs.Open(path_, exists ? OpenMode::kReadWrite : OpenMode::kCreate));
    }
    RETURN_IF_ERROR(
        file_->WriteAt(0, EncodeLogEnd({tail.header.number, tail.header.salt, tail.synced})));
    number_ = tail.header.number;
    offset_ = tail.synced;
    needs_flush_ = true;
    return OkStatus();
  };
  return UnlessDiskIsFull(write());
}

Status LogEndFile::Flush() {
  if (!needs_flush_.exchange(false)) return OkStatus();
  // A failed sync is not retried. The next Write replaces all of the file.
  Status synced = file_->Sync();
  if (synced.ok() && is_new_) {
    FileSystem& fs = environment_.file_system();
    synced = fs.SyncDirectory(DirectoryAbove(path_));
    is_new_ = !synced.ok();
  }
  return UnlessDiskIsFull(synced);
}

Status LogEndFile::FlushIfDue() {
  constexpr std::uint64_t kIntervalNanos = 5'000'000'000;
  const std::uint64_t now = environment_.clock().MonotonicNanos();
  if (now < due_nanos_ || !needs_flush_) return OkStatus();
  due_nanos_ = now + kIntervalNanos;
  return Flush();
}

}  // namespace beachdb::cluster
