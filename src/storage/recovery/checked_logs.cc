#include "recovery/checked_logs.h"

#include <algorithm>
#include <string_view>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "base/try.h"
#include "format/file_names.h"
#include "record/record_format.h"
#include "recovery/remedies.h"
#include "wal/log_reader.h"

namespace beachdb {
namespace {

class LogCheck {
 public:
  // REQUIRES: state.required_logs is set.
  LogCheck(FileSystem& fs, const std::string& directory, const DatabaseId& database,
           const ManifestState& state)
      : fs_(fs), directory_(directory), database_(database), required_(*state.required_logs) {
    std::erase_if(required_.used,
                  [&](const UsedLog& log) { return log.number < state.log_number; });
  }

  Status CheckFiles(std::span<const std::uint64_t> logs) const {
    for (const std::uint64_t number : logs) {
      if (number > required_.newest) RETURN_IF_ERROR(CheckUnused(number));
    }
    for (const UsedLog& log : required_.used) RETURN_IF_ERROR(CheckUsed(log, 0));
    return OkStatus();
  }

  Status CheckEnd(const RecoveryReport& report) const {
    for (const UsedLog& log : required_.used) {
      const auto extent = std::ranges::find(report.extents, log.number, &LogExtent::number);
      std::uint64_t end = extent != report.extents.end() ? extent->end : kLogDataStart;
      // The length of a torn record is unknown.
      if (report.torn && report.torn->file == LogName(log.number)) end = log.size;
      RETURN_IF_ERROR(CheckUsed(log, end));
    }
    if (report.last_seqno >= required_.durable_seqno) return OkStatus();
    // The missing writes followed the last valid record, in its file or in a later one.
    std::string files;
    for (const UsedLog& log : required_.used) {
      if (!report.extents.empty() && log.number < report.extents.back().number) continue;
      files += (files.empty() ? "" : " or ") + PathOf(log.number);
    }
    return Lost(fmt::format(
        "{}: acknowledged writes are damaged or missing: the WAL ends at seqno {}{}, but the "
        "MANIFEST says that everything up to seqno {} was on stable storage",
        files, report.last_seqno, report.torn ? " (" + report.torn->reason + ")" : "",
        required_.durable_seqno));
  }

 private:
  std::string PathOf(std::uint64_t number) const { return JoinPath(directory_, LogName(number)); }

  Error Lost(std::string_view what) const {
    return {Code::kCorruption,
            fmt::format("{}: put an intact copy of the file back, restore a backup into an empty "
                        "directory, or continue without the lost writes in a new database "
                        "(beach salvage {} NEW)",
                        what, directory_)};
  }

  Status CheckUnused(std::uint64_t number) const {
    ASSIGN_OR_RETURN(const auto log, LogReader::Open(fs_, PathOf(number), {database_, number}));
    ASSIGN_OR_RETURN(const bool is_used, log->SeekValid(kLogDataStart));
    if (!is_used) return OkStatus();
    return Error(Code::kCorruption,
                 fmt::format("{} holds writes, but the MANIFEST that CURRENT names does not know "
                             "that file, so {}",
                             log->path(), MixedStatesRemedy(directory_)));
  }

  Status CheckUsed(const UsedLog& log, std::uint64_t records_end) const {
    Status intact = CheckUsedLog(fs_, directory_, database_, log, records_end);
    if (intact.ok() || intact.error().code() != Code::kCorruption) return intact;
    return Lost(intact.error().message());
  }

  FileSystem& fs_;
  const std::string& directory_;
  const DatabaseId& database_;
  RequiredLogs required_;
};

}  // namespace

Result<RecoveryReport> RecoverCheckedLogs(FileSystem& fs, const std::string& directory,
                                          const DatabaseId& database, const ManifestState& state,
                                          std::span<const std::uint64_t> logs, const Logger& logger,
                                          const ApplyBatch& apply) {
  if (state.required_logs == nullptr) {
    return RecoverLogs(fs, directory, database, logs, state.last_seqno, logger, apply);
  }
  const LogCheck check(fs, directory, database, state);
  RETURN_IF_ERROR(check.CheckFiles(logs));
  // The warning about a torn tail is true only if the check of the end passes.
  std::vector<std::pair<LogLevel, std::string>> lines;
  const Logger held(
      [&](LogLevel level, std::string_view line) { lines.emplace_back(level, line); });
  ASSIGN_OR_RETURN(RecoveryReport report,
                   RecoverLogs(fs, directory, database, logs, state.last_seqno, held, apply));
  RETURN_IF_ERROR(check.CheckEnd(report));
  for (const auto& [level, line] : lines) logger.Log(level, line);
  return report;
}

Status CheckUsedLog(FileSystem& fs, const std::string& directory, const DatabaseId& database,
                    const UsedLog& log, std::uint64_t records_end) {
  const std::string path = JoinPath(directory, LogName(log.number));
  // A read-only engine can still open its copy of a file that the writer has removed since.
  const auto file = fs.Open(path, OpenMode::kRead);
  if (!file.ok()) {
    ASSIGN_OR_RETURN(const NameKind kind, fs.KindOf(path));
    if (kind != NameKind::kNothing) return file.error();
    return Error(Code::kCorruption, path + " is missing, but the MANIFEST says that it was in use");
  }
  ASSIGN_OR_RETURN(const auto reader, LogReader::Open(fs, path, {database, log.number}));
  if (!reader->header().ok()) return reader->header().error();
  if (const std::uint64_t found = reader->header()->identity.number; found != log.number) {
    return Error(Code::kCorruption,
                 fmt::format("{} was replaced: its header names file {}", path, found));
  }
  ASSIGN_OR_RETURN(const std::uint64_t size, (*file)->Size());
  if (size >= log.size || records_end + kRecordHeaderSize <= size) return OkStatus();
  return Error(Code::kCorruption,
               fmt::format("{} is truncated: its size is {}, the MANIFEST says at least {}", path,
                           size, log.size));
}

}  // namespace beachdb
