#include "tools/beach/scratch_directory.h"

#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <string_view>
#include <system_error>
#include <utility>
#include <vector>

#include "format/file_names.h"
#include "io/file_system.h"
#include "io/posix_error.h"
#include "tools/cli/exit_code.h"

namespace beachdb::tools {
namespace {

constexpr std::string_view kScratchTemplate = "beach-XXXXXX";

std::string ScratchLockIn(const std::string& path) {
  return JoinPath(path, path.substr(path.size() - kScratchTemplate.size()) + ".lock");
}

std::string ScratchDataIn(const std::string& path) { return JoinPath(path, "data"); }

}  // namespace

ScratchDirectory::~ScratchDirectory() { static_cast<void>(Remove()); }

Result<std::string> ScratchDirectory::Create(std::string parent) {
  const char* const variable = ::getenv("TMPDIR");
  if (parent.empty()) parent = variable != nullptr && *variable != '\0' ? variable : "/tmp";
  const Result<std::vector<std::string>> names = PosixFileSystem().List(parent);
  for (const std::string& name : names.ok() ? *names : std::vector<std::string>()) {
    if (name.size() != kScratchTemplate.size() || !name.starts_with("beach-")) continue;
    ScratchDirectory dead;
    if (!dead.Adopt(JoinPath(parent, name))) continue;
    if (const Status removed = dead.Remove(); !removed.ok())
      Say("beach", "warning: " + removed.error().message());
  }

  const auto failure = [&parent] {
    const int error = errno;
    return PosixError("creating a temporary directory in " + parent, error);
  };
  std::string path = JoinPath(parent, kScratchTemplate);
  if (::mkdtemp(path.data()) == nullptr) return failure();
  path_ = path;
  // The file gets its name only once it is locked, or another run could take this one for dead. On
  // a file system without locks it never does, and no other run removes the directory.
  const std::string unnamed = ScratchDataIn(path_);  // Remove deletes this path after a failure.
  lock_ = ::open(unnamed.c_str(), O_RDWR | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
  if (lock_ < 0) return failure();
  const int moved = ::flock(lock_, LOCK_EX) == 0
                        ? std::rename(unnamed.c_str(), ScratchLockIn(path_).c_str())
                        : ::unlink(unnamed.c_str());
  if (moved != 0 || ::mkdir(ScratchDataIn(path_).c_str(), 0700) != 0) return failure();
  return ScratchDataIn(path_);
}

bool ScratchDirectory::Adopt(const std::string& path) {
  struct stat about {};
  if (::lstat(path.c_str(), &about) != 0 || !S_ISDIR(about.st_mode) ||
      about.st_uid != ::geteuid() || (about.st_mode & (S_IWGRP | S_IWOTH)) != 0)
    return false;
  lock_ = ::open(ScratchLockIn(path).c_str(), O_RDWR | O_NOFOLLOW | O_CLOEXEC);
  if (lock_ < 0 || ::flock(lock_, LOCK_EX | LOCK_NB) != 0) return false;
  path_ = path;
  return true;
}

Status ScratchDirectory::Remove() {
  const std::string path = std::exchange(path_, "");
  std::error_code error;
  if (!path.empty()) std::filesystem::remove_all(ScratchDataIn(path), error);
  if (lock_ >= 0) ::close(std::exchange(lock_, -1));
  if (error) return PosixError("removing the temporary files in " + path, error.value());
  if (path.empty()) return OkStatus();
  // The lock file goes after the data, so that a later run can finish an interrupted removal.
  // Another run may be doing these two steps too, so their results mean nothing.
  ::unlink(ScratchLockIn(path).c_str());
  ::rmdir(path.c_str());
  return OkStatus();
}

}  // namespace beachdb::tools
