#include "tools/migrate/snapshot_file.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <cstdlib>
#include <cstring>

#include <fmt/format.h>

#include "base/crc32c.h"
#include "io/file_system.h"
#include "tools/cli/descriptor.h"
#include "tools/cli/exit_code.h"

namespace beachdb::tools {
namespace {

// Unlike /tmp, this directory is on a disk, and survives a reboot.
std::string SnapshotDirectory() {
  const char* const chosen = std::getenv("TMPDIR");
  return chosen != nullptr && *chosen != '\0' ? chosen : "/var/tmp";
}

}  // namespace

SnapshotFile::SnapshotFile(const FollowPosition& position)
    : path_(fmt::format("{}/beach-snapshot-{:08x}-{}.rdb", SnapshotDirectory(),
                        crc32c::Value(position.id), position.offset)) {}

SnapshotFile::~SnapshotFile() {
  if (fd_ >= 0) ::close(fd_);
}

Error SnapshotFile::Failed(const char* doing) const {
  return {Code::kShutDown, fmt::format("{} {}: {}; the variable TMPDIR names the directory for "
                                       "the snapshot",
                                       doing, path_, std::strerror(errno))};
}

Status SnapshotFile::Create() {
  if (::unlink(path_.c_str()) != 0 && errno != ENOENT) return Failed("replacing");
  fd_ = ::open(path_.c_str(), O_RDWR | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
  return fd_ < 0 ? Failed("creating") : OkStatus();
}

Result<bool> SnapshotFile::Open() {
  // Other users can create files in the directory.
  fd_ = ::open(path_.c_str(), O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
  if (fd_ < 0 && (errno == ENOENT || errno == EACCES)) return false;
  struct stat about {};
  if (fd_ < 0 || ::fstat(fd_, &about) != 0) return Failed("opening");
  return about.st_uid == ::geteuid();
}

Status SnapshotFile::Append(std::string_view bytes) {
  return WriteAll(fd_, bytes) ? OkStatus() : Failed("writing");
}

Status SnapshotFile::Sync() {
  if (::fsync(fd_) != 0) return Failed("syncing");
  const Status synced = PosixFileSystem().SyncDirectory(SnapshotDirectory());
  return synced.ok() ? synced : Error(Code::kShutDown, synced.error().message());
}

Result<std::uint64_t> SnapshotFile::Rewind() {
  const off_t size = ::lseek(fd_, 0, SEEK_END);
  if (size < 0 || ::lseek(fd_, 0, SEEK_SET) != 0) return Failed("reading");
  return static_cast<std::uint64_t>(size);
}

Result<std::size_t> SnapshotFile::Read(std::span<char> out) {
  const ssize_t got = ReadSome(fd_, out);
  if (got < 0) return Failed("reading");
  return static_cast<std::size_t>(got);
}

void SnapshotFile::Remove() const {
  if (::unlink(path_.c_str()) != 0 && errno != ENOENT)
    Say("beach", fmt::format("note: cannot remove {}: {}", path_, std::strerror(errno)));
}

}  // namespace beachdb::tools
