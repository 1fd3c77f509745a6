// Follows one WAL file to which another process is appending, and collects its new records. It
// reads only the bytes after the records that it has already found.
//
// The writer may delete or recycle the file at any time. No further records are found after a
// recycling, because checksums cover the file number. The caller learns from the manifest that the
// file is obsolete.
//
// Thread safety: not thread-safe.
// Memory: holds the records that Poll has found, until Consume is called.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "beachdb/result.h"
#include "format/file_header.h"
#include "io/file_system.h"
#include "wal/log_format.h"

namespace beachdb {

class LogTail {
 public:
  // `offset` is the final offset of the first record to read.
  LogTail(std::unique_ptr<File> file, const FileIdentity& identity, std::uint64_t offset)
      : file_(std::move(file)), identity_(identity), offset_(offset) {}

  // Collects at least all records whose append was complete before this call.
  Status Poll();

  // Returns true if the last Poll saw valid records after a missing one. Only recovery can tell
  // whether the cause is corruption or a power failure (wal/log_recovery.h).
  bool has_hole() const { return has_hole_; }

  // Appends the collected records to `out`, oldest first. Their batches have been validated, and
  // stay valid until the next call to Poll or Consume. Returns kCorruption if one is malformed.
  Status Parse(std::vector<LogRecord>& out) const;

  // Discards the collected records. Poll continues after them.
  void Consume();

  bool empty() const { return records_.empty(); }
  // Returns the offset of the first record that has not been consumed.
  std::uint64_t offset() const { return offset_; }

 private:
  std::uint64_t end() const { return offset_ + records_.size(); }

  std::unique_ptr<File> file_;
  FileIdentity identity_;
  std::uint64_t offset_;
  std::string records_;  // the encoded records from offset_ on
  bool has_hole_ = false;
};

}  // namespace beachdb
