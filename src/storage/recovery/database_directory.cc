#include "recovery/database_directory.h"

#include <utility>

#include "base/failpoint.h"
#include "base/try.h"
#include "format/file_names.h"
#include "recovery/recovery.h"

namespace beachdb {
namespace {

std::string ParentOf(const std::string& path) {
  const std::size_t end = path.find_last_not_of('/');
  const std::size_t slash = end == std::string::npos ? end : path.rfind('/', end);
  if (slash == std::string::npos) return ".";
  return slash == 0 ? "/" : path.substr(0, slash);
}

struct Entered {
  std::shared_ptr<FileSystem> directory;  // nullptr if the directory does not exist
  bool database = false;                  // true if the directory holds a database
};

Result<Entered> TryToEnter(FileSystem& fs, const std::string& directory) {
  auto entered = fs.Enter(directory);
  if (!entered.ok()) {
    ASSIGN_OR_RETURN(const NameKind kind, fs.KindOf(directory));
    if (kind == NameKind::kNothing) return Entered{};
    return entered.error();
  }
  ASSIGN_OR_RETURN(const bool database, (*entered)->Exists(JoinPath(directory, kCurrentName)));
  return Entered{std::move(*entered), database};
}

}  // namespace

Result<std::vector<std::string>> MakeDirectory(FileSystem& fs, const Logger& logger,
                                               const std::string& directory,
                                               const std::string& durable) {
  struct Parent {
    std::string path;
    // True if MakeDirectory creates a subdirectory in `path`. In that case, a failure to sync
    // `path` is an error.
    bool names_new;
  };
  std::vector<std::string> made;
  ASSIGN_OR_RETURN(const bool there, fs.Exists(directory));
  if (!there) made.push_back(directory);
  std::vector<Parent> parents;
  bool missing = true;
  for (std::string path = directory; path != ParentOf(path); path = ParentOf(path)) {
    parents.push_back({ParentOf(path), missing});
    ASSIGN_OR_RETURN(const bool exists, fs.Exists(parents.back().path));
    missing = missing && !exists;
    if (missing) made.push_back(parents.back().path);
    if (exists && (durable + "/").starts_with(parents.back().path + "/")) break;
  }
  // FAILPOINT: create_directory
  RETURN_IF_ERROR(Step("create_directory", [&] { return fs.CreateDirectory(directory); }));
  for (const Parent& parent : parents) {
    // FAILPOINT: create_parent_sync
    const Status synced =
        SyncStep("create_parent_sync", [&] { return fs.SyncDirectory(parent.path); });
    if (synced.ok()) continue;
    if (parent.names_new) return synced.error();
    // Only log the failed sync, because this call created nothing in that ancestor directory, and
    // the directory may belong to another user. Such a directory is synced only as a precaution. An
    // earlier attempt may have created a subdirectory there and failed before syncing.
    logger.Info("not synced: " + synced.ToString());
  }
  return made;
}

void RemoveMadeDirectories(FileSystem& fs, const std::vector<std::string>& made) {
  for (const std::string& directory : made) {
    // Stop at the first directory that cannot be removed. The remaining directories are its
    // parents, so they are not empty.
    if (!fs.RemoveDirectory(directory).ok()) return;
  }
}

Result<std::shared_ptr<FileSystem>> EnterToWrite(FileSystem& fs, const Logger& logger,
                                                 const std::string& directory,
                                                 const Options& options) {
  ASSIGN_OR_RETURN(Entered found, TryToEnter(fs, directory));
  if (found.database && options.error_if_exists) {
    return Error(Code::kInvalidArgument, "there already is a database, and error_if_exists is set");
  }
  if (found.database) return std::move(found.directory);
  if (!options.create_if_missing) {
    if (found.directory != nullptr) {
      RETURN_IF_ERROR(CheckCurrentNotLost(*found.directory, directory));
    }
    return Error(Code::kInvalidArgument,
                 "there is no database (no CURRENT); set create_if_missing to make one");
  }
  RETURN_IF_ERROR(MakeDirectory(fs, logger, directory));
  if (found.directory != nullptr) return std::move(found.directory);
  return fs.Enter(directory);
}

Result<std::shared_ptr<FileSystem>> EnterToRead(FileSystem& fs, const std::string& directory) {
  ASSIGN_OR_RETURN(Entered found, TryToEnter(fs, directory));
  if (found.database) return std::move(found.directory);
  if (found.directory != nullptr) {
    RETURN_IF_ERROR(CheckCurrentNotLost(*found.directory, directory));
  }
  return Error(Code::kInvalidArgument,
               "there is no database (no CURRENT); check the path, or open it for writing once to "
               "create it");
}

}  // namespace beachdb
