// Decides what a starting server does with the files of the Redis that it replaces. A load has
// these steps, and each is durable before the next one begins:
//
//   1. Write REDIS-LOAD into the data directory, with the text of the later marker.
//   2. Build and publish the database like a restore (see archive/restore/restore_target.h).
//   3. Write the marker beside Redis's files.
//   4. Remove REDIS-LOAD. Only then does the server open the database.
//
// A start that finds REDIS-LOAD continues with step 3 if the database exists, and otherwise begins
// again. Without that file, it never removes the remains of a database or of a restore.
#pragma once

#include <functional>

#include "beachdb/result.h"
#include "service/service.h"

namespace beachdb::predecessor {

// Loads Redis's files if the server is standalone and has no database, and otherwise warns of them.
// The server must not start after an error, which is kShutDown if `should_stop` has returned true.
// REQUIRES: the node's database is not open.
Status TakeOverFromRedis(service::Service& node, const std::function<bool()>& should_stop);

}  // namespace beachdb::predecessor
