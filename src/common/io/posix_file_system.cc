#include <dirent.h>
#include <fcntl.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdint>
#include <limits>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <typeinfo>
#include <utility>

#include "base/exit_safe.h"
#include "base/hash.h"
#include "base/try.h"
#include "io/file_system.h"
#include "io/posix_error.h"
#include "io/posix_file.h"
#include "io/posix_file_lock.h"
#include "io/posix_path.h"
#include "io/private_descriptors.h"

namespace beachdb {
namespace {

// These widths divide the byte range of a second lock (see LockDirectoryBeside).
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

// Implements FileSystem::LockBeside, a second lock on a database directory, which still protects it
// if the LOCK file is deleted.
//
// Users who see that a database is in use sometimes delete LOCK. The next process would then create
// a new LOCK file and lock it successfully. To prevent that, the process that opens a database also
// locks one of the database's essential files.
//
// A checkpoint may share that file through a hard link, and it must be possible to open the
// checkpoint and the database at the same time. Each directory therefore locks a different byte
// range of the file, derived from the directory's inode number. The range is far beyond the end of
// the file, and the file is not modified. The kernel does not report which process holds this type
// of lock, so the process ID is encoded in the length of the range. See
// docs/internals/formats/lock.md.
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

std::string_view KindName(::mode_t mode) {
  return S_ISREG(mode) ? "file" : S_ISLNK(mode) ? "symbolic link to nothing" : "pipe or device";
}

// Returns an error if `path` exists but is not a directory, and nullopt otherwise.
std::optional<Error> NoDirectory(const PosixPath& path) {
  struct stat info {};
  if (::fstatat(path.directory, path.path, &info, 0) != 0 &&
      ::fstatat(path.directory, path.path, &info, AT_SYMLINK_NOFOLLOW) != 0) {
    return std::nullopt;
  }
  if (S_ISDIR(info.st_mode)) return std::nullopt;
  return Error(Code::kInvalidArgument, path.whole + ": expected a directory, found a " +
                                           std::string(KindName(info.st_mode)) +
                                           ": name another path");
}

// Returns whether `error_number` means that the file system does not support the call.
bool IsMissingCall(int error_number) {
  return error_number == EOPNOTSUPP || error_number == ENOSYS;
}

// Returns whether an error from link(2) means that a hard link is impossible, rather than that the
// disk failed. The causes are a different file system, no support for links, too many links, or a
// file that the user may read but not link (fs.protected_hardlinks).
bool CannotLink(int error_number) {
  return error_number == EXDEV || error_number == EPERM || error_number == EMLINK ||
         IsMissingCall(error_number);
}

class RealFileSystem final : public FileSystem {
 public:
  RealFileSystem() = default;
  RealFileSystem(int entered, std::string prefix) : entered_(entered), prefix_(std::move(prefix)) {}
  ~RealFileSystem() override {
    if (entered_ >= 0) ::close(entered_);
  }
  RealFileSystem(const RealFileSystem&) = delete;
  RealFileSystem& operator=(const RealFileSystem&) = delete;

  Result<std::shared_ptr<FileSystem>> Enter(const std::string& directory) override {
    const std::string named = directory.empty() ? "." : directory;
    const PosixPath path = At(named);
    // Open the directory with O_PATH, which works even if the user may not list the directory. The
    // user only needs permission to access the files inside it.
    const int fd = OpenDescriptor(path, O_PATH | O_DIRECTORY);
    if (fd >= 0) return std::shared_ptr<FileSystem>(new RealFileSystem(fd, directory));
    const int error_number = errno;
    if (const auto other = NoDirectory(path)) return *other;
    return PosixError("open " + directory, error_number);
  }

  Result<std::unique_ptr<File>> Open(const std::string& path, OpenMode mode, IoMode io) override {
    return PosixFile::Open(At(path), mode, io);
  }

  void ReadMany(std::span<ReadRequest> requests) override {
    const bool have_descriptors =
        std::all_of(requests.begin(), requests.end(), [](const ReadRequest& request) {
          const File& file = *request.file;
          return typeid(file) == typeid(PosixFile);
        });
    have_descriptors ? PosixFile::ReadMany(requests) : FileSystem::ReadMany(requests);
  }

