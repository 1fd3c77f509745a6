// Reads the records of one file sequentially, in large chunks. At the first invalid record, the
// reader stops and reports the offset and the reason. The caller decides whether the cause is a
// torn write, corruption or the normal end of the file. To help with that decision, FindNextValid
// searches for valid records later in the file.
//
// A method returns an error when the file cannot be read. Invalid bytes are reported as a
// RecordStop instead.
//
// The reader buffers one chunk (1 MiB), or one record if that is larger. It never allocates more
// than the size of the file, even if a length field is corrupt.
//
// This class is not thread-safe. The File must outlive the reader. A payload view remains valid
// until the next call.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "beachdb/result.h"
#include "format/file_header.h"
#include "io/file_system.h"
#include "record/record_format.h"

namespace beachdb {

struct Record {
  std::uint64_t offset = 0;
  RecordType type = RecordType::kBatch;
  std::string_view payload;
};

// Describes the first offset at which no valid record could be read.
struct RecordStop {
  RecordFault fault = RecordFault::kEndOfFile;
  std::uint64_t offset = 0;
  RecordHeader header;  // the header at that offset; all zero if too few bytes remain for a header
  // A description for error messages, such as "db/000007.wal: offset 4096: record checksum
  // mismatch: expected ..., found ...".
  std::string message;
};

// Returns the length of the longest prefix of `bytes` that consists of valid records. Record
// checksums depend on where a record is stored, so the function verifies them as if `bytes` were at
// `offset` in the file that `identity` describes.
std::size_t ValidRecordBytes(const FileIdentity& identity, std::uint64_t offset,
                             std::string_view bytes);

class RecordReader {
 public:
  // Returns a reader whose first record is at offset `start`. Open determines the file size once,
  // so the reader ignores data that is appended later.
  static Result<RecordReader> Open(File& file, const FileIdentity& identity, std::uint64_t start);

  // Reads the next record into `record` and returns true. Returns false if there is no valid record
  // at the current offset, and stop() then gives the reason. Further calls return false again.
  Result<bool> Next(Record& record);
  // Returns the header of the record that Next has just read.
  const RecordHeader& header() const { return found_; }
  // Returns where and why reading stopped. REQUIRES: Next has returned false.
  const RecordStop& stop() const { return stop_; }

  // Returns the offset at which the next call to Next reads.
  std::uint64_t offset() const { return offset_; }
  std::uint64_t file_size() const { return file_size_; }
  void Seek(std::uint64_t offset) { offset_ = offset; }

  // Searches every multiple of kRecordAlignment at or after `from` for a valid record. Moves the
  // reader to the first one and returns its offset, or returns nullopt if there is none.
  //
  // A cheap check of the header fields rejects almost every offset, so the search computes few
  // checksums. However, user values may contain any number of overlapping byte sequences that look
  // like record headers. The total number of bytes to checksum is therefore limited to kScanBudget
  // plus 8 times the size of the searched range. If the search reaches that limit, it cannot tell
  // whether valid records follow, and returns kCorruption.
  Result<std::optional<std::uint64_t>> FindNextValid(std::uint64_t from);

  static constexpr std::size_t kChunkSize = 1u << 20;      // bytes
  static constexpr std::uint64_t kScanBudget = 64u << 20;  // bytes

 private:
  RecordReader(File& file, const FileIdentity& identity, std::uint64_t start,
               std::uint64_t file_size);

  // Returns a pointer to the file's bytes in [offset, offset + size), and reads them into the
  // buffer if necessary. REQUIRES: the range is within the file.
  Result<const char*> View(std::uint64_t offset, std::uint64_t size);
  // Reads the record at `offset` into `record`. Returns nullopt if the record is valid, and
  // otherwise the reason why it is invalid.
  Result<std::optional<RecordFault>> ReadAt(std::uint64_t offset, Record& record);
  std::string Describe(RecordFault fault, std::uint64_t offset) const;

  File* file_;
  FileIdentity identity_;
  std::uint32_t seed_;
  std::uint64_t offset_;
  std::uint64_t file_size_;
  RecordStop stop_;

  std::vector<char> buffer_;  // the file's bytes [buffer_offset_, buffer_offset_ + buffer_size_)
  std::uint64_t buffer_offset_ = 0;
  std::uint64_t buffer_size_ = 0;
  RecordHeader found_;  // the most recently read header, kept for error messages
  std::uint32_t expected_checksum_ = 0;
};

}  // namespace beachdb
