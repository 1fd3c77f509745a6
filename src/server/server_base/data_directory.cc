#include "server_base/data_directory.h"

#include <algorithm>
#include <cstdint>
#include <optional>
#include <vector>

#include "base/failpoint.h"
#include "base/try.h"
#include "format/file_names.h"
#include "format/member_files.h"
#include "io/labelled_file.h"

namespace beachdb {
namespace {

// An existing file keeps its disk blocks, which another program could otherwise take.
Result<std::unique_ptr<File>> OpenReplacementOf(FileSystem& fs, const std::string& path) {
  ASSIGN_OR_RETURN(const NameKind kind, fs.KindOf(path + ".new"));
  // The target of a link is not the server's file.
  if (kind == NameKind::kLink) RETURN_IF_ERROR(fs.RemoveFile(path + ".new"));
  return fs.Open(path + ".new",
                 kind == NameKind::kFile ? OpenMode::kReadWrite : OpenMode::kReplace);
}

}  // namespace

Status ReserveReplacement(FileSystem& fs, const std::string& directory, std::string_view name,
                          std::uint64_t bytes) {
  ASSIGN_OR_RETURN(const auto file, OpenReplacementOf(fs, JoinPath(directory, name)));
  return file->Allocate(bytes);
}

Status ReplaceFileDurably(FileSystem& fs, const std::string& directory, std::string_view name,
                          std::string_view contents) {
  const std::string path = JoinPath(directory, name);
  ASSIGN_OR_RETURN(const auto file, OpenReplacementOf(fs, path));
  ASSIGN_OR_RETURN(const std::uint64_t reserved, file->Size());
  RETURN_IF_ERROR(file->WriteAt(0, contents));
  if (reserved > contents.size()) RETURN_IF_ERROR(file->Truncate(contents.size()));
  // FAILPOINT: member_file_sync
  RETURN_IF_ERROR(SyncStep("member_file_sync", [&] { return file->Sync(); }));
  // FAILPOINT: member_file_rename
  RETURN_IF_ERROR(Step("member_file_rename", [&] { return fs.Rename(path + ".new", path); }));
  // FAILPOINT: member_directory_sync
  return SyncStep("member_directory_sync", [&] { return fs.SyncDirectory(directory); });
}

Result<std::string> EnginePath(FileSystem& fs, const std::string& directory) {
  const std::string file = JoinPath(directory, kEngineName);
  ASSIGN_OR_RETURN(const bool named, fs.Exists(file));
  if (!named) return directory;
  constexpr std::uint64_t kNameMax = 256;
  ASSIGN_OR_RETURN(const std::string line, fs.ReadFile(file, kNameMax));
  if (line.starts_with(kEngineLabel)) {
    ASSIGN_OR_RETURN(const std::string folder, DecodeEngineFile(line).WithContext(directory + "/"));
    return directory + "/" + folder;
  }
  // The first release of the server documented a plain name, which an operator may have written.
  if (line.size() < 2 || line.find_first_of("/\n") != line.size() - 1) {
    return Error(
        Code::kCorruption,
        file + ": expected one line with the name of a subdirectory of the data directory");
  }
  return directory + "/" + line.substr(0, line.size() - 1);
}

Result<bool> IsMemberDirectory(FileSystem& fs, const std::string& directory) {
  ASSIGN_OR_RETURN(const auto node,
                   ReadLabelledFile(fs, JoinPath(directory, kNodeName), kNodeLabel));
  return node.has_value();
}

Result<std::unique_ptr<FileLock>> LockMemberDirectory(FileSystem& fs,
                                                      const std::string& directory) {
  ASSIGN_OR_RETURN(auto lock, fs.Lock(JoinPath(directory, kMemberLockName)));
  // FAILPOINT: member_recover_sync
  RETURN_IF_ERROR(SyncStep("member_recover_sync", [&] { return fs.SyncDirectory(directory); }));
  return lock;
}

Status ExcludeOlderBuilds(FileSystem& fs, const std::string& directory) {
  const std::string path = JoinPath(directory, kLockName);
  ASSIGN_OR_RETURN(const NameKind kind, fs.KindOf(path));
  if (kind == NameKind::kDirectory) return OkStatus();
  // Taking the lock proves that no other process has the database open.
  ASSIGN_OR_RETURN(const auto lock, fs.Lock(path));
  RETURN_IF_ERROR(fs.RemoveFile(path));
  RETURN_IF_ERROR(fs.CreateDirectory(path));
  // FAILPOINT: member_guard_sync
  return SyncStep("member_guard_sync", [&] { return fs.SyncDirectory(directory); });
}

Status RemoveTree(FileSystem& fs, const std::string& path) {
  ASSIGN_OR_RETURN(const NameKind kind, fs.KindOf(path));
  if (kind == NameKind::kNothing) return OkStatus();
  if (kind != NameKind::kDirectory) return fs.RemoveFile(path);
  ASSIGN_OR_RETURN(const std::vector<std::string> names, fs.List(path));
  for (const std::string& name : names) RETURN_IF_ERROR(RemoveTree(fs, JoinPath(path, name)));
  return fs.RemoveDirectory(path);
}

std::uint64_t FreeBytesMinForCheckpoint(std::uint64_t free_bytes) {
  constexpr std::uint64_t kAmpleFreeBytes = std::uint64_t{4} << 30;
  return std::min(free_bytes / 2, kAmpleFreeBytes);
}

bool IsEngineFile(std::string_view name) {
  const std::optional<ParsedName> file = ParseFileName(name);
  return file && file->type != FileType::kLock;
}

Status RemoveEngineFiles(FileSystem& fs, const std::string& directory) {
  ASSIGN_OR_RETURN(const std::vector<std::string> names, fs.List(directory));
  for (const std::string& name : names) {
    if (IsEngineFile(name)) RETURN_IF_ERROR(fs.RemoveFile(JoinPath(directory, name)));
  }
  return OkStatus();
}

}  // namespace beachdb