  Result<std::vector<std::string>> List(const std::string& directory) override {
    const int fd = OpenDescriptor(At(directory), O_RDONLY | O_DIRECTORY);
    if (fd < 0) return PosixError("open " + directory, errno);
    const std::unique_ptr<DIR, int (*)(DIR*)> stream(::fdopendir(fd), ::closedir);
    if (stream == nullptr) {
      const int error_number = errno;
      ::close(fd);
      return PosixError("fdopendir " + directory, error_number);
    }
    std::vector<std::string> names;
    for (;;) {
      errno = 0;
      const dirent* entry = ::readdir(stream.get());
      if (entry == nullptr) break;
      const std::string_view name = entry->d_name;
      if (name != "." && name != "..") names.emplace_back(name);
    }
    if (errno != 0) return PosixError("readdir " + directory, errno);
    std::sort(names.begin(), names.end());
    return names;
  }

  Result<bool> Exists(const std::string& path) override {
    struct stat info {};
    if (Stat(path, info, 0) == 0) return true;
    if (errno == ENOENT || errno == ENOTDIR) return false;
    return PosixError("stat " + path, errno);
  }

  Result<NameKind> KindOf(const std::string& path) override {
    struct stat info {};
    if (Stat(path, info, AT_SYMLINK_NOFOLLOW) != 0) {
      if (errno == ENOENT || errno == ENOTDIR) return NameKind::kNothing;
      return PosixError("stat " + path, errno);
    }
    if (S_ISREG(info.st_mode)) return NameKind::kFile;
    if (S_ISDIR(info.st_mode)) return NameKind::kDirectory;
    return S_ISLNK(info.st_mode) ? NameKind::kLink : NameKind::kOther;
  }

  Result<bool> HasOtherNames(const std::string& path) override {
    struct stat info {};
    if (Stat(path, info, AT_SYMLINK_NOFOLLOW) != 0) return PosixError("stat " + path, errno);
    return S_ISLNK(info.st_mode) || info.st_nlink > 1;
  }

  Result<std::uint64_t> FileSize(const std::string& path) override {
    struct stat info {};
    if (Stat(path, info, 0) != 0) return PosixError("stat " + path, errno);
    return static_cast<std::uint64_t>(info.st_size);
  }

  Result<std::optional<std::uint64_t>> ChangeTime(const std::string& directory) override {
    struct stat info {};
    if (Stat(directory, info, 0) != 0) return PosixError("stat " + directory, errno);
    // A file system that keeps no times for directories reports 0.
    if (info.st_ctim.tv_sec == 0) return std::optional<std::uint64_t>();
    return std::optional(static_cast<std::uint64_t>(info.st_ctim.tv_sec) * 1'000'000'000 +
                         static_cast<std::uint64_t>(info.st_ctim.tv_nsec));
  }

  Result<std::uint64_t> InodeOf(const std::string& path) override {
    struct stat info {};
    if (Stat(path, info, 0) != 0) return PosixError("stat " + path, errno);
    return std::uint64_t{info.st_ino};
  }

  Status CreateDirectory(const std::string& path) override {
    for (std::size_t slash = path.find('/', 1); slash != std::string::npos;
         slash = path.find('/', slash + 1)) {
      RETURN_IF_ERROR(MakeOneDirectory(path.substr(0, slash)));
    }
    return MakeOneDirectory(path);
  }

  Status RemoveDirectory(const std::string& path) override {
    const PosixPath at = At(path);
    if (::unlinkat(at.directory, at.path, AT_REMOVEDIR) == 0) return OkStatus();
    return PosixError("rmdir " + path, errno);
  }

  Status SyncDirectory(const std::string& path) override {
    const int fd = OpenDescriptor(At(path), O_RDONLY | O_DIRECTORY);
    if (fd < 0) return PosixError("open " + path, errno);
    const int result = ::fsync(fd);
    const int error_number = errno;
    ::close(fd);
    // EINVAL means that this file system does not support fsync on directories.
    if (result == 0 || error_number == EINVAL || IsMissingCall(error_number)) return OkStatus();
    return PosixError("fsync " + path, error_number);
  }

  Status Rename(const std::string& from, const std::string& to) override {
    const PosixPath old_name = At(from);
    const PosixPath new_name = At(to);
    if (::renameat(old_name.directory, old_name.path, new_name.directory, new_name.path) == 0) {
      return OkStatus();
    }
    return PosixError("rename " + from + " to " + to, errno);
  }

