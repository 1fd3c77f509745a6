#include "raft_store/node_log_recovery.h"

#include <optional>
#include <set>
#include <vector>

#include <fmt/format.h>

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

namespace beachdb::cluster {
namespace {

constexpr std::string_view kNodeLogPrefix = "log-";

// Entries never use the last bytes of a file, which are kept for a final mark.
std::uint64_t NodeLogMarkOffset(const RaftFileHeader& header) {
  return (header.size - kRaftRecordHeaderSize) / 8 * 8;
}

struct MarkedFile {
  std::string path;
  RaftFileHeader header;
  std::uint64_t node_log = 0;
};

// Returns the newest file of the Raft log in `directory`, if that has the mark of a node log.
Result<std::optional<MarkedFile>> FindMarkedFile(FileSystem& fs, const std::string& directory) {
  ASSIGN_OR_RETURN(const std::vector<std::uint64_t> numbers, ListRaftFiles(fs, directory));
  if (numbers.empty()) return std::optional<MarkedFile>();
  const std::string path = RaftFilePath(directory, numbers.back());
  ASSIGN_OR_RETURN(LogFileReader reader, LogFileReader::Open(fs, path));
  ASSIGN_OR_RETURN(const std::optional<RaftRecord> mark,
                   reader.RecordAt(NodeLogMarkOffset(reader.header())));
  if (!mark || mark->type != RaftRecordType::kNodeLogMark) return std::optional<MarkedFile>();
  return std::optional(MarkedFile{path, reader.header(), mark->index});
}

// Returns the ID of the node log that the replica at `path` needs, or 0.
Result<std::uint64_t> NodeLogOfReplica(FileSystem& fs, const std::string& path) {
  ASSIGN_OR_RETURN(const NameKind kind, fs.KindOf(path));
  ASSIGN_OR_RETURN(const bool has_log,
                   kind != NameKind::kFile ? fs.Exists(RaftDirectory(path)) : false);
  if (!has_log) return std::uint64_t{0};
  const Result<std::optional<MarkedFile>> marked = FindMarkedFile(fs, RaftDirectory(path));
  // No node log could repair a file whose header is damaged.
  if (!marked.ok() && marked.error().code() != Code::kCorruption) return marked.error();
  return marked.ok() && *marked ? (*marked)->node_log : std::uint64_t{0};
}

Result<LogOutline> ReadNodeLog(FileSystem& fs, const std::string& path, ClusterId cluster) {
  const Error missing(Code::kCorruption,
                      "it is missing or incomplete; if you have its files, put them back");
  ASSIGN_OR_RETURN(const bool exists, fs.Exists(path));
  if (!exists) return missing;
  ASSIGN_OR_RETURN(ReplayedLog log, ReplayRaftLog(fs, path, {cluster, kNodeLogGroup}));
  if (log.outline.files().empty() || log.outline.base().index > log.outline.commit())
    return missing;
  return std::move(log.outline);
}

// Repeats the writes to `file` that the node log at `path` holds.
Status RepeatWrites(FileSystem& fs, const std::string& path, const RaftFileHeader& header,
                    File& file) {
  ASSIGN_OR_RETURN(const LogOutline outline, ReadNodeLog(fs, path, header.group.cluster));
  std::optional<LogFileReader> reader;
  std::string payload;
  for (std::uint64_t index = outline.commit() + 1; index <= outline.last().index; ++index) {
    const std::uint64_t number = outline.FileOf(index).number;
    if (!reader || reader->header().number != number) {
      ASSIGN_OR_RETURN(reader, LogFileReader::Open(fs, RaftFilePath(path, number)));
    }
    const LogOutline::Slot& slot = outline.At(index);
    ASSIGN_OR_RETURN(const std::optional<RaftRecord> record, reader->RecordAt(slot.offset));
    ASSIGN_OR_RETURN(
        const bool is_valid,
        record ? reader->Verify(slot.offset, *record, slot.previous_checksum, &payload) : false);
    const std::optional<SharedWrite> write = is_valid ? Decode<SharedWrite>(payload) : std::nullopt;
    if (!write) return RaftFileDamage(reader->path(), slot.offset, "the record is damaged");
    if (write->shard != header.group.group || write->file_salt != header.salt) continue;
    if (write->offset < kRaftFileHeaderSize || write->offset > header.size ||
        write->offset + write->bytes.size() > NodeLogMarkOffset(header))
      return RaftFileDamage(reader->path(), slot.offset, "the write lies outside its file");
    RETURN_IF_ERROR(file.WriteAt(write->offset, write->bytes));
  }
  return OkStatus();
}

}  // namespace

std::string NodeLogPath(const std::string& folder, std::uint64_t id) {
  return JoinPath(folder, std::string(kNodeLogPrefix) + IdText(id));
}

Status WriteNodeLogMark(File& file, const RaftFileHeader& header, std::uint64_t id) {
  const std::uint64_t offset = NodeLogMarkOffset(header);
  char mark[kRaftRecordHeaderSize];
  StoreRaftRecordFields(mark, {.index = id, .type = RaftRecordType::kNodeLogMark});
  StoreRaftRecordChecksums(mark, header, offset, 0);
  return file.WriteAt(offset, {mark, sizeof mark});
}

Status RestoreFromNodeLog(FileSystem& fs, const std::string& directory) {
  ASSIGN_OR_RETURN(const std::optional<MarkedFile> marked, FindMarkedFile(fs, directory));
  if (!marked) return OkStatus();
  const auto& [path, header, id] = *marked;
  ASSIGN_OR_RETURN(const auto file, fs.Open(path, OpenMode::kReadWrite));
  if (id != 0) {
    const std::string log = NodeLogPath(DirectoryAbove(DirectoryAbove(directory)), id);
    RETURN_IF_ERROR(RepeatWrites(fs, log, header, *file)
                        .WithContext(fmt::format("{} needs the node log {}: ", path, log)));
    // FAILPOINT: node_log_restore_sync
    RETURN_IF_ERROR(SyncStep("node_log_restore_sync", [&] { return file->Sync(); }));
  }
  // An empty mark is written again too, because its sync may have failed in the previous process.
  return WriteNodeLogMark(*file, header, 0);
}

Status RemoveOtherNodeLogs(FileSystem& fs, const std::string& folder, std::uint64_t id) {
  ASSIGN_OR_RETURN(const std::vector<std::string> names, fs.List(folder));
  const std::string own = NodeLogPath(folder, id);
  std::set<std::string> kept{own};
  for (const std::string& name : names) {
    if (name.find(kOldReplicaInfix) == std::string::npos) continue;
    ASSIGN_OR_RETURN(const std::uint64_t needed, NodeLogOfReplica(fs, JoinPath(folder, name)));
    kept.insert(NodeLogPath(folder, needed));
  }
  for (const std::string& name : names) {
    const std::string path = JoinPath(folder, name);
    if (name.starts_with(kNodeLogPrefix) && path.size() == own.size() && !kept.contains(path))
      RETURN_IF_ERROR(RemoveTree(fs, path));
  }
  return OkStatus();
}

}  // namespace beachdb::cluster
