#include "raft_store/log_file_reader.h"

#include <algorithm>
#include <cstring>
#include <utility>

#include "base/coding.h"
#include "base/crc32c.h"
#include "base/try.h"
#include "raft_store/raft_files.h"

namespace beachdb::cluster {
namespace {

constexpr std::size_t kLogReadBytes = 64u << 10;

}  // namespace

Result<LogFileReader> LogFileReader::Open(FileSystem& fs, const std::string& path) {
  ASSIGN_OR_RETURN(std::unique_ptr<File> file, fs.Open(path, OpenMode::kRead));
  ASSIGN_OR_RETURN(const std::uint64_t size, file->Size());
  char bytes[kRaftFileHeaderSize];
  ASSIGN_OR_RETURN(const std::size_t got, file->ReadAt(0, bytes));
  const Result<RaftFileHeader> header = DecodeRaftFileHeader({bytes, got});
  if (!header.ok()) return RaftFileError(path, 0, header.error());
  return LogFileReader(std::move(file), *header, size);
}

Result<LogFileReader> LogFileReader::OpenDespiteDamage(FileSystem& fs, const std::string& path) {
  Result<LogFileReader> intact = Open(fs, path);
  if (intact.ok() || intact.error().code() != Code::kCorruption) return intact;
  ASSIGN_OR_RETURN(std::unique_ptr<File> file, fs.Open(path, OpenMode::kRead));
  ASSIGN_OR_RETURN(const std::uint64_t size, file->Size());
  char bytes[kRaftFileHeaderSize + kRaftRecordHeaderSize];
  ASSIGN_OR_RETURN(const std::size_t got, file->ReadAt(0, bytes));
  if (got < sizeof bytes) return intact;
  const char* const first = bytes + kRaftFileHeaderSize;
  constexpr std::size_t kChecksumAt = kRaftFileHeaderSize - sizeof(std::uint32_t);
  // The damage has hit either the stored checksum or the bytes that it covers.
  for (const std::uint32_t checksum :
       {LoadFixed32(bytes + kChecksumAt), crc32c::Value({bytes, kChecksumAt})}) {
    const RaftFileHeader header{.tag = LoadFixed32(first + kRaftTagAt), .checksum = checksum};
    if (LoadRaftRecord(first, header, kRaftFileHeaderSize))
      return LogFileReader(std::move(file), header, size);
  }
  return intact;
}

LogFileReader::LogFileReader(std::unique_ptr<File> file, const RaftFileHeader& header,
                             std::uint64_t size)
    : file_(std::move(file)), header_(header), size_(size) {}

std::string_view LogFileReader::Buffered(std::uint64_t offset) const {
  const std::uint64_t skip = offset - buffer_offset_;
  if (offset < buffer_offset_ || skip >= buffer_.size()) return {};
  return {buffer_.data() + skip, buffer_.size() - skip};
}

Status LogFileReader::Fill(std::uint64_t offset, std::size_t want) {
  if (Buffered(offset).size() >= want || offset >= size_) return OkStatus();
  buffer_offset_ = offset;
  buffer_.resize(std::min<std::uint64_t>(kLogReadBytes, size_ - offset));
  const Result<std::size_t> got = file_->ReadAt(offset, buffer_);
  buffer_.resize(got.ok() ? *got : 0);
  return got.ok() ? OkStatus() : got.error();
}

Result<std::optional<RaftRecord>> LogFileReader::RecordAt(std::uint64_t offset) {
  RETURN_IF_ERROR(Fill(offset, kRaftRecordHeaderSize));
  const std::string_view bytes = Buffered(offset);
  if (bytes.size() < kRaftRecordHeaderSize) return std::optional<RaftRecord>();
  return LoadRaftRecord(bytes.data(), header_, offset);
}

Result<bool> LogFileReader::Verify(std::uint64_t offset, const RaftRecord& record,
                                   std::uint32_t previous, std::string* payload) {
  if (offset + RaftRecordSize(record.length) > size_) return false;
  if (payload != nullptr) {
    payload->clear();
    payload->reserve(record.length);
  }
  const std::uint64_t payload_offset = offset + kRaftRecordHeaderSize;
  const std::uint64_t end = payload_offset + record.length;
  std::uint32_t checksum = previous;
  for (std::uint64_t at = offset + kRaftChainedFrom; at < end;) {
    RETURN_IF_ERROR(Fill(at, 1));
    const std::string_view piece = Buffered(at).substr(0, end - at);
    if (piece.empty()) return false;
    checksum = crc32c::Extend(checksum, piece);
    if (payload != nullptr && at + piece.size() > payload_offset)
      payload->append(piece.substr(at < payload_offset ? payload_offset - at : 0));
    at += piece.size();
  }
  return checksum == record.checksum;
}

Result<std::optional<std::uint64_t>> LogFileReader::FindRecord(std::uint64_t offset) {
  char tag[4];
  StoreFixed32(tag, header_.tag);
  for (;;) {
    RETURN_IF_ERROR(Fill(offset, kRaftRecordHeaderSize));
    const std::string_view bytes = Buffered(offset);
    if (bytes.size() < kRaftRecordHeaderSize) return std::optional<std::uint64_t>();
    const std::size_t last = (bytes.size() - kRaftRecordHeaderSize) / 8 * 8;
    // Search the range that holds the tags of all complete headers in the buffer.
    const char* tags = bytes.data() + kRaftTagAt;
    const void* found = memmem(tags, last + sizeof tag, tag, sizeof tag);
    if (found == nullptr) {
      offset += last + 8;
      continue;
    }
    const std::size_t skip =
        static_cast<std::size_t>(static_cast<const char*>(found) - tags) / 8 * 8;
    if (LoadRaftRecord(bytes.data() + skip, header_, offset + skip))
      return std::optional(offset + skip);
    offset += skip + 8;
  }
}

}  // namespace beachdb::cluster
