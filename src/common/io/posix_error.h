// Converts an errno value to an Error.
#pragma once

#include <string_view>

#include "beachdb/result.h"

namespace beachdb {

// Returns an error whose message is `what`, a colon and the system's description, such as "pwrite
// 000007.sst at offset 4096 (8192 bytes): No space left on device". The code is kNoSpace for ENOSPC
// and EDQUOT, and kIoError otherwise. If the error is that too many files are open, the message
// also says how to raise the limit.
Error PosixError(std::string_view what, int error_number);

}  // namespace beachdb
