// Recognises common file types that `beach load` cannot read, and suggests how to load them.
#pragma once

#include <string>
#include <string_view>

#include "tools/import/load_input.h"

namespace beachdb::tools {

// Returns advice to append to the error for `line`, which is invalid in `format`. The advice looks
// like "; try `...`", and is empty if the line is not recognised.
std::string RemedyFor(LoadFormat format, std::string_view line);

}  // namespace beachdb::tools
