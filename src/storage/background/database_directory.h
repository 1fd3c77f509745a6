// Creates and opens the directory of a database.
//
// A database stays bound to the directory that it opened, even if the path later leads elsewhere.
// That happens when the working directory changes, when the directory is renamed and replaced, or
// when a symbolic link in the path changes. To ensure this, all files of the database are accessed
// through the view that FileSystem::Enter returns.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "base/logger.h"
#include "beachdb/options.h"
#include "beachdb/result.h"
#include "io/file_system.h"

namespace beachdb {

// Creates `directory` and its missing parents, and makes their names durable. Returns the
// directories that it created, deepest first.
Result<std::vector<std::string>> MakeDirectory(FileSystem& fs, const Logger& logger,
                                               const std::string& directory);

// Removes the directories that MakeDirectory created, and stops at the first that is not empty.
void RemoveMadeDirectories(FileSystem& fs, const std::vector<std::string>& made);

// Returns a view of the directory of a database that is opened for writing, and creates the
// directory if needed. Returns kInvalidArgument if `create_if_missing` or `error_if_exists` forbids
// the open.
Result<std::shared_ptr<FileSystem>> EnterToWrite(FileSystem& fs, const Logger& logger,
                                                 const std::string& directory,
                                                 const Options& options);
// Returns a view of the directory of a database that is opened read-only. Returns kInvalidArgument
// if there is no database.
Result<std::shared_ptr<FileSystem>> EnterToRead(FileSystem& fs, const std::string& directory);

}  // namespace beachdb
