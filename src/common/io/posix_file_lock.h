// Locks a database directory with an open file description lock (F_OFD_SETLK, see fcntl(2)) on a
// lock file. The kernel releases the lock when the process exits for any reason, so a leftover file
// does not block a later open. A second attempt to lock the file fails even within the same
// process. Forked children do not inherit the lock (see io/private_descriptors.h).
//
// The file contains a description of the process that holds the lock. The description is only for
// people and for error messages, and has no effect on locking. docs/internals/formats/lock.md
// specifies the format.
#pragma once

#include <memory>

#include "base/home_process.h"
#include "io/file_system.h"
#include "io/posix_path.h"

namespace beachdb {

// Releases the lock on `fd` and closes `fd`. Closing alone is not enough, because the lock stays
// held while any copy of the descriptor is open. Our fork handler normally closes such copies in
// child processes, but the handler does not run if a child is created without fork(2).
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
