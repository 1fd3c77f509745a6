// Removes the rights of other accounts from files that an earlier release or a copy has left open.
#pragma once

#include "base/logger.h"
#include "service/settings.h"

namespace beachdb::server {

// Closes the log file and the database's folder to other accounts, and logs each change and each
// failure. If the folder is Redis's directory, is shared like /tmp or has another owner, the
// function closes the database's files in it instead. The group keeps its rights.
void HideExistingFilesFromOthers(const service::Settings& settings, const Logger& logger);

}  // namespace beachdb::server
