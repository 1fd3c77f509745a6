#include "raft_store/node_log_recovery.h"

#include <algorithm>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "base/failpoint.h"
#include "base/try.h"
#include "format/file_names.h"
#include "raft_store/log_file_reader.h"
#include "raft_store/log_replay.h"
#include "raft_store/member_directory.h"
#include "raft_store/raft_files.h"
#include "raft_store/set_aside.h"
#include "server_base/codec.h"
#include "server_base/data_directory.h"
#include "server_base/slots.h"

namespace beachdb::cluster {
namespace {

struct NewestFile {
  std::string path;
  RaftFileHeader header;
  std::optional<RaftRecord> end_mark;

  std::uint64_t node_log() const { return end_mark ? end_mark->index : 0; }
};

// Returns the newest file of the Raft log in `directory`, if that has any file.
Result<std::optional<NewestFile>> FindNewestFile(FileSystem& fs, const std::string& directory) {
  ASSIGN_OR_RETURN(const std::vector<std::uint64_t> numbers, ListRaftFiles(fs, directory));
  if (numbers.empty()) return std::optional<NewestFile>();
  const std::string path = RaftFilePath(directory, numbers.back());
  ASSIGN_OR_RETURN(LogFileReader reader, LogFileReader::Open(fs, path));
  ASSIGN_OR_RETURN(std::optional<RaftRecord> mark, reader.RecordAt(EndMarkOffset(reader.header())));
  if (mark && mark->type != RaftRecordType::kEndMark) mark.reset();
  return std::optional(NewestFile{path, reader.header(), mark});
}

// Returns the ID of the node log that the replica at `path` needs, or 0.
Result<std::uint64_t> NodeLogOfReplica(FileSystem& fs, const std::string& path) {
  ASSIGN_OR_RETURN(const NameKind kind, fs.KindOf(path));
  ASSIGN_OR_RETURN(const bool has_log,
                   kind != NameKind::kFile ? fs.Exists(RaftDirectory(path)) : false);
  if (!has_log) return std::uint64_t{0};
  const Result<std::optional<NewestFile>> newest = FindNewestFile(fs, RaftDirectory(path));
  // No node log could repair a file whose header is damaged.
  if (!newest.ok() && newest.error().code() != Code::kCorruption) return newest.error();
  return newest.ok() && *newest ? (*newest)->node_log() : std::uint64_t{0};
}

Result<std::vector<std::string>> ListNodeLogs(FileSystem& fs, const std::string& folder) {
  ASSIGN_OR_RETURN(const std::vector<std::string> names, fs.List(folder));
  std::vector<std::string> paths;
  for (const std::string& name : names) {
    std::string path = JoinPath(folder, name);
    if (name.starts_with(kNodeLogPrefix) && path.size() == NodeLogPath(folder, 0).size())
      paths.push_back(std::move(path));
  }
  return paths;
}

// Returns kCorruption unless the node log at `path` has every entry that a replica may need.
Status CheckNodeLog(FileSystem& fs, const std::string& path, ClusterId cluster) {
  const Error missing(Code::kCorruption,
                      "it is missing or incomplete; if you have its files, put them back");
  ASSIGN_OR_RETURN(const bool exists, fs.Exists(path));
  if (!exists) return missing;
  ASSIGN_OR_RETURN(const ReplayedLog log, ReplayRaftLog(fs, path, {cluster, kNodeLogGroup}));
  if (log.outline.files().empty() || log.outline.base().index > log.outline.commit())
    return missing;
  return OkStatus();
}

// Repeats the intact writes of a node log to one replica's file, and continues after any damage.
class WriteRepeater {
 public:
  // Without `file`, it only finds out where the writes end.
  WriteRepeater(const RaftFileHeader& header, File* file) : header_(header), file_(file) {}

  Status Run(FileSystem& fs, const std::string& path) {
    ASSIGN_OR_RETURN(const bool exists, fs.Exists(path));
    if (!exists) return OkStatus();
    ASSIGN_OR_RETURN(const std::vector<std::uint64_t> numbers, ListRaftFiles(fs, path));
    for (const std::uint64_t number : numbers) {
      Result<LogFileReader> reader =
          LogFileReader::OpenDespiteDamage(fs, RaftFilePath(path, number));
      if (!reader.ok() && reader.error().code() != Code::kCorruption) return reader.error();
      has_last_entry_ = false;
      if (!reader.ok()) continue;
      const ClusterId cluster = reader->header().group.cluster;  // is 0 if the header is damaged
      if (cluster == 0 || cluster == header_.group.cluster) RETURN_IF_ERROR(ReadFile(*reader));
    }
    return OkStatus();
  }

