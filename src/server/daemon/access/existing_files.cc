#include "daemon/access/existing_files.h"

#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <filesystem>
#include <string>
#include <system_error>
#include <vector>

#include "base/try.h"
#include "format/file_names.h"
#include "format/member_files.h"
#include "io/file_system.h"
#include "io/posix_error.h"
#include "predecessor/earlier_database.h"
#include "predecessor/load_steps.h"

namespace beachdb::server {
namespace {

// Returns whether it has changed anything. It leaves a device, such as /dev/stdout, as it is.
Result<bool> HideFromOthers(const std::string& path) {
  struct stat about {};
  if (::stat(path.c_str(), &about) != 0) return PosixError("stat " + path, errno);
  const bool holds_data = S_ISREG(about.st_mode) || S_ISDIR(about.st_mode);
  if (!holds_data || (about.st_mode & S_IRWXO) == 0) return false;
  if (::chmod(path.c_str(), about.st_mode & ALLPERMS & ~S_IRWXO) == 0) return true;
  return PosixError("chmod " + path, errno);
}

bool IsOwnFolder(const service::Settings& settings, const predecessor::DataDirectory& folder) {
  // Other accounts may need to reach these two.
  for (const std::filesystem::path shared : {settings.unix_socket, settings.pid_file}) {
    std::error_code absent;
    const std::filesystem::path parent = std::filesystem::absolute(shared, absent).parent_path();
    if (std::filesystem::equivalent(parent, settings.dir, absent)) return false;
  }
  struct stat about {};
  return ::stat(settings.dir.c_str(), &about) == 0 && about.st_uid == ::geteuid() &&
         (about.st_mode & S_ISVTX) == 0 && settings.dir != settings.redis_dir &&
         !folder.has(settings.dbfilename) && !folder.has(settings.appenddirname) &&
         !folder.has(settings.appendfilename);
}

bool HoldsUserData(const std::string& name) {
  return predecessor::IsPartOfDatabase(name) || name == predecessor::kEarlierDatabaseName ||
         name == "raft" || name == kShardsFolder || name == kRestoredFolder;
}

Result<bool> HideDatabase(const service::Settings& settings) {
  ASSIGN_OR_RETURN(const auto folder,
                   predecessor::DataDirectory::Read(PosixFileSystem(), settings.dir));
  if (std::ranges::none_of(folder.names, HoldsUserData)) return false;
  if (IsOwnFolder(settings, folder)) return HideFromOthers(settings.dir);
  bool has_changed = false;
  for (const std::string& name : folder.names) {
    if (!HoldsUserData(name)) continue;
    ASSIGN_OR_RETURN(const bool changed, HideFromOthers(JoinPath(settings.dir, name)));
    has_changed = has_changed || changed;
  }
  return has_changed;
}

}  // namespace

void HideExistingFilesFromOthers(const service::Settings& settings, const Logger& logger) {
  const auto report = [&](const std::string& what, const Result<bool>& changed) {
    if (!changed.ok()) {
      logger.Warning("other accounts may be able to read " + what + ": " +
                     changed.error().message());
    } else if (*changed) {
      logger.Info("other accounts can no longer read " + what);
    }
  };
  if (!settings.log_file.empty()) report(settings.log_file, HideFromOthers(settings.log_file));
  report("the database in " + settings.dir, HideDatabase(settings));
}

}  // namespace beachdb::server
