// A second lock on a database directory, which still protects it if the LOCK file is deleted.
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
#pragma once

#include <memory>

#include "io/file_system.h"
#include "io/posix_path.h"

namespace beachdb {

// Implements FileSystem::LockBeside.
Result<std::unique_ptr<FileLock>> LockDirectoryBeside(const PosixPath& path);

}  // namespace beachdb
