// Generates the help text, the manual page and the printed configuration of beachd from the table
// of options in service/settings.cc.
#pragma once

#include <string>

#include "service/settings.h"

namespace beachdb::server {

// Returns the output of --help.
std::string HelpText();
// Returns the output of --man, which is the manual page in roff format.
std::string ManualPage();
// Returns the settings as a TOML file that --config can read. Comments stand for the password
// hashes, which are secret, and for Redis's directives about access.
std::string SettingsAsToml(const service::Settings& settings);

}  // namespace beachdb::server
