#include "raft_store/set_aside.h"

#include <algorithm>
#include <charconv>
#include <cstddef>
#include <utility>
#include <vector>

#include "base/try.h"
#include "format/file_names.h"
#include "format/member_files.h"
#include "raft_store/member_directory.h"
#include "server_base/data_directory.h"

namespace beachdb::cluster {
namespace {

constexpr std::string_view kDamageNoteName = "DAMAGED";
constexpr std::size_t kDamageNoteBytesMax = 2000;
constexpr std::string_view kOldEnginePrefix = "old-";

std::string DamageNotePath(const std::string& directory) {
  return JoinPath(RaftDirectory(directory), kDamageNoteName);
}

Result<std::vector<std::string>> PathsOfOldCopies(FileSystem& fs, const std::string& directory) {
  ASSIGN_OR_RETURN(const std::vector<std::string> names, fs.List(directory));
  std::vector<std::string> paths;
  for (const std::string& name : names) {
    NodeId node = 0;
    std::from_chars(name.data() + (name.find('-') + 1), name.data() + name.size(), node, 16);
    if (name == OldCopyName(node)) paths.push_back(JoinPath(directory, name));
  }
  return paths;
}

Result<std::uint64_t> SizeOfTree(FileSystem& fs, const std::string& path) {
  ASSIGN_OR_RETURN(const NameKind kind, fs.KindOf(path));
  if (kind == NameKind::kFile) return fs.FileSize(path);
  std::uint64_t bytes = 0;
  if (kind != NameKind::kDirectory) return bytes;
  ASSIGN_OR_RETURN(const std::vector<std::string> names, fs.List(path));
  for (const std::string& name : names) {
    ASSIGN_OR_RETURN(const std::uint64_t inside, SizeOfTree(fs, JoinPath(path, name)));
    bytes += inside;
  }
  return bytes;
}

}  // namespace

Status WriteDamageNote(FileSystem& fs, const std::string& directory, std::string_view cause) {
  return ReplaceFileDurably(fs, RaftDirectory(directory), kDamageNoteName,
                            cause.substr(0, kDamageNoteBytesMax));
}

Result<std::optional<std::string>> ReadDamageNote(FileSystem& fs, const std::string& directory) {
  ASSIGN_OR_RETURN(const bool exists, fs.Exists(DamageNotePath(directory)));
  if (!exists) return std::optional<std::string>();
  ASSIGN_OR_RETURN(std::string cause, fs.ReadFile(DamageNotePath(directory), kDamageNoteBytesMax));
  return std::optional(std::move(cause));
}

Status RemoveDamageNote(FileSystem& fs, const std::string& directory) {
  return RemoveTree(fs, DamageNotePath(directory));
}

Result<std::uint64_t> SizeOfOldCopies(FileSystem& fs, const std::string& directory) {
  ASSIGN_OR_RETURN(const std::vector<std::string> paths, PathsOfOldCopies(fs, directory));
  std::uint64_t bytes = 0;
  for (const std::string& path : paths) {
    ASSIGN_OR_RETURN(const std::uint64_t copy, SizeOfTree(fs, path));
    bytes += copy;
  }
  return bytes;
}

Status RemoveOldCopies(FileSystem& fs, const std::string& directory) {
  ASSIGN_OR_RETURN(const std::vector<std::string> paths, PathsOfOldCopies(fs, directory));
  for (const std::string& path : paths) RETURN_IF_ERROR(RemoveTree(fs, path));
  return OkStatus();
}

bool IsRemovingName(std::string_view name) {
  return name == kTopRemovingName ||
         (name.ends_with(kRemovingSuffix) &&
          IsEngineFolderName(name.substr(0, name.size() - kRemovingSuffix.size())));
}

bool HasTableOrWal(const std::vector<std::string>& names) {
  return std::ranges::any_of(names, [](const std::string& name) {
    const std::optional<ParsedName> file = ParseFileName(name);
    return file && (file->type == FileType::kTable || file->type == FileType::kLog);
  });
}

std::string OldEngineName(std::uint64_t random) {
  return std::string(kOldEnginePrefix) + EngineFolderName(random);
}

Status WarnOfOldEngines(FileSystem& fs, const std::string& directory, const Logger& logger) {
  ASSIGN_OR_RETURN(const std::vector<std::string> names, fs.List(directory));
  for (const std::string_view name : names) {
    if (!name.starts_with(kOldEnginePrefix) ||
        !IsEngineFolderName(name.substr(kOldEnginePrefix.size())))
      continue;
    logger.Warning(JoinPath(directory, name) +
                   " holds a database that this server does not use; remove it unless you need "
                   "its keys");
  }
  return OkStatus();
}

}  // namespace beachdb::cluster
