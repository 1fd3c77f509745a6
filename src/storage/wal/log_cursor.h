// Reads the committed records of one WAL file in order, while the writer may still append to it.
// Unlike recovery, the caller knows that the next record exists, so a missing one is an error.
//
// Thread safety: not thread-safe.
// Lifetime: a returned batch is a view that is valid until the next call.
// Memory: uses as much as a RecordReader.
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

class LogCursor {
 public:
  // Creates a cursor before the first record. The first call to Next opens the file.
  LogCursor(FileSystem& fs, const std::string& directory, const FileIdentity& identity);
  ~LogCursor();

  // Returns the next record, whose batch has been validated. The writer must have finished all
  // appends below the offset `end`. Returns kCorruption if there is no valid record.
  Result<LogRecord> Next(std::uint64_t end);

  std::uint64_t number() const { return identity_.number; }

 private:
  class Prefix;

  // Reads the record at offset_ without using anything that was buffered earlier.
  Result<bool> ReadAfresh(std::uint64_t end, Record& record);

  FileSystem& fs_;
  const std::string path_;
  const FileIdentity identity_;
  std::unique_ptr<Prefix> file_;
  std::optional<RecordReader> records_;
  std::uint64_t offset_ = kLogDataStart;
};

}  // namespace beachdb
