// The rule for the names that a client gives itself, which CLIENT and HELLO share.
#pragma once

#include <string_view>

#include "beachdb/result.h"

namespace beachdb::service {

// Checks that `text` can be one word of a line of CLIENT LIST. The error begins with `subject`.
Status CheckClientLabel(std::string_view text, std::string_view subject = "Client names");

}  // namespace beachdb::service
