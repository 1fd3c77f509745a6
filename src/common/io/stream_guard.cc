#include "io/stream_guard.h"

#include <fcntl.h>
#include <unistd.h>

#include <cerrno>

namespace beachdb {
namespace {

// Returns whether the standard stream `stream` (0, 1 or 2) is open. An O_PATH descriptor with that
// number does not count as open. Such a descriptor is only a placeholder that another StreamGuard
// has opened and will close shortly.
bool IsOpen(int stream) {
  const int flags = ::fcntl(stream, F_GETFL);
  return flags >= 0 && (flags & O_PATH) == 0;
}

}  // namespace

StreamGuard::StreamGuard() {
  if (IsOpen(STDIN_FILENO) && IsOpen(STDOUT_FILENO) && IsOpen(STDERR_FILENO)) return;
  static auto* mu = new std::mutex;  // never destroyed, because files may be opened during exit
  alone_ = std::unique_lock(*mu);
  for (;;) {
    const int fd = ::open("/", O_PATH | O_CLOEXEC);
    if (fd >= 0 && fd < static_cast<int>(kStreams)) {
      held_[count_++] = fd;
      continue;
    }
    if (fd >= 0) ::close(fd);
    return;
  }
}

StreamGuard::~StreamGuard() {
  // Preserve errno, because the caller may still need the error of the open(2) call that it has
  // just made.
  const int error = errno;
  while (count_ > 0) ::close(held_[--count_]);
  errno = error;
}

int AboveStreams(int fd) {
  if (fd < STDIN_FILENO || fd > STDERR_FILENO) return fd;
  const int above = ::fcntl(fd, F_DUPFD_CLOEXEC, STDERR_FILENO + 1);
  const int error = errno;
  ::close(fd);
  errno = error;
  return above;
}

}  // namespace beachdb
