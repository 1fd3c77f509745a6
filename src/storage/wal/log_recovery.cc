#include "wal/log_recovery.h"

#include <algorithm>
#include <memory>

#include <fmt/format.h>

#include "base/check.h"
#include "base/rare_branch.h"
#include "base/try.h"
#include "format/file_names.h"
#include "kv/batch_format.h"
#include "wal/log_reader.h"

namespace beachdb {
namespace {

// A position at which a log ends, or at which the sequence of batches is interrupted.
struct Place {
  std::string file;
  std::uint64_t offset = 0;
  std::string reason;
  bool clean = true;  // true if this is a normal end of a log
};

// Returns whether the WAL file with the given `number` may never have been appended to. `stop`
// describes why its first record could not be read. A new, unused file contains zeros where the
// first record would be. A recycled, unused file still contains an old record there, whose header
// has a lower file number.
bool MayBeUnused(const RecordStop& stop, std::uint64_t number) {
  if (stop.fault != RecordFault::kStale) return IsCleanEnd(stop.fault);
  RARE_BRANCH("log_recycled_before_its_first_record");
  const RecordHeader& header = stop.header;
  return header.number < number && header.zero == 0 && header.length <= kMaxRecordPayload &&
         header.type == static_cast<std::uint8_t>(RecordType::kBatch);
}

class Recovery {
 public:
  Recovery(FileSystem& fs, const std::string& directory, const DatabaseId& database,
           Seqno last_seqno_in_tables, const Logger& logger, const ApplyBatch& apply)
      : fs_(fs),
        directory_(directory),
        database_(database),
        in_tables_(last_seqno_in_tables),
        logger_(logger),
        apply_(apply),
        next_(last_seqno_in_tables + 1) {}

  Status ReadLog(std::uint64_t number);
  // Returns the summary of the recovery. Call it after ReadLog has read the last WAL file.
  RecoveryReport Finish();

 private:
  // Returns true if the log has a valid header, and false if the log was never used. Returns an
  // error if the log was used but cannot be read.
  Result<bool> IsUsable(LogReader& log, std::uint64_t number);
  enum class FirstRecord : std::uint8_t { kAnyGarbage, kEmptyOrStale };
  Result<bool> IsUnused(LogReader& log, std::uint64_t number, FirstRecord may_be,
                        const std::string& why);
  Status CheckNotMisnamed(const FileIdentity& found, std::uint64_t number);

  Status TakeFirst(const LogRecord& record, std::uint64_t number);
  Status TakeNext(const LogRecord& record, std::uint64_t number);
  Status TakeBehindHole(const LogRecord& record, std::uint64_t number);
  Status Replay(const LogRecord& record, std::uint64_t number);
  std::string NothingBefore() const;
  void EndLog(const RecordStop& stop, std::uint64_t number, std::uint64_t records);

  // Returns whether a WAL file whose first record has the seqno `first` continues the data
  // recovered so far without a gap. That is true in two cases:
  //  - `first` equals next_, the seqno that recovery expects next.
  //  - All seqnos before `first` are already stored in tables. If recovery has already read a
  //    record, `first` must also be greater than next_.
  bool Continues(Seqno first) const {
    if (first == next_) return true;
    return first <= in_tables_ + 1 && (first > next_ || !positioned_);
  }

  FileSystem& fs_;
  const std::string& directory_;
  const DatabaseId& database_;
  const Seqno in_tables_;
  const Logger& logger_;
  const ApplyBatch& apply_;

