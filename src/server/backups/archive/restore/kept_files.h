// Finds the files of a base that an interrupted restore has already downloaded. Only their contents
// count, so it does not matter which state that restore wanted, or how it ended.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "archive/base_record.h"
#include "beachdb/result.h"
#include "io/file_system.h"

namespace beachdb::archive {

// Calls `sync` for the files in `folder` that match the record, and removes everything else there.
// Returns the files of the record that are still missing.
Result<std::vector<BaseFile>> KeepMatchingFiles(FileSystem& fs, const std::string& folder,
                                                const BaseRecord& record,
                                                const std::function<Status(File&)>& sync);

}  // namespace beachdb::archive
