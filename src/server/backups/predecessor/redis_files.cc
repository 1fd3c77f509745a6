#include "predecessor/redis_files.h"

#include <algorithm>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "base/crc32c.h"
#include "base/strings.h"
#include "base/try.h"
#include "format/file_names.h"
#include "predecessor/aof_manifest.h"
#include "service/errors.h"

namespace beachdb::predecessor {
namespace {

Result<std::vector<std::string>> PathsOfAof(FileSystem& fs, const service::Settings& settings,
                                            const RedisFolder& folder) {
  constexpr std::uint64_t kManifestBytesMax = 1u << 20;
  if (folder.aof_folder.empty()) return std::vector{folder.single_aof};
  const std::string manifest = JoinPath(folder.aof_folder, settings.appendfilename + ".manifest");
  ASSIGN_OR_RETURN(const bool has_manifest, fs.Exists(manifest));
  if (!has_manifest)
    return service::InvalidArgument(
        manifest + " is missing: put it back, or give appendfilename the value that Redis had");
  ASSIGN_OR_RETURN(const std::string text, fs.ReadFile(manifest, kManifestBytesMax));
  ASSIGN_OR_RETURN(const auto names, ParseAofManifest(text).WithContext(manifest + ": "));
  std::vector<std::string> paths;
  for (const std::string& name : names) {
    ASSIGN_OR_RETURN(const bool exists,
                     fs.Exists(paths.emplace_back(JoinPath(folder.aof_folder, name))));
    if (exists) continue;
    // An upgrade to Redis 7 writes the manifest before it moves the single file.
    if (names.size() == 1 && name == settings.appendfilename && !folder.single_aof.empty())
      return std::vector{folder.single_aof};
    return service::InvalidArgument(
        fmt::format("{} lists '{}', which is missing: put it back", manifest, EscapeBytes(name)));
  }
  return paths;
}

Result<std::string> FingerprintOf(FileSystem& fs, const std::string& path) {
  constexpr std::uint64_t kEndBytes = 4096;
  ASSIGN_OR_RETURN(const auto file, fs.Open(path, OpenMode::kRead));
  ASSIGN_OR_RETURN(const std::uint64_t size, file->Size());
  std::string end(std::min(size, kEndBytes), '\0');
  std::uint32_t checksum = 0;
  for (const std::uint64_t offset : {std::uint64_t{0}, size - end.size()}) {
    RETURN_IF_ERROR(file->ReadAt(offset, end));
    checksum = crc32c::Extend(checksum, end);
  }
  return fmt::format("{:08x} {} {}\n", checksum, size,
                     EscapeBytes(path.substr(path.rfind('/') + 1), path.size()));
}

}  // namespace

Result<RedisFolder> InspectFolder(FileSystem& fs, const service::Settings& settings,
                                  const std::string& directory) {
  RedisFolder folder;
  folder.directory = directory;
  ASSIGN_OR_RETURN(const NameKind kind, fs.KindOf(directory));
  if (kind != NameKind::kDirectory && kind != NameKind::kLink) return folder;
  ASSIGN_OR_RETURN(const std::vector<std::string> names, fs.List(directory));
  for (const std::string& name : names) {
    const std::string path = JoinPath(directory, name);
    if (name == settings.dbfilename) {
      folder.snapshot = path;
    } else if (name == settings.appendfilename) {
      folder.single_aof = path;
    } else if (name == settings.appenddirname) {
      ASSIGN_OR_RETURN(const std::vector<std::string> files, fs.List(path));
      if (!files.empty()) folder.aof_folder = path;
    } else if (name == kLoadedName) {
      folder.marker = path;
    } else if (name.ends_with(".rdb") || name.ends_with(".aof") || name == "appendonlydir") {
      folder.others.push_back(path);
    } else if (!ParseFileName(name)) {
      folder.unknown.push_back(path);
    }
  }
  return folder;
}

Result<RedisFolder> FindRedisFolder(FileSystem& fs, const service::Settings& settings) {
  if (settings.redis_dir.empty()) return InspectFolder(fs, settings, settings.dir);
  ASSIGN_OR_RETURN(RedisFolder named, InspectFolder(fs, settings, settings.redis_dir));
  if (!named.data().empty() || !named.marker.empty()) return named;
  ASSIGN_OR_RETURN(RedisFolder own, InspectFolder(fs, settings, settings.dir));
  if (own.data().empty() && own.marker.empty() && own.others.empty()) return named;
  return own;
}

void FindOtherAofFolders(FileSystem& fs, const service::Settings& settings, RedisFolder& folder) {
  for (const std::string& path : folder.unknown) {
    const Result<bool> found = fs.Exists(JoinPath(path, settings.appendfilename + ".manifest"));
    if (found.ok() && *found) folder.others.push_back(path);
  }
}

Result<RedisFiles> ChooseFiles(FileSystem& fs, const service::Settings& settings,
                               const RedisFolder& folder) {
  const bool has_snapshot = !folder.snapshot.empty();
  if (folder.aof().empty() || (has_snapshot && settings.appendonly == service::kAppendOnlyNo)) {
    RedisFiles files{.paths = {folder.snapshot}};
    for (const std::string& path : {folder.aof_folder, folder.single_aof}) {
      if (!path.empty())
        files.skipped.push_back({path, "appendonly is no", "with --appendonly yes"});
    }
    return files;
  }
  if (settings.appendonly == service::kAppendOnlyNo) {
    return service::InvalidArgument(
        fmt::format("appendonly is no, but {} holds the only data: load it with --appendonly yes, "
                    "or move it away to start empty",
                    folder.aof()));
  }
  if (has_snapshot && settings.appendonly == service::kAppendOnlyAuto) {
    return service::InvalidArgument(fmt::format(
        "both {} and {} exist, and one may be outdated: use the setting that Redis had, which is "
        "--appendonly yes for the first and --appendonly no for the second",
        folder.aof(), folder.snapshot));
  }
  ASSIGN_OR_RETURN(std::vector<std::string> paths, PathsOfAof(fs, settings, folder));
  RedisFiles files{.is_append_only = true, .paths = std::move(paths)};
  if (has_snapshot)
    files.skipped.push_back({folder.snapshot, "appendonly is yes", "with --appendonly no"});
  if (!folder.single_aof.empty() && files.paths.front() != folder.single_aof) {
    files.skipped.push_back({folder.single_aof, "the manifest does not list it",
                             "after moving " + folder.aof_folder + " away"});
  }
  return files;
}

Result<std::vector<std::string>> Fingerprints(FileSystem& fs, const RedisFolder& folder) {
  std::vector<std::string> paths = {folder.snapshot, folder.single_aof};
  std::erase(paths, "");
  if (!folder.aof_folder.empty()) {
    ASSIGN_OR_RETURN(const std::vector<std::string> names, fs.List(folder.aof_folder));
    for (const std::string& name : names) {
      if (name.ends_with(".rdb") || name.ends_with(".aof"))
        paths.push_back(JoinPath(folder.aof_folder, name));
    }
  }
  std::vector<std::string> lines;
  for (const std::string& path : paths) {
    ASSIGN_OR_RETURN(lines.emplace_back(), FingerprintOf(fs, path));
  }
  return lines;
}

}  // namespace beachdb::predecessor
