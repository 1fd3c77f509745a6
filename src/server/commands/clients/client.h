// Validates the names that a client gives itself. Both CLIENT and HELLO use this check.
#pragma once

#include <string_view>

#include "beachdb/result.h"

namespace beachdb::service {

// Returns an error if `text` is longer than 256 bytes, or contains spaces or unprintable
// characters, which would break the format of CLIENT LIST. The error message begins with `subject`.
Status CheckClientLabel(std::string_view text, std::string_view subject = "Client names");

}  // namespace beachdb::service
