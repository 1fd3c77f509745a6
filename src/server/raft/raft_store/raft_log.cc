#include "raft_store/raft_log.h"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "base/check.h"
#include "base/failpoint.h"
#include "base/try.h"
#include "raft_store/log_end_file.h"
#include "raft_store/log_replay.h"
#include "raft_store/raft_files.h"

namespace beachdb::cluster {
namespace {

// The bytes of a file that cannot hold entries: its header and its final mark.
constexpr std::uint64_t kLogFileOverhead = kRaftFileHeaderSize + kRaftRecordHeaderSize;

// Returns the memory that a cached payload uses, including its string and its reference count.
std::size_t CacheCharge(const Payload& payload) { return payload->capacity() + 80; }

}  // namespace

Result<std::unique_ptr<RaftLog>> RaftLog::Open(Environment& environment,
                                               const std::string& directory, GroupId group,
                                               const RaftLogOptions& options) {
  CHECK(options.file_bytes > kLogFileOverhead && options.piece_bytes > 0);
  std::unique_ptr<RaftLog> log(new RaftLog(environment, directory, group, options));
  RETURN_IF_ERROR(log->Recover());
  return log;
}

Result<std::unique_ptr<RaftLog>> RaftLog::Salvage(Environment& environment,
                                                  const std::string& directory, GroupId group,
                                                  std::uint64_t applied_index) {
  FileSystem& fs = environment.file_system();
  // Even a node log that is too damaged to complete the file restores its intact writes.
  const Result<NodeLogUse> restored = RestoreFromNodeLog(fs, directory);
  if (!restored.ok() && restored.error().code() != Code::kCorruption) return restored.error();
  std::unique_ptr<RaftLog> log(new RaftLog(environment, directory, group, {}));
  ASSIGN_OR_RETURN(log->outline_, SalvageRaftLog(fs, directory, group, applied_index));
  if (log->outline_.files().empty()) log.reset();
  return log;
}

RaftLog::RaftLog(Environment& environment, std::string directory, GroupId group,
                 const RaftLogOptions& options)
    : environment_(environment),
      directory_(std::move(directory)),
      group_(group),
      options_(options),
      spares_(environment, directory_, options.file_bytes),
      end_file_(std::make_unique<LogEndFile>(environment, directory_)) {}

RaftLog::~RaftLog() {
  // After an error, the log is exactly as a crash would leave it.
  if (intact_) static_cast<void>(Close());
}

Status RaftLog::Close() {
  RETURN_IF_ERROR(SyncFile());
  RETURN_IF_ERROR(writer_->WriteEndMark(0, stated_end()));
  // The mark lets the next Open report damage to the last write instead of taking it for a torn
  // write.
  RETURN_IF_ERROR(writer_->Mark(RaftRecordType::kSyncedMark));
  RETURN_IF_ERROR(WriteEndFile());
  return end_file_->Flush();
}

Status RaftLog::Recover() {
  FileSystem& fs = environment_.file_system();
  RETURN_IF_ERROR(CreateRaftDirectory(fs, directory_));
  // The previous process may have ended between a rename and its sync.
  // FAILPOINT: raft_recover_directory_sync
  RETURN_IF_ERROR(
      SyncStep("raft_recover_directory_sync", [&] { return fs.SyncDirectory(directory_); }));
  ASSIGN_OR_RETURN(const NodeLogUse use, RestoreFromNodeLog(fs, directory_));
  node_log_damage_ = use.harmless_damage;
  ASSIGN_OR_RETURN(ReplayedLog log, ReplayRaftLog(fs, directory_, group_, options_.applied_index));
  RETURN_IF_ERROR(spares_.Load());
  if (log.outline.files().empty()) {
    // The log is created before the vote file, and is never without a file afterwards.
    ASSIGN_OR_RETURN(const bool has_vote, fs.Exists(VoteFilePath(directory_)));
    if (has_vote) {
      return RaftFileDamage(VoteFilePath(directory_), 0,
                            "the node has a vote, but all files of its Raft log are missing");
    }
    RETURN_IF_ERROR(RemoveLogEnd(fs, directory_));
    return Reset({});
  }
  RETURN_IF_ERROR(CheckLogReachesEnd(fs, directory_, log.tail));

  outline_ = std::move(log.outline);
  if (log.previous_tail) {
    // The previous process may have ended in the middle of Rotate.
    const std::string path = RaftFilePath(directory_, log.previous_tail->header.number);
    ASSIGN_OR_RETURN(auto file, fs.Open(path, OpenMode::kReadWrite));
    LogFileWriter previous(std::move(file), *log.previous_tail, options_.piece_bytes);
    RETURN_IF_ERROR(previous.MarkContinued());
  }
  ASSIGN_OR_RETURN(writer_, LogFileWriter::Resume(fs, directory_, log.tail, options_.piece_bytes));
  for (const std::uint64_t number : log.obsolete)
    RETURN_IF_ERROR(spares_.Retire(RaftFilePath(directory_, number)));
  intact_ = true;
  return OkStatus();
}

LogPosition RaftLog::base() const { return outline_.base(); }

std::uint64_t RaftLog::last_index() const {
  return unsynced_.empty() ? outline_.last().index : unsynced_.back().entry.index;
}

std::uint64_t RaftLog::stable_index() const {
  return unsynced_.empty() ? outline_.last().index : unsynced_.front().entry.index - 1;
}

std::uint64_t RaftLog::commit() const { return std::max(outline_.commit(), unsynced_commit_); }

std::optional<std::uint64_t> RaftLog::TermAt(std::uint64_t index) const {
  if (index < base().index || index > last_index()) return std::nullopt;
  const std::uint64_t stable = stable_index();
  return index > stable ? unsynced_[index - stable - 1].entry.term : outline_.TermAt(index);
}

std::vector<EntryOutline> RaftLog::Outline() const {
  std::vector<EntryOutline> entries;
  entries.reserve(last_index() - base().index);
  const std::uint64_t stable = stable_index();
  for (std::uint64_t index = base().index + 1; index <= stable; ++index) {
    const LogOutline::Slot& slot = outline_.At(index);
    entries.push_back({index, slot.term, slot.length, slot.kind});
  }
  for (const Unsynced& unsynced : unsynced_) entries.push_back(unsynced.entry.outline());
  return entries;
}

std::uint64_t RaftLog::BytesAfter(std::uint64_t index) const {
  const std::uint64_t stable = stable_index();
  std::uint64_t bytes =
      outline_.BytesAfter(std::clamp(index, base().index, stable)) - outline_.BytesAfter(stable);
  if (index <= stable) return bytes + unsynced_bytes_;
  for (std::size_t i = index - stable; i < unsynced_.size(); ++i)
    bytes += RaftRecordSize(unsynced_[i].entry.payload->size());
  return bytes;
}

Status RaftLog::Reserve(std::size_t entries, std::uint64_t bytes) {
  const std::uint64_t needed = unsynced_bytes_ + entries * (kRaftRecordHeaderSize + 7) + bytes;
  if (needed > writer_->free_bytes()) RETURN_IF_ERROR(ReserveFile(needed));
  reserved_bytes_ = needed;
  return OkStatus();
}

Status RaftLog::ReserveFile(std::uint64_t bytes) {
  return spares_.Reserve(bytes + kLogFileOverhead).WithContext("extending the Raft log: ");
}

void RaftLog::Append(LogEntry entry, std::uint64_t commit) {
  CHECK(base().index < entry.index && entry.index <= last_index() + 1);
  CHECK(entry.payload->size() <= kMaxRaftPayload && !has_begun_sync_);
  while (!unsynced_.empty() && unsynced_.back().entry.index >= entry.index) {
    unsynced_bytes_ -= RaftRecordSize(unsynced_.back().entry.payload->size());
    unsynced_.pop_back();
  }
  commit = std::min(commit, entry.index);
  unsynced_commit_ = std::max(unsynced_commit_, commit);
  unsynced_bytes_ += RaftRecordSize(entry.payload->size());
  unsynced_.push_back({std::move(entry), commit});
}

Status RaftLog::Sync(const std::function<void()>& between_pieces) {
  if (unsynced_.empty()) return OkStatus();
  if (is_durable_in_node_log()) {
    writer_->NoteSharedAreDurable();
  } else {
    intact_ = false;
    if (!has_begun_sync_) RETURN_IF_ERROR(WriteUnsynced(between_pieces));
    RETURN_IF_ERROR(SyncFile());
  }
  has_begun_sync_ = false;
  CacheSynced();
  return OkStatus();
}

Status RaftLog::SyncFile() {
  intact_ = false;
  RETURN_IF_ERROR(writer_->Sync());
  intact_ = true;
  if (node_log_) node_log_->NoteFileSynced();
  return OkStatus();
}

void RaftLog::StateEnds() {
  states_ends_ = true;
  if (node_log_) node_log_->ListFileEnds();
}

Status RaftLog::WriteEndFile() {
  return states_ends_ ? end_file_->Write(writer_->tail()) : OkStatus();
}

Status RaftLog::MarkDurable() {
  RETURN_IF_ERROR(WriteEndFile());
  // A torn write could spoil the name of a node log, which is therefore left alone while it counts.
  if (writer_->names_node_log() && (writer_->has_shared_bytes() || !node_log_->is_paused()))
    return OkStatus();
  Status marked = writer_->WriteEndMark(0, stated_end());
  intact_ = intact_ && marked.ok();
  return marked;
}

Status RaftLog::Settle() {
  RETURN_IF_ERROR(SyncFile());
  intact_ = false;
  RETURN_IF_ERROR(writer_->Settle(stated_end()));
  intact_ = true;
  RETURN_IF_ERROR(WriteEndFile());
  return end_file_->Flush();
}

bool RaftLog::is_settled() const {
  return writer_->is_settled() && (!states_ends_ || end_file_->IsFlushedAt(writer_->tail()));
}

void RaftLog::UseNodeLog(NodeLog& node_log, std::function<void()> wake) {
  node_log_.emplace(node_log, std::move(wake));
}

Status RaftLog::BeginSync() {
  const LogTail& tail = writer_->tail();
  const bool is_one_write = unsynced_bytes_ <= options_.piece_bytes &&
                            tail.size == tail.header.size &&
                            tail.end + unsynced_bytes_ + kRaftRecordHeaderSize <=
                                std::min(tail.size, options_.file_bytes);
  if (!node_log_ || unsynced_.empty() || !is_one_write || is_file_overdue() ||
      !node_log_->MayWrite(unsynced_bytes_))
    return OkStatus();
  intact_ = false;
  if (writer_->names_node_log()) {
    RETURN_IF_ERROR(WriteUnsynced([] {}));
    RETURN_IF_ERROR(writer_->Share(*node_log_));
    has_begun_sync_ = true;
  } else {
    RETURN_IF_ERROR(writer_->WriteEndMark(node_log_->log_id(), stated_end()));
  }
  intact_ = true;
  return OkStatus();
}

Status RaftLog::WriteUnsynced(const std::function<void()>& between_pieces) {
  for (const auto& [entry, commit] : unsynced_) {
    const std::uint64_t bytes = RaftRecordSize(entry.payload->size());
    RETURN_IF_ERROR(MakeSpaceFor(bytes, between_pieces));
    RaftRecord record{.index = entry.index,
                      .term = entry.term,
                      .previous_term = outline_.TermAt(entry.index - 1),
                      .commit = commit,
                      .type = entry.kind == EntryKind::kMembers ? RaftRecordType::kMembers
                                                                : RaftRecordType::kData};
    const std::uint32_t previous_checksum = writer_->tail().checksum;
    RETURN_IF_ERROR(writer_->Add(record, *entry.payload, between_pieces));
    outline_.AddRecord(record, previous_checksum);
    reserved_bytes_ -= std::min(reserved_bytes_, bytes);
  }
  return OkStatus();
}

Status RaftLog::MakeSpaceFor(std::uint64_t bytes, const std::function<void()>& between_pieces) {
  if (bytes > writer_->free_bytes()) {
    RETURN_IF_ERROR(ReserveFile(bytes));
  } else {
    // A file that was enlarged for a reservation is left once a usual file can hold the rest of the
    // reservation, so that it can be dropped soon. On a full disk, it stays in use.
    const std::uint64_t needed = std::max(bytes, reserved_bytes_);
    if (writer_->tail().end < options_.file_bytes ||
        needed + kLogFileOverhead > options_.file_bytes) {
      return OkStatus();
    }
    Status reserved = ReserveFile(needed);
    if (!reserved.ok()) return reserved.error().code() == Code::kNoSpace ? OkStatus() : reserved;
  }
  RETURN_IF_ERROR(Rotate());
  between_pieces();
  return OkStatus();
}

Status RaftLog::Rotate() {
  RETURN_IF_ERROR(writer_->Sync());
  const std::unique_ptr<LogFileWriter> previous = std::move(writer_);
  RETURN_IF_ERROR(StartFile({.number = previous->tail().header.number + 1,
                             .base = outline_.last(),
                             .commit = outline_.commit(),
                             .previous_end = previous->tail().end,
                             .previous_checksum = previous->tail().checksum}));
  return previous->MarkContinued();
}

Status RaftLog::StartFile(RaftFileHeader header) {
  const SpareFiles::Spare spare = spares_.Take();
  header.group = group_;
  header.created_micros = environment_.clock().WallMicros();
  header.tag = static_cast<std::uint32_t>(environment_.Seed()) | 1;
  header.size = spare.size;
  header.salt = environment_.Seed();
  ASSIGN_OR_RETURN(writer_, LogFileWriter::Start(environment_.file_system(), directory_, spare.path,
                                                 header, options_.piece_bytes));
  if (header.first) outline_ = {};
  outline_.AddFile(header);
  return OkStatus();
}

void RaftLog::CacheSynced() {
  for (; !cache_.empty() && cache_last_index_ > stable_index(); --cache_last_index_) {
    cached_bytes_ -= CacheCharge(cache_.back());
    cache_.pop_back();
  }
  cache_last_index_ = last_index();
  for (Unsynced& unsynced : unsynced_) {
    cached_bytes_ += CacheCharge(unsynced.entry.payload);
    cache_.push_back(std::move(unsynced.entry.payload));
  }
  unsynced_.clear();
  unsynced_bytes_ = 0;
  unsynced_commit_ = 0;
  TrimCache();
}

void RaftLog::TrimCache() {
  const std::uint64_t entries = outline_.last().index - base().index;
  while (cached_bytes_ > options_.cache_bytes || cache_.size() > entries) {
    cached_bytes_ -= CacheCharge(cache_.front());
    cache_.pop_front();
  }
}

Result<LogEntry> RaftLog::Read(std::uint64_t index) {
  CHECK(base().index < index && index <= last_index());
  const std::uint64_t stable = stable_index();
  if (index > stable) return unsynced_[index - stable - 1].entry;
  const LogOutline::Slot& slot = outline_.At(index);
  if (!cache_.empty() && cache_last_index_ - index < cache_.size()) {
    return LogEntry{index, slot.term, slot.kind,
                    cache_[cache_.size() - 1 - (cache_last_index_ - index)]};
  }
  ASSIGN_OR_RETURN(Payload payload, ReadPayload(index));
  return LogEntry{index, slot.term, slot.kind, std::move(payload)};
}

Result<Payload> RaftLog::ReadPayload(std::uint64_t index) {
  const LogOutline::Slot& slot = outline_.At(index);
  const LogOutline::FileSpan& file = outline_.FileOf(index);
  if (!reader_ || reader_->header().number != file.number) {
    ASSIGN_OR_RETURN(reader_, LogFileReader::Open(environment_.file_system(),
                                                  RaftFilePath(directory_, file.number)));
  }
  const bool newest = writer_ != nullptr && file.number == writer_->tail().header.number;
  reader_->LimitTo(newest ? writer_->tail().synced : file.end);
  ASSIGN_OR_RETURN(const std::optional<RaftRecord> record, reader_->RecordAt(slot.offset));
  if (record && record->index == index && record->term == slot.term) {
    auto payload = std::make_shared<std::string>();
    ASSIGN_OR_RETURN(const bool valid,
                     reader_->Verify(slot.offset, *record, slot.previous_checksum, payload.get()));
    if (valid) return Payload(std::move(payload));
  }
  return RaftFileDamage(reader_->path(), slot.offset,
                        fmt::format("the record of entry {} is damaged", index));
}

Status RaftLog::DropThrough(std::uint64_t index) {
  index = std::min(index, stable_index());
  while (outline_.files().size() > 1 && outline_.files()[1].base.index <= index) {
    reader_.reset();
    RETURN_IF_ERROR(spares_.Retire(RaftFilePath(directory_, outline_.files().front().number)));
    outline_.DropOldestFile();
    TrimCache();
  }
  return OkStatus();
}

Status RaftLog::Reset(LogPosition base) {
  RETURN_IF_ERROR(ReserveReset());
  intact_ = false;
  const std::deque<LogOutline::FileSpan> old_files = outline_.files();
  RETURN_IF_ERROR(StartFile({.number = old_files.empty() ? 1 : old_files.back().number + 1,
                             .first = true,
                             .base = base,
                             .commit = base.index}));
  unsynced_.clear();
  unsynced_bytes_ = 0;
  unsynced_commit_ = 0;
  reserved_bytes_ = 0;
  reader_.reset();
  TrimCache();
  for (const LogOutline::FileSpan& file : old_files)
    RETURN_IF_ERROR(spares_.Retire(RaftFilePath(directory_, file.number)));
  intact_ = true;
  return OkStatus();
}

Status RaftLog::PrepareSpace() {
  const Status flushed = end_file_->FlushIfDue();
  RETURN_IF_ERROR(spares_.Maintain());
  return flushed;
}

}  // namespace beachdb::cluster
