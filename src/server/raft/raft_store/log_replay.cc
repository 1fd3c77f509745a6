#include "raft_store/log_replay.h"

#include <algorithm>
#include <cstddef>
#include <optional>
#include <utility>

#include <fmt/format.h>

#include "base/try.h"
#include "raft_store/log_file_reader.h"
#include "raft_store/raft_files.h"

namespace beachdb::cluster {
namespace {

Error MissingLogFile(const std::string& directory, std::uint64_t number, std::uint64_t neighbor) {
  return RaftFileDamage(RaftFilePath(directory, number), 0,
                        fmt::format("the file is missing, but {} shows that it is part of the log",
                                    RaftFilePath(directory, neighbor)));
}

Result<LogFileReader> OpenOwnLogFile(FileSystem& fs, const std::string& directory, GroupId group,
                                     std::uint64_t number) {
  const std::string path = RaftFilePath(directory, number);
  ASSIGN_OR_RETURN(LogFileReader reader, LogFileReader::Open(fs, path));
  const RaftFileHeader& header = reader.header();
  if (const Status own = CheckFileGroup(header.group, group); !own.ok())
    return RaftFileError(path, 0, own.error());
  if (header.number != number)
    return RaftFileDamage(path, 0, fmt::format("the header is that of file {}", header.number));
  if (reader.size() < header.size) {
    return RaftFileDamage(path, reader.size(),
                          fmt::format("the file is cut short: it had {} bytes", header.size));
  }
  return reader;
}

// Returns the headers of the files that belong to the log, oldest first, and leaves the numbers of
// the other files in `numbers`.
Result<std::vector<RaftFileHeader>> ReadLogHeaders(FileSystem& fs, const std::string& directory,
                                                   GroupId group,
                                                   std::optional<std::uint64_t> applied_index,
                                                   std::vector<std::uint64_t>& numbers) {
  std::vector<RaftFileHeader> headers;
  for (; !numbers.empty() && (headers.empty() || !headers.back().first); numbers.pop_back()) {
    if (!headers.empty() && numbers.back() + 1 != headers.back().number) {
      if (applied_index && headers.back().base.index <= *applied_index) break;
      return MissingLogFile(directory, headers.back().number - 1, headers.back().number);
    }
    ASSIGN_OR_RETURN(const LogFileReader reader,
                     OpenOwnLogFile(fs, directory, group, numbers.back()));
    headers.push_back(reader.header());
  }
  std::reverse(headers.begin(), headers.end());
  return headers;
}

// Refuses to treat a file as obsolete if it starts later than the log whose first file is `first`.
// The file with the higher number has then returned from an earlier log.
Status CheckAreObsolete(FileSystem& fs, const std::string& directory,
                        const std::vector<std::uint64_t>& numbers, const RaftFileHeader& first) {
  for (const std::uint64_t number : numbers) {
    const Result<LogFileReader> reader = LogFileReader::Open(fs, RaftFilePath(directory, number));
    if (!reader.ok() && reader.error().code() == Code::kCorruption) continue;
    if (!reader.ok()) return reader.error();
    const LogPosition base = reader->header().base;
    if (base.index <= first.base.index || base.term < first.base.term) continue;
    return RaftFileDamage(RaftFilePath(directory, first.number), 0,
                          fmt::format("the file has older entries than {}", reader->path()));
  }
  return OkStatus();
}

bool FollowsOutline(const RaftRecord& record, const LogOutline& outline) {
  if (record.index == 0 || record.index - 1 > outline.last().index) return false;
  return record.index <= outline.base().index ||
         outline.TermAt(record.index - 1) == record.previous_term;
}

// Adds the file's valid records before the offset `limit` to the log.
Status ReplayLogFile(LogFileReader& reader, std::uint64_t limit, ReplayedLog& log) {
  LogTail& tail = log.tail;
  tail = {.header = reader.header(), .size = reader.size(), .checksum = reader.header().checksum};
  log.outline.AddFile(reader.header());
  while (tail.end < limit) {
    ASSIGN_OR_RETURN(const std::optional<RaftRecord> record, reader.RecordAt(tail.end));
    if (!record || record->is_mark()) break;
    ASSIGN_OR_RETURN(const bool valid, reader.Verify(tail.end, *record, tail.checksum));
    if (!valid) break;
    if (!FollowsOutline(*record, log.outline)) {
      return RaftFileDamage(
          reader.path(), tail.end,
          fmt::format("entry {} does not continue the log, which ends at entry {}", record->index,
                      log.outline.last().index));
    }
    log.outline.AddRecord(*record, tail.checksum);
    tail.synced = std::max(tail.synced, tail.end - record->unsynced);
    tail.end += RaftRecordSize(record->length);
    tail.checksum = record->checksum;
    tail.generation = record->generation + 1;
  }
  return OkStatus();
}

Error DamagedLogRecord(const LogFileReader& reader, const ReplayedLog& log,
                       const std::string& witness) {
  return RaftFileDamage(reader.path(), log.tail.end,
                        fmt::format("the record after entry {} is damaged, and {} shows that it "
                                    "had been synced",
                                    log.outline.last().index, witness));
}

// Checks the record headers that remain in the newest file after its last valid record.
Status CheckLogTail(LogFileReader& reader, const std::string& directory, ReplayedLog& log) {
  LogTail& tail = log.tail;
  for (std::uint64_t offset = tail.end;; offset += 8) {
    ASSIGN_OR_RETURN(const std::optional<std::uint64_t> found, reader.FindRecord(offset));
    if (!found) return OkStatus();
    offset = *found;
    ASSIGN_OR_RETURN(const std::optional<RaftRecord> record, reader.RecordAt(offset));
    if (!record) continue;
    if (record->type == RaftRecordType::kContinuedMark)
      return MissingLogFile(directory, tail.header.number + 1, tail.header.number);
    tail.synced = std::max(tail.synced, record->SyncedEnd(offset));
    if (tail.synced > tail.end)
      return DamagedLogRecord(reader, log, fmt::format("the record at offset {}", offset));
    tail.generation = std::max(tail.generation, record->generation + 1);
  }
}

// Checks that a file which is not the newest ends as the header of the next file says.
Status CheckLogFileEnd(LogFileReader& reader, const RaftFileHeader& next,
                       const std::string& directory, const ReplayedLog& log) {
  const std::string next_path = RaftFilePath(directory, next.number);
  if (log.tail.end < next.previous_end) return DamagedLogRecord(reader, log, next_path);
  // If the next file was absent during a start, the log has continued in this one.
  ASSIGN_OR_RETURN(const std::optional<RaftRecord> after, reader.RecordAt(log.tail.end));
  bool continues = false;
  if (after && !after->is_mark()) {
    ASSIGN_OR_RETURN(continues, reader.Verify(log.tail.end, *after, log.tail.checksum));
  }
  if (!continues && log.tail.end == next.previous_end &&
      log.tail.checksum == next.previous_checksum && log.outline.last() == next.base) {
    return OkStatus();
  }
  return RaftFileDamage(next_path, 0, fmt::format("the file does not continue {}", reader.path()));
}

}  // namespace

Result<ReplayedLog> ReplayRaftLog(FileSystem& fs, const std::string& directory, GroupId group,
                                  std::optional<std::uint64_t> applied_index) {
  ReplayedLog log;
  ASSIGN_OR_RETURN(log.obsolete, ListRaftFiles(fs, directory));
  ASSIGN_OR_RETURN(const std::vector<RaftFileHeader> headers,
                   ReadLogHeaders(fs, directory, group, applied_index, log.obsolete));
  if (applied_index && !headers.empty())
    RETURN_IF_ERROR(CheckAreObsolete(fs, directory, log.obsolete, headers.front()));
  for (std::size_t i = 0; i < headers.size(); ++i) {
    ASSIGN_OR_RETURN(LogFileReader reader, OpenOwnLogFile(fs, directory, group, headers[i].number));
    const bool newest = i + 1 == headers.size();
    RETURN_IF_ERROR(
        ReplayLogFile(reader, newest ? reader.size() : headers[i + 1].previous_end, log));
    RETURN_IF_ERROR(newest ? CheckLogTail(reader, directory, log)
                           : CheckLogFileEnd(reader, headers[i + 1], directory, log));
    if (newest) break;
    log.previous_tail = log.tail;
    log.previous_tail->synced = log.tail.end;
  }
  return log;
}

Result<LogOutline> SalvageRaftLog(FileSystem& fs, const std::string& directory, GroupId group,
                                  std::uint64_t applied_index) {
  ASSIGN_OR_RETURN(const std::vector<std::uint64_t> numbers, ListRaftFiles(fs, directory));
  ReplayedLog log;
  for (const std::uint64_t number : numbers) {
    Result<LogFileReader> reader = LogFileReader::Open(fs, RaftFilePath(directory, number));
    if (!reader.ok() && reader.error().code() != Code::kCorruption) return reader.error();
    if (!reader.ok() || reader->header().group != group || reader->header().number != number)
      continue;
    const RaftFileHeader& header = reader->header();
    if (header.base.index <= applied_index) {
      log = {};
    } else if (log.outline.files().empty() || header.previous_checksum != log.tail.checksum ||
               header.base != log.outline.last()) {
      continue;
    }
    const Status replayed = ReplayLogFile(*reader, reader->size(), log);
    if (!replayed.ok() && replayed.error().code() != Code::kCorruption) return replayed.error();
  }
  return std::move(log.outline);
}

}  // namespace beachdb::cluster
