#include "raft_store/log_layout.h"

#include <fmt/format.h>

#include "base/coding.h"
#include "base/crc32c.h"
#include "base/try.h"
#include "format/file_header.h"
#include "raft_store/raft_files.h"

namespace beachdb::cluster {
namespace {

std::uint32_t RecordHeaderChecksum(const char* bytes, const RaftFileHeader& file,
                                   std::uint64_t offset) {
  return crc32c::Extend(file.checksum ^ static_cast<std::uint32_t>(offset / 8),
                        {bytes + kRaftTagAt, kRaftRecordHeaderSize - kRaftTagAt});
}

}  // namespace

std::string EncodeRaftFileHeader(RaftFileHeader& header) {
  std::string out = EncodeFileHeader({.magic = std::string(kRaftLogMagic),
                                      .identity = {GroupIdentity(header.group), header.number},
                                      .created_micros = header.created_micros});
  PutFixed32(out, header.tag);
  PutFixed32(out, header.first ? 1 : 0);
  PutFixed64(out, header.size);
  PutFixed64(out, header.base.index);
  PutFixed64(out, header.base.term);
  PutFixed64(out, header.commit);
  PutFixed64(out, header.previous_end);
  PutFixed32(out, header.previous_checksum);
  PutFixed64(out, header.salt);
  header.checksum = crc32c::Value(out);
  PutFixed32(out, header.checksum);
  return out;
}

Result<RaftFileHeader> DecodeRaftFileHeader(std::string_view bytes) {
  ASSIGN_OR_RETURN(const FileHeader common, DecodeFileHeader(bytes, kRaftLogMagic));
  if (bytes.size() < kRaftFileHeaderSize) {
    return Error(Code::kCorruption, fmt::format("file header is cut short: want {} bytes, found {}",
                                                kRaftFileHeaderSize, bytes.size()));
  }
  const char* p = bytes.data();
  const RaftFileHeader header{.group = GroupOfIdentity(common.identity.database),
                              .number = common.identity.number,
                              .created_micros = common.created_micros,
                              .tag = LoadFixed32(p + 64),
                              .first = LoadFixed32(p + 68) != 0,
                              .size = LoadFixed64(p + 72),
                              .base = {LoadFixed64(p + 80), LoadFixed64(p + 88)},
                              .commit = LoadFixed64(p + 96),
                              .previous_end = LoadFixed64(p + 104),
                              .previous_checksum = LoadFixed32(p + 112),
                              .salt = LoadFixed64(p + 116),
                              .checksum = LoadFixed32(p + 124)};
  const std::uint32_t want = crc32c::Value(bytes.substr(0, 124));
  if (header.checksum != want) {
    return Error(
        Code::kCorruption,
        fmt::format("file header: checksum mismatch at offset 124, want {:08x}, found {:08x}", want,
                    header.checksum));
  }
  return header;
}

void StoreRaftRecordFields(char* out, const RaftRecord& record) {
  StoreFixed32(out + 12, record.length);
  StoreFixed64(out + 16, record.index);
  StoreFixed64(out + 24, record.term);
  StoreFixed64(out + 32, record.previous_term);
  StoreFixed64(out + 40, record.commit);
  StoreFixed32(out + 48, record.unsynced);
  StoreFixed32(out + 52, static_cast<std::uint32_t>(record.type) | record.generation << 8);
}

void StoreRaftRecordChecksums(char* out, const RaftFileHeader& file, std::uint64_t offset,
                              std::uint32_t chained) {
  StoreFixed32(out + kRaftTagAt, file.tag);
  StoreFixed32(out + 8, chained);
  StoreFixed32(out, RecordHeaderChecksum(out, file, offset));
}

std::string EncodeEndMark(const RaftFileHeader& file, std::uint64_t node_log,
                          std::uint64_t synced) {
  std::string mark(kRaftRecordHeaderSize, '\0');
  StoreRaftRecordFields(mark.data(),
                        {.index = node_log, .commit = synced, .type = RaftRecordType::kEndMark});
  StoreRaftRecordChecksums(mark.data(), file, EndMarkOffset(file), 0);
  return mark;
}

std::optional<RaftRecord> LoadRaftRecord(const char* bytes, const RaftFileHeader& file,
                                         std::uint64_t offset) {
  if (LoadFixed32(bytes + kRaftTagAt) != file.tag ||
      LoadFixed32(bytes) != RecordHeaderChecksum(bytes, file, offset)) {
    return std::nullopt;
  }
  const RaftRecord record{.checksum = LoadFixed32(bytes + 8),
                          .length = LoadFixed32(bytes + 12),
                          .index = LoadFixed64(bytes + 16),
                          .term = LoadFixed64(bytes + 24),
                          .previous_term = LoadFixed64(bytes + 32),
                          .commit = LoadFixed64(bytes + 40),
                          .unsynced = LoadFixed32(bytes + 48),
                          .type = static_cast<RaftRecordType>(bytes[52]),
                          .generation = LoadFixed32(bytes + 52) >> 8};
  if (record.type < RaftRecordType::kData || record.type > RaftRecordType::kEndMark ||
      record.length > kMaxRaftPayload || record.unsynced > offset - kRaftFileHeaderSize) {
    return std::nullopt;
  }
  return record;
}

}  // namespace beachdb::cluster
