// Reads one WAL file: first the header, then the batches in order. Records that are still in the
// file's staging area (wal/log_stage.h) are returned as if they were at their final offset. The
// reader sees only this one file, so it cannot tell whether an invalid record is a torn write or
// corruption. RecoverLogs (wal/log_recovery.h) decides that.
//
// Thread safety: not thread-safe.
// Lifetime: a returned batch is a view that is valid until the next call.
// Memory: uses as much as a RecordReader.
// Errors: a corrupt record makes the reader stop (see stop()) and is not an error. The reader
// returns an error if the file cannot be read, or kCorruption if a record has a correct checksum
// but invalid contents.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "beachdb/result.h"
#include "format/file_header.h"
#include "io/file_system.h"
#include "record/record_reader.h"
#include "wal/log_format.h"

namespace beachdb {

class LogReader {
 public:
  // Opens the WAL file and reads its header. Open succeeds even if the header is invalid, so the
  // caller must check header(). The reader accepts only records that were written for the database
  // ID and file number in `identity`.
  static Result<std::unique_ptr<LogReader>> Open(FileSystem& fs, const std::string& path,
                                                 const FileIdentity& identity);

  // Returns the file's header, or an error that says why it is invalid.
  const Result<FileHeader>& header() const { return header_; }
  // Returns whether the header block is all zeros, which means that it was never written.
  bool header_is_zeros() const { return header_is_zeros_; }

  // Reads the next record into `record` and returns true. Returns false if there is no valid record
  // at this offset, and stop() then gives the reason.
  Result<bool> Next(LogRecord& record);
  const RecordStop& stop() const { return records_.stop(); }
  // Moves to the first valid record at or after offset `from`. Returns false if there is none.
  Result<bool> SeekValid(std::uint64_t from);

  // Returns the offset from which the next record will be read.
  std::uint64_t offset() const { return records_.offset(); }
  void Seek(std::uint64_t offset) { records_.Seek(offset); }

  const std::string& path() const { return file_->path(); }

 private:
  LogReader(std::unique_ptr<File> file, Result<FileHeader> header, bool header_is_zeros,
            RecordReader records)
      : file_(std::move(file)),
        header_(std::move(header)),
        header_is_zeros_(header_is_zeros),
        records_(std::move(records)) {}

  std::unique_ptr<File> file_;
  Result<FileHeader> header_;
  bool header_is_zeros_;
  RecordReader records_;
};

}  // namespace beachdb
