#include "predecessor/redis_files.h"

#include <algorithm>
#include <cctype>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "base/strings.h"
#include "base/try.h"
#include "format/file_names.h"
#include "predecessor/aof_manifest.h"
#include "service/errors.h"

namespace beachdb::predecessor {
namespace {

// Several servers may share the folder, if they differ in appendfilename.
Result<bool> HoldsAppendOnlyFiles(FileSystem& fs, const service::Settings& settings,
                                  const std::string& path) {
  ASSIGN_OR_RETURN(std::vector<std::string> names, fs.List(path));
  std::erase_if(names, [](const std::string& name) { return name.ends_with(".manifest.new"); });
  if (std::ranges::count(names, ManifestName(settings)) > 0) {
    const Result<std::string> text = ReadManifest(fs, settings, path);
    return !text.ok() || text->empty() || !WithoutBlock(*text).empty();
  }
  const auto is_own = [&](const std::string& name) {
    return name.starts_with(settings.appendfilename + ".");
  };
  const auto is_manifest = [](const std::string& name) { return name.ends_with(".manifest"); };
  // Without a redis.conf, another manifest more likely shows that appendfilename was forgotten.
  if (settings.starts_like_redis && std::ranges::any_of(names, is_manifest))
    return std::ranges::any_of(names, is_own);
  return !names.empty();
}

Result<RedisFiles> ChooseSnapshot(FileSystem& fs, const service::Settings& settings,
                                  const RedisFolder& folder) {
  RedisFiles files;
  if (!folder.snapshot.empty()) files.paths = {folder.snapshot};
  for (const std::string& path : {folder.aof_folder, folder.single_aof}) {
    if (!path.empty()) files.skipped.push_back({path, "appendonly is no", "with --appendonly yes"});
  }
  if (files.paths.empty() && !files.skipped.empty() && !settings.starts_like_redis) {
    return service::InvalidArgument(
        fmt::format("appendonly is no, but {} holds the only data: load it with --appendonly yes, "
                    "or move it away to start empty",
                    folder.aof()));
  }
  if (files.paths.empty() || !settings.starts_like_redis ||
      settings.appendonly != service::kAppendOnlyYes)
    return files;
  ASSIGN_OR_RETURN(const bool is_requested, fs.Exists(LoadRequestPath(settings)));
  if (is_requested) return files;
  return service::InvalidArgument(fmt::format(
      "appendonly is yes, but there are no append-only files, so Redis would ignore {} and "
      "overwrite it; to load it, run `{}`; to start without it, run `{}`",
      folder.snapshot, LoadCommand(settings), MoveAwayCommand({folder.snapshot})));
}

}  // namespace

std::string FolderOfInstance(const service::Settings& settings) {
  return "beachd-data-" + settings.dbfilename;
}

std::string MarkerName(const service::Settings& settings) {
  return settings.dir.ends_with("/" + FolderOfInstance(settings))
             ? "beachd-loaded-" + settings.dbfilename + ".txt"
             : std::string(kMarkerName);
}

std::string LoadRequestName(const service::Settings& settings) {
  return "beachd-load-" + settings.dbfilename + ".now";
}

std::string LoadRequestPath(const service::Settings& settings) {
  return JoinPath(settings.snapshot_dir(), LoadRequestName(settings));
}

service::AppendOnly AppendOnlyOf(const service::Settings& settings) {
  const auto given = static_cast<service::AppendOnly>(std::uint64_t{settings.appendonly});
  return given == service::kAppendOnlyAuto && settings.starts_like_redis ? service::kAppendOnlyNo
                                                                         : given;
}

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
      ASSIGN_OR_RETURN(const bool has_data, HoldsAppendOnlyFiles(fs, settings, path));
      if (has_data) folder.aof_folder = path;
    } else if (name == MarkerName(settings)) {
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
    const Result<bool> found = fs.Exists(JoinPath(path, ManifestName(settings)));
    if (found.ok() && *found) folder.others.push_back(path);
  }
}

