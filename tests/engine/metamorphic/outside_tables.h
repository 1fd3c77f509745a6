// Builds external table files for Db::Ingest.
#pragma once

#include <cstddef>
#include <map>
#include <string>
#include <vector>

#include "beachdb/result.h"
#include "beachdb/table_file.h"

namespace beachdb::metamorphic {

// Splits `entries` in key order across at most `count` table files, named `path`0, `path`1 and so
// on. Returns their paths. `entries` must not be empty.
Result<std::vector<std::string>> MakeTables(const std::map<std::string, std::string>& entries,
                                            std::size_t count, const std::string& path,
                                            const TableFileOptions& options);

}  // namespace beachdb::metamorphic
