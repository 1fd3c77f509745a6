#include "engine/find_database.h"

#include <cstddef>
#include <optional>
#include <string_view>
#include <utility>

#include "base/try.h"
#include "format/file_names.h"
#include "format/member_files.h"
#include "io/labelled_file.h"

namespace beachdb {
namespace {

// Returns the contents of NODE or ENGINE. A file that cannot be read may belong to another user or
// program, and then must not keep a standalone database from opening. The error therefore counts
// only if LOCK is a subdirectory, as it is in a member's directory.
Result<std::optional<std::string>> ReadMemberFile(FileSystem& fs, const std::string& directory,
                                                  std::string_view name, std::string_view label) {
  auto contents = ReadLabelledFile(fs, JoinPath(directory, name), label);
  if (contents.ok()) return contents;
  const Result<NameKind> lock = fs.KindOf(JoinPath(directory, kLockName));
  if (lock.ok() && *lock == NameKind::kDirectory) return contents;
  return std::optional<std::string>();
}

// Returns the data directory that `directory` belongs to, judging by its name.
std::string DataDirectoryOf(const std::string& directory) {
  const std::string path = directory.substr(0, directory.find_last_not_of('/') + 1);
  const std::size_t name = path.rfind('/') + 1;  // 0 if there is no slash
  if (!IsEngineFolderName(std::string_view(path).substr(name))) return directory;
  return name == 0 ? "." : path.substr(0, name == 1 ? 1 : name - 1);
}

Status RefuseIfSharded(const std::string& data, const std::optional<std::string>& node) {
  if (!node || node->find(kShardedSuffix) == std::string::npos) return OkStatus();
  return Error(
      Code::kInvalidArgument,
      "the directory holds only a part of a sharded cluster's data (see " +
          JoinPath(data, kNodeName) +
          "): start the node with its cluster options, and read or export the keys through "
          "it (beach --connect)");
}

}  // namespace

Result<std::string> FindDatabase(FileSystem& fs, const std::string& directory) {
  ASSIGN_OR_RETURN(const auto contents, ReadMemberFile(fs, directory, kEngineName, kEngineLabel));
  if (!contents) return directory;
  ASSIGN_OR_RETURN(const std::string folder, DecodeEngineFile(*contents));
  return JoinPath(directory, folder);
}

Status RefuseMemberDirectory(FileSystem& fs, const std::string& directory) {
  const std::string data = DataDirectoryOf(directory);
  ASSIGN_OR_RETURN(const auto node, ReadMemberFile(fs, data, kNodeName, kNodeLabel));
  if (!node) return OkStatus();
  RETURN_IF_ERROR(RefuseIfSharded(data, node));
  return Error(Code::kInvalidArgument,
               "the directory belongs to a cluster member (see " + JoinPath(data, kNodeName) +
                   "), and only the cluster may change it: write through a running node (beach "
                   "--connect), start beachd with its cluster options, open the directory "
                   "read-only, or make the last member standalone (beach cluster leave)");
}

Status RefuseShardedDirectory(FileSystem& fs, const std::string& directory, LogOwner log_owner) {
  if (log_owner == LogOwner::kCaller) return OkStatus();
  const std::string data = DataDirectoryOf(directory);
  ASSIGN_OR_RETURN(const auto node, ReadMemberFile(fs, data, kNodeName, kNodeLabel));
  return RefuseIfSharded(data, node);
}

Result<std::string> FindDatabaseToWrite(FileSystem& fs, const std::string& directory,
                                        LogOwner log_owner) {
  if (log_owner != LogOwner::kCaller) RETURN_IF_ERROR(RefuseMemberDirectory(fs, directory));
  ASSIGN_OR_RETURN(std::string path, FindDatabase(fs, directory));
  if (path == directory) return path;
  ASSIGN_OR_RETURN(const bool exists, fs.Exists(path));
  if (exists) return path;
  return Error(Code::kCorruption,
               "ENGINE names " + path + ", which is missing: restore it from a backup");
}

Result<std::unique_ptr<FileLock>> LockDatabase(FileSystem& fs, const std::string& directory,
                                               LogOwner log_owner) {
  const std::string path = JoinPath(directory, kLockName);
  if (log_owner != LogOwner::kCaller) return fs.Lock(path);
  ASSIGN_OR_RETURN(const NameKind kind, fs.KindOf(path));
  return fs.Lock(kind == NameKind::kDirectory ? JoinPath(directory, kInnerLockName) : path);
}

}  // namespace beachdb