  Status RemoveFile(const std::string& path) override {
    const PosixPath at = At(path);
    if (::unlinkat(at.directory, at.path, 0) == 0) return OkStatus();
    return PosixError("unlink " + path, errno);
  }

  Status Link(const std::string& from, const std::string& to) override {
    return LinkInto(*this, from, to);
  }

  Status LinkInto(FileSystem& there, const std::string& from, const std::string& to) override {
    const PosixPath old_name = At(from);
    const PosixPath new_name = static_cast<RealFileSystem&>(there).At(to);
    if (::linkat(old_name.directory, old_name.path, new_name.directory, new_name.path,
                 AT_SYMLINK_FOLLOW) == 0) {
      return OkStatus();
    }
    const int error_number = errno;
    Error error = PosixError("link " + from + " to " + to, error_number);
    return CannotLink(error_number) ? Error(Code::kNotSupported, error.message()) : error;
  }

  Result<std::unique_ptr<FileLock>> Lock(const std::string& path) override {
    return PosixFileLock::Acquire(At(path));
  }

  Result<std::unique_ptr<FileLock>> LockBeside(const std::string& path) override {
    return LockDirectoryBeside(At(path));
  }

  std::size_t OpenFilesMax() const override {
    rlimit limit{};
    if (::getrlimit(RLIMIT_NOFILE, &limit) != 0) return FileSystem::OpenFilesMax();
    return limit.rlim_cur;
  }

  Result<std::uint64_t> FreeSpace(const std::string& path) override {
    constexpr std::uint64_t kUnknown = std::numeric_limits<std::uint64_t>::max();
    struct statvfs info {};
    if (StatFileSystem(path, info) != 0) {
      if (IsMissingCall(errno)) return kUnknown;
      return PosixError("statvfs " + path, errno);
    }
    // Treat a total size of 0 blocks as unknown free space. A file system reports 0 if it does not
    // know its size or has no size limit.
    if (info.f_blocks == 0) return kUnknown;
    const std::uint64_t block = info.f_frsize != 0 ? info.f_frsize : info.f_bsize;
    return static_cast<std::uint64_t>(info.f_bavail) * block;
  }

  Result<std::uint64_t> TotalSpace(const std::string& path) override {
    struct statvfs info {};
    if (StatFileSystem(path, info) != 0) {
      if (IsMissingCall(errno)) return std::uint64_t{0};
      return PosixError("statvfs " + path, errno);
    }
    const std::uint64_t block = info.f_frsize != 0 ? info.f_frsize : info.f_bsize;
    return static_cast<std::uint64_t>(info.f_blocks) * block;
  }

 private:
  PosixPath At(const std::string& path) const {
    return entered_ >= 0 ? PosixPath(entered_, prefix_, path) : PosixPath(path);
  }

  int Stat(const std::string& path, struct stat& info, int flags) const {
    const PosixPath at = At(path);
    return ::fstatat(at.directory, at.path, &info, flags);
  }

  int StatFileSystem(const std::string& path, struct statvfs& info) const {
    const PosixPath at = At(path);
    if (at.directory == AT_FDCWD) return ::statvfs(at.path, &info);
    return ::fstatvfs(at.directory, &info);
  }

  // Creates one directory. Succeeds if the directory already exists.
  Status MakeOneDirectory(const std::string& path) const {
    const PosixPath at = At(path);
    if (::mkdirat(at.directory, at.path, 0755) == 0) return OkStatus();
    const int error_number = errno;
    struct stat info {};
    const bool there = error_number == EEXIST && Stat(path, info, 0) == 0 && S_ISDIR(info.st_mode);
    if (there) return OkStatus();
    if (const auto other = NoDirectory(at)) return *other;
    return PosixError("mkdir " + path, error_number);
  }

  // The open descriptor of the directory that was passed to the method Enter, or -1 if Enter did
  // not create this object. `prefix_` is the path of that directory.
  const int entered_ = -1;
  const std::string prefix_;
};

}  // namespace

FileSystem& PosixFileSystem() {
  static NeverDestroyed<RealFileSystem> file_system;
  return *file_system;
}

}  // namespace beachdb
