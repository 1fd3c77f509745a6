// What beachd says of itself, from the table of settings.
#pragma once

#include <string>

#include "service/settings.h"

namespace beachdb::server {

std::string HelpText();
std::string ManualPage();
// As a file that --config reads; without the hash of the password.
std::string SettingsAsToml(const service::Settings& settings);

}  // namespace beachdb::server
