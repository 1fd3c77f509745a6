#include "tools/cli/descriptor.h"

#include <poll.h>
#include <unistd.h>

#include <cerrno>

namespace beachdb::tools {
namespace {

// Returns whether the read or write that just failed should be retried. If the error was EAGAIN,
// the function waits until `fd` is ready before returning.
bool TryAgain(int fd, short events) {
  if (errno == EINTR) return true;
  if (errno != EAGAIN) return false;
  pollfd ready{.fd = fd, .events = events, .revents = 0};
  return ::poll(&ready, 1, -1) >= 0 || errno == EINTR;
}

}  // namespace

ssize_t ReadSome(int fd, std::span<char> out) {
  for (;;) {
    const ssize_t got = ::read(fd, out.data(), out.size());
    if (got >= 0 || !TryAgain(fd, POLLIN)) return got;
  }
}

bool WriteAll(int fd, std::string_view bytes) {
  while (!bytes.empty()) {
    const ssize_t written = ::write(fd, bytes.data(), bytes.size());
    if (written >= 0) {
      bytes.remove_prefix(static_cast<std::size_t>(written));
    } else if (!TryAgain(fd, POLLOUT)) {
      return false;
    }
  }
  return true;
}

}  // namespace beachdb::tools
