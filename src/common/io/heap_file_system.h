// Provides the file system of an in-memory database (Db::OpenInMemory). It keeps its files on the
// heap, and frees a file when the file has no name and is no longer open.
//
// Files are sparse, so space that was allocated or filled with zeros takes no memory. Syncs do
// nothing. Every directory exists implicitly. Files cannot be mapped, and locks exclude no one,
// because only one database uses the file system.
//
// Thread safety: the same as for every FileSystem.
#pragma once

#include <memory>

#include "io/file_system.h"

namespace beachdb {

// Returns a new, empty file system. Its LinkInto copies the file and syncs the copy, because memory
// cannot be linked into another file system.
std::shared_ptr<FileSystem> MakeHeapFileSystem();

}  // namespace beachdb
