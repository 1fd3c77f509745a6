// What to type when a file of another kind is loaded: what people have is known by a few signs.
#pragma once

#include <string>
#include <string_view>

#include "tools/import/load_input.h"

namespace beachdb::tools {

// The second half of a message about `line`, which is no record of that format: "; try `...`".
// Empty: nothing is known of such lines.
std::string RemedyFor(LoadFormat format, std::string_view line);

}  // namespace beachdb::tools
