// Loads the options of beachd from the sources in startup/sources.h, and checks them as a whole.
//
// Errors have the code kInvalidArgument, and name the flag, the variable, or the file and line.
#pragma once

#include <string>
#include <vector>

#include "beachdb/result.h"
#include "daemon/container_limits.h"
#include "daemon/server.h"
#include "daemon/startup/command_line.h"
#include "service/settings.h"

namespace beachdb::server {

// Returns the settings that result from the configuration file, the environment and the flags.
// `limits` determine the defaults.
Result<service::Settings> LoadSettings(const Invocation& invocation,
                                       const ContainerLimits& limits = {});
// Returns a warning for each setting that will not have its intended effect, and for each unknown
// BEACHD_ variable.
std::vector<std::string> ConfigWarnings(const service::Settings& settings,
                                        const ContainerLimits& limits = {});
// Returns the log line that names the ignored directives, or an empty string if there is none.
std::string DescribeIgnoredDirectives(const service::Settings& settings);

// Checks the archive's address, but sends no request. Returns OK without the option `archive`.
Status CheckArchiveSettings(const service::Settings& settings);
// Finds the store's settings and credentials, and reads archive-key-file, but sends no request. A
// start skips this check, because those files may be late.
Status CheckArchiveSecrets(const service::Settings& settings);

}  // namespace beachdb::server
