// Checks the options of the archive. Errors have the code kInvalidArgument and name the option.
#pragma once

#include <string>
#include <vector>

#include "beachdb/result.h"
#include "service/settings.h"

namespace beachdb::server {

// Checks the address and finds the credentials, but sends no request. Returns OK without the
// option `archive`.
Status CheckArchiveSettings(const service::Settings& settings);
// Returns a warning for each option of the archive that is ignored or is probably a mistake.
std::vector<std::string> ArchiveWarnings(const service::Settings& settings);

}  // namespace beachdb::server
