#include "daemon/startup/data_directory.h"

#include <fcntl.h>
#include <sys/stat.h>

#include <algorithm>
#include <array>
#include <filesystem>
#include <set>
#include <string_view>
#include <system_error>
#include <vector>

#include <fmt/format.h>

#include "base/try.h"
#include "daemon/startup/running_redis.h"
#include "format/file_names.h"
#include "format/member_files.h"
#include "io/file_system.h"
#include "io/labelled_file.h"
#include "predecessor/folder_owner.h"
#include "predecessor/marker.h"
#include "predecessor/redis_files.h"
#include "service/errors.h"

namespace beachdb::server {
namespace {

// The images of release 0.5.0 kept the database in this folder of their volume.
constexpr std::string_view kFormerFolder = "db";

// Returns whether the folder holds a database or its remains. Opening the database reports a folder
// that cannot be read.
bool ShowsDatabase(const std::filesystem::path& folder) {
  // LevelDB and RocksDB have files of the same names, and may well be in a folder of this name.
  const bool needs_label = folder.filename() == kFormerFolder;
  const auto is_there = [&](std::string_view name) {
    std::error_code unreadable;
    if (!std::filesystem::is_regular_file(folder / name, unreadable)) return false;
    if (!needs_label) return name != kEventsName;
    const auto labelled = ReadLabelledFile(PosixFileSystem(), folder / name, "beachdb-");
    return name == kRestoringName || !labelled.ok() || labelled->has_value();
  };
  return std::ranges::any_of(
      std::array{kCurrentName, kIdentityName, kNodeName, kRestoringName, kEventsName}, is_there);
}

bool IsMountPoint(const std::filesystem::path& folder) {
  struct ::statx status {};
  return ::statx(AT_FDCWD, folder.c_str(), 0, 0, &status) == 0 &&
         (status.stx_attributes & STATX_ATTR_MOUNT_ROOT) != 0;
}

bool HasOtherOwner(const std::filesystem::path& folder, const service::Settings& settings) {
  return predecessor::HasOtherOwner(PosixFileSystem(), folder, settings);
}

// Returns whether the server should leave the usual folder to another one, which may start at the
// same time.
bool ExpectsOtherServer(const std::filesystem::path& outer, const service::Settings& settings) {
  if (settings.dbfilename == service::Settings().dbfilename) return false;
  const auto files = predecessor::InspectFolder(PosixFileSystem(), settings, outer);
  return files.ok() && !files->others.empty();
}

// Returns the database's folder in Redis's directory `outer`. `usual` are the places in which a
// server with any dbfilename may have its database, and `fresh` is the place for a new one.
std::filesystem::path FolderIn(const std::filesystem::path& outer,
                               const std::vector<std::filesystem::path>& usual,
                               const std::filesystem::path& fresh,
                               const service::Settings& settings) {
  std::filesystem::path own = outer / predecessor::FolderOfInstance(settings);
  if (ShowsDatabase(own)) return own;
  // Release 0.5.0 recorded no owner, but its marker names the snapshot that it has loaded.
  const auto marker =
      PosixFileSystem().ReadFile(outer / predecessor::kMarkerName, predecessor::kMarkerBytesMax);
  const bool has_loaded_other = marker.ok() && predecessor::NamesOtherSnapshot(*marker, settings);
  bool is_shared = false;
  for (const std::filesystem::path& place : usual) {
    if (!ShowsDatabase(place) && !HasOtherOwner(place, settings)) continue;
    std::error_code unreadable;
    const bool has_owner = std::filesystem::exists(place / predecessor::kOwnerName, unreadable);
    if (!(has_owner ? HasOtherOwner(place, settings) : has_loaded_other)) return place;
    is_shared = true;
  }
  if (is_shared || has_loaded_other) return own;
  // The marker must still refuse a start without the database, and a mount must still hold it.
  const bool is_expected = marker.ok() || fresh.filename() == kFormerFolder;
  return is_expected || !ExpectsOtherServer(outer, settings) ? fresh : own;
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
    for (const std::string& name :
         {std::string("."), service::Settings().dir, std::string(kFormerFolder), name_in_image}) {
      ASSIGN_OR_RETURN(const std::string other, ResolvedPath(JoinPath(folder, name)));
      if (!seen.insert(other).second || !ShowsDatabase(other)) continue;
      if (!is_named && HasOtherOwner(other, settings)) continue;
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
  const std::string usual = service::Settings().dir;
  path in_image;
  if (!image_dir.empty()) {
    ASSIGN_OR_RETURN(in_image, ResolvedPath(image_dir));
  }
  const path volume = in_image.parent_path();
  const path former = volume / kFormerFolder;
  if (source == DirSource::kDirective) {
    ASSIGN_OR_RETURN(const path folder, ResolvedPath(settings.dir));
    if (std::error_code failure; !std::filesystem::is_directory(folder, failure))
      return service::InvalidArgument("dir: " + folder.string() +
                                      " is not an accessible directory: create or mount it");
    if (settings.redis_dir.empty()) settings.redis_dir = folder;
    // An earlier start may have used the option dir, or may have run outside an image.
    const std::vector<path> places =
        image_dir.empty() ? std::vector{folder / usual, folder}
                          : std::vector{folder / kFormerFolder, folder, folder / usual};
    const bool has_own_volume = folder == volume && IsMountPoint(former);
    settings.dir = FolderIn(folder, places, has_own_volume ? former : folder / usual, settings);
    return OkStatus();
  }
  if (image_dir.empty()) return OkStatus();
  if (source == DirSource::kDefault)
    settings.dir =
        FolderIn(volume, {former, in_image}, IsMountPoint(former) ? former : in_image, settings);
  ASSIGN_OR_RETURN(const path chosen, ResolvedPath(settings.dir));
  if (source == DirSource::kDefault || chosen == in_image || chosen == former) {
    if (settings.redis_dir.empty()) settings.redis_dir = volume;
    return OkStatus();
  }
  // The image of release 0.4.0 overrode the file, so the current data is in the image's directory.
  if (source == DirSource::kTomlFile && ShowsDatabase(former)) {
    return service::InvalidArgument(fmt::format(
        "the configuration file sets dir to {0}, but the image's directory {1} holds a database: "
        "remove dir from the file to keep serving it, or confirm the change with BEACHD_DIR={0}",
        settings.dir, former.string()));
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
  RETURN_IF_ERROR(CheckForOtherDatabases(settings, source, folders, in_image.filename().string()));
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
      settings.warnings.push_back(skipped.Describe());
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
  if (!MayLoadRedisFiles(settings) && !settings.starts_like_redis) return OkStatus();
  const std::string sign = FindRunningRedis(settings);
  if (sign.empty()) return OkStatus();
  return service::InvalidArgument(
      sign +
      ", whose later writes a load would miss, and whose files a save would replace: stop it "
      "first, "
      "or give this server its own dir and pid file, and copy the data with `beach follow`");
}

}  // namespace beachdb::server
