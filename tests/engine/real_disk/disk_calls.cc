#include "tests/engine/real_disk/disk_calls.h"

#include <fcntl.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdarg>
#include <cstdio>
#include <mutex>
#include <optional>
#include <string_view>
#include <utility>

namespace beachdb {
namespace {

struct Log {
  std::mutex mu;
  std::uint64_t now = 0;
  std::vector<DiskCall> calls;
};

Log& TheLog() {
  static auto* log = new Log;  // never destroyed, because files may be written at exit
  return *log;
}

std::uint64_t Now() {
  const std::lock_guard lock(TheLog().mu);
  return ++TheLog().now;
}

void Note(DiskCall call) {
  const int error = errno;
  {
    const std::lock_guard lock(TheLog().mu);
    call.ended = ++TheLog().now;
    TheLog().calls.push_back(std::move(call));
  }
  errno = error;
}

struct stat StatOf(int fd) {
  struct stat info {};
  ::fstat(fd, &info);
  return info;
}

// Returns the inode of the directory that contains `path`, which is relative to the descriptor
// `directory`.
::ino_t ParentOf(int directory, std::string_view path) {
  const std::size_t slash = path.rfind('/');
  const std::string parent =
      slash == std::string_view::npos ? "." : std::string(path.substr(0, std::max(slash, 1ul)));
  struct stat info {};
  ::fstatat(directory, parent.c_str(), &info, 0);
  return info.st_ino;
}

std::string NameOf(std::string_view path) {
  return std::string(path.substr(path.rfind('/') + 1));  // without a slash, npos + 1 is 0
}

// Identifies the file and the offset that a mapped address refers to.
struct Mapped {
  ::ino_t inode = 0;
  std::uint64_t offset = 0;
};
Mapped FileAt(const void* address) {
  const auto wanted = reinterpret_cast<std::uintptr_t>(address);
  std::FILE* maps = std::fopen("/proc/self/maps", "re");
  char line[1024];
  Mapped found;
  while (maps != nullptr && std::fgets(line, sizeof line, maps) != nullptr) {
    unsigned long begin = 0;
    unsigned long end = 0;
    unsigned long offset = 0;
    unsigned long inode = 0;
    if (std::sscanf(line, "%lx-%lx %*s %lx %*s %lu", &begin, &end, &offset, &inode) != 4) continue;
    if (wanted >= begin && wanted < end) found = {inode, offset + (wanted - begin)};
  }
  if (maps != nullptr) std::fclose(maps);
  return found;
}

}  // namespace

std::vector<DiskCall> TakeDiskCalls() {
  const std::lock_guard lock(TheLog().mu);
  return std::exchange(TheLog().calls, {});
}

}  // namespace beachdb

using beachdb::DiskCallKind;

extern "C" {

ssize_t pwrite(int fd, const void* data, std::size_t size, off_t offset) {
  const std::uint64_t begun = beachdb::Now();
  const ssize_t written = ::syscall(SYS_pwrite64, fd, data, size, offset);
  if (written <= 0) return written;
  const std::string_view bytes(static_cast<const char*>(data), static_cast<std::size_t>(written));
  const bool zeros = bytes.find_first_not_of('\0') == std::string_view::npos;
  beachdb::Note({.kind = zeros ? DiskCallKind::kWriteZeros : DiskCallKind::kWrite,
                 .inode = beachdb::StatOf(fd).st_ino,
                 .begun = begun,
                 .ended = 0,
                 .name = {},
                 .offset = static_cast<std::uint64_t>(offset),
                 .size = bytes.size()});
  return written;
}

static int Finish(int result, DiskCallKind kind, ino_t inode, std::uint64_t begun,
                  std::string name = {}) {
  if (result < 0) return result;
  beachdb::Note(
      {.kind = kind, .inode = inode, .begun = begun, .ended = 0, .name = std::move(name)});
  return result;
}

int ftruncate(int fd, off_t size) noexcept {
  const std::uint64_t begun = beachdb::Now();
  return Finish(static_cast<int>(::syscall(SYS_ftruncate, fd, size)), DiskCallKind::kResize,
                beachdb::StatOf(fd).st_ino, begun);
}

int fallocate(int fd, int mode, off_t offset, off_t size) {
  const std::uint64_t begun = beachdb::Now();
  return Finish(static_cast<int>(::syscall(SYS_fallocate, fd, mode, offset, size)),
                DiskCallKind::kResize, beachdb::StatOf(fd).st_ino, begun);
}

int fdatasync(int fd) {
  const std::uint64_t begun = beachdb::Now();
  return Finish(static_cast<int>(::syscall(SYS_fdatasync, fd)), DiskCallKind::kSync,
                beachdb::StatOf(fd).st_ino, begun);
}

int fsync(int fd) {
  const std::uint64_t begun = beachdb::Now();
  const struct stat info = beachdb::StatOf(fd);
  return Finish(static_cast<int>(::syscall(SYS_fsync, fd)),
                S_ISDIR(info.st_mode) ? DiskCallKind::kSyncNames : DiskCallKind::kSync, info.st_ino,
                begun);
}

int msync(void* address, std::size_t size, int flags) {
  const std::uint64_t begun = beachdb::Now();
  const beachdb::Mapped file = beachdb::FileAt(address);
  const int result = static_cast<int>(::syscall(SYS_msync, address, size, flags));
  if (result == 0 && flags == MS_SYNC) {
    beachdb::Note({.kind = DiskCallKind::kSyncRange,
                   .inode = file.inode,
                   .begun = begun,
                   .ended = 0,
                   .name = {},
                   .offset = file.offset,
                   .size = size});
  }
  return result;
}

int openat(int directory, const char* path, int flags, ...) {
  std::va_list more;
  va_start(more, flags);
  const mode_t mode = (flags & (O_CREAT | O_TMPFILE)) != 0 ? va_arg(more, mode_t) : 0;
  va_end(more);
  const std::uint64_t begun = beachdb::Now();
  struct stat info {};
  const bool makes = (flags & O_CREAT) != 0 && ::fstatat(directory, path, &info, 0) != 0;
  const int fd = static_cast<int>(::syscall(SYS_openat, directory, path, flags, mode));
  if (!makes) return fd;
  return Finish(fd, DiskCallKind::kCreate, beachdb::ParentOf(directory, path), begun,
                beachdb::NameOf(path));
}

int renameat(int from_directory, const char* from, int to_directory, const char* to) noexcept {
  const std::uint64_t begun = beachdb::Now();
  return Finish(
      static_cast<int>(::syscall(SYS_renameat2, from_directory, from, to_directory, to, 0)),
      DiskCallKind::kCreate, beachdb::ParentOf(to_directory, to), begun, beachdb::NameOf(to));
}

int linkat(int from_directory, const char* from, int to_directory, const char* to,
           int flags) noexcept {
  const std::uint64_t begun = beachdb::Now();
  return Finish(
      static_cast<int>(::syscall(SYS_linkat, from_directory, from, to_directory, to, flags)),
      DiskCallKind::kCreate, beachdb::ParentOf(to_directory, to), begun, beachdb::NameOf(to));
}

int mkdirat(int directory, const char* path, mode_t mode) noexcept {
  const std::uint64_t begun = beachdb::Now();
  return Finish(static_cast<int>(::syscall(SYS_mkdirat, directory, path, mode)),
                DiskCallKind::kCreate, beachdb::ParentOf(directory, path), begun,
                beachdb::NameOf(path));
}
}
