// A second lock on a database directory, which still protects it if the LOCK file is deleted.
//
// Users who see that a database is in use sometimes delete LOCK, and the next process would then
// lock a new file of that name. The owner therefore also locks a file that the database cannot
// exist without. A checkpoint may hard-link that file and be open at the same time, so the lock
// covers only a byte range that is derived from the directory's inode number. The range is far
// beyond the end of the file, and the file is not modified. The length of the range encodes the
// holder's process ID, which the kernel does not report for this type of lock. See
// docs/reference/formats/lock.md.
#pragma once

#include <memory>

#include "io/file_system.h"
#include "io/posix_path.h"

namespace beachdb {

// Implements FileSystem::LockBeside.
Result<std::unique_ptr<FileLock>> LockDirectoryBeside(const PosixPath& path);

}  // namespace beachdb
