// Builds a database from the files of Redis. It reads their commands twice. The first pass writes
// nothing: it finds damage early, the end of the last complete transaction, and the effect of all
// SWAPDBs.
#pragma once

#include <functional>
#include <string>

#include "beachdb/result.h"
#include "predecessor/redis_files.h"
#include "service/service.h"

namespace beachdb::predecessor {

// Creates a closed and durable database in `directory`, while the node reports the progress to its
// clients. Returns kShutDown soon after `should_stop` has returned true. That function may be
// empty.
Status BuildDatabase(service::Service& node, const RedisFiles& files, const std::string& directory,
                     const std::function<bool()>& should_stop);

}  // namespace beachdb::predecessor
