// The second lock of a directory, for when somebody removes the file of the first one.
//
// People who read that a database is in use remove LOCK, and whoever comes then locks a new file of
// that name. So the owner also has a lock on a file that nobody removes, because the database would
// be gone with it. A checkpoint has the same file under a second name, and may be open at the same
// time: hence the lock covers a range of bytes that belongs to this directory alone, by the number
// of its inode. They lie far behind the end of the file, which stays as it is. Their count tells
// the process that holds them, which the kernel does not say of such a lock.
// docs/reference/formats/lock.md.
#pragma once

#include <memory>

#include "io/file_system.h"
#include "io/posix_path.h"

namespace beachdb {

// As FileSystem::LockBeside.
Result<std::unique_ptr<FileLock>> LockDirectoryBeside(const PosixPath& path);

}  // namespace beachdb
