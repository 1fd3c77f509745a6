// Records which server owns a database's folder. Servers that share Redis's directory differ in
// dbfilename, and the first one takes the usual folder.
#pragma once

#include <string>
#include <string_view>

#include "beachdb/result.h"
#include "io/file_system.h"
#include "service/settings.h"

namespace beachdb::predecessor {

inline constexpr std::string_view kOwnerName = "DBFILENAME";

// Returns the contents of that file.
std::string OwnerLine(std::string_view dbfilename);
// Returns whether the folder has an intact record of another dbfilename.
bool HasOtherOwner(FileSystem& fs, const std::string& folder, const service::Settings& settings);
// Fails if the record in the server's folder is damaged, or if another server has taken the usual
// folder since this one has chosen it.
Status CheckOwner(FileSystem& fs, const service::Settings& settings);
// Writes the record if there is none, and the server has a directory of Redis. REQUIRES: the caller
// holds the folder's lock.
Status RecordOwner(FileSystem& fs, const service::Settings& settings);

}  // namespace beachdb::predecessor
