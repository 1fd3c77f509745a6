#include "importer/staging.h"

#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <climits>
#include <cstddef>
#include <cstdlib>

#include "base/try.h"
#include "io/file_system.h"
#include "io/posix_error.h"

namespace beachdb::importer {
namespace {

// This file marks a staging directory as ours, and is locked while an import runs.
constexpr const char* kMarkerName = "beach_import.lock";

std::string ParentOf(const std::string& path) {
  const std::size_t slash = path.rfind('/');
  if (slash == std::string::npos) return ".";
  return slash == 0 ? "/" : path.substr(0, slash);
}

// Returns the absolute path without symbolic links. The last component need not exist.
Result<std::string> Resolve(std::string path) {
  while (path.size() > 1 && path.ends_with('/')) path.pop_back();
  std::array<char, PATH_MAX> resolved = {};
  if (::realpath(path.c_str(), resolved.data()) != nullptr) return std::string(resolved.data());
  if (errno != ENOENT) return PosixError("resolving " + path, errno);
  if (::realpath(ParentOf(path).c_str(), resolved.data()) == nullptr) {
    return Error(Code::kInvalidArgument,
                 "the directory " + ParentOf(path) + " does not exist: create it first");
  }
  return resolved.data() + ("/" + path.substr(path.rfind('/') + 1));
}

// Checks that a rename can put a directory at `target`.
Status CheckReplaceable(const std::string& target) {
  struct stat info {};
  if (::lstat(target.c_str(), &info) != 0) return OkStatus();
  const Error taken(Code::kInvalidArgument,
                    target + " exists and is not an empty directory: name a new directory");
  if (!S_ISDIR(info.st_mode)) return taken;
  ASSIGN_OR_RETURN(const auto names, ListSorted(target));
  if (!names.empty()) return taken;
  struct stat parent {};
  if (::stat(ParentOf(target).c_str(), &parent) == 0 && parent.st_dev != info.st_dev) {
    return Error(Code::kInvalidArgument,
                 target + " is a mount point: name a new directory inside it");
  }
  return OkStatus();
}

}  // namespace

Result<Staging> Staging::Create(const std::string& source, const std::string& target) {
  ASSIGN_OR_RETURN(const std::string from, Resolve(source));
  ASSIGN_OR_RETURN(const std::string to, Resolve(target));
  if (to.starts_with(from + "/")) {
    return Error(Code::kInvalidArgument,
                 target + " is inside the source, which must not change: name another directory");
  }
  RETURN_IF_ERROR(CheckReplaceable(to));

  const std::string directory = to + ".importing";
  if (::mkdir(directory.c_str(), S_IRWXU) != 0 && errno != EEXIST) {
    return PosixError("creating " + directory, errno);
  }
  ASSIGN_OR_RETURN(const auto names, ListSorted(directory));
  if ((!names.empty() && std::find(names.begin(), names.end(), kMarkerName) == names.end()) ||
      (from + "/").starts_with(directory + "/")) {
    return Error(Code::kInvalidArgument,
                 directory + " holds other files: rename it, or name another target");
  }
  const std::string marker = directory + "/" + kMarkerName;
  Descriptor lock(::open(marker.c_str(), O_RDWR | O_CREAT | O_CLOEXEC, S_IRUSR | S_IWUSR));
  if (lock.number() < 0) return PosixError("creating " + marker, errno);
  if (::flock(lock.number(), LOCK_EX | LOCK_NB) != 0) {
    if (errno != EAGAIN) return PosixError("locking " + marker, errno);
    return Error(Code::kBusy, "another import into " + target + " is running: wait for it");
  }
  Staging staging(to, directory, std::move(lock));
  for (const std::string& path : {staging.database(), staging.scratch()}) {
    if (::access(path.c_str(), F_OK) == 0) RETURN_IF_ERROR(RemoveTree(path));
    RETURN_IF_ERROR(PosixFileSystem().CreateDirectory(path));
  }
  return staging;
}

Status Staging::Publish() const {
  // An empty directory at the target may have been given restrictive permissions on purpose.
  struct stat info {};
  if (::stat(target_.c_str(), &info) == 0 && ::chmod(database().c_str(), info.st_mode) != 0) {
    return PosixError("copying the permissions of " + target_, errno);
  }
  RETURN_IF_ERROR(PosixFileSystem().Rename(database(), target_));
  return PosixFileSystem().SyncDirectory(ParentOf(target_));
}

}  // namespace beachdb::importer