Result<std::string> ReadManifest(FileSystem& fs, const service::Settings& settings,
                                 const std::string& aof_folder) {
  constexpr std::uint64_t kManifestBytesMax = 1u << 20;
  const std::string path = JoinPath(aof_folder, ManifestName(settings));
  ASSIGN_OR_RETURN(const bool exists, fs.Exists(path));
  if (!exists) return std::string();
  return fs.ReadFile(path, kManifestBytesMax);
}

Result<bool> IsBlocked(FileSystem& fs, const service::Settings& settings,
                       const RedisFolder& folder) {
  if (folder.aof_folder.empty()) return false;
  ASSIGN_OR_RETURN(const std::string text, ReadManifest(fs, settings, folder.aof_folder));
  return text.starts_with(kBlockPrefix);
}

Result<std::vector<std::string>> PathsOfAof(FileSystem& fs, const service::Settings& settings,
                                            const RedisFolder& folder) {
  if (folder.aof_folder.empty()) return std::vector{folder.single_aof};
  const std::string manifest = JoinPath(folder.aof_folder, ManifestName(settings));
  ASSIGN_OR_RETURN(const bool has_manifest, fs.Exists(manifest));
  if (!has_manifest)
    return service::InvalidArgument(
        manifest + " is missing: put it back, or give appendfilename the value that Redis had");
  ASSIGN_OR_RETURN(const std::string text, ReadManifest(fs, settings, folder.aof_folder));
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

Result<RedisFiles> ChooseFiles(FileSystem& fs, const service::Settings& settings,
                               const RedisFolder& folder) {
  const bool has_snapshot = !folder.snapshot.empty();
  if (folder.aof().empty() || AppendOnlyOf(settings) == service::kAppendOnlyNo)
    return ChooseSnapshot(fs, settings, folder);
  if (has_snapshot && AppendOnlyOf(settings) == service::kAppendOnlyAuto) {
    return service::InvalidArgument(fmt::format(
        "both {} and {} exist, and one may be outdated: use the setting that Redis had, which is "
        "--appendonly yes for the first and --appendonly no for the second",
        folder.aof(), folder.snapshot));
  }
  Result<std::vector<std::string>> paths = PathsOfAof(fs, settings, folder);
  if (!paths.ok()) {
    // A copy that was made during a save may lack the base, but it has a whole snapshot.
    ASSIGN_OR_RETURN(const bool is_requested, fs.Exists(LoadRequestPath(settings)));
    ASSIGN_OR_RETURN(const bool is_blocked, IsBlocked(fs, settings, folder));
    if (has_snapshot && is_requested && is_blocked) return RedisFiles{.paths = {folder.snapshot}};
    return paths.error();
  }
  RedisFiles files{.is_append_only = true, .paths = *std::move(paths)};
  if (has_snapshot)
    files.skipped.push_back({folder.snapshot, "appendonly is yes", "with --appendonly no"});
  if (!folder.single_aof.empty() && files.paths.front() != folder.single_aof) {
    files.skipped.push_back({folder.single_aof, "the manifest does not list it",
                             "after moving " + folder.aof_folder + " away"});
  }
  return files;
}

std::string ShellWord(const std::string& path) {
  const auto is_plain = [](char c) {
    return std::isalnum(static_cast<unsigned char>(c)) != 0 ||
           std::string_view("/._-").find(c) != std::string_view::npos;
  };
  if (std::ranges::all_of(path, is_plain)) return path;
  std::string word = "'";
  for (const char c : path) word += c == '\'' ? std::string("'\\''") : std::string(1, c);
  return word + "'";
}

std::string LoadCommand(const service::Settings& settings) {
  return "touch " + ShellWord(LoadRequestPath(settings));
}

std::string MoveAwayCommand(const std::vector<std::string>& paths) {
  std::vector<std::string> commands;
  commands.reserve(paths.size());
  for (const std::string& path : paths)
    commands.push_back(fmt::format("mv {0} {0}.unused", ShellWord(path)));
  return fmt::format("{}", fmt::join(commands, " && "));
}

}  // namespace beachdb::predecessor