  RecoveryReport report_;
  Seqno next_;  // expected first seqno of the next record
  // True once recovery has read a valid record and has set next_ from it. Until then, next_ is only
  // the first seqno that is not stored in tables, and it is normal for a WAL file to begin with a
  // lower seqno.
  bool positioned_ = false;
  std::optional<Place> end_;  // where the most recent non-empty log ended
  // The position of the first unreadable record or gap in the seqnos. This field is set only if
  // more records follow that position.
  std::optional<Place> hole_;
  // number of valid records that were not replayed because they follow a bad record or gap
  std::uint64_t dropped_ = 0;
};

Status Recovery::ReadLog(std::uint64_t number) {
  const std::string path = JoinPath(directory_, LogName(number));
  ASSIGN_OR_RETURN(auto log, LogReader::Open(fs_, path, {database_, number}));
  ASSIGN_OR_RETURN(const bool usable, IsUsable(*log, number));
  if (!usable) return OkStatus();

  std::uint64_t records = 0;
  LogRecord record;
  while (true) {
    ASSIGN_OR_RETURN(const bool found, log->Next(record));
    if (found) {
      RETURN_IF_ERROR(records == 0 ? TakeFirst(record, number) : TakeNext(record, number));
      ++records;
      continue;
    }
    const RecordStop stop = log->stop();
    ASSIGN_OR_RETURN(const bool more, log->SeekValid(stop.offset + kRecordAlignment));
    if (!more) {
      EndLog(stop, number, records);
      return OkStatus();
    }
    if (!hole_.has_value()) hole_ = Place{LogName(number), stop.offset, stop.message, false};
    // Include the bad record in the count. If the count stayed at 0, the next valid record would be
    // mistaken for the first record of the WAL file.
    ++records;
  }
}

Result<bool> Recovery::IsUsable(LogReader& log, std::uint64_t number) {
  const Result<FileHeader>& header = log.header();
  if (!header.ok()) {
    if (header.error().code() != Code::kCorruption) return header.error();
    const auto may_be =
        log.header_is_zeros() ? FirstRecord::kAnyGarbage : FirstRecord::kEmptyOrStale;
    return IsUnused(log, number, may_be, header.error().message());
  }
  const FileIdentity& found = header->identity;
  if (found.database != database_) {
    return Error(
        Code::kCorruption,
        fmt::format("{}: the log of another database: expected {}, found {}; move it away",
                    log.path(), FormatDatabaseId(database_), FormatDatabaseId(found.database)));
  }
  if (found.number == number) return true;
  RETURN_IF_ERROR(CheckNotMisnamed(found, number));
  return IsUnused(log, number, FirstRecord::kAnyGarbage,
                  fmt::format("{}: its header names file {}", log.path(), found.number));
}

// Decides whether recovery can ignore a WAL file whose header is invalid or has the wrong file
// number. Returns false, meaning "do not replay this file", if nothing was ever appended to the
// file. Otherwise returns kCorruption, because ignoring the file would lose its records.
//
// A crash while a file is being created or recycled can leave a bad header, but never a valid
// record with the new file number. After such a crash, the first record position normally contains
// zeros or an old record from before the recycling. Any other bytes at that position mean that the
// file was used.
//
// If `may_be` is kAnyGarbage, any invalid bytes are accepted at that position. The caller passes
// kAnyGarbage if the header is all zeros or belongs to another WAL file. In those cases the file
// may never have been synced, so even its old records may be only partly on disk.
Result<bool> Recovery::IsUnused(LogReader& log, std::uint64_t number, FirstRecord may_be,
                                const std::string& why) {
  ASSIGN_OR_RETURN(const bool found, log.SeekValid(kLogDataStart));
  if (found) {
    return Error(Code::kCorruption, fmt::format("{}; but the file holds a valid record at offset "
                                                "{}: its header is damaged",
                                                why, log.offset()));
  }
  log.Seek(kLogDataStart);
  LogRecord record;
  ASSIGN_OR_RETURN(const bool any, log.Next(record));
  const bool garbage = may_be == FirstRecord::kAnyGarbage;
  if (any || (!garbage && !MayBeUnused(log.stop(), number))) {
    return Error(
        Code::kCorruption,
        fmt::format(
            "{}; and what follows is neither empty nor the old contents of a recycled log: {}", why,
            log.stop().message));
  }
  logger_.Info(fmt::format("{}: no record in it: never used, ignored", LogName(number)));
  RARE_BRANCH("log_never_used");
  report_.never_used.push_back(LogName(number));
  return false;
}

// Handles a log whose header has a different file number than its name. Returns kCorruption if a
// user renamed the file, and OK if a crash during recycling explains the mismatch. A crash can
// leave two harmless states:
//   - The file has the new name and the old header. It then holds only old records, which are
//     already in tables.
//   - The file has the old name and the new header. It then holds no records of the new log,
//     because appends start only after the new name is durable.
Status Recovery::CheckNotMisnamed(const FileIdentity& found, std::uint64_t number) {
  const std::string path = JoinPath(directory_, LogName(number));
  ASSIGN_OR_RETURN(auto log, LogReader::Open(fs_, path, found));
  bool misnamed = false;
  if (found.number < number) {
    LogRecord record;
    ASSIGN_OR_RETURN(const bool any, log->Next(record));
    // If the file starts with exactly the seqno that recovery needs next, its records are still
    // needed. A user must then have renamed the file.
    misnamed = any && record.first_seqno == next_;
  } else {
    ASSIGN_OR_RETURN(misnamed, log->SeekValid(kLogDataStart));
    if (!misnamed) RARE_BRANCH("log_recycled_name_lost");
  }
  if (!misnamed) return OkStatus();
  return Error(
      Code::kCorruption,
      fmt::format("{}: its header names file {}: the file was renamed; rename it back to {}", path,
                  found.number, LogName(found.number)));
}

Status Recovery::TakeFirst(const LogRecord& record, std::uint64_t number) {
  if (Continues(record.first_seqno)) {
    if (hole_.has_value()) {
      RARE_BRANCH("log_hole_of_earlier_recovery");
      logger_.Info(fmt::format("{}: {} records after offset {} were dropped by an earlier recovery",
                               hole_->file, dropped_, hole_->offset));
      hole_.reset();
      dropped_ = 0;
    }
    return Replay(record, number);
  }
  if (!hole_.has_value() && record.first_seqno > next_) {
    // This log starts after the expected seqno, so records are missing. They were at the end of the
    // previous log, or in a log that no longer exists. Record the position of the gap.
    hole_ = end_.has_value() ? *end_ : Place{LogName(number), record.offset, NothingBefore()};
    hole_->reason = fmt::format("{}; {} begins with seqno {}", hole_->reason, LogName(number),
                                record.first_seqno);
  }
  return TakeNext(record, number);
}

// Returns part of the error message for seqnos that are missing before the first WAL file that has
// records. The text lists any earlier WAL files that looked unused, because one of them may in fact
// have lost its contents.
std::string Recovery::NothingBefore() const {
  std::string why = "no log before it";
  for (const std::string& name : report_.never_used) {
    why += (&name == &report_.never_used.front() ? " but " : ", ") + name;
  }
  return report_.never_used.empty() ? why : why + ", in which there is no record";
}

Status Recovery::TakeNext(const LogRecord& record, std::uint64_t number) {
  if (hole_.has_value()) return TakeBehindHole(record, number);
  if (record.first_seqno == next_) return Replay(record, number);
  // The seqnos jump between two adjacent valid records. A crash cannot cause that, so report
  // corruption.
  return Error(Code::kCorruption,
               fmt::format("{}: offset {}: first seqno: expected {}, found {}", LogName(number),
                           record.offset, next_, record.first_seqno));
}

Status Recovery::TakeBehindHole(const LogRecord& record, std::uint64_t number) {
  if (!positioned_) {
    // The bad record or gap comes before the first valid record, so we know only that the missing
    // seqnos are lower than this record's first seqno. They may also be lower than next_, the seqno
    // that recovery expects. Make sure that next_ is at most the seqno just before this record.
    next_ = std::min(next_, std::max<Seqno>(record.first_seqno, 2) - 1);
    positioned_ = true;
  }
  if (record.durable_seqno < next_) {
    RARE_BRANCH("log_record_behind_hole");
    ++dropped_;
    return OkStatus();
  }
  return Error(
      Code::kCorruption,
      fmt::format("{}: offset {}: acknowledged writes are damaged: seqno {} is missing ({}), "
                  "but it was on stable storage: the record at offset {} of {} says that "
                  "everything up to seqno {} was; restore a backup into an empty directory, or "
                  "continue without the lost writes in a new database (beach salvage {} NEW)",
                  hole_->file, hole_->offset, next_, hole_->reason, record.offset, LogName(number),
                  record.durable_seqno, directory_));
}

Status Recovery::Replay(const LogRecord& record, std::uint64_t number) {
  Status valid = ValidateBatch(record.batch);
  if (!valid.ok()) {
    return valid.error().WithContext(
        fmt::format("{}: offset {}: ", LogName(number), record.offset));
  }
  next_ = record.next_seqno();
  positioned_ = true;
  report_.bytes += RecordSize(kLogEntryHeaderSize + record.batch.size());
  if (record.count > 0) {
    std::vector<LogExtent>& extents = report_.extents;
    if (extents.empty() || extents.back().number != number) {
      extents.push_back({.number = number, .after = record.first_seqno - 1});
    }
    extents.back().last = next_ - 1;
    extents.back().end = record.offset + RecordSize(kLogEntryHeaderSize + record.batch.size());
  }
  const Seqno last = record.count == 0 ? record.first_seqno : next_ - 1;
  if (last <= in_tables_) {
    RARE_BRANCH("log_record_in_tables");
    ++report_.skipped_records;
    return OkStatus();
  }
  ++report_.records;
  report_.applied_index = std::max(report_.applied_index, record.applied_index);
  return apply_(record.first_seqno, record.applied_index, record.batch);
}

void Recovery::EndLog(const RecordStop& stop, std::uint64_t number, std::uint64_t records) {
  const bool clean = IsCleanEnd(stop.fault);
  // Update end_, the position at which the last non-empty WAL file ended. A file without records
  // normally leaves end_ unchanged. The exception is a file whose first record is damaged, when the
  // previous file ended cleanly. In that case, end_ is set to the position of the damaged record.
  const bool silent = records == 0 && end_.has_value() && (clean || !end_->clean);
  if (!hole_.has_value() && !silent) {
    end_ = Place{LogName(number), stop.offset, stop.message, clean};
  }
}

RecoveryReport Recovery::Finish() {
  report_.last_seqno = std::max(in_tables_, next_ - 1);
  if (!hole_.has_value() && end_.has_value() && !end_->clean) hole_ = end_;
  if (hole_.has_value()) {
    RARE_BRANCH("log_tail_cut");
    report_.torn = TornTail{hole_->file, hole_->offset, next_, hole_->reason, dropped_};
    logger_.Warning(fmt::format(
        "{}: cut at offset {}, before seqno {}, where nothing was acknowledged as durable; {} "
        "later records dropped: {}",
        hole_->file, hole_->offset, next_, dropped_, hole_->reason));
  }
  return std::move(report_);
}

}  // namespace

Result<RecoveryReport> RecoverLogs(FileSystem& fs, const std::string& directory,
                                   const DatabaseId& database,
                                   std::span<const std::uint64_t> log_numbers_ascending,
                                   Seqno last_seqno_in_tables, const Logger& logger,
                                   const ApplyBatch& apply) {
  CHECK(std::is_sorted(log_numbers_ascending.begin(), log_numbers_ascending.end()));
  Recovery recovery(fs, directory, database, last_seqno_in_tables, logger, apply);
  for (const std::uint64_t number : log_numbers_ascending) {
    RETURN_IF_ERROR(recovery.ReadLog(number));
  }
  return recovery.Finish();
}

}  // namespace beachdb
