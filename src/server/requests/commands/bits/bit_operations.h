// The operations with which BITOP combines strings.
#pragma once

#include <string>

#include "service/call.h"

namespace beachdb::service {

// Checks the operation of a BITOP, and returns its result. A source that is shorter than the
// longest one counts as padded with zeros.
Result<std::string> CombineBitmaps(Call& call);

}  // namespace beachdb::service
