#include "io/posix_path.h"

#include <sys/stat.h>

#include <cerrno>

#include "io/descriptors.h"

namespace beachdb {
namespace {

constexpr ::mode_t kMode = 0644;

int OpenOnce(const PosixPath& path, int flags) {
  return WithDescriptor([&] {
    int fd = -1;
    do {
      fd = ::openat(path.directory, path.path, flags, kMode);
    } while (fd < 0 && errno == EINTR);
    return fd;
  });
}

}  // namespace

PosixPath::PosixPath(int entered, std::string_view prefix, const std::string& name)
    : PosixPath(name) {
  if (!name.starts_with(prefix)) return;
  const bool below = prefix.empty() ? !name.starts_with('/')
                                    : prefix.back() == '/' || name.size() == prefix.size() ||
                                          name[prefix.size()] == '/';
  if (!below) return;
  const std::size_t rest = name.find_first_not_of('/', prefix.size());
  directory = entered;
  path = rest == std::string::npos ? "." : name.c_str() + rest;
}

int OpenDescriptor(const PosixPath& path, int flags) {
  const int fd = OpenOnce(path, flags | O_CLOEXEC | O_NONBLOCK);
  if (fd >= 0 || errno != EWOULDBLOCK) return fd;
  // EWOULDBLOCK means that another process, such as a file server, holds a lease on the file (see
  // fcntl(2)). The kernel has now asked that process to release the lease. If the path is a regular
  // file, repeat the open without O_NONBLOCK, so that the call waits until the lease is released.
  struct stat info {};
  if (::fstatat(path.directory, path.path, &info, 0) != 0 || !S_ISREG(info.st_mode)) {
    errno = EWOULDBLOCK;
    return -1;
  }
  return OpenOnce(path, flags | O_CLOEXEC);
}

}  // namespace beachdb
