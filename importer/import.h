// Runs one import from start to end.
#pragma once

#include <string>

#include "beachdb/result.h"
#include "importer/settings.h"

namespace beachdb::importer {

// Copies the source into a new database, verifies it, and returns a summary for the user. If it
// fails before the final rename, the target is as it was before. Notes go to stderr.
Result<std::string> Import(const Settings& settings);

}  // namespace beachdb::importer
