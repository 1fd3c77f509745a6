// Defines the format of a WAL file (such as 000008.wal), which is a header followed by records that
// each hold one batch. The specification, including the rule that distinguishes a torn tail from
// corruption, is in docs/internals/formats/wal.md.
//
//   offset  size  field
//        0    64  file header    format/file_header.h, magic BEACHWAL
//       64  4032  zero
//     4096 61440  stage          records not yet written to their final offset (wal/log_stage.h)
//    65536     n  records        contiguous records of type kBatch (record/record_format.h)
//        -     -  unused         zeros, or old contents from before the file was recycled
//
// The payload of a record has this layout:
//
//   offset  size  field
//        0     8  first seqno    seqno of the batch's first operation; the rest are consecutive
//        8     8  durable seqno  all seqnos up to this one were known to be on stable storage when
//                                the record was written; always less than the first seqno
//       16     8  applied index  position in an external log, such as Raft's; 0 if there is none
//       24     n  batch          kv/batch_format.h
//
// The header has a 4 KiB block to itself, so that writing a record never rewrites the header.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>

#include "beachdb/result.h"
#include "format/file_header.h"
#include "kv/internal_key.h"

namespace beachdb {

inline constexpr std::uint64_t kLogPage = 4096;
inline constexpr std::uint64_t kLogStageStart = kLogPage;
inline constexpr std::uint64_t kLogDataStart = 64u << 10;
inline constexpr std::size_t kLogEntryHeaderSize = 24;

constexpr std::uint64_t RoundUpToLogPage(std::uint64_t n) {
  return (n + kLogPage - 1) / kLogPage * kLogPage;
}

// A decoded log record, which holds one batch.
struct LogRecord {
  std::uint64_t offset = 0;  // position of the record in its file
  Seqno first_seqno = 0;
  Seqno durable_seqno = 0;
  std::uint64_t applied_index = 0;
  // The number of operations in the batch. The count is 0 for a record that was written only to
  // store a new applied_index.
  std::uint32_t count = 0;
  std::string_view batch;

  // Returns the seqno that follows the last operation of this batch.
  Seqno next_seqno() const { return first_seqno + count; }
};

// Describes the committed batches in one WAL file, which hold the seqnos in (after, last].
struct LogExtent {
  std::uint64_t number = 0;  // the number of the file
  Seqno after = 0;
  Seqno last = 0;
  std::uint64_t end = 0;  // the offset after the last of these batches
};

// Writes the 24-byte header that precedes the batch in a record's payload.
void StoreLogEntryHeader(char* out, Seqno first_seqno, Seqno durable_seqno,
                         std::uint64_t applied_index);

// Decodes the payload of a WAL record. The function checks the payload's size, that the seqnos are
// in range, and that the durable seqno is less than the first seqno. The batch's operations are not
// checked. Returns kCorruption if a check fails. The record's checksum has already been verified,
// so the cause cannot be a torn write. It must be a bug, or bytes that another program wrote.
Result<LogRecord> ParseLogRecord(std::uint64_t offset, std::string_view payload);

// Decodes the file header from `block`, the first kLogStageStart bytes of a log. It works like
// DecodeFileHeader, and also checks that the rest of the block is zero.
Result<FileHeader> DecodeLogHeader(std::string_view block);

}  // namespace beachdb