  std::uint64_t end() const { return end_; }
  // Returns the offset up to which the file must have records, unless the damage hides it.
  std::optional<std::uint64_t> needed_end() const {
    return knows_end_ && has_last_entry_ ? std::optional(end_) : std::nullopt;
  }

 private:
  Status ReadFile(LogFileReader& reader) {
    has_last_entry_ = reader.size() >= reader.header().size;
    std::uint32_t checksum = reader.header().checksum;
    std::uint64_t intact_end = kRaftFileHeaderSize;
    std::uint64_t synced = 0;
    std::string payload;
    for (std::uint64_t from = intact_end;;) {
      ASSIGN_OR_RETURN(const std::optional<std::uint64_t> offset, reader.FindRecord(from));
      if (!offset) break;
      ASSIGN_OR_RETURN(const std::optional<RaftRecord> record, reader.RecordAt(*offset));
      if (!record) return RaftFileDamage(reader.path(), *offset, "the record is unreadable");
      from = *offset + RaftRecordSize(record->length);
      if (record->type == RaftRecordType::kContinuedMark) has_last_entry_ = false;
      synced = std::max(synced, record->SyncedEnd(*offset));
      if (record->is_mark()) continue;
      ASSIGN_OR_RETURN(
          const bool is_intact,
          reader.Verify(*offset, *record, std::exchange(checksum, record->checksum), &payload));
      if (!is_intact) continue;
      intact_end = from;
      if (std::exchange(last_index_, record->index) + 1 != record->index) knows_end_ = false;
      RETURN_IF_ERROR(OnEntry(payload, reader.path(), *offset));
    }
    if (synced > intact_end) has_last_entry_ = false;
    return OkStatus();
  }

  Status OnEntry(std::string_view payload, const std::string& path, std::uint64_t offset) {
    const std::optional<SharedWrite> write = Decode<SharedWrite>(payload);
    if (!write) return RaftFileDamage(path, offset, "the entry is malformed");
    if (write->shard == kFileEndsShard) {
      const auto ends = Decode<std::vector<FileEnd>>(write->bytes);
      if (!ends) return RaftFileDamage(path, offset, "the list of files is malformed");
      knows_end_ = true;
      const auto own = std::ranges::find(*ends, header_.salt, &FileEnd::file_salt);
      if (own != ends->end()) end_ = std::max(end_, own->offset);
    }
    if (write->shard != header_.group.group || write->file_salt != header_.salt) return OkStatus();
    if (write->offset < kRaftFileHeaderSize || write->offset > header_.size ||
        write->offset + write->bytes.size() > EndMarkOffset(header_))
      return RaftFileDamage(path, offset, "the write lies outside its file");
    end_ = std::max(end_, write->offset + write->bytes.size());
    return file_ != nullptr ? file_->WriteAt(write->offset, write->bytes) : OkStatus();
  }

