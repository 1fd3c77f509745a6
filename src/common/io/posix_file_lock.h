// The lock of a directory: an open-file-description lock (fcntl(2), F_OFD_SETLK) on a file that
// says in words who holds it. The kernel drops the lock when its holder dies, however it dies, so a
// file that is left behind locks nothing. The same process that opens it again is refused as well.
// Children of the holder have no part in it (io/private_descriptors.h).
//
// The contents are for people and for the message of the second opener; nothing is decided by them.
// Format: docs/reference/formats/lock.md.
#pragma once

#include <memory>

#include "base/home_process.h"
#include "io/file_system.h"
#include "io/posix_path.h"

namespace beachdb {

// Unlocks by hand: a child that was made without fork(2) may have the descriptor, too, and would
// keep the lock.
void UnlockAndClose(int fd);

class PosixFileLock final : public FileLock {
 public:
  // The errors of FileSystem::Lock.
  static Result<std::unique_ptr<FileLock>> Acquire(const PosixPath& path);

  ~PosixFileLock() override;
  PosixFileLock(const PosixFileLock&) = delete;
  PosixFileLock& operator=(const PosixFileLock&) = delete;

 private:
  explicit PosixFileLock(int fd);

  const HomeProcess home_;
  const int fd_;
};

}  // namespace beachdb
