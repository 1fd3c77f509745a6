// Converts the expiry times of a checkpoint or a restored backup before a server first uses it. The
// original judged them by its own clock, which may have differed from the system clock (see
// server_base/clock_records.h). The library copies only files, so it cannot convert them.
#pragma once

#include <string>

#include "beachdb/db.h"
#include "beachdb/result.h"

namespace beachdb::server {

// Gives each key of such a copy the TTL that it has in the original, and leaves any other directory
// unchanged. After an interruption, the server refuses the directory, and names the command that
// completes the conversion. `options` are those of the database, and must name an environment.
Status ConvertCopiedClock(const std::string& directory, const Options& options);

}  // namespace beachdb::server