  const RaftFileHeader& header_;
  File* const file_;
  std::uint64_t last_index_ = 0;
  std::uint64_t end_ = kRaftFileHeaderSize;
  bool knows_end_ = false;       // No entry is lost since the latest list of FileEnds.
  bool has_last_entry_ = false;  // Nothing shows that a durable entry follows the last intact one.
};

// Returns the offset after the last valid record of the file at `path`.
Result<std::uint64_t> ValidEnd(FileSystem& fs, const std::string& path) {
  ASSIGN_OR_RETURN(LogFileReader reader, LogFileReader::Open(fs, path));
  std::uint32_t checksum = reader.header().checksum;
  for (std::uint64_t offset = kRaftFileHeaderSize;;) {
    ASSIGN_OR_RETURN(const std::optional<RaftRecord> record, reader.RecordAt(offset));
    if (!record || record->is_mark()) return offset;
    ASSIGN_OR_RETURN(const bool is_intact, reader.Verify(offset, *record, checksum));
    if (!is_intact) return offset;
    checksum = record->checksum;
    offset += RaftRecordSize(record->length);
  }
}

// Returns the path of the node log in `folder` that `file` needs, or an empty string.
Result<std::string> NeededNodeLog(FileSystem& fs, const std::string& folder,
                                  const NewestFile& file) {
  if (file.node_log() != 0) return NodeLogPath(folder, file.node_log());
  if (file.end_mark || file.header.group.group <= kRootShard) return std::string();
  // The end mark may be damaged, so any node log counts that has a write which the file lacks.
  ASSIGN_OR_RETURN(const std::uint64_t valid_end, ValidEnd(fs, file.path));
  // A file syncs its first record itself.
  if (valid_end == kRaftFileHeaderSize) return std::string();
  ASSIGN_OR_RETURN(const std::vector<std::string> paths, ListNodeLogs(fs, folder));
  for (const std::string& path : paths) {
    WriteRepeater writes(file.header, nullptr);
    RETURN_IF_ERROR(writes.Run(fs, path));
    if (writes.end() > valid_end) return path;
  }
  return std::string();
}

// Returns whether the file has valid records up to `end`. It writes them again, because a sync that
// failed in the previous process may have left them only in memory.
Result<bool> RewriteIfComplete(FileSystem& fs, File& file, std::uint64_t end) {
  ASSIGN_OR_RETURN(const std::uint64_t valid_end, ValidEnd(fs, file.path()));
  if (valid_end < end) return false;
  std::string records(end - kRaftFileHeaderSize, '\0');
  ASSIGN_OR_RETURN(const std::size_t got, file.ReadAt(kRaftFileHeaderSize, records));
  if (got < records.size()) return false;
  RETURN_IF_ERROR(file.WriteAt(kRaftFileHeaderSize, records));
  return true;
}

// Gives `file` all its records from the node log at `path`, or returns why it cannot.
Result<NodeLogUse> CompleteFile(FileSystem& fs, const std::string& path,
                                const RaftFileHeader& header, File& file) {
  const Status checked = CheckNodeLog(fs, path, header.group.cluster);
  if (!checked.ok() && checked.error().code() != Code::kCorruption) return checked.error();
  WriteRepeater repeater(header, &file);
  RETURN_IF_ERROR(repeater.Run(fs, path));
  if (checked.ok()) return NodeLogUse();
  const std::optional<std::uint64_t> end = repeater.needed_end();
  ASSIGN_OR_RETURN(const bool is_complete, end ? RewriteIfComplete(fs, file, *end) : false);
  if (!is_complete) return checked.error();
  return NodeLogUse{checked};
}

}  // namespace

std::string NodeLogPath(const std::string& folder, std::uint64_t id) {
  return JoinPath(folder, std::string(kNodeLogPrefix) + IdText(id));
}

std::string EncodeFileEnds(const std::vector<FileEnd>& ends) {
  return Encode(SharedWrite{.shard = kFileEndsShard, .bytes = Encode(ends)});
}

Result<NodeLogUse> RestoreFromNodeLog(FileSystem& fs, const std::string& directory) {
  NodeLogUse use;
  ASSIGN_OR_RETURN(const std::optional<NewestFile> newest, FindNewestFile(fs, directory));
  if (!newest) return use;
  const auto& [path, header, mark] = *newest;
  ASSIGN_OR_RETURN(const std::string log,
                   NeededNodeLog(fs, DirectoryAbove(DirectoryAbove(directory)), *newest));
  if (!mark && log.empty()) return use;
  ASSIGN_OR_RETURN(const auto file, fs.Open(path, OpenMode::kReadWrite));
  if (!log.empty()) {
    const Result<NodeLogUse> completed = CompleteFile(fs, log, header, *file);
    if (!completed.ok()) {
      const Error cause = completed.error().WithContext("it needs the node log " + log + ": ");
      return RaftFileError(path, EndMarkOffset(header), cause);
    }
    use = *completed;
    // FAILPOINT: node_log_restore_sync
    RETURN_IF_ERROR(SyncStep("node_log_restore_sync", [&] { return file->Sync(); }));
  }
  // A mark without a name is written again too, because its sync may have failed before.
  if (mark)
    RETURN_IF_ERROR(file->WriteAt(EndMarkOffset(header), EncodeEndMark(header, 0, mark->commit)));
  return use;
}

Status RemoveOtherNodeLogs(FileSystem& fs, const std::string& folder, std::uint64_t id) {
  ASSIGN_OR_RETURN(const std::vector<std::string> names, fs.List(folder));
  std::set<std::string> kept{NodeLogPath(folder, id)};
  for (const std::string& name : names) {
    if (name.find(kOldReplicaInfix) == std::string::npos) continue;
    ASSIGN_OR_RETURN(const std::uint64_t needed, NodeLogOfReplica(fs, JoinPath(folder, name)));
    kept.insert(NodeLogPath(folder, needed));
  }
  ASSIGN_OR_RETURN(const std::vector<std::string> paths, ListNodeLogs(fs, folder));
  for (const std::string& path : paths) {
    if (!kept.contains(path)) RETURN_IF_ERROR(RemoveTree(fs, path));
  }
  return OkStatus();
}

}  // namespace beachdb::cluster
