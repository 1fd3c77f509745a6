// The bytes of a Raft log file. docs/internals/formats/raft-log.md specifies the format.
//
// A file starts with the common header of format/file_header.h, which holds the group and the file
// number, and continues with these fields:
//
//   offset  size  field
//       64     4  tag                 a random number other than 0, repeated in every record
//       68     4  first               1 if no older file belongs to the log, otherwise 0
//       72     8  size                the bytes that were allocated when the file was started
//       80     8  base index          the position before the file's first record
//       88     8  base term
//       96     8  commit              the highest commit index in all older files
//      104     8  previous end        the offset at which the previous file's records end
//      112     4  previous checksum   the chained checksum at that offset
//      116     8  salt                a random number
//      124     4  checksum            CRC-32C of the preceding 124 bytes
//
// Records follow, each at a multiple of 8:
//
//        0     4  header checksum     of bytes 4 to 55; it depends on the file and the offset
//        4     4  tag
//        8     4  chained checksum    of bytes 12 to 55 and the payload; it continues the previous
//                                     record's chained checksum, or the file header's checksum
//       12     4  length              of the payload
//       16     8  index
//       24     8  term
//       32     8  previous term       the term of the entry at index - 1
//       40     8  commit
//       48     4  unsynced            how many bytes before the record were not yet durable
//       52     1  type                RaftRecordType
//       53     3  generation          increases each time the file is reopened
//       56     n  payload, then zeros up to a multiple of 8
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "beachdb/result.h"
#include "server_base/ids.h"

namespace beachdb::cluster {

inline constexpr std::string_view kRaftLogMagic = "BEACHRFT";
inline constexpr std::size_t kRaftFileHeaderSize = 128;
inline constexpr std::size_t kRaftRecordHeaderSize = 56;
inline constexpr std::size_t kRaftTagAt = 4;
inline constexpr std::size_t kRaftChainedFrom = 12;  // the first byte under the chained checksum
// The limit in bytes keeps the field `unsynced` within 32 bits.
inline constexpr std::uint32_t kMaxRaftPayload = 1u << 31;

struct RaftFileHeader {
  GroupId group = {};
  std::uint64_t number = 0;
  std::uint64_t created_micros = 0;
  std::uint32_t tag = 0;
  bool first = false;
  std::uint64_t size = 0;
  LogPosition base = {};
  std::uint64_t commit = 0;
  std::uint64_t previous_end = 0;
  std::uint32_t previous_checksum = 0;
  std::uint64_t salt = 0;
  std::uint32_t checksum = 0;  // set by the encoder and the decoder
};

std::string EncodeRaftFileHeader(RaftFileHeader& header);
// Returns kNotSupported for a newer version, and kCorruption for any other invalid header.
Result<RaftFileHeader> DecodeRaftFileHeader(std::string_view bytes);

// A mark is a record without an entry. It is stored after the last entry, is not part of the chain
// of checksums, and proves that everything before it was durable. The next entry overwrites it.
enum class RaftRecordType : std::uint8_t {
  kData = 1,
  kMembers = 2,
  kSyncedMark = 3,
  kContinuedMark = 4,  // also proves that the next file was durable
  // This mark is stored at the end of the file instead, so that damage to the last entries does not
  // take it along. Its `commit` is an offset before which the file's records were durable. Its
  // index is the ID of the node log that may have records which the file lacks, or 0 (node_log.h).
  kEndMark = 5,
};

struct RaftRecord {
  std::uint32_t checksum = 0;  // the chained checksum
  std::uint32_t length = 0;
  std::uint64_t index = 0;
  std::uint64_t term = 0;
  std::uint64_t previous_term = 0;
  std::uint64_t commit = 0;
  std::uint32_t unsynced = 0;
  RaftRecordType type = RaftRecordType::kData;
  std::uint32_t generation = 0;

  bool is_mark() const { return type >= RaftRecordType::kSyncedMark; }
  // Returns the offset before which this record, stored at `offset`, shows its file to be durable.
  std::uint64_t SyncedEnd(std::uint64_t offset) const {
    return type == RaftRecordType::kEndMark ? commit : offset - unsynced;
  }
  EntryKind kind() const {
    return type == RaftRecordType::kMembers ? EntryKind::kMembers : EntryKind::kData;
  }
};

constexpr std::uint64_t RaftRecordSize(std::uint64_t payload_bytes) {
  return (kRaftRecordHeaderSize + payload_bytes + 7) & ~std::uint64_t{7};
}

// Returns the offset of the end mark. Entries never use the last bytes of a file.
constexpr std::uint64_t EndMarkOffset(const RaftFileHeader& file) {
  return (file.size - kRaftRecordHeaderSize) / 8 * 8;
}
std::string EncodeEndMark(const RaftFileHeader& file, std::uint64_t node_log, std::uint64_t synced);

// A record header is encoded in two steps, because the chained checksum covers the fields of the
// first step. `out` has kRaftRecordHeaderSize bytes.
void StoreRaftRecordFields(char* out, const RaftRecord& record);
void StoreRaftRecordChecksums(char* out, const RaftFileHeader& file, std::uint64_t offset,
                              std::uint32_t chained);

// Returns the record header at `bytes` if it was written at that offset of that file. The caller
// must still verify the chained checksum. REQUIRES: kRaftRecordHeaderSize bytes are readable.
std::optional<RaftRecord> LoadRaftRecord(const char* bytes, const RaftFileHeader& file,
                                         std::uint64_t offset);

}  // namespace beachdb::cluster
