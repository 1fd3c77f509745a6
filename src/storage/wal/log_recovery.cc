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

// Returns whether `stop`, at the offset of the first record, is consistent with a log that was
// never used. Such a log has zeros there, or a record of the lower-numbered log that was being
// recycled.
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
  // Returns the report. Call it after reading the last log.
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

  // Returns whether a log may begin with seqno `first`, given that next_ is expected. It may if no
  // seqnos are missing in between, or if the missing ones are already in tables.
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
  // Whether next_ comes from a record. Until then, a log may begin with seqnos that are already in
  // tables.
  bool positioned_ = false;
  std::optional<Place> end_;   // end of the last log that was not empty
  std::optional<Place> hole_;  // where next_ is missing although more records follow
  std::uint64_t dropped_ = 0;  // valid records after the hole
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
    ++records;  // count the bad record, so that the next one is not taken for the first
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

// Handles a log whose header is invalid or names another file. Returns false if the log was never
// used, and otherwise kCorruption.
//
// A crash while a file is being created or recycled leaves zeros or the previous log's records, but
// no record with the new number. Any other contents mean that the log was used. The exception is a
// header that is unwritten or still belongs to the previous log. The old records may then be torn
// too, because no sync had covered them either.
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

// Returns kCorruption if a log whose header names another file was renamed by a user. A crash
// during recycling can also cause this mismatch, in two harmless ways. A file with the new name and
// the old header holds only records that are already in tables. A file with the new header and the
// old name holds no records of the new log, because appends start only after the name is durable.
Status Recovery::CheckNotMisnamed(const FileIdentity& found, std::uint64_t number) {
  const std::string path = JoinPath(directory_, LogName(number));
  ASSIGN_OR_RETURN(auto log, LogReader::Open(fs_, path, found));
  bool misnamed = false;
  if (found.number < number) {
    LogRecord record;
    ASSIGN_OR_RETURN(const bool any, log->Next(record));
    misnamed = any && record.first_seqno == next_;  // it continues the earlier logs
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
    // The earlier logs end too soon. The missing records were at their end, or in a log that no
    // longer exists.
    hole_ = end_.has_value() ? *end_ : Place{LogName(number), record.offset, NothingBefore()};
    hole_->reason = fmt::format("{}; {} begins with seqno {}", hole_->reason, LogName(number),
                                record.first_seqno);
  }
  return TakeNext(record, number);
}

// Returns the reason to report when no earlier log has records. It lists the unused logs, because a
// log whose contents were lost looks the same as one that was never used.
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
  // This record and the previous one are both valid, so a crash cannot explain the gap.
  return Error(Code::kCorruption,
               fmt::format("{}: offset {}: first seqno: expected {}, found {}", LogName(number),
                           record.offset, next_, record.first_seqno));
}

Status Recovery::TakeBehindHole(const LogRecord& record, std::uint64_t number) {
  if (!positioned_) {
    // The hole comes before any valid record, among seqnos that may already be in tables. All we
    // know is that the missing seqnos end before this record.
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
                  "everything up to seqno {} was; restore from a backup, or salvage",
                  hole_->file, hole_->offset, next_, hole_->reason, record.offset, LogName(number),
                  record.durable_seqno));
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
  // An empty log does not change the recorded end of the logs, unless its first record is bad and
  // the previous log ended cleanly.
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
