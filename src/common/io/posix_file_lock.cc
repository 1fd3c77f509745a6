#include "io/posix_file_lock.h"

#include <errno.h>
#include <fcntl.h>
#include <time.h>
#include <unistd.h>

#include <algorithm>
#include <string_view>

#include "base/strings.h"
#include "base/utc_time.h"
#include "io/posix_error.h"
#include "io/private_descriptors.h"

namespace beachdb {

namespace {

constexpr std::size_t kHolderMax = 512;  // maximum number of bytes read from the lock file

std::string HostName() {
  char name[256] = {};
  if (::gethostname(name, sizeof name - 1) != 0) return "unknown host";
  return name;
}

// Returns a line that describes this process, such as "pid 4711 (beach) on tidepool since
// 2026-01-02T03:04:05Z".
std::string WhoWeAre() {
  return "pid " + std::to_string(::getpid()) + " (" + ::program_invocation_short_name + ") on " +
         HostName() + " since " +
         FormatUtc("%FT%TZ", static_cast<std::uint64_t>(::time(nullptr)) * 1000) + "\n";
}

// Returns the first line of the lock file for use in an error message. The line is escaped and
// truncated, because the file may contain anything.
std::string HolderOf(int fd) {
  char text[kHolderMax];
  const ssize_t n = ::pread(fd, text, sizeof text, 0);
  if (n <= 0) return "another process";
  const std::string_view line(text, static_cast<std::size_t>(n));
  return EscapeBytes(line.substr(0, line.find('\n')), 200);
}

// Returns true if it is safe to overwrite the lock file with a description of this process.
// Overwriting is safe if the file is empty, holds only zeros, or starts with "pid " as our lock
// files do. Any other file may belong to another program, so we lock that file but leave its
// contents unchanged.
bool TakesNames(int fd) {
  constexpr std::string_view kBegin = "pid ";
  char front[kBegin.size()] = {};
  const ssize_t n = ::pread(fd, front, sizeof front, 0);
  const std::string_view found(front, static_cast<std::size_t>(std::max<ssize_t>(n, 0)));
  return found == kBegin.substr(0, found.size()) ||
         found.find_first_not_of('\0') == std::string_view::npos;
}

}  // namespace

Result<std::unique_ptr<FileLock>> PosixFileLock::Acquire(const PosixPath& path) {
  const int fd = OpenDescriptor(path, O_RDWR | O_CREAT);
  if (fd < 0) return PosixError("open " + path.whole, errno);
  struct flock whole {};
  whole.l_type = F_WRLCK;
  whole.l_whence = SEEK_SET;
  if (::fcntl(fd, F_OFD_SETLK, &whole) != 0) {
    const int error_number = errno;
    const std::string holder = HolderOf(fd);
    ::close(fd);
    if (error_number != EAGAIN && error_number != EACCES) {
      return PosixError("lock " + path.whole, error_number);
    }
    return Error(Code::kBusy, path.whole + ": the database is in use by " + holder +
                                  ": close it there first, or open it read-only");
  }
  std::unique_ptr<FileLock> lock(new PosixFileLock(fd));
  if (!TakesNames(fd)) return lock;
  // Write a description of this process into the lock file, and ignore errors. The lock works
  // without the description, and a database must open even on a full disk.
  const std::string contents = WhoWeAre();
  [[maybe_unused]] const int emptied = ::ftruncate(fd, 0);
  [[maybe_unused]] const ssize_t written = ::pwrite(fd, contents.data(), contents.size(), 0);
  return lock;
}

PosixFileLock::PosixFileLock(int fd) : fd_(fd) { KeepPrivate(fd); }

PosixFileLock::~PosixFileLock() {
  if (!home_.IsHere()) return;
  // Empty the lock file, so that it no longer names this process as the owner of the lock. The lock
  // is released even if the truncation fails.
  [[maybe_unused]] const int ignored = TakesNames(fd_) ? ::ftruncate(fd_, 0) : 0;
  UnlockAndClose(fd_);
}

void UnlockAndClose(int fd) {
  struct flock whole {};
  whole.l_type = F_UNLCK;
  whole.l_whence = SEEK_SET;
  [[maybe_unused]] const int ignored = ::fcntl(fd, F_OFD_SETLK, &whole);
  ClosePrivate(fd);
}

}  // namespace beachdb
