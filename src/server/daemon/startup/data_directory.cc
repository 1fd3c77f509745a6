#include "daemon/startup/data_directory.h"

#include <algorithm>
#include <array>
#include <cstdint>
#include <filesystem>
#include <fstream>
#include <set>
#include <string_view>
#include <system_error>

#include <fmt/format.h>

#include "base/try.h"
#include "format/file_names.h"
#include "format/member_files.h"
#include "io/file_system.h"
#include "predecessor/redis_files.h"
#include "service/errors.h"

namespace beachdb::server {
namespace {

// Returns whether the folder holds a database or its remains. Opening the database reports a folder
// that cannot be read.
bool ShowsDatabase(const std::filesystem::path& folder) {
  return std::ranges::any_of(std::array{kCurrentName, kIdentityName, kNodeName, kRestoringName},
                             [&](std::string_view name) {
                               std::error_code unreadable;
                               return std::filesystem::is_regular_file(folder / name, unreadable);
                             });
}

bool MayLoadRedisFiles(const service::Settings& settings) {
  return settings.cluster == service::kClusterOff && !ShowsDatabase(settings.dir);
}

// Finds each database that another way to name one of the folders would have chosen. A new database
// would hide it, unless the option dir has deliberately named a place elsewhere.
Status CheckForOtherDatabases(service::Settings& settings, DirSource source,
                              const std::set<std::string>& folders,
                              const std::string& name_in_image) {
  const bool is_named = source == DirSource::kOption || source == DirSource::kTomlFile;
  ASSIGN_OR_RETURN(const std::string chosen, ResolvedPath(settings.dir));
  std::set<std::string> seen = {chosen};
  for (const std::string& folder : folders) {
    for (const std::string& name : {std::string("."), service::Settings().dir, name_in_image}) {
      ASSIGN_OR_RETURN(const std::string other, ResolvedPath(JoinPath(folder, name)));
      if (!seen.insert(other).second || !ShowsDatabase(other)) continue;
      if (!ShowsDatabase(chosen) && (!is_named || folder == chosen)) {
        return service::InvalidArgument(fmt::format(
            "{0} has no database, but {1} has one: to serve it, set the option dir to {1}, as with "
            "BEACHD_DIR={1}; to start empty, move it away, or set that option to a new folder",
            settings.dir, other));
      }
      settings.warnings.push_back(
          fmt::format("the server keeps its database in {0}, but {1} has one too: to serve that "
                      "one, pass --dir {1}",
                      settings.dir, other));
    }
  }
  return OkStatus();
}

// Warns of Redis's files in those of the folders that the load does not search.
Status WarnOfOtherRedisFiles(service::Settings& settings, std::set<std::string> folders) {
  for (const std::string& searched : {settings.dir, settings.redis_dir}) {
    if (searched.empty()) continue;
    ASSIGN_OR_RETURN(const std::string resolved, ResolvedPath(searched));
    folders.erase(resolved);
  }
  for (const std::string& path : folders) {
    const auto folder = predecessor::InspectFolder(PosixFileSystem(), settings, path);
    if (!folder.ok()) continue;  // The server does not need this folder, so it may be unreadable.
    if (folder->marker.empty() && !folder->data().empty()) {
      settings.warnings.push_back(
          fmt::format("{} holds Redis data, which the server does not load; to load it, start with "
                      "--redis-dir {} and a new folder as --dir",
                      folder->data(), path));
    } else if (!folder->marker.empty() && !ShowsDatabase(settings.dir)) {
      settings.warnings.push_back(
          fmt::format("{} has no database yet, but {} names one that has the data of Redis",
                      settings.dir, folder->marker));
    }
  }
  return OkStatus();
}

}  // namespace

Result<std::string> ResolvedPath(const std::string& path) {
  std::error_code failure;
  const std::filesystem::path absolute = std::filesystem::absolute(path, failure);
  if (failure) return service::InvalidArgument("cannot resolve " + path + ": " + failure.message());
  const std::filesystem::path resolved = std::filesystem::weakly_canonical(absolute, failure);
  return ((failure ? absolute.lexically_normal() : resolved) / "").parent_path().string();
}

Status PlaceDatabase(service::Settings& settings, DirSource source, const std::string& image_dir) {
  using std::filesystem::path;
  const path usual =
      (path(image_dir.empty() ? service::Settings().dir : image_dir) / "").parent_path();
  if (source == DirSource::kDirective) {
    ASSIGN_OR_RETURN(const std::string folder, ResolvedPath(settings.dir));
    if (std::error_code failure; !std::filesystem::is_directory(folder, failure))
      return service::InvalidArgument("dir: " + folder +
                                      " is not an accessible directory: create or mount it");
    if (settings.redis_dir.empty()) settings.redis_dir = folder;
    const path inner = folder / usual.filename();
    // An earlier start may have used the option dir, or may have run outside an image.
    const std::array<path, 3> places = {inner, folder, path(folder) / service::Settings().dir};
    const auto* const used = std::ranges::find_if(places, ShowsDatabase);
    settings.dir = used != places.end() ? *used : inner;
  }
  if (image_dir.empty()) return OkStatus();
  ASSIGN_OR_RETURN(const std::string chosen, ResolvedPath(settings.dir));
  ASSIGN_OR_RETURN(const std::string in_image, ResolvedPath(image_dir));
  if (chosen == in_image) {
    if (settings.redis_dir.empty()) settings.redis_dir = path(in_image).parent_path();
    return OkStatus();
  }
  // The image of release 0.4.0 overrode the file, so the current data is in the image's directory.
  if (source == DirSource::kTomlFile && ShowsDatabase(in_image)) {
    return service::InvalidArgument(fmt::format(
        "the configuration file sets dir to {0}, but the image's directory {1} holds a database: "
        "remove dir from the file to keep serving it, or confirm the change with BEACHD_DIR={0}",
        settings.dir, in_image));
  }
  return OkStatus();
}

Status CheckForUnusedData(service::Settings& settings, DirSource source,
                          const std::string& directive_dir, const std::string& image_dir) {
  const std::filesystem::path in_image = (std::filesystem::path(image_dir) / "").parent_path();
  ASSIGN_OR_RETURN(const std::string chosen, ResolvedPath(settings.dir));
  std::set<std::string> folders = {chosen};
  for (const std::string& folder : {directive_dir, in_image.parent_path().string()}) {
    if (folder.empty()) continue;
    ASSIGN_OR_RETURN(const std::string resolved, ResolvedPath(folder));
    folders.insert(resolved);
  }
  RETURN_IF_ERROR(CheckForOtherDatabases(settings, source, folders,
                                         image_dir.empty() ? "db" : in_image.filename().string()));
  // A volume of Redis often gets the database as a subdirectory.
  folders.insert(std::filesystem::path(chosen).parent_path());
  return WarnOfOtherRedisFiles(settings, folders);
}

Status CheckChoiceOfRedisFiles(service::Settings& settings) {
  if (!MayLoadRedisFiles(settings)) return OkStatus();
  const auto check = [&]() -> Status {
    ASSIGN_OR_RETURN(const auto folder, predecessor::FindRedisFolder(PosixFileSystem(), settings));
    if (folder.data().empty() || !folder.marker.empty()) return OkStatus();
    ASSIGN_OR_RETURN(const auto files,
                     predecessor::ChooseFiles(PosixFileSystem(), settings, folder));
    for (const predecessor::SkippedData& skipped : files.skipped) {
      settings.warnings.push_back(fmt::format("{}; if it has the newer data, start {}",
                                              skipped.Describe(), skipped.remedy));
    }
    return OkStatus();
  };
  Status checked = check();
  if (checked.ok() || checked.error().code() == Code::kInvalidArgument) return checked;
  // The server may run as another user, who can read the directory.
  settings.warnings.push_back("cannot examine the files of Redis: " + checked.error().message());
  return OkStatus();
}

Status CheckRedisHasStopped(const service::Settings& settings) {
  std::error_code unknown;  // A process that cannot be examined does not prevent the start.
  if (!MayLoadRedisFiles(settings) || !std::filesystem::is_regular_file(settings.pid_file, unknown))
    return OkStatus();
  std::uint64_t pid = 0;
  std::ifstream(settings.pid_file) >> pid;
  const std::filesystem::path process = fmt::format("/proc/{}", pid);
  std::string name;
  std::ifstream(process / "comm") >> name;
  if (name != "redis-server" && name != "valkey-server") return OkStatus();
  const auto is_same = [&](const char* link, const std::string& path) {
    return std::filesystem::equivalent(process / link, path, unknown);
  };
  // Process IDs repeat in a container, where this program has Redis's name too.
  if (is_same("exe", "/proc/self/exe")) return OkStatus();
  if (!is_same("cwd", settings.redis_dir) && !is_same("cwd", settings.dir)) return OkStatus();
  return service::InvalidArgument(fmt::format(
      "{} names the running {} {}, whose later writes a load would miss: stop it first, or give "
      "this server its own dir and pid file, and copy the data with `beach follow`",
      settings.pid_file, name, pid));
}

}  // namespace beachdb::server
