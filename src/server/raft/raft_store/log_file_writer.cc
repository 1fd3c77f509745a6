#include "raft_store/log_file_writer.h"

#include <algorithm>
#include <utility>

#include "base/check.h"
#include "base/crc32c.h"
#include "base/failpoint.h"
#include "base/try.h"
#include "raft_store/raft_files.h"

namespace beachdb::cluster {
namespace {

Status SyncLogFile(File& file) {
  // FAILPOINT: raft_log_sync
  return SyncStep("raft_log_sync", [&] { return file.Sync(); });
}

}  // namespace

Result<std::unique_ptr<LogFileWriter>> LogFileWriter::Start(FileSystem& fs,
                                                            const std::string& directory,
                                                            const std::string& spare_path,
                                                            RaftFileHeader header,
                                                            std::size_t piece_bytes) {
  ASSIGN_OR_RETURN(const auto spare, fs.Open(spare_path, OpenMode::kReadWrite));
  RETURN_IF_ERROR(spare->WriteAt(0, EncodeRaftFileHeader(header)));
  // FAILPOINT: raft_header_sync
  RETURN_IF_ERROR(SyncStep("raft_header_sync", [&] { return spare->Sync(); }));
  const std::string path = RaftFilePath(directory, header.number);
  // FAILPOINT: raft_file_rename
  RETURN_IF_ERROR(Step("raft_file_rename", [&] { return fs.Rename(spare_path, path); }));
  // FAILPOINT: raft_directory_sync
  RETURN_IF_ERROR(SyncStep("raft_directory_sync", [&] { return fs.SyncDirectory(directory); }));
  // The file is opened again so that error messages have its new name.
  ASSIGN_OR_RETURN(auto file, fs.Open(path, OpenMode::kReadWrite));
  const LogTail tail{.header = header, .size = header.size, .checksum = header.checksum};
  return std::make_unique<LogFileWriter>(std::move(file), tail, piece_bytes);
}

Result<std::unique_ptr<LogFileWriter>> LogFileWriter::Resume(FileSystem& fs,
                                                             const std::string& directory,
                                                             const LogTail& tail,
                                                             std::size_t piece_bytes) {
  const std::string path = RaftFilePath(directory, tail.header.number);
  ASSIGN_OR_RETURN(auto file, fs.Open(path, OpenMode::kReadWrite));
  // If a sync failed in the previous process, the kernel regards its pages as clean although they
  // are not on the disk. The records must therefore be written again, not only synced.
  std::string piece;
  for (std::uint64_t offset = tail.synced; offset < tail.end; offset += piece.size()) {
    piece.resize(std::min<std::uint64_t>(piece_bytes, tail.end - offset));
    ASSIGN_OR_RETURN(const std::size_t got, file->ReadAt(offset, piece));
    if (got < piece.size()) return RaftFileDamage(path, offset + got, "the file is cut short");
    RETURN_IF_ERROR(file->WriteAt(offset, piece));
  }
  // FAILPOINT: raft_recover_sync
  RETURN_IF_ERROR(SyncStep("raft_recover_sync", [&] { return file->Sync(); }));
  auto writer = std::make_unique<LogFileWriter>(std::move(file), tail, piece_bytes);
  writer->tail_.synced = tail.end;
  RETURN_IF_ERROR(writer->Mark(RaftRecordType::kSyncedMark));
  return writer;
}

LogFileWriter::LogFileWriter(std::unique_ptr<File> file, const LogTail& tail,
                             std::size_t piece_bytes)
    : file_(std::move(file)), piece_bytes_(piece_bytes), tail_(tail), written_(tail.end) {}

std::uint64_t LogFileWriter::free_bytes() const {
  return tail_.size - std::min(tail_.size, tail_.end + kRaftRecordHeaderSize);
}

Status LogFileWriter::Add(RaftRecord& record, std::string_view payload,
                          const std::function<void()>& between_pieces) {
  const std::uint64_t size = RaftRecordSize(payload.size());
  CHECK(size <= free_bytes());
  record.length = static_cast<std::uint32_t>(payload.size());
  record.unsynced = static_cast<std::uint32_t>(tail_.end - tail_.synced);
  record.generation = tail_.generation;
  char header[kRaftRecordHeaderSize];
  StoreRaftRecordFields(header, record);
  std::uint32_t checksum =
      crc32c::Extend(tail_.checksum, {header + kRaftChainedFrom, sizeof header - kRaftChainedFrom});
  for (std::size_t at = 0; at < payload.size(); at += piece_bytes_) {
    // The checksum of a very large payload takes longer than the interval between heartbeats.
    if (at > 0) between_pieces();
    checksum = crc32c::Extend(checksum, payload.substr(at, piece_bytes_));
  }
  StoreRaftRecordChecksums(header, tail_.header, tail_.end, checksum);

  RETURN_IF_ERROR(Put({header, sizeof header}, between_pieces));
  RETURN_IF_ERROR(Put(payload, between_pieces));
  buffer_.append(size - sizeof header - payload.size(), '\0');
  tail_.end += size;
  tail_.checksum = checksum;
  return OkStatus();
}

Status LogFileWriter::Put(std::string_view bytes, const std::function<void()>& between_pieces) {
  while (!bytes.empty()) {
    if (buffer_.size() >= piece_bytes_) {
      RETURN_IF_ERROR(Sync());
      between_pieces();
    }
    const std::string_view part = bytes.substr(0, piece_bytes_ - buffer_.size());
    buffer_.append(part);
    bytes.remove_prefix(part.size());
  }
  return OkStatus();
}

Status LogFileWriter::Sync() {
  if (!std::exchange(has_shared_bytes_, false) && buffer_.empty()) return OkStatus();
  if (!buffer_.empty()) RETURN_IF_ERROR(file_->WriteAt(written_, buffer_));
  RETURN_IF_ERROR(SyncLogFile(*file_));
  written_ += buffer_.size();
  buffer_.clear();
  // In the middle of a record, tail_.end is still the start of that record.
  tail_.synced = tail_.end;
  return OkStatus();
}

Status LogFileWriter::Mark(RaftRecordType type) {
  CHECK(tail_.synced == tail_.end);
  char header[kRaftRecordHeaderSize];
  StoreRaftRecordFields(header, {.type = type, .generation = tail_.generation});
  StoreRaftRecordChecksums(header, tail_.header, tail_.end, 0);
  return file_->WriteAt(tail_.end, {header, sizeof header});
}

Status LogFileWriter::MarkContinued() {
  RETURN_IF_ERROR(Mark(RaftRecordType::kContinuedMark));
  // FAILPOINT: continued_mark_sync
  return SyncStep("continued_mark_sync", [&] { return file_->Sync(); });
}

Status LogFileWriter::WriteEndMark(std::uint64_t id, std::uint64_t synced) {
  CHECK(!has_shared_bytes_);
  const bool is_current = id == 0 && !names_node_log_ && synced <= marked_end_;
  // Records reach the place of the mark only in a file that is larger than its header says.
  if (is_current || tail_.end + kRaftRecordHeaderSize > tail_.header.size) return OkStatus();
  names_node_log_ = id != 0;
  marked_end_ = synced;
  return file_->WriteAt(EndMarkOffset(tail_.header), EncodeEndMark(tail_.header, id, marked_end_));
}

Status LogFileWriter::Settle(std::uint64_t synced) {
  if (is_settled()) return OkStatus();
  RETURN_IF_ERROR(WriteEndMark(0, synced));
  settled_end_ = tail_.end;
  return SyncLogFile(*file_);
}

Status LogFileWriter::Share(NodeLog::Writer& node_log) {
  RETURN_IF_ERROR(file_->WriteAt(written_, buffer_));
  node_log.Write({tail_.header.group.group, tail_.header.salt, written_, buffer_});
  has_shared_bytes_ = true;
  written_ += buffer_.size();
  buffer_.clear();
  return OkStatus();
}

}  // namespace beachdb::cluster
