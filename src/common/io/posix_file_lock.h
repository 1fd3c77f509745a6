// Locks a database directory with an open file description lock (F_OFD_SETLK, see fcntl(2)) on a
// lock file. The kernel releases the lock when its holder exits for any reason, so a leftover file
// does not block a later open. A second attempt from the same process fails too. Forked children do
// not inherit the lock (see io/private_descriptors.h).
//
// The file contains a description of the holder. It is only for people and for error messages, and
// does not determine who holds the lock. docs/reference/formats/lock.md specifies the format.
#pragma once

#include <memory>

#include "base/home_process.h"
#include "io/file_system.h"
#include "io/posix_path.h"

namespace beachdb {

// Releases the lock on `fd` and closes it. The unlock is explicit, because a child that was created
// without fork(2) may still have a copy of the descriptor, which would keep the lock held.
void UnlockAndClose(int fd);

class PosixFileLock final : public FileLock {
 public:
  // Implements FileSystem::Lock.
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
