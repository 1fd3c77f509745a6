// Creates and opens the directory of a database.
//
// An open database keeps using the directory that it opened, even if its path later refers to a
// different directory. A path can change its meaning when the working directory changes, when the
// directory is renamed and replaced, or when a symbolic link in the path changes. The database
// therefore accesses all of its files through a view of the directory, which FileSystem::Enter
// returns.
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
// directories that it created, deepest first. If the caller knows a `durable` directory, the names
// on the path to that one are not synced again.
Result<std::vector<std::string>> MakeDirectory(FileSystem& fs, const Logger& logger,
                                               const std::string& directory,
                                               const std::string& durable = "");

// Removes the directories that MakeDirectory created, and stops at the first that is not empty.
void RemoveMadeDirectories(FileSystem& fs, const std::vector<std::string>& made);

// Returns a FileSystem that is bound to `directory`, for opening a database for writing. Creates
// the directory if needed. Returns kInvalidArgument if there is no database and `create_if_missing`
// is false, or if there is one and `error_if_exists` is true.
Result<std::shared_ptr<FileSystem>> EnterToWrite(FileSystem& fs, const Logger& logger,
                                                 const std::string& directory,
                                                 const Options& options);
// Returns a FileSystem that is bound to `directory`, for opening a database read-only. Returns
// kInvalidArgument if the directory holds no database.
Result<std::shared_ptr<FileSystem>> EnterToRead(FileSystem& fs, const std::string& directory);

}  // namespace beachdb
