// Reads the records of one Raft log file through a buffer of fixed size. Thread safety: none.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "beachdb/result.h"
#include "io/file_system.h"
#include "raft_store/log_layout.h"

namespace beachdb::cluster {

class LogFileReader {
 public:
  // Opens the file and decodes its header. An error names the file and the remedy.
  static Result<LogFileReader> Open(FileSystem& fs, const std::string& path);
  // Works like Open, but also accepts a damaged header if the first record confirms the fields
  // that its checksums need. header() then has only `tag` and `checksum`.
  static Result<LogFileReader> OpenDespiteDamage(FileSystem& fs, const std::string& path);

  const RaftFileHeader& header() const { return header_; }
  const std::string& path() const { return file_->path(); }
  std::uint64_t size() const { return size_; }

  // Returns the record header at `offset`, or nullopt if no valid one is stored there.
  Result<std::optional<RaftRecord>> RecordAt(std::uint64_t offset);

  // Returns whether the record at `offset` is complete and continues the checksum `previous`. If
  // so, and if `payload` is not null, the payload is stored there.
  Result<bool> Verify(std::uint64_t offset, const RaftRecord& record, std::uint32_t previous,
                      std::string* payload = nullptr);

  // Returns the offset of the first valid record header at or after `offset`, or nullopt.
  // REQUIRES: `offset` is a multiple of 8.
  Result<std::optional<std::uint64_t>> FindRecord(std::uint64_t offset);

  // Keeps the buffer from holding bytes at or after `end`, where the file is still being written.
  void LimitTo(std::uint64_t end) { size_ = end; }

 private:
  LogFileReader(std::unique_ptr<File> file, const RaftFileHeader& header, std::uint64_t size);

  // Returns the buffered bytes from `offset` on, if there are any.
  std::string_view Buffered(std::uint64_t offset) const;
  // Ensures that `want` bytes at `offset` are buffered, or all bytes up to the end of the file.
  Status Fill(std::uint64_t offset, std::size_t want);

  std::unique_ptr<File> file_;
  RaftFileHeader header_;
  std::uint64_t size_;
  std::string buffer_;
  std::uint64_t buffer_offset_ = 0;
};

}  // namespace beachdb::cluster
