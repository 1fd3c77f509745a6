// Defines the record, which frames each entry of a WAL or MANIFEST file.
// docs/internals/formats/record.md specifies the format, and record_doc_test.cc checks the table on
// that page.
//
//   offset  size  field
//        0     4  checksum   BoundChecksum (format/file_header.h) of bytes 4 to 16 + length,
//                            which also covers the database, the file number and the offset
//        4     4  length     payload size in bytes, at most kMaxRecordPayload
//        8     1  type       RecordType, never 0
//        9     3  zero
//       12     4  number     low 32 bits of the file number
//       16     n  payload
//     16+n   0-7  zero       padding, so that each record starts at a multiple of 8
//
// The checksum covers the length, so a corrupt length is always detected. The checksum also covers
// the file identity and the offset, so it fails for a leftover record in a recycled file and for a
// record that was written to the wrong place. The padding is not checksummed, but readers require
// it to be zero. The padding is in the same aligned 8-byte word as the end of the payload, so a
// torn write stores either both or neither.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "beachdb/options.h"
#include "format/file_header.h"

namespace beachdb {

inline constexpr std::size_t kRecordHeaderSize = 16;
inline constexpr std::size_t kRecordAlignment = 8;
// The maximum payload size in bytes. It fits the largest batch plus the WAL's own batch header.
inline constexpr std::size_t kMaxRecordPayload = kMaxBatchSize + 4096;

enum class RecordType : std::uint8_t {
  kBatch = 1,             // a write batch in a WAL file (wal/log_format.h)
  kManifestSnapshot = 2,  // the complete state, in a MANIFEST
  kManifestEdit = 3,      // one change to the state, in a MANIFEST
};
inline constexpr std::uint8_t kMaxRecordType = 3;

// Returns the size of a record in the file, including its header and padding.
inline constexpr std::uint64_t RecordSize(std::uint64_t payload_bytes) {
  return (kRecordHeaderSize + payload_bytes + kRecordAlignment - 1) &
         ~static_cast<std::uint64_t>(kRecordAlignment - 1);
}

struct RecordHeader {
  std::uint32_t checksum = 0;
  std::uint32_t length = 0;
  std::uint8_t type = 0;
  std::uint32_t zero = 0;  // the three reserved bytes at offset 9
  std::uint32_t number = 0;
};
// Decodes the header at `p` without validating it. REQUIRES: kRecordHeaderSize bytes are readable.
RecordHeader LoadRecordHeader(const char* p);

// The reason why no record can be read at some offset of a file. kEndOfFile, kZeros and kStale are
// normal at the end of an intact file. Whatever the reason, valid records may still follow at a
// later offset (see RecordReader::FindNextValid).
enum class RecordFault : std::uint8_t {
  kEndOfFile,    // too few bytes remain for a record header, and any remaining bytes are zero
  kZeros,        // the header is all zeros, so nothing was written here
  kStale,        // The header has the wrong file number, as leftover records in a recycled file do.
  kCutShort,     // the file ends inside the record
  kBadLength,    // the length exceeds kMaxRecordPayload
  kBadType,      // the type is not a RecordType
  kBadReserved,  // the three reserved bytes are not zero
  kBadChecksum,
  kBadPadding,
};
// Returns a description of `fault` for error messages, such as "record checksum mismatch".
std::string_view RecordFaultName(RecordFault fault);

// Returns true if `fault` only means that the reader has reached the unused space after the last
// record, which is normal in an intact file.
inline bool IsCleanEnd(RecordFault fault) { return fault <= RecordFault::kStale; }

// Validates the fields of a record header without reading the payload. Returns the fault if a field
// is invalid. Returns nullopt if the header is plausible, in which case the caller must still
// verify the checksum. `bytes_left` is the distance from the start of the record to the end of the
// file, and must be at least kRecordHeaderSize.
std::optional<RecordFault> CheckRecordHeader(const RecordHeader& header, std::uint32_t file_number,
                                             std::uint64_t bytes_left);

}  // namespace beachdb
