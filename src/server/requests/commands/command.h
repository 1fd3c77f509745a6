// The part of COMMAND that ACL CAT also uses.
#pragma once

#include <map>
#include <string>
#include <string_view>
#include <vector>

namespace beachdb::service {

// Returns the names of the commands and subcommands in each category, such as "read" or "hash".
std::map<std::string_view, std::vector<std::string>> CommandsByCategory();

}  // namespace beachdb::service
