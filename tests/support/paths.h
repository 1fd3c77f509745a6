// Tells the tests where the sources and the programs of their build are.
#pragma once

#include <string>

namespace beachdb {

// Returns the absolute path of the checkout.
const std::string& SourceDir();

// Returns the absolute path of the folder that holds beach, beachd and the other programs.
const std::string& BinDir();

}  // namespace beachdb
