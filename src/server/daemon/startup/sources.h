// Reads the sources of beachd's options. Each overrides those before it:
//
//   1. Redis's defaults, if the server starts like Redis
//   2. an image's defaults    BEACHD_DEFAULT_MAX_CONNECTIONS=100
//   3. the TOML file          max-connections = 100
//   4. redis.conf             maxclients 100
//   5. the environment        BEACHD_MAX_CONNECTIONS=100
//   6. the flags              --max-connections 100, or --maxclients 100
#pragma once

#include <string>
#include <vector>

#include "beachdb/result.h"
#include "daemon/startup/command_line.h"
#include "service/settings.h"

namespace beachdb::server {

// Changes `settings` as the sources say. An error names the flag, the variable, or the file and
// line.
Status ApplySources(const Invocation& invocation, service::Settings& settings);
// Appends a warning for each BEACHD_ variable that ApplySources does not read.
void WarnOfUnknownVariables(std::vector<std::string>& warnings);

}  // namespace beachdb::server
