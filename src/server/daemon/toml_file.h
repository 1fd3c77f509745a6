// Reads the TOML files of beachd. Errors have the code kInvalidArgument.
#pragma once

#include <string>
#include <vector>

#include <toml++/toml.h>

#include "beachdb/result.h"

namespace beachdb::server {

Result<toml::table> ReadToml(const std::string& path);
// Returns "PATH:LINE: ", as the start of an error message.
std::string LocationOf(const std::string& path, const toml::node& node);
// Returns the strings of a TOML value that is either one string or a list of strings.
Result<std::vector<std::string>> StringsOf(const toml::node& node);

}  // namespace beachdb::server
