// Notices a Redis that still runs in the directory whose files this server would use.
#pragma once

#include <string>

#include "service/settings.h"

namespace beachdb::server {

// Returns a clause that names the evidence and ends with that program, or an empty string. A
// process or a file that cannot be examined is no evidence.
std::string FindRunningRedis(const service::Settings& settings);

}  // namespace beachdb::server
