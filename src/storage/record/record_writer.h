// Encodes the records of one file into memory that the caller owns, such as a buffer or a mapping
// of the file. A payload may have at most kMaxRecordPayload bytes.
//
// This class is immutable after construction and therefore thread-safe.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "format/file_header.h"
#include "record/record_format.h"

namespace beachdb {

class RecordWriter {
 public:
  explicit RecordWriter(const FileIdentity& file)
      : seed_(IdentityChecksum(file)), number_(static_cast<std::uint32_t>(file.number)) {}

  // Encodes a record into `out` and returns a pointer just past it. The payload is `head` followed
  // by `body`, and `offset` is the file offset at which the record will be stored.
  // REQUIRES: `out` has space for RecordSize(head.size() + body.size()) bytes, and `offset` is a
  // multiple of kRecordAlignment.
  char* Encode(char* out, std::uint64_t offset, RecordType type, std::string_view head,
               std::string_view body) const;

  // Encodes a record without copying `body`, which may be large. Returns the bytes that precede
  // `body` in the file, which are the record header and `head`. The caller writes these bytes, then
  // `body`, and then zero padding up to RecordSize.
  std::string EncodeFront(std::uint64_t offset, RecordType type, std::string_view head,
                          std::string_view body) const;

  // Encodes a complete record for the file offset `offset` and appends it to `out`.
  void AppendTo(std::string& out, std::uint64_t offset, RecordType type,
                std::string_view payload) const;

 private:
  // Writes all header fields except the checksum.
  void StoreFields(char* out, std::size_t length, RecordType type) const;

  std::uint32_t seed_;
  std::uint32_t number_;
};

}  // namespace beachdb
