// Keeps the passwords of the command line from other accounts, which can read it with ps.
#pragma once

#include <span>
#include <string>
#include <vector>

namespace beachdb::server {

// Returns a copy of the program's arguments, and overwrites the passwords in the original.
std::vector<std::string> TakeArguments(std::span<char*> arguments);

}  // namespace beachdb::server
