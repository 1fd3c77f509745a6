#include "io/second_lock.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <cstdint>
#include <string>
#include <string_view>

#include "base/hash.h"
#include "io/posix_file_lock.h"
#include "io/private_descriptors.h"

namespace beachdb {
namespace {

constexpr int kPidBits = 24;  // Linux process IDs have at most 22 bits
constexpr int kDirectoryBits = 38;

class SecondLock final : public FileLock {
 public:
  explicit SecondLock(int fd) : fd_(fd) { KeepPrivate(fd); }
  ~SecondLock() override {
    if (home_.IsHere()) UnlockAndClose(fd_);
  }
  SecondLock(const SecondLock&) = delete;
  SecondLock& operator=(const SecondLock&) = delete;

 private:
  const HomeProcess home_;
  const int fd_;
};

std::string ParentOf(std::string_view path) {
  const std::size_t slash = path.rfind('/');
  return slash == std::string_view::npos ? "." : std::string(path.substr(0, slash + 1));
}

struct flock RangeOf(const struct stat& directory) {
  const std::string_view inode(reinterpret_cast<const char*>(&directory.st_ino),
                               sizeof directory.st_ino);
  struct flock range {};
  range.l_type = F_WRLCK;
  range.l_whence = SEEK_SET;
  range.l_start = static_cast<off_t>(Hash64(inode) >> (64 - kDirectoryBits) << kPidBits);
  range.l_len = ::getpid() + 1;
  return range;
}

}  // namespace

Result<std::unique_ptr<FileLock>> LockDirectoryBeside(const PosixPath& path) {
  struct stat directory {};
  if (::fstatat(path.directory, ParentOf(path.path).c_str(), &directory, 0) != 0) {
    return std::unique_ptr<FileLock>();
  }
  const int fd = OpenDescriptor(path, O_RDWR);
  // If the file cannot be opened for writing, skip this second lock. The LOCK file alone then
  // protects the directory.
  if (fd < 0) return std::unique_ptr<FileLock>();
  struct flock range = RangeOf(directory);
  if (::fcntl(fd, F_OFD_SETLK, &range) == 0) {
    return std::unique_ptr<FileLock>(std::make_unique<SecondLock>(fd));
  }
  const bool held = errno == EAGAIN || errno == EACCES;
  const bool told = held && ::fcntl(fd, F_OFD_GETLK, &range) == 0 && range.l_type != F_UNLCK;
  ::close(fd);
  if (!held) return std::unique_ptr<FileLock>();  // the file system does not support this lock
  const std::string holder =
      told ? "pid " + std::to_string(range.l_len - 1) : std::string("another process");
  return Error(
      Code::kBusy,
      ParentOf(path.whole) + ": the database is in use by " + holder +
          ", although its file LOCK was removed: close it there first, or open it read-only");
}

}  // namespace beachdb
