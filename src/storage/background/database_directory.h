// The directory of a database: made, with a durable name, and entered.
//
// A database stays with the directory that it opened. Whatever becomes of the name that was given
// for it (the working directory changes, the directory is renamed and another one gets its name, a
// symbolic link on the way leads elsewhere), no file of the database is ever looked for, written or
// removed in another directory. So everything below it goes through the view of FileSystem::Enter.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "base/logger.h"
#include "beachdb/options.h"
#include "beachdb/result.h"
#include "io/file_system.h"

namespace beachdb {

// A directory, those above it that are missing, and their names durable. Returns those that were
// not there before, the deepest first.
Result<std::vector<std::string>> MakeDirectory(FileSystem& fs, const Logger& logger,
                                               const std::string& directory);

// Takes away what MakeDirectory has made, as far as it is empty.
void RemoveMadeDirectories(FileSystem& fs, const std::vector<std::string>& made);

// The directory of a database that is to be opened for writing. Made if there is no database in it.
// kInvalidArgument: there is none and none may be created, or there is one and there must not be.
Result<std::shared_ptr<FileSystem>> EnterToWrite(FileSystem& fs, const Logger& logger,
                                                 const std::string& directory,
                                                 const Options& options);
// The same for who changes nothing. kInvalidArgument: there is no database.
Result<std::shared_ptr<FileSystem>> EnterToRead(FileSystem& fs, const std::string& directory);

}  // namespace beachdb
