// The advice with which recovery refuses a damaged directory.
#pragma once

#include <string>

#include "beachdb/result.h"

namespace beachdb {

// Returns the advice for a directory that holds the files of two states of the database.
std::string MixedStatesRemedy(const std::string& directory);

// Returns `error`. If it reports corruption and does not say yet how to continue with the readable
// data of `directory`, the result does.
Error WithSalvageAdvice(const Error& error, const std::string& directory);

}  // namespace beachdb
