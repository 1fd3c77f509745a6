#include "wal/log_cursor.h"

#include <algorithm>
#include <cstddef>
#include <span>
#include <utility>

#include "base/try.h"
#include "format/file_names.h"
#include "io/read_only_file.h"
#include "kv/batch_format.h"
#include "wal/log_stage.h"

namespace beachdb {

// A view of a WAL file that ends after its last record. Without the limit, a reader that follows
// the writer would read a whole chunk of unused space for every new record.
class LogCursor::Prefix final : public ReadOnlyFile {
 public:
  explicit Prefix(std::unique_ptr<File> log) : ReadOnlyFile(log->path()), log_(std::move(log)) {}

  void EndAt(std::uint64_t end) { end_ = end; }

  Result<std::size_t> ReadAt(std::uint64_t offset, std::span<char> out) override {
    return log_->ReadAt(offset, out);
  }
  Result<std::uint64_t> Size() override {
    ASSIGN_OR_RETURN(const std::uint64_t size, log_->Size());
    return std::min(size, end_);
  }
  void Prefetch(std::uint64_t offset, std::uint64_t size) override { log_->Prefetch(offset, size); }
  std::size_t alignment() const override { return log_->alignment(); }

 private:
  const std::unique_ptr<File> log_;
  std::uint64_t end_ = 0;
};

LogCursor::LogCursor(FileSystem& fs, const std::string& directory, const FileIdentity& identity)
    : fs_(fs), path_(JoinPath(directory, LogName(identity.number))), identity_(identity) {}

LogCursor::~LogCursor() = default;

Result<bool> LogCursor::ReadAfresh(std::uint64_t end, Record& record) {
  file_->EndAt(end);
  ASSIGN_OR_RETURN(records_, RecordReader::Open(*file_, identity_, offset_));
  return records_->Next(record);
}

Result<LogRecord> LogCursor::Next(std::uint64_t end) {
  Record frame;
  bool found = false;
  if (records_.has_value()) {
    ASSIGN_OR_RETURN(found, records_->Next(frame));
    // The record may have been written after the buffer was filled.
    if (!found) {
      ASSIGN_OR_RETURN(found, ReadAfresh(end, frame));
    }
  }
  if (!found) {
    // The record may be in the staging area, which UnstagedLog copies when it is opened. The writer
    // reuses that area only after it has written the records to their final offset, so the record
    // is found in one place or the other.
    records_.reset();
    ASSIGN_OR_RETURN(std::unique_ptr<File> log, fs_.Open(path_, OpenMode::kRead));
    ASSIGN_OR_RETURN(log, UnstagedLog::Open(std::move(log), identity_));
    file_ = std::make_unique<Prefix>(std::move(log));
    ASSIGN_OR_RETURN(found, ReadAfresh(end, frame));
  }
  if (!found) return Error(Code::kCorruption, records_->stop().message);
  offset_ = records_->offset();
  Result<LogRecord> record = ParseLogRecord(frame.offset, frame.payload);
  if (!record.ok()) return record.error().WithContext(path_ + ": ");
  const Status valid = ValidateBatch(record->batch);
  if (!valid.ok()) return valid.error().WithContext(path_ + ": ");
  return record;
}

}  // namespace beachdb
